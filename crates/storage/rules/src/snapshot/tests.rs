use alloy_primitives::B256;

use super::*;

const SNAPSHOT: Snapshot = Snapshot { base: head(10), end: head(12), may_trim: true, signed_at: 100 };
const WITHOUT_CONSENT: Snapshot = Snapshot { may_trim: false, ..SNAPSHOT };

const fn head(number: u64) -> Head {
    Head { number, hash: B256::ZERO }
}

#[test]
fn a_snapshot_is_due_when_it_spares_a_third_of_the_reading() {
    for (what, commits, records, live_records, is_due) in [
        ("a small vault", 100, 1_000, 10, false),
        ("one object is overwritten again and again", 500, 1_500, 2, true),
        ("only puts, in large commits", 100, 100_100, 100_100, false),
        ("most was removed", 200, 190_000, 10_000, true),
        ("just after a snapshot", 12, 10_000, 10_000, false),
        ("nearly half as much again", 0, 14_999, 10_000, false),
        ("half as much again", 0, 15_000, 10_000, true),
    ] {
        assert_eq!(Replay { commits, records }.is_snapshot_due(live_records), is_due, "{what}");
    }
}

#[test]
fn a_snapshot_hides_only_commits_before_its_base() {
    for (seen, expected) in [(0, false), (1, true), (9, true), (10, false), (20, false)] {
        assert_eq!(hides(SNAPSHOT, head(seen)), expected, "{seen}");
    }
}

#[test]
fn trimming_needs_the_vaults_consent_a_quorum_and_no_older_holder() {
    let ready = Follower { has_taken_snapshots: true, last_commit: 12 };
    let lagging = Follower { last_commit: 11, ..ready };
    let older = Follower { has_taken_snapshots: false, ..ready };
    for (snapshot, followers, expected) in [
        (SNAPSHOT, [ready, ready, ready, lagging], true),
        (SNAPSHOT, [ready, ready, lagging, lagging], false),
        (SNAPSHOT, [ready, ready, ready, older], false),
        (WITHOUT_CONSENT, [ready; 4], false),
    ] {
        assert_eq!(may_trim(snapshot, &followers, 3), expected, "{snapshot:?}, {followers:?}");
    }
}

#[test]
fn a_copy_gives_up_only_commits_that_the_snapshot_replaces() {
    for (what, origin, last_commit, has_end, adoption) in [
        ("it has all", SNAPSHOT, 15, true, Adoption::Trim),
        ("it was away", SNAPSHOT, 9, false, Adoption::Skip),
        ("it can go on", SNAPSHOT, 10, false, Adoption::Keep),
        ("it has another journal", SNAPSHOT, 15, false, Adoption::Keep),
        ("no consent to trim", WITHOUT_CONSENT, 15, true, Adoption::Keep),
        ("no consent to skip", WITHOUT_CONSENT, 9, false, Adoption::Keep),
    ] {
        assert_eq!(Adoption::of(origin, head(last_commit), has_end), adoption, "{what}");
    }
}

#[test]
fn a_rollback_bars_earlier_snapshots_once_the_journal_has_gone_on() {
    for (what, last_commit, accepted_at, expected) in [
        ("it would drop a later write", 6, 100, true),
        ("nothing was written since", 5, 100, false),
        ("the copy is new", 0, 100, false),
        ("the snapshot came after the rollback", 6, 99, false),
    ] {
        let rollbacks = [Rollback { last_kept: 5, accepted_at }];
        assert_eq!(is_abandoned(SNAPSHOT, head(last_commit), &rollbacks), expected, "{what}");
    }
}
