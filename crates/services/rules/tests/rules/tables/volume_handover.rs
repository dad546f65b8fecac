//! How the data of a service with volumes passes from one replica to the next.

use std::time::Duration;

use iono_primitives::LeaseId;
use iono_service_rules::volume_handover::Activity::{AwaitingRestore, NotServing, Serving, Unreachable};
use iono_service_rules::volume_handover::LastSnapshot::{Impossible, Needless, Required, Tried};
use iono_service_rules::volume_handover::{
    Activity, Member, Roles, Step, Volumes, is_known_to_vault, lease_with_data,
};
use iono_service_rules::{CloseReason, EndCause, Health, State, Trial};
use iono_time::{DAY, HOUR, MINUTE};

use super::scene::{HANGS, NEW, Scene, closed, extended};

// The leases of the tables, by their numbers.
const ONE: LeaseId = LeaseId(1);
const TWO: LeaseId = LeaseId(2);
const THREE: LeaseId = LeaseId(3);
const FOUR: LeaseId = LeaseId(4);

const FIRST: Roles = Roles { primary: Some(ONE), successor: None, is_lossy: false };
const PASSING: Roles = Roles { primary: Some(ONE), successor: Some(TWO), is_lossy: false };
const SECOND: Roles = Roles { primary: Some(TWO), successor: None, is_lossy: false };

fn member(id: LeaseId, activity: Activity) -> Member {
    Member { id, activity, is_given_up: false, is_abandoned: false, has_run: activity == Serving }
}

fn given_up(id: LeaseId, activity: Activity) -> Member {
    Member { is_given_up: true, is_abandoned: true, ..member(id, activity) }
}

#[test]
fn only_a_primary_that_has_failed_is_replaced_without_its_last_writes() {
    let waiting = member(TWO, AwaitingRestore);
    for (primary, last) in [
        (Some(member(ONE, Serving)), Required(ONE)),
        (Some(given_up(ONE, Serving)), Required(ONE)),
        (Some(member(ONE, NotServing)), Required(ONE)),
        (Some(given_up(ONE, NotServing)), Tried(ONE)),
        (None, Tried(ONE)),
        (Some(given_up(ONE, Unreachable)), Impossible(ONE)),
        (Some(given_up(ONE, AwaitingRestore)), Impossible(ONE)),
    ] {
        let members: Vec<Member> = primary.into_iter().chain([waiting]).collect();
        assert_eq!(
            FIRST.next_step(&members, Some(ONE), true),
            Some(Step::HandOver(last, TWO)),
            "{primary:?}"
        );
    }
    assert_eq!(Roles::default().next_step(&[waiting], Some(ONE), true), Some(Step::HandOver(Needless, TWO)));
}

#[test]
fn nobody_gets_requests_until_the_successor_serves_or_has_ended() {
    for (successor, step, open) in [
        (Some(member(TWO, AwaitingRestore)), Some(Step::HandOver(Required(ONE), TWO)), None),
        (Some(member(TWO, NotServing)), None, None),
        (Some(member(TWO, Serving)), Some(Step::Record(SECOND)), None),
        (Some(given_up(TWO, Serving)), None, None),
        (None, Some(Step::Record(FIRST)), Some(ONE)),
    ] {
        let members: Vec<Member> = [member(ONE, Serving)].into_iter().chain(successor).collect();
        assert_eq!(PASSING.next_step(&members, Some(ONE), true), step, "{successor:?}");
        assert_eq!(PASSING.open_replica(&members), open, "{successor:?}");
        assert!(!members.iter().any(|member| PASSING.is_stray(member, None)));
    }
}

#[test]
fn neither_an_empty_replica_nor_a_former_primary_gets_into_a_snapshot() {
    for stray in [member(ONE, Serving), member(ONE, Unreachable), member(THREE, Serving)] {
        assert!(SECOND.is_stray(&stray, None));
        assert_eq!(SECOND.next_step(&[stray], Some(ONE), true), None);
    }
    assert!(!SECOND.is_stray(&member(THREE, AwaitingRestore), None));
    assert_eq!(SECOND.next_step(&[member(TWO, NotServing)], Some(ONE), true), None);
    assert_eq!(SECOND.next_step(&[member(TWO, Serving)], Some(ONE), false), None);
    assert_eq!(SECOND.next_step(&[member(TWO, Serving)], Some(ONE), true), Some(Step::Snapshot(TWO)));
}

