//! How the data of a service with volumes passes from one replica to the next.

use iono_service_rules::volume_handover::Activity::{
    self, AwaitingRestore, NotServing, Serving, Unreachable,
};
use iono_service_rules::volume_handover::LastSnapshot::{Impossible, Needless, Required, Tried};
use iono_service_rules::volume_handover::{Member, Roles, Step, Volumes, is_known_to_vault, lease_with_data};
use iono_service_rules::{CloseReason, EndCause, Health, State, Trial};
use iono_time::{DAY, HOUR, MINUTE};

use super::scene::{HANGS, NEW, Scene, closed, extended};

const FIRST: Roles = Roles { primary: Some(1), successor: None, is_lossy: false };
const PASSING: Roles = Roles { primary: Some(1), successor: Some(2), is_lossy: false };
const SECOND: Roles = Roles { primary: Some(2), successor: None, is_lossy: false };

fn member(id: u64, activity: Activity) -> Member {
    Member { id, activity, is_given_up: false, is_abandoned: false, has_run: activity == Serving }
}

fn given_up(id: u64, activity: Activity) -> Member {
    Member { is_given_up: true, is_abandoned: true, ..member(id, activity) }
}

#[test]
fn only_a_primary_that_has_failed_is_replaced_without_its_last_writes() {
    let waiting = member(2, AwaitingRestore);
    for (primary, last) in [
        (Some(member(1, Serving)), Required(1)),
        (Some(given_up(1, Serving)), Required(1)),
        (Some(member(1, NotServing)), Required(1)),
        (Some(given_up(1, NotServing)), Tried(1)),
        (None, Tried(1)),
        (Some(given_up(1, Unreachable)), Impossible(1)),
        (Some(given_up(1, AwaitingRestore)), Impossible(1)),
    ] {
        let members: Vec<Member> = primary.into_iter().chain([waiting]).collect();
        assert_eq!(FIRST.next_step(&members, Some(1), true), Some(Step::HandOver(last, 2)), "{primary:?}");
    }
    assert_eq!(Roles::default().next_step(&[waiting], Some(1), true), Some(Step::HandOver(Needless, 2)));
}

#[test]
fn nobody_gets_requests_until_the_successor_serves_or_has_ended() {
    for (successor, step, open) in [
        (Some(member(2, AwaitingRestore)), Some(Step::HandOver(Required(1), 2)), None),
        (Some(member(2, NotServing)), None, None),
        (Some(member(2, Serving)), Some(Step::Record(SECOND)), None),
        (Some(given_up(2, Serving)), None, None),
        (None, Some(Step::Record(FIRST)), Some(1)),
    ] {
        let members: Vec<Member> = [member(1, Serving)].into_iter().chain(successor).collect();
        assert_eq!(PASSING.next_step(&members, Some(1), true), step, "{successor:?}");
        assert_eq!(PASSING.open_replica(&members), open, "{successor:?}");
        assert!(!members.iter().any(|member| PASSING.is_stray(member, None)));
    }
}

#[test]
fn neither_an_empty_replica_nor_a_former_primary_gets_into_a_snapshot() {
    for stray in [member(1, Serving), member(1, Unreachable), member(3, Serving)] {
        assert!(SECOND.is_stray(&stray, None));
        assert_eq!(SECOND.next_step(&[stray], Some(1), true), None);
    }
    assert!(!SECOND.is_stray(&member(3, AwaitingRestore), None));
    assert_eq!(SECOND.next_step(&[member(2, NotServing)], Some(1), true), None);
    assert_eq!(SECOND.next_step(&[member(2, Serving)], Some(1), false), None);
    assert_eq!(SECOND.next_step(&[member(2, Serving)], Some(1), true), Some(Step::Snapshot(2)));
}

#[test]
fn a_primary_whose_volume_is_lost_gets_the_latest_snapshot_itself() {
    assert_eq!(
        FIRST.next_step(&[member(1, AwaitingRestore)], Some(1), true),
        Some(Step::HandOver(Impossible(1), 1))
    );
    let restored = Roles { primary: Some(1), successor: Some(1), is_lossy: false };
    for primary in [member(1, Serving), given_up(1, NotServing)] {
        assert_eq!(restored.next_step(&[primary], Some(1), true), Some(Step::Record(FIRST)));
    }
}

#[test]
fn without_a_record_the_replica_that_serves_keeps_its_data() {
    let members = [member(1, Serving), member(2, AwaitingRestore)];
    assert_eq!(Roles::default().next_step(&members, Some(1), true), Some(Step::Record(FIRST)));
}

#[test]
fn without_a_primary_an_empty_replica_displaces_no_snapshot() {
    let empty = member(2, Serving);
    assert_eq!(Roles::default().next_step(&[empty], Some(1), true), None);
    assert!(Roles::default().is_stray(&empty, Some(1)));
}

