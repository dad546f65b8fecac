//! The part of a commit that only the vault can read.

use std::ops::Range;

use alloy::primitives::B256;
use serde::{Deserialize, Serialize};

use crate::object::{Extent, Object, ObjectName};

/// What a commit does to names.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Adds or replaces an object, and creates its bucket if there is none.
    Put(ObjectName, Object),
    /// Removes one, if it is there.
    Delete(ObjectName),
    /// Removes all whose names begin with this one.
    DeletePrefix(ObjectName),
    /// Has all objects that use a slice use a copy of its bytes.
    Move(Move),
}

/// Ranges of one slice that were copied into another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The root of the old slice.
    pub from: B256,
    /// The root of the new one.
    pub to: B256,
    /// Sorted ranges of the old slice that do not overlap, each with its start in the new one.
    pub ranges: Vec<(Range<u32>, u32)>,
}

impl Move {
    /// Where an extent is now; `None` if it was not copied.
    #[must_use]
    pub fn target(&self, extent: &Extent) -> Option<Extent> {
        let Range { start, end } = extent.range;
        let (copied, at) =
            self.ranges[..self.ranges.partition_point(|(range, _)| range.start <= start)].last()?;
        let moved = |offset: u32| at.checked_add(offset.checked_sub(copied.start)?);
        let range = moved(start)?..moved(end)?;
        (extent.root == self.from && end <= copied.end).then_some(Extent { root: self.to, range })
    }
}
