//! What a tool can change.

/// What a call does. An assistant may ask its user before those that change something.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    /// It spends money, and deletes nothing.
    Spends,
    /// It can overwrite or delete data.
    Destroys,
    SpendsAndDestroys,
}

impl Effect {
    pub(crate) fn spends(self) -> bool {
        matches!(self, Self::Spends | Self::SpendsAndDestroys)
    }

    pub(crate) fn destroys(self) -> bool {
        matches!(self, Self::Destroys | Self::SpendsAndDestroys)
    }
}
