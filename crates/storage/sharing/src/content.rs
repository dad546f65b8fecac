//! Where the sealed (encrypted) blocks of a shared file are. Holders store them in slices, and an extent is a range of
//! bytes in one slice.

use std::ops::Range;

use iono_vault::{Extent, MAX_OBJECT_BYTES, MAX_PIECE_BYTES, PartCipher};
use serde::{Deserialize, Serialize};

/// Each extent takes a request to a holder, so a file may have only one for so many bytes.
const BYTES_PER_EXTENT: u64 = 1 << 20;
/// The extents that a file may have beyond those for its size. Even a small file can begin at the end of one slice and
/// go on in the next.
const SPARE_EXTENTS: u64 = 2;

/// The size and the place of a shared file's data. It is like a part of a stored object, but lacks the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content {
    /// The number of plain bytes.
    pub size: u64,
    /// The ranges of slices that hold the sealed blocks, in their order.
    pub extents: Vec<Extent>,
}

impl Content {
    /// The number of bytes that the sealed blocks take.
    #[must_use]
    pub fn sealed_size(&self) -> u64 {
        PartCipher::sealed_bytes(self.size)
    }

    /// Whether the extents are few, and hold exactly the sealed blocks.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        let max_extents = SPARE_EXTENTS + self.size / BYTES_PER_EXTENT;
        if self.size > MAX_OBJECT_BYTES || self.extents.len() as u64 > max_extents {
            return false;
        }
        let is_in_slice = |extent: &Extent| !extent.range.is_empty() && extent.range.end <= MAX_PIECE_BYTES;
        let held_bytes: u64 = self.extents.iter().map(|extent| extent.range.len() as u64).sum();
        self.extents.iter().all(is_in_slice) && held_bytes == self.sealed_size()
    }

    /// The ranges of slices that hold a range of the sealed bytes.
    #[must_use]
    pub fn locate(&self, sealed: &Range<u64>) -> Vec<Extent> {
        Extent::locate(&self.extents, sealed)
    }
}
