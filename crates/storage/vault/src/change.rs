//! The part of a commit that only the vault can read.

use std::ops::Range;

use alloy_primitives::B256;
use serde::{Deserialize, Serialize};

use crate::object::{Extent, Object, ObjectName};

/// What a commit does to names.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Adds or replaces an object, and creates its bucket if there is none.
    Put(ObjectName, Object),
    /// Removes an object, if it is there.
    Delete(ObjectName),
    /// Removes all objects whose names begin with this one.
    DeletePrefix(ObjectName),
    /// Has all objects that use a slice use a copy of its bytes.
    Move(Move),
}

/// Ranges of one slice that were copied into another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The root of the old slice.
    pub from: B256,
    /// The root of the new slice.
    pub to: B256,
    /// Sorted ranges of the old slice that do not overlap, each with its start in the new one.
    pub ranges: Vec<(Range<u32>, u32)>,
}

impl Move {
    /// Where an extent is now; `None` if it was not copied.
    #[must_use]
    pub fn target(&self, extent: &Extent) -> Option<Extent> {
        if extent.root != self.from {
            return None;
        }
        // Only the last range that begins at or before the extent can contain it.
        let beginning_before = self.ranges.partition_point(|(range, _)| range.start <= extent.range.start);
        let (copied, new_start) = self.ranges[..beginning_before].last()?;
        if extent.range.end > copied.end {
            return None;
        }
        let moved = |offset: u32| new_start.checked_add(offset.checked_sub(copied.start)?);
        Some(Extent { root: self.to, range: moved(extent.range.start)?..moved(extent.range.end)? })
    }
}