#[test]
fn a_provider_that_reboots_loses_no_write() {
    let rebooting = Member { is_abandoned: false, ..given_up(1, Unreachable) };
    assert_eq!(FIRST.next_step(&[rebooting, member(2, AwaitingRestore)], Some(1), true), None);
    let back_late = [given_up(1, Serving), member(2, Serving)];
    assert_eq!(
        Roles { is_lossy: true, ..PASSING }.next_step(&back_late, Some(1), true),
        Some(Step::Record(FIRST))
    );
}

#[test]
fn a_silent_primary_without_a_snapshot_keeps_its_place_until_its_lease_ends() {
    let waiting = member(2, AwaitingRestore);
    assert_eq!(FIRST.next_step(&[given_up(1, Unreachable), waiting], None, true), None);
    assert_eq!(FIRST.next_step(&[waiting], None, true), Some(Step::HandOver(Tried(1), 2)));
}

#[test]
fn an_abandoned_primary_that_returns_is_extended_again() {
    let mut scene = Scene::steady(1, 1);
    scene.lease(1).health = Health::Unreachable;
    assert!(scene.secs_until_close(HOUR).is_some());
    scene.memory.call_off_close(1);
    assert_eq!(closed(&scene.decide()), [(1, CloseReason::Abandoned)], "it is still away");
    scene.memory.call_off_close(1);

    scene.lease(1).health = Health::Serving;
    scene.lease(1).secs_left = HOUR;
    let decision = scene.decide();
    assert_eq!(closed(&decision), []);
    assert_eq!(extended(&decision), [(1, 6 * HOUR)]);
}

#[test]
fn only_a_record_from_before_the_known_primary_is_corrected() {
    let third = Roles { primary: Some(3), ..SECOND };
    let passing_on = Roles { successor: Some(3), ..SECOND };
    for (recorded, corrected) in [
        (Roles::default(), SECOND),
        (FIRST, SECOND),
        (Roles { is_lossy: true, ..PASSING }, SECOND),
        (Roles { successor: Some(3), ..FIRST }, passing_on),
        (passing_on, passing_on),
        (third, third),
    ] {
        assert_eq!(recorded.with_known_primary(2), corrected, "{recorded:?}");
    }
}

#[test]
fn a_new_controller_finds_the_primary_that_its_record_lacks() {
    let inherited = [1, 2, 3].into();
    let none = Roles::default();
    let crashing = Member { has_run: true, ..member(2, NotServing) };
    for (what, recorded, members, saved, expected) in [
        ("no record after a handover", none, &[member(2, Serving)][..], Some(1), Some(2)),
        ("an old record", FIRST, &[member(3, Serving)], Some(1), Some(3)),
        ("a record of an old handover", PASSING, &[member(3, Serving)], Some(1), Some(3)),
        ("it crashes", FIRST, &[crashing, member(3, Unreachable)], Some(1), Some(2)),
        ("a successor has had no request", none, &[crashing, member(3, Serving)], None, Some(2)),
        ("a former primary", none, &[member(1, Serving), member(2, Serving)], Some(2), Some(2)),
        ("its provider may be rebooting", FIRST, &[member(2, Unreachable)], Some(1), Some(2)),
        ("a newer one claims to run", none, &[member(2, Unreachable), member(3, Serving)], Some(2), Some(2)),
        ("the older one is gone", none, &[given_up(2, Unreachable), member(3, Serving)], Some(2), Some(3)),
        ("its provider is gone", FIRST, &[given_up(2, Unreachable)], Some(1), None),
        ("a true record", FIRST, &[member(1, Unreachable), member(2, Serving)], Some(1), None),
        ("a recorded successor", PASSING, &[member(2, Serving)], Some(1), None),
        ("this controller has ordered it", FIRST, &[member(4, Serving)], Some(1), None),
    ] {
        let found = recorded.unrecorded_primary(members, &inherited, saved);
        assert_eq!(found.map(|member| member.id), expected, "{what}");
    }
}

