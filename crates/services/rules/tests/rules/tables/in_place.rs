//! Updates of a service with volumes.

use std::time::Duration;

use iono_primitives::LeaseId;
use iono_service_rules::{
    Action, CloseReason, Decision, Health, Problem, ReplicaState, Rollout, State, Trial, Version,
};
use iono_time::{HOUR, MINUTE};

use super::scene::{CRASHES, HANGS, NEW, OLD, Scene, closed, ordered};

const SEND_MANIFEST: Action = Action::SendManifest { replica: LeaseId(1) };
const STARTING: Rollout = Rollout::Starting(Problem::NoAnswer);

fn update_to(version: Version) -> Action {
    Action::Update { replica: LeaseId(1), version }
}

/// A service with volumes whose owner has just asked for the new version.
fn outdated() -> Scene {
    let mut scene = Scene::steady(1, 1);
    scene.settings.has_volumes = true;
    scene.decide();
    scene.settings.wanted = NEW;
    scene
}

/// The chain names a version, and its provider does not have the manifest yet.
fn agree_on(scene: &mut Scene, version: Version) {
    scene.replica(1).version = version;
    scene.lease(1).rollout = Rollout::Unsent;
}

/// The provider has got the new version's manifest.
fn updating(rollout: Rollout, health: Health) -> Scene {
    let mut scene = outdated();
    agree_on(&mut scene, NEW);
    scene.decide();
    set(&mut scene, rollout, health);
    scene
}

fn set(scene: &mut Scene, rollout: Rollout, health: Health) {
    scene.lease(1).rollout = rollout;
    scene.lease(1).health = health;
}

fn goes_back(decision: &Decision) -> bool {
    decision.actions == [update_to(OLD)]
}

#[test]
fn a_replica_with_volumes_gets_the_new_version_in_its_lease_while_requests_wait() {
    let mut scene = outdated();
    let first = scene.decide();
    assert_eq!((first.actions, first.held), (vec![update_to(NEW)], vec![]));
    assert_eq!(first.status.state, State::Updating);

    agree_on(&mut scene, NEW);
    let holding = scene.decide();
    assert_eq!((holding.actions, holding.held), (vec![], vec![LeaseId(1)]));
    assert_eq!(scene.decide().actions, [SEND_MANIFEST]);

    for (rollout, health) in [(STARTING, Health::Serving), (STARTING, HANGS), (Rollout::Done, HANGS)] {
        set(&mut scene, rollout, health);
        let waiting = scene.after(15);
        assert_eq!((waiting.actions, waiting.held), (vec![], vec![LeaseId(1)]), "{rollout:?} {health:?}");
        assert_eq!(waiting.status.trial, Trial::Untried, "an answer of the old containers does not count");
        assert_eq!(waiting.status.replicas[0].state, ReplicaState::Updating);
    }

    set(&mut scene, Rollout::Done, Health::Serving);
    let done = scene.decide();
    assert_eq!((done.held, done.status.state, done.status.trial), (vec![], State::Ready, Trial::Answered));
    assert_eq!(scene.after(5 * MINUTE).status.trial, Trial::Proven);
}

#[test]
fn of_two_serving_replicas_only_one_is_updated() {
    let mut scene = outdated();
    scene.add(OLD, 2, Health::Serving);
    assert_eq!(scene.decide().actions, [update_to(NEW)]);
}

#[test]
fn running_requests_get_ten_seconds_before_the_manifest_is_sent() {
    let mut scene = outdated();
    scene.lease(1).requests = 1;
    agree_on(&mut scene, NEW);
    assert_eq!(scene.secs_until(HOUR, |decision| decision.actions == [SEND_MANIFEST]), Some(10));
}

