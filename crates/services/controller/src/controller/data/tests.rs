use std::num::NonZeroU32;

use iono_service_rules::volume_handover::LastSnapshot;
use iono_service_rules::{Action, CloseReason};
use iono_time::{DAY, HOUR, days};

use super::tasks::FIRST_SNAPSHOT_DELAY;
use super::*;
use crate::controller::data_steps::DataOutcome;
use crate::description::Snapshots;
use crate::vault::StoredRoles;

// The leases of these tests, by their numbers.
const ONE: LeaseId = LeaseId(1);
const TWO: LeaseId = LeaseId(2);
const THREE: LeaseId = LeaseId(3);

fn observe(data: &mut Data, replicas: &[(LeaseId, Activity)]) {
    let member = |&(id, activity): &(LeaseId, Activity)| {
        let has_run = activity == Activity::Serving;
        Member { id, activity, is_given_up: false, is_abandoned: false, has_run }
    };
    data.observe(replicas.iter().map(member).collect(), Duration::from_hours(1));
}

fn settings() -> Snapshots {
    Snapshots { interval: days(1), keep: NonZeroU32::MIN, hook: None, credential: String::new() }
}

/// Begins the next job, after the drain that it may need.
fn begin(data: &mut Data) -> Option<Step> {
    let settings = settings();
    let task = data.begin_task(&settings, 0).or_else(|| data.begin_task(&settings, 0));
    task.expect("a job is due").step
}

/// The outcome of a job that has found this primary in the vault.
fn found(primary: Option<LeaseId>) -> DataOutcome {
    let stored = StoredRoles { roles: Roles { primary, ..Roles::default() }, ..StoredRoles::default() };
    DataOutcome { holdings: Some(Holdings { stored, latest: None, alarm: None }), ..DataOutcome::default() }
}

fn with_primary(primary: LeaseId) -> Data {
    let mut data = Data::default();
    observe(&mut data, &[(primary, Activity::Serving)]);
    assert_eq!(begin(&mut data), None, "the vault is read first");
    data.end_task(found(Some(primary)));
    data
}

#[test]
fn an_update_waits_for_its_snapshot_and_none_is_taken_while_containers_are_replaced() {
    let mut data = with_primary(TWO);
    data.postpone_snapshots(true);
    assert_eq!(data.next_step(&settings()), None, "the first snapshot is due");
    assert!(data.is_ready_for_update(TWO));

    data.postpone_snapshots(false);
    assert_eq!(begin(&mut data), Some(Step::Snapshot(TWO)));
    assert!(!data.is_ready_for_update(TWO), "a snapshot has stopped it");
    data.end_task(found(Some(TWO)));
    observe(&mut data, &[(TWO, Activity::Serving)]);
    assert_eq!(data.next_step(&settings()), None);

    data.want_snapshot_for_update(true);
    assert!(!data.is_ready_for_update(TWO));
    assert_eq!(begin(&mut data), Some(Step::Snapshot(TWO)));
    data.end_task(found(Some(TWO)));
    observe(&mut data, &[(TWO, Activity::Serving)]);
    data.want_snapshot_for_update(true);
    assert!(data.is_ready_for_update(TWO));
    assert_eq!(data.next_step(&settings()), None);
}

#[test]
fn a_vault_that_goes_back_in_time_does_not_close_the_primary() {
    for earlier_primary in [Some(ONE), None] {
        let mut data = with_primary(TWO);
        data.retry_now();
        assert_eq!(begin(&mut data), None);
        data.end_task(found(earlier_primary));

        let mut actions = Vec::new();
        data.correct_actions(&mut actions, true);
        assert_eq!(actions, []);
        assert_eq!(data.open_replica(), Some(TWO));
        assert_eq!(begin(&mut data), Some(Step::Record(Roles { primary: Some(TWO), ..Roles::default() })));
        data.end_task(found(Some(TWO)));
        assert_eq!(begin(&mut data), Some(Step::Snapshot(TWO)));
    }
}

#[test]
fn a_controller_that_starts_with_an_old_record_waits_for_the_primary_and_keeps_it() {
    let mut data = Data::default();
    observe(&mut data, &[(TWO, Activity::Unreachable), (THREE, Activity::AwaitingRestore)]);
    assert_eq!(begin(&mut data), None);
    data.end_task(found(Some(ONE)));
    assert_eq!(data.next_step(&settings()), None, "no replica starts from the snapshot meanwhile");

    observe(&mut data, &[(TWO, Activity::Serving), (THREE, Activity::AwaitingRestore)]);
    let mut actions = vec![Action::Close { replica: TWO, reason: CloseReason::Surplus }];
    data.correct_actions(&mut actions, true);
    assert_eq!(actions, []);
    assert_eq!(data.open_replica(), Some(TWO));
    assert_eq!(begin(&mut data), Some(Step::Record(Roles { primary: Some(TWO), ..Roles::default() })));
    data.end_task(found(Some(TWO)));
    assert_eq!(begin(&mut data), Some(Step::HandOver(LastSnapshot::Required(TWO), THREE)));
}

