//! Decides the state of a link, on which depends whether its copy is served or deleted.

use iono_sharing::LinkState;
use iono_time::Timestamp;

/// Who has ended a link before its time.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Ending {
    /// The link's owner ended it.
    Revoked,
    /// The indexer's operator ended it.
    Removed,
}

impl Ending {
    /// The value of the column `ending`.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Revoked => "revoked",
            Self::Removed => "removed",
        }
    }

    pub(crate) fn parse(column: &str) -> Option<Self> {
        [Self::Revoked, Self::Removed].into_iter().find(|ending| ending.as_str() == column)
    }
}

/// What the database has noted about a link's use.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LinkUse {
    pub(crate) ending: Option<Ending>,
    pub(crate) has_copy: bool,
    /// From this time on nobody can read the copy.
    pub(crate) readable_until: Timestamp,
    pub(crate) has_downloads_left: bool,
}

impl LinkUse {
    pub(crate) fn state(self, now: Timestamp) -> LinkState {
        // The time alone is not enough, since the clock may be set back after a deletion.
        let is_readable = self.has_copy && now < self.readable_until;
        match self.ending {
            Some(Ending::Revoked) => LinkState::Revoked,
            Some(Ending::Removed) => LinkState::Removed,
            None if is_readable && self.has_downloads_left => LinkState::Open,
            None if is_readable => LinkState::Claimed,
            None if self.has_downloads_left => LinkState::Expired,
            None => LinkState::Used,
        }
    }
}

#[cfg(test)]
mod tests;