#[test]
fn an_ending_service_finds_its_data_without_a_true_record() {
    use Volumes::{InUse, Unknown, Without};
    let retired = Some(Roles::default());
    let first_start = Some(Roles { successor: Some(2), ..Roles::default() });
    for (what, recorded, running, saved, expected) in [
        ("a true record", Some(SECOND), &[(1, InUse), (2, Unknown)][..], Some(1), Some(2)),
        ("an ended primary", Some(FIRST), &[(2, Without), (3, Unknown)], Some(1), Some(1)),
        ("a former primary", Some(SECOND), &[(1, InUse)], Some(1), Some(2)),
        ("a successor has had no request", Some(PASSING), &[(2, InUse)], Some(1), Some(1)),
        ("nor has the first replica", first_start, &[(2, InUse)], None, None),
        ("no record", None, &[(1, Without), (2, InUse), (3, InUse)], None, Some(2)),
        ("no record after a handover", None, &[(2, InUse)], Some(1), Some(2)),
        ("no record, and a silent provider", None, &[(2, Unknown)], Some(1), Some(2)),
        ("no record, and nothing has started", None, &[(2, Without)], Some(1), None),
        ("an old record", Some(FIRST), &[(3, InUse)], Some(1), Some(3)),
        ("an old record, and a later snapshot", Some(PASSING), &[(2, Unknown)], Some(2), Some(2)),
        ("a record from before the start", retired, &[(2, InUse)], Some(1), Some(2)),
        ("the vault of an earlier service", retired, &[(2, Without), (3, Unknown)], Some(1), None),
    ] {
        assert_eq!(lease_with_data(recorded, running, saved), expected, "{what}");
    }
}

/// A service whose only replica serves, and is to be updated.
fn updating() -> Scene {
    let mut scene = Scene::steady(1, 1);
    scene.settings.wanted = NEW;
    scene
}

/// A new replica waits for the data until it is closed.
fn fail_handover(scene: &mut Scene, health: Health) {
    let id = scene.add(NEW, 2, health);
    scene.decide();
    scene.memory.note_awaited_handovers(&[id]);
    scene.secs_until_close(2 * HOUR).expect("it is given up");
    scene.end(id, EndCause::Other);
}

#[test]
fn replicas_that_get_no_data_are_ordered_less_and_less_often() {
    // A replica counts as unreachable once it has had all its handovers. If none begins, its start times out.
    for health in [Health::Unreachable, HANGS] {
        let mut scene = updating();
        for pause_hours in [0, 1, 2, 4, 8, 16, 24, 24] {
            fail_handover(&mut scene, health);
            scene.restart();
            let status = scene.decide().status;
            assert_eq!(status.state, if pause_hours == 0 { State::Updating } else { State::HandoverFails });
            assert_eq!(status.trial, Trial::Untried, "the version has never run");
            assert_eq!(scene.secs_until_order(2 * DAY), Some(pause_hours * HOUR));
        }
    }
}

#[test]
fn the_pause_after_failed_handovers_ends_with_another_up_or_with_the_primary() {
    type Change = fn(&mut Scene);
    let changes: [Change; 3] = [
        |scene| scene.settings.attempt += 1,
        |scene| scene.lease(1).health = HANGS,
        |scene| scene.end(1, EndCause::Other),
    ];
    for change in changes {
        let mut scene = updating();
        for _ in 0..3 {
            fail_handover(&mut scene, Health::Unreachable);
        }
        assert_eq!(scene.secs_until_order(MINUTE), None);
        change(&mut scene);
        assert!(scene.secs_until_order(MINUTE).is_some());
        assert_ne!(scene.state(), State::HandoverFails);
    }
}

#[test]
fn the_pause_after_failed_handovers_does_not_let_the_primary_run_out() {
    let mut scene = updating();
    for _ in 0..3 {
        fail_handover(&mut scene, Health::Unreachable);
    }
    assert_eq!(scene.secs_until_order(MINUTE), None);
    scene.lease(1).can_extend = false;
    assert!(scene.secs_until_order(MINUTE).is_some());
}

#[test]
fn only_a_lease_that_the_vault_knows_gives_the_last_snapshot() {
    let with_primary = |id| Some(Roles { primary: Some(id), ..Roles::default() });
    for (recorded, saved, expected) in [
        (with_primary(2), Some(1), true),
        (with_primary(1), Some(2), true),
        (None, None, true),
        (with_primary(1), Some(1), false),
        (Some(Roles::default()), Some(1), false),
        (None, Some(1), false),
    ] {
        assert_eq!(is_known_to_vault(2, recorded, saved), expected, "{recorded:?} {saved:?}");
    }
}

#[test]
fn only_a_handover_without_a_loss_saves_the_former_primary() {
    // The successor, whether it lacks writes, the next primary, and the replica whose volumes may be deleted.
    for (successor, is_lossy, next_primary, expected) in [
        (Some(2), false, 2, Some(1)),
        (Some(2), true, 2, None),
        (Some(2), false, 1, None),
        (Some(1), false, 1, None),
        (None, false, 2, None),
    ] {
        let before = Roles { primary: Some(1), successor, is_lossy };
        let next = Roles { primary: Some(next_primary), ..Roles::default() };
        assert_eq!(before.saved_by(next), expected, "{before:?} to {next:?}");
    }
}