#[test]
fn nothing_is_closed_while_the_replica_that_may_have_the_data_is_silent() {
    let mut data = Data::default();
    observe(&mut data, &[(TWO, Activity::Unreachable), (THREE, Activity::Serving)]);
    assert_eq!(begin(&mut data), None);
    data.end_task(found(Some(ONE)));

    let mut actions = vec![Action::Close { replica: TWO, reason: CloseReason::Surplus }];
    data.correct_actions(&mut actions, true);
    assert_eq!(actions, []);
    assert_ne!(data.open_replica(), Some(THREE));
}

#[test]
fn a_replica_that_was_seen_waiting_and_starts_without_its_data_is_closed() {
    let mut data = Data::default();
    observe(&mut data, &[(TWO, Activity::AwaitingRestore)]);
    assert_eq!(begin(&mut data), None);
    data.end_task(found(Some(ONE)));

    observe(&mut data, &[(TWO, Activity::Serving)]);
    let mut actions = Vec::new();
    data.correct_actions(&mut actions, true);
    assert_eq!(actions, [Action::Close { replica: TWO, reason: CloseReason::Surplus }]);
}

#[test]
fn a_copy_of_a_failed_primary_does_not_replace_one_of_a_serving_primary() {
    let mut data = with_primary(ONE);
    // Each handover fails after it has taken the next snapshot, and another replica is ordered.
    for (number, activity, replaceable) in [
        (1, Activity::Serving, None),
        (2, Activity::Serving, Some(1)),
        (3, Activity::NotServing, None),
        (4, Activity::NotServing, Some(3)),
        (5, Activity::Serving, Some(4)),
    ] {
        let successor = LeaseId(u64::from(number) + 1);
        observe(&mut data, &[(ONE, Activity::Serving)]);
        observe(&mut data, &[(ONE, activity), (successor, Activity::AwaitingRestore)]);
        assert_eq!(begin(&mut data), Some(Step::HandOver(LastSnapshot::Required(ONE), successor)));
        assert_eq!(data.replaceable_snapshot(), replaceable, "before snapshot {number}");
        data.end_task(DataOutcome { parting_snapshot: Some(number), ..found(Some(ONE)) });
    }
}

#[test]
fn a_long_snapshot_that_fails_is_not_repeated_at_once() {
    let hand_over = Step::HandOver(LastSnapshot::Required(ONE), TWO);
    for (step, attempt_secs, pause_secs) in [
        (Step::Snapshot(ONE), 1, 15),
        (Step::Snapshot(ONE), HOUR, 10 * HOUR),
        (Step::Snapshot(ONE), 3 * HOUR, DAY),
        (hand_over, HOUR, 15),
    ] {
        let setback = Setback::new(step, "it broke off", Duration::from_secs(attempt_secs), None);
        let pause = setback.pause(days(1));
        assert_eq!(pause.as_secs(), pause_secs, "{step:?} after {attempt_secs} s");
    }
}

#[test]
fn the_owner_learns_what_a_silent_primary_would_lose() {
    let mut data = with_primary(ONE);
    assert_eq!(data.silent_primary("shop"), None);
    observe(&mut data, &[(ONE, Activity::Unreachable), (TWO, Activity::AwaitingRestore)]);
    let warning = data.silent_primary("shop").expect("the primary is silent").text;
    assert!(warning.contains("There is no snapshot yet"), "{warning}");
}

#[test]
fn the_first_snapshot_does_not_wait_for_a_long_interval() {
    let mut data = with_primary(ONE);
    let mut outcome = found(Some(ONE));
    let stored = &mut outcome.holdings.as_mut().expect("the vault was read").stored;
    stored.written_at = Timestamp::now() - FIRST_SNAPSHOT_DELAY;
    data.retry_now();
    assert_eq!(begin(&mut data), None);
    data.end_task(outcome);
    assert_eq!(begin(&mut data), Some(Step::Snapshot(ONE)));
}

#[test]
fn a_failed_handover_is_blamed_on_the_data_only_while_the_primary_serves() {
    let mut data = with_primary(ONE);
    observe(&mut data, &[(ONE, Activity::Serving), (TWO, Activity::AwaitingRestore)]);
    assert_eq!(begin(&mut data), Some(Step::HandOver(LastSnapshot::Required(ONE), TWO)));
    observe(&mut data, &[(ONE, Activity::NotServing), (TWO, Activity::AwaitingRestore)]);
    assert_eq!(data.awaited_handovers(), [TWO], "the primary stands still for its snapshot");

    let failure = iono_client::Error::new(iono_client::ErrorKind::Provider, "it broke off");
    data.end_task(DataOutcome { failure: Some(failure), ..found(Some(ONE)) });
    assert_eq!(data.handover_obstacle().as_deref(), Some("it broke off"));
    observe(&mut data, &[(ONE, Activity::Unreachable), (TWO, Activity::AwaitingRestore)]);
    assert!(data.awaited_handovers().is_empty());
}