#[test]
fn the_data_moves_to_another_lease_only_if_an_update_in_place_is_not_possible() {
    type Change = fn(&mut Scene);
    let cases: [(&str, Change); 5] = [
        ("no volumes", |scene| scene.settings.has_volumes = false),
        ("the lease does not take it", |scene| scene.lease(1).takes_wanted = false),
        ("no version to go back to", |scene| scene.settings.fallback = None),
        ("maintenance", |scene| scene.lease(1).has_notice = true),
        ("a replica that is down", |scene| scene.lease(1).health = CRASHES),
    ];
    for (case, change) in cases {
        let mut scene = outdated();
        change(&mut scene);
        let decision = scene.decide();
        assert_eq!((ordered(&decision), decision.actions.len()), (Some(NEW), 1), "{case}");
    }

    let mut scene = outdated();
    scene.add(NEW, 2, HANGS);
    assert_eq!(scene.decide().actions, [], "a replacement is on its way");
}

#[test]
fn an_update_does_not_begin_without_the_ether_for_its_way_back() {
    for (transactions_left, begins) in [(5, false), (6, true)] {
        let mut scene = outdated();
        scene.view.funds.transactions_left = transactions_left;
        let decision = scene.decide();
        assert_eq!(decision.actions.is_empty(), !begins);
        assert_eq!(decision.status.state == State::OutOfEther, !begins);
    }
}

#[test]
fn a_version_that_does_not_serve_goes_back_within_a_minute() {
    let failing = Rollout::Starting;
    // What the provider and the probes say, the grace time, and the seconds until the way back.
    for (rollout, health, grace_secs, expected) in [
        (STARTING, HANGS, 30, MINUTE),
        (STARTING, Health::Serving, 30, MINUTE),
        (Rollout::Done, HANGS, 30, MINUTE),
        (failing(Problem::Crashes), CRASHES, 30, 20),
        (failing(Problem::ImageUnavailable), Health::Serving, 30, 0),
        (failing(Problem::Refused), Health::Serving, 30, 0),
        (Rollout::Fetching, Health::Serving, 30, 15 * MINUTE),
        (STARTING, HANGS, 5, MINUTE),
        (STARTING, HANGS, 2 * MINUTE, 4 * MINUTE),
    ] {
        let mut scene = updating(rollout, health);
        scene.settings.times.grace = Duration::from_secs(grace_secs);
        let secs = scene.secs_until(HOUR, |decision| !decision.actions.is_empty());
        assert_eq!(secs, Some(expected), "{rollout:?} {health:?}");
        let decision = scene.decide();
        assert!(goes_back(&decision), "{decision:?}");
        assert_eq!((decision.status.state, decision.status.trial), (State::RolledBack, Trial::Rejected));
    }
}

#[test]
fn a_version_that_has_failed_is_not_tried_again_without_another_attempt() {
    let mut scene = updating(STARTING, HANGS);
    assert_eq!(scene.after(MINUTE).held, [LeaseId(1)], "requests wait for the way back");
    agree_on(&mut scene, OLD);
    assert_eq!(scene.decide().actions, [SEND_MANIFEST]);
    set(&mut scene, Rollout::Done, Health::Serving);
    assert_eq!(scene.decide().held, []);

    scene.restart();
    scene.memory.end_pauses();
    assert_eq!(scene.actions_within(HOUR), []);
    assert_eq!(scene.state(), State::RolledBack);
    scene.settings.attempt += 1;
    assert_eq!(scene.decide().actions, [update_to(NEW)]);
}

#[test]
fn requests_do_not_wait_for_a_long_download() {
    let mut scene = updating(Rollout::Fetching, Health::Serving);
    assert_eq!(scene.secs_until(HOUR, |decision| decision.held.is_empty()), Some(10));
    assert_eq!(scene.after(10 * MINUTE).actions, []);
    set(&mut scene, STARTING, HANGS);
    assert_eq!(scene.decide().held, [LeaseId(1)]);
    assert_eq!(scene.secs_until(HOUR, goes_back), Some(50));
}

