//! Decides which slices a commit may name, adds and frees. Holders bill an added slice, and delete a freed one.
//!
//! A *slice* is a unit of stored data, which several small objects can share. So it is freed only when its last object
//! goes, and no commit may put an object into a slice that is on its way to deletion. The *growth* of a slice is the
//! change that a commit makes to its used bytes, and is negative for a removal.

use iono_vault::Commit;

/// Bytes that the root of a freed slice takes in a commit.
const ROOT_BYTES: usize = 33;
/// Bytes of a commit that are left for its previous head, its signature and the sealing of its changes.
const OVERHEAD_BYTES: usize = 1_024;

/// What the journal says of a slice before the commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SliceState {
    /// No commit has added the slice.
    Unknown,
    /// Holders keep the slice.
    Kept {
        /// The bytes of the slice that the extents of objects cover.
        used_bytes: i64,
    },
    /// Holders delete the slice, so it can never be used again.
    Freed,
}

impl SliceState {
    /// Whether a write's objects may lie in the slice.
    pub fn may_be_named(self, is_uploaded_by_write: bool) -> bool {
        match self {
            Self::Unknown => is_uploaded_by_write,
            // The undo time of an unused slice may be running, and would be too short for a new object.
            Self::Kept { used_bytes } => used_bytes > 0,
            Self::Freed => false,
        }
    }

    /// Whether the commit adds this uploaded slice. One that nothing uses is left out, and expires without a bill.
    pub fn is_added(self, growth_bytes: i64) -> bool {
        self == Self::Unknown && growth_bytes > 0
    }

    /// Whether the commit frees the slice, because no byte of it is used afterwards.
    pub fn is_freed(self, growth_bytes: i64) -> bool {
        match self {
            Self::Kept { used_bytes } => used_bytes + growth_bytes == 0,
            Self::Unknown | Self::Freed => false,
        }
    }
}

/// How many slices a commit can free, if its changes and added slices take these bytes.
pub fn room_for_freed(record_bytes: usize) -> usize {
    Commit::MAX_BYTES.saturating_sub(record_bytes + OVERHEAD_BYTES) / ROOT_BYTES
}

#[cfg(test)]
mod tests;
