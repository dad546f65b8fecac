//! A holder cannot keep unused pieces for good, but a deletion cannot be undone. So the time for which a piece stays
//! depends on who says that it is not needed.
//!
//! The vault *frees* a piece by a signed commit, and it then stays for seven days. The indexer can only *release* a
//! copy, which stays for 30 days, since an indexer could lie. A *temporary* slice, such as the copy for a link, has no
//! such protection.
//!
//! An uploaded piece that no commit names stays for seven days, unless the holder has *promised* to keep it for a
//! commit that is on its way.

use iono_time::Timestamp;
use iono_vault::{GRACE, RETENTION};

/// What a holder has noted about a piece that is not in use.
#[derive(Debug, Clone, Copy, Default)]
pub struct Marks {
    /// A commit has freed the piece's slice.
    pub is_freed: bool,
    /// The indexer has released the piece.
    pub is_released: bool,
    /// The piece's slice is temporary.
    pub is_temporary: bool,
    /// The piece is promised for a commit whose number the holder's journal has not reached.
    pub is_promised: bool,
}

/// Why a piece is not in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disuse {
    /// The piece was uploaded, and no commit has named it.
    Uncommitted,
    /// A commit that names the piece may exist, and may have freed what the piece replaces.
    Promised,
    /// A commit of the vault has freed the piece's slice.
    Freed,
    /// A commit has freed the piece's slice, which was temporary.
    FreedTemporary,
    /// The indexer has said that enough other holders have the piece.
    Released,
}

/// A piece that may be due for deletion.
#[derive(Debug, Clone, Copy)]
pub struct UnusedPiece {
    /// Why the piece is not in use.
    pub disuse: Disuse,
    /// The chain's time at which the holder found it unused, or `None` if it has not looked yet. The time begins anew
    /// when the piece is freed, and when its promise ends.
    pub since: Option<Timestamp>,
}

impl Disuse {
    /// Says why a piece is not in use, by its marks. The vault's word outweighs the indexer's.
    #[must_use]
    pub fn of(marks: Marks) -> Self {
        if marks.is_freed && marks.is_temporary {
            Self::FreedTemporary
        } else if marks.is_freed {
            Self::Freed
        } else if marks.is_released {
            Self::Released
        } else if marks.is_promised {
            Self::Promised
        } else {
            Self::Uncommitted
        }
    }
}

/// What a round does with an unused piece.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// The piece stays as it is.
    Keep,
    /// The piece is marked as expired. From then on it is not billed, and only audits can read it.
    Expire,
    /// The piece's file is removed.
    Delete,
}

impl UnusedPiece {
    /// Decides what becomes of the piece. A new indexer pays unpaid rent only for data that the holder can still show.
    /// So a piece that has earned rent is first marked as expired, and is deleted when that rent is
    /// [settled](crate::money::ledger::Account::settled_until).
    #[must_use]
    pub fn fate(self, is_marked_expired: bool, settled_until: Timestamp, now: Timestamp) -> Fate {
        let has_earned_rent = matches!(self.disuse, Disuse::Freed | Disuse::Released);
        if !self.has_expired(now) {
            Fate::Keep
        } else if !has_earned_rent {
            Fate::Delete
        } else if !is_marked_expired {
            Fate::Expire
        } else if self.has_expired(settled_until) {
            Fate::Delete
        } else {
            Fate::Keep
        }
    }

    /// Whether the vault has no claim to the piece any more at the chain's time `now`.
    #[must_use]
    pub fn has_expired(self, now: Timestamp) -> bool {
        let kept_for = match self.disuse {
            Disuse::FreedTemporary => return true,
            // The commit for which the piece is promised can wait for any length of time in an indexer that is down.
            Disuse::Promised => return false,
            Disuse::Freed | Disuse::Uncommitted => RETENTION,
            // An indexer could lie about the other copies, and the owner needs time to notice.
            Disuse::Released => GRACE,
        };
        self.since.is_some_and(|since| since <= now - kept_for)
    }
}

#[cfg(test)]
mod tests;