#[test]
fn a_primary_whose_volume_is_lost_gets_the_latest_snapshot_itself() {
    assert_eq!(
        FIRST.next_step(&[member(ONE, AwaitingRestore)], Some(ONE), true),
        Some(Step::HandOver(Impossible(ONE), ONE))
    );
    let restored = Roles { primary: Some(ONE), successor: Some(ONE), is_lossy: false };
    for primary in [member(ONE, Serving), given_up(ONE, NotServing)] {
        assert_eq!(restored.next_step(&[primary], Some(ONE), true), Some(Step::Record(FIRST)));
    }
}

#[test]
fn without_a_record_the_replica_that_serves_keeps_its_data() {
    let members = [member(ONE, Serving), member(TWO, AwaitingRestore)];
    assert_eq!(Roles::default().next_step(&members, Some(ONE), true), Some(Step::Record(FIRST)));
}

#[test]
fn without_a_primary_an_empty_replica_displaces_no_snapshot() {
    let empty = member(TWO, Serving);
    assert_eq!(Roles::default().next_step(&[empty], Some(ONE), true), None);
    assert!(Roles::default().is_stray(&empty, Some(ONE)));
}

#[test]
fn a_provider_that_reboots_loses_no_write() {
    let rebooting = Member { is_abandoned: false, ..given_up(ONE, Unreachable) };
    assert_eq!(FIRST.next_step(&[rebooting, member(TWO, AwaitingRestore)], Some(ONE), true), None);
    let back_late = [given_up(ONE, Serving), member(TWO, Serving)];
    assert_eq!(
        Roles { is_lossy: true, ..PASSING }.next_step(&back_late, Some(ONE), true),
        Some(Step::Record(FIRST))
    );
}

#[test]
fn a_silent_primary_without_a_snapshot_keeps_its_place_until_its_lease_ends() {
    let waiting = member(TWO, AwaitingRestore);
    assert_eq!(FIRST.next_step(&[given_up(ONE, Unreachable), waiting], None, true), None);
    assert_eq!(FIRST.next_step(&[waiting], None, true), Some(Step::HandOver(Tried(ONE), TWO)));
}

#[test]
fn an_abandoned_primary_that_returns_is_extended_again() {
    let mut scene = Scene::steady(1, 1);
    scene.lease(1).health = Health::Unreachable;
    assert!(scene.secs_until_close(HOUR).is_some());
    scene.memory.call_off_close(LeaseId(1));
    assert_eq!(closed(&scene.decide()), [(1, CloseReason::Abandoned)], "it is still away");
    scene.memory.call_off_close(LeaseId(1));

    scene.lease(1).health = Health::Serving;
    scene.lease(1).time_left = Duration::from_hours(1);
    let decision = scene.decide();
    assert_eq!(closed(&decision), []);
    assert_eq!(extended(&decision), [(1, 6 * HOUR)]);
}

#[test]
fn only_a_record_from_before_the_known_primary_is_corrected() {
    let third = Roles { primary: Some(THREE), ..SECOND };
    let passing_on = Roles { successor: Some(THREE), ..SECOND };
    for (recorded, corrected) in [
        (Roles::default(), SECOND),
        (FIRST, SECOND),
        (Roles { is_lossy: true, ..PASSING }, SECOND),
        (Roles { successor: Some(THREE), ..FIRST }, passing_on),
        (passing_on, passing_on),
        (third, third),
    ] {
        assert_eq!(recorded.with_known_primary(TWO), corrected, "{recorded:?}");
    }
}