#[test]
fn a_version_that_fails_after_answering_goes_back_in_place_until_it_is_proven() {
    for (served_secs, is_rolled_back) in [(5 * MINUTE - 1, true), (5 * MINUTE, false)] {
        let mut scene = updating(Rollout::Done, Health::Serving);
        scene.after(served_secs);
        scene.lease(1).health = CRASHES;
        let decision = scene.after(30);
        assert_eq!(goes_back(&decision), is_rolled_back, "{decision:?}");
        assert_eq!(ordered(&decision), (!is_rolled_back).then_some(NEW));
    }
}

#[test]
fn a_silent_provider_is_replaced_and_the_version_is_not_blamed() {
    let mut scene = updating(Rollout::Unknown, Health::Unreachable);
    assert_eq!(scene.secs_until_order(HOUR), Some(30));
    let decision = scene.after(2 * MINUTE);
    assert_eq!((ordered(&decision), decision.status.trial), (Some(NEW), Trial::Untried));
}

#[test]
fn a_replica_whose_way_back_fails_is_replaced() {
    let mut refusing = updating(STARTING, HANGS);
    refusing.lease(1).takes_fallback = false;
    let mut broken = updating(STARTING, HANGS);
    broken.after(MINUTE);
    agree_on(&mut broken, OLD);
    broken.decide();
    set(&mut broken, STARTING, HANGS);
    for mut scene in [refusing, broken] {
        assert!(scene.secs_until_order(90).is_some());
        let decision = scene.after(30);
        assert_eq!((ordered(&decision), decision.held), (Some(OLD), vec![]));
    }
}

#[test]
fn a_failed_update_does_not_shorten_the_time_in_which_a_silent_provider_may_return() {
    let mut scene = updating(STARTING, HANGS);
    scene.after(MINUTE);
    agree_on(&mut scene, OLD);
    scene.decide();
    set(&mut scene, STARTING, HANGS);
    scene.after(MINUTE - 1);
    set(&mut scene, Rollout::Unknown, Health::Unreachable);
    let abandon_secs = scene.settings.times.abandon.as_secs();
    let secs = scene.secs_until_close(HOUR).unwrap();
    assert!(secs.abs_diff(abandon_secs) <= 1, "it is abandoned after {secs} s of silence");
}

#[test]
fn a_restarted_controller_takes_up_an_update_that_it_does_not_remember() {
    let mut scene = outdated();
    scene.memory = Default::default();
    agree_on(&mut scene, NEW);
    assert_eq!(scene.decide().held, [LeaseId(1)]);
    assert_eq!(scene.decide().actions, [SEND_MANIFEST]);
    set(&mut scene, STARTING, HANGS);
    scene.restart();
    assert_eq!(scene.secs_until(HOUR, goes_back), Some(MINUTE));
}

#[test]
fn a_later_version_waits_until_the_running_update_is_judged() {
    const LATER: Version = Version(3);
    for (rollout, health, next) in [(Rollout::Done, Health::Serving, LATER), (STARTING, HANGS, OLD)] {
        let mut scene = updating(STARTING, HANGS);
        scene.settings.wanted = LATER;
        assert_eq!(scene.actions_within(30), []);
        set(&mut scene, rollout, health);
        assert_eq!(scene.actions_within(MINUTE), [update_to(next)]);
        assert_eq!(scene.decide().status.trial, Trial::Untried);
    }
}

#[test]
fn a_new_version_in_another_lease_gets_a_minute_once_it_has_data_and_images() {
    for fallback in [Some(OLD), None] {
        let mut scene = outdated();
        scene.settings.fallback = fallback;
        scene.lease(1).takes_wanted = false;
        let successor = scene.add(NEW, 2, HANGS);
        for rollout in [Rollout::Unknown, Rollout::Fetching] {
            scene.lease(successor).rollout = rollout;
            assert_eq!(scene.actions_within(3 * MINUTE), [], "{rollout:?}");
        }
        scene.lease(successor).rollout = STARTING;
        assert_eq!(scene.secs_until_close(HOUR), Some(MINUTE - 1));
        let decision = scene.decide();
        assert_eq!(closed(&decision), [(successor, CloseReason::NeverStarted)]);
        assert_eq!((ordered(&decision), decision.status.trial), (None, Trial::Rejected));
    }
}
