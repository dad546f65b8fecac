//! How a lock stops deletion.
//!
//! A thief may have freed slices before the owner locks the vault, and holders delete those after seven days. So a lock
//! **pins** them: they are in use again, and are billed, audited and repaired like any other. When the lock ends, they
//! are freed anew, and get another seven days.
//!
//! Each holder pins its own pieces as soon as it learns of the lock, since the indexer may be away. The indexer pins all
//! freed slices of the journal, and learns from the holders' lists which of them still exist.
//!
//! The lock is a flag in the vault's [`UndoTime`], the record in which its owner signs how long removed data is kept.

use iono_primitives::ProviderId;
use iono_time::Timestamp;
use iono_vault::{DATA_SHARDS, RETENTION, UndoTime};

/// The chain's time at which the owner has locked the vault, or `None` if it is not locked.
#[must_use]
pub fn locked_at(time: UndoTime) -> Option<Timestamp> {
    time.is_locked.then_some(signed_at(time))
}

/// The revision of a record is the chain's time of its signing.
fn signed_at(time: UndoTime) -> Timestamp {
    Timestamp::from_secs(time.revision)
}

/// Whether the vault is locked, or has been. The record has the owner's key for reading from the first lock on. A
/// holder or indexer that was away may have missed a whole lock, so it treats each new record of such a vault as the
/// possible end of one.
#[must_use]
pub fn has_been_locked(time: UndoTime) -> bool {
    !time.owners_reader.is_zero()
}

/// Whether a lock keeps the journal from being trimmed at the chain's time `now`. The slices that are freed anew when a
/// lock ends are kept for another seven days. A second lock in that time needs their commits to pin them again.
#[must_use]
pub fn prevents_trimming(time: UndoTime, now: Timestamp) -> bool {
    time.is_locked || (has_been_locked(time) && now < signed_at(time) + RETENTION)
}

/// A holder pins the pieces that it has found freed after this time of the chain. `None` means that it pins none.
///
/// The time of the lock counts, and not the time at which the holder learns of it. So a holder that was cut off also
/// pins the pieces that have expired meanwhile. It still has their files, since their rent was not paid.
#[must_use]
pub fn pins_freed_after(time: UndoTime) -> Option<Timestamp> {
    locked_at(time).map(|locked_at| locked_at - RETENTION)
}

/// How many different pieces of a pinned slice holders have to show before the indexer repairs it. Of a slice that had
/// expired before the lock there are fewer, and those must not count as a loss.
#[must_use]
pub fn pieces_to_restore(is_coded: bool) -> usize {
    if is_coded { DATA_SHARDS } else { 1 }
}

/// The holders that a repair gives no further shard of a pinned slice: one for each shard. Usually no holder of a slice
/// gets a second piece of it. But the surplus copies of a pinned slice are not released, so that rule could leave no
/// holder for a missing shard. Each list has the holders of one shard whose copies are relied on.
#[must_use]
pub fn occupied_holders(holders_by_shard: &[Vec<ProviderId>]) -> Vec<ProviderId> {
    let mut scarce_first: Vec<&Vec<ProviderId>> = holders_by_shard.iter().collect();
    scarce_first.sort_by_key(|holders| holders.len());
    let mut occupied = Vec::new();
    for holders in scarce_first {
        let first_free = holders.iter().find(|provider| !occupied.contains(*provider));
        occupied.extend(first_free.copied());
    }
    occupied
}

#[cfg(test)]
mod tests {
    use alloy_primitives::B256;
    use iono_time::{DAY, days};

    use super::*;

    #[test]
    fn a_lock_pins_what_was_freed_in_the_week_before_it() {
        let open = UndoTime { revision: 100 * DAY, ..UndoTime::default() };
        assert_eq!(pins_freed_after(open), None);
        assert_eq!(pins_freed_after(UndoTime { is_locked: true, ..open }), Some(Timestamp::EPOCH + days(93)));
    }

    #[test]
    fn a_holder_whose_shard_another_has_too_may_get_a_missing_one() {
        let [a, b, c, d] = [1, 2, 3, 4].map(ProviderId);
        assert_eq!(occupied_holders(&[vec![a, b], vec![a], vec![c, d], vec![]]), [a, b, c]);
    }

    #[test]
    fn trimming_waits_for_a_week_after_a_lock() {
        let never_locked = UndoTime { revision: 100 * DAY, ..UndoTime::default() };
        let unlocked = UndoTime { owners_reader: B256::repeat_byte(1), ..never_locked };
        let locked = UndoTime { is_locked: true, ..unlocked };
        for (time, day, expected) in
            [(never_locked, 100, false), (locked, 500, true), (unlocked, 106, true), (unlocked, 107, false)]
        {
            assert_eq!(
                prevents_trimming(time, Timestamp::EPOCH + days(day)),
                expected,
                "{time:?} on day {day}"
            );
        }
    }
}