#[test]
fn a_new_controller_finds_the_primary_that_its_record_lacks() {
    let inherited = [ONE, TWO, THREE].into();
    let none = Roles::default();
    let crashing = Member { has_run: true, ..member(TWO, NotServing) };
    for (what, recorded, members, saved, expected) in [
        ("no record after a handover", none, &[member(TWO, Serving)][..], Some(ONE), Some(TWO)),
        ("an old record", FIRST, &[member(THREE, Serving)], Some(ONE), Some(THREE)),
        ("a record of an old handover", PASSING, &[member(THREE, Serving)], Some(ONE), Some(THREE)),
        ("it crashes", FIRST, &[crashing, member(THREE, Unreachable)], Some(ONE), Some(TWO)),
        ("a successor has had no request", none, &[crashing, member(THREE, Serving)], None, Some(TWO)),
        ("a former primary", none, &[member(ONE, Serving), member(TWO, Serving)], Some(TWO), Some(TWO)),
        ("its provider may be rebooting", FIRST, &[member(TWO, Unreachable)], Some(ONE), Some(TWO)),
        (
            "a newer one claims to run",
            none,
            &[member(TWO, Unreachable), member(THREE, Serving)],
            Some(TWO),
            Some(TWO),
        ),
        (
            "the older one is gone",
            none,
            &[given_up(TWO, Unreachable), member(THREE, Serving)],
            Some(TWO),
            Some(THREE),
        ),
        ("its provider is gone", FIRST, &[given_up(TWO, Unreachable)], Some(ONE), None),
        ("a true record", FIRST, &[member(ONE, Unreachable), member(TWO, Serving)], Some(ONE), None),
        ("a recorded successor", PASSING, &[member(TWO, Serving)], Some(ONE), None),
        ("this controller has ordered it", FIRST, &[member(FOUR, Serving)], Some(ONE), None),
    ] {
        let found = recorded.unrecorded_primary(members, &inherited, saved);
        assert_eq!(found.map(|member| member.id), expected, "{what}");
    }
}

#[test]
fn an_ending_service_finds_its_data_without_a_true_record() {
    use Volumes::{InUse, Unknown, Without};
    let retired = Some(Roles::default());
    let first_start = Some(Roles { successor: Some(TWO), ..Roles::default() });
    for (what, recorded, running, saved, expected) in [
        ("a true record", Some(SECOND), &[(ONE, InUse), (TWO, Unknown)][..], Some(ONE), Some(TWO)),
        ("an ended primary", Some(FIRST), &[(TWO, Without), (THREE, Unknown)], Some(ONE), Some(ONE)),
        ("a former primary", Some(SECOND), &[(ONE, InUse)], Some(ONE), Some(TWO)),
        ("a successor has had no request", Some(PASSING), &[(TWO, InUse)], Some(ONE), Some(ONE)),
        ("nor has the first replica", first_start, &[(TWO, InUse)], None, None),
        ("no record", None, &[(ONE, Without), (TWO, InUse), (THREE, InUse)], None, Some(TWO)),
        ("no record after a handover", None, &[(TWO, InUse)], Some(ONE), Some(TWO)),
        ("no record, and a silent provider", None, &[(TWO, Unknown)], Some(ONE), Some(TWO)),
        ("no record, and nothing has started", None, &[(TWO, Without)], Some(ONE), None),
        ("an old record", Some(FIRST), &[(THREE, InUse)], Some(ONE), Some(THREE)),
        ("an old record, and a later snapshot", Some(PASSING), &[(TWO, Unknown)], Some(TWO), Some(TWO)),
        ("a record from before the start", retired, &[(TWO, InUse)], Some(ONE), Some(TWO)),
        ("the vault of an earlier service", retired, &[(TWO, Without), (THREE, Unknown)], Some(ONE), None),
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
    scene.memory.note_awaited_handovers(&[LeaseId(id)]);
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
        (with_primary(TWO), Some(ONE), true),
        (with_primary(ONE), Some(TWO), true),
        (None, None, true),
        (with_primary(ONE), Some(ONE), false),
        (Some(Roles::default()), Some(ONE), false),
        (None, Some(ONE), false),
    ] {
        assert_eq!(is_known_to_vault(TWO, recorded, saved), expected, "{recorded:?} {saved:?}");
    }
}

#[test]
fn only_a_handover_without_a_loss_saves_the_former_primary() {
    // The successor, whether it lacks writes, the next primary, and the replica whose volumes may be deleted.
    for (successor, is_lossy, next_primary, expected) in [
        (Some(TWO), false, TWO, Some(ONE)),
        (Some(TWO), true, TWO, None),
        (Some(TWO), false, ONE, None),
        (Some(ONE), false, ONE, None),
        (None, false, TWO, None),
    ] {
        let before = Roles { primary: Some(ONE), successor, is_lossy };
        let next = Roles { primary: Some(next_primary), ..Roles::default() };
        assert_eq!(before.saved_by(next), expected, "{before:?} to {next:?}");
    }
}
