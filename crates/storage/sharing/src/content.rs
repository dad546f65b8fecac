//! Where the sealed blocks of a file are.

use std::ops::Range;

use iono_vault::{BLOCK_BYTES, Extent, MAX_OBJECT_BYTES, MAX_PIECE_BYTES};
use serde::{Deserialize, Serialize};

pub(crate) const BLOCK: u64 = BLOCK_BYTES as u64;
/// With the cipher's tag.
pub(crate) const SEALED_BLOCK: u64 = BLOCK + 16;

/// A part of an object without its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content {
    /// Its plain bytes.
    pub size: u64,
    /// In their order.
    pub extents: Vec<Extent>,
}

/// The bytes of the sealed blocks of so many plain bytes.
pub(crate) fn sealed_size(size: u64) -> u64 {
    size + size.div_ceil(BLOCK) * (SEALED_BLOCK - BLOCK)
}

impl Content {
    /// Whether the extents have exactly the sealed blocks. They must be few, since each takes a request to a holder.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        let is_in_slice = |Extent { range, .. }: &Extent| !range.is_empty() && range.end <= MAX_PIECE_BYTES;
        self.size <= MAX_OBJECT_BYTES
            && self.extents.len() as u64 <= 2 + (self.size >> 20)
            && self.extents.iter().all(is_in_slice)
            && self.extents.iter().map(|extent| extent.range.len() as u64).sum::<u64>()
                == sealed_size(self.size)
    }

    /// Where a range of the sealed bytes is.
    #[must_use]
    pub fn locate(&self, sealed: &Range<u64>) -> Vec<Extent> {
        let (mut found, mut at) = (Vec::new(), 0);
        for Extent { root, range } in &self.extents {
            let length = range.len() as u64;
            let [from, to] = [sealed.start, sealed.end]
                .map(|offset| range.start + offset.saturating_sub(at).min(length) as u32);
            found.extend((from < to).then_some(Extent { root: *root, range: from..to }));
            at += length;
        }
        found
    }
}
