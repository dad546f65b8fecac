//! Tracks the light nodes whose records have to be read again.

use std::collections::BTreeSet;

use iono_primitives::LightNodeId;

/// The light nodes whose records are stale.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum StaleLightNodes {
    /// The records of all light nodes are stale, at the start and after a re-org.
    #[default]
    All,
    /// Only the records of these light nodes are stale, as reported by events.
    Only(BTreeSet<LightNodeId>),
}

impl StaleLightNodes {
    /// No light node.
    pub const NONE: Self = Self::Only(BTreeSet::new());

    /// Adds the light nodes of `other`.
    pub fn add(&mut self, other: Self) {
        match (&mut *self, other) {
            (Self::Only(ids), Self::Only(others)) => ids.extend(others),
            _ => *self = Self::All,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adding_to_all_stays_all() {
        let only = |ids: &[u32]| StaleLightNodes::Only(ids.iter().copied().map(LightNodeId).collect());
        let mut stale = StaleLightNodes::default();
        stale.add(only(&[7]));
        assert_eq!(stale, StaleLightNodes::All);
        let mut stale = StaleLightNodes::NONE;
        stale.add(only(&[2, 1]));
        stale.add(only(&[2]));
        assert_eq!(stale, only(&[1, 2]));
        stale.add(StaleLightNodes::All);
        assert_eq!(stale, StaleLightNodes::All);
    }
}
