//! A journal only grows, and a new machine would have to replay all of it. A [`Snapshot`] is a run of commits that
//! state all slices and objects again, so that a reader can begin there.
//!
//! These rules say when one is written, and when the journal is *trimmed*, which deletes the commits before it. The
//! snapshot's *base* is the last of those commits, and the *origin* is the snapshot at which a trimmed journal begins.
//!
//! A *rollback* is the vault's signed record that it has accepted the loss of its last commits. A snapshot from before
//! that may belong to the lost commits, and must not displace what has been written since.

use std::cmp::Reverse;

use iono_vault::{FormatError, Head, PublicKey, Rollback, Signed, Snapshot};

/// Checking a commit counts as much as replaying this many records.
const RECORDS_PER_COMMIT: u64 = 2;
/// Fewest records that a snapshot has to spare a reader to be worth writing.
const MIN_SPARED_RECORDS: u64 = 2_000;
/// Largest number of rollbacks that a holder keeps, and that are read from its list.
const MAX_ROLLBACKS: usize = 16;

/// What a new machine has to read: the latest snapshot and all that follows it.
#[derive(Debug, Clone, Copy)]
pub struct Replay {
    /// The number of commits that the new machine reads.
    pub commits: u64,
    /// How often those commits put, move or remove an object, or add or free a slice.
    pub records: u64,
}

impl Replay {
    /// A snapshot is due when reading takes half as long again as it would with one. So the work for snapshots stays
    /// in proportion to the writes. `live_records` is the number of the vault's objects and slices.
    #[must_use]
    pub fn is_snapshot_due(self, live_records: u64) -> bool {
        let work = self.records + self.commits * RECORDS_PER_COMMIT;
        work.saturating_sub(live_records) >= MIN_SPARED_RECORDS.max(live_records / 2)
    }
}

/// Whether the commit that a machine has `seen` earlier lies before the snapshot's base. A machine that begins at this
/// snapshot then cannot tell if the journal still has that commit.
#[must_use]
pub fn hides(snapshot: Snapshot, seen: Head) -> bool {
    (1..snapshot.base.number).contains(&seen.number)
}

/// Adds the offered rollbacks, unless one is forged. The latest stay, so that repeating older ones displaces none.
pub fn add_rollbacks(
    kept: &mut Vec<Signed<Rollback>>,
    offered: Vec<Signed<Rollback>>,
    key: &PublicKey,
) -> Result<(), FormatError> {
    if verified_rollbacks(&offered, key).len() < offered.len() {
        return Err(FormatError::Invalid("the rollbacks are too many, or not signed by the vault"));
    }
    for signed in offered {
        if kept.iter().all(|known| known.hash() != signed.hash()) {
            kept.push(signed);
        }
    }
    kept.sort_by_cached_key(|signed| Reverse(signed.verify(key).map_or(0, |rollback| rollback.accepted_at)));
    kept.truncate(MAX_ROLLBACKS);
    Ok(())
}

/// Those of a holder's rollbacks that the vault has signed.
#[must_use]
pub fn verified_rollbacks(listed: &[Signed<Rollback>], key: &PublicKey) -> Vec<Rollback> {
    listed.iter().take(MAX_ROLLBACKS).filter_map(|signed| signed.verify(key).ok()).collect()
}

/// Whether a copy of the journal that ends at `head`, and lacks the snapshot, must not begin anew at it. That is so if
/// the snapshot was signed before a rollback, and the copy has commits after the last one that the rollback kept. A
/// copy without such commits has nothing to lose, and may follow the snapshot if the lost commits come back after all.
#[must_use]
pub fn is_abandoned(snapshot: Snapshot, head: Head, rollbacks: &[Rollback]) -> bool {
    rollbacks
        .iter()
        .any(|rollback| snapshot.signed_at <= rollback.accepted_at && head.number > rollback.last_kept)
}

/// What an indexer knows of a holder before it trims the journal.
#[derive(Debug, Clone, Copy)]
pub struct Follower {
    /// The holder has taken the snapshots in this round. One that runs release 0.3.0 does not know them.
    pub has_taken_snapshots: bool,
    /// The number of the holder's last commit.
    pub last_commit: u64,
}

/// Whether the indexer deletes the commits before a snapshot that is old enough. `followers` are all holders that
/// count. One that does not know snapshots could never catch up again, and would bill commits that nobody pays for.
#[must_use]
pub fn may_trim(snapshot: Snapshot, followers: &[Follower], write_quorum: usize) -> bool {
    let complete = followers.iter().filter(|follower| follower.last_commit >= snapshot.end.number).count();
    snapshot.may_trim
        && complete >= write_quorum
        && followers.iter().all(|follower| follower.has_taken_snapshots)
}

/// What a holder or an indexer does when it learns that the journal begins at a later snapshot than its own copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Adoption {
    /// The copy has the whole snapshot, so the commits before that can be deleted.
    Trim,
    /// The commits that the copy lacks are gone, so it is dropped and begins again at the snapshot's base.
    Skip,
    /// The copy stays as it is.
    Keep,
}

impl Adoption {
    /// Decides what becomes of a copy of the journal. `head` is the end of the copy, and `has_end` says whether that
    /// has the snapshot's last commit.
    #[must_use]
    pub fn of(origin: Snapshot, head: Head, has_end: bool) -> Self {
        if !origin.may_trim {
            Self::Keep
        } else if has_end {
            Self::Trim
        } else if head.number < origin.base.number {
            Self::Skip
        } else {
            Self::Keep
        }
    }
}

#[cfg(test)]
mod tests;
