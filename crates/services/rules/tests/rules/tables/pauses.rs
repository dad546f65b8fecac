//! When the next order follows.

use iono_primitives::ProviderId;
use iono_service_rules::{EndCause, Health, LastOrder, Memory, Phase, State};
use iono_time::{HOUR, MINUTE};

use super::scene::{HANGS, OLD, Scene};

/// A service that has one replica, and lacks another.
fn lacking() -> Scene {
    let mut scene = Scene::steady(1, 2);
    scene.settings.min_replicas = 2;
    scene
}

#[test]
fn pauses_grow_with_each_setback_of_a_kind() {
    type Setback = fn(&mut Scene);
    let doubling = [0, 0, 15, 30, 60, 120, 240, 480, 960, 1_800, 1_800];
    let cases: [(Setback, &[u64], State); 4] = [
        (|scene| scene.lose_order(EndCause::NoBids), &doubling, State::NoCapacity),
        (|scene| scene.lose_order(EndCause::Provider(ProviderId(2))), &doubling, State::StartsFail),
        (|scene| scene.last_order = LastOrder::Failed, &[0, 0, 15, 30, 60, 120, 120], State::OrdersFail),
        (|scene| scene.last_order = LastOrder::NoProvider, &[15, 15, 15], State::NoCapacity),
    ];
    for (setback, pauses, state) in cases {
        let mut scene = lacking();
        for pause_secs in pauses {
            setback(&mut scene);
            assert_eq!(scene.secs_until_order(HOUR), Some(*pause_secs), "{state:?}");
        }
        assert_eq!(scene.state(), state);
    }
}

#[test]
fn many_failures_at_once_make_one_short_pause() {
    let mut scene = lacking();
    for _ in 0..10 {
        scene.lose_order(EndCause::Provider(ProviderId(2)));
    }
    assert_eq!(scene.secs_until_order(HOUR), Some(15));
}

#[test]
fn a_long_pause_ends_early_for_a_reason() {
    type Change = fn(&mut Scene);
    let be_complete: Change = |scene| {
        scene.settings.max_replicas = 1;
        scene.settings.min_replicas = 1;
        scene.after(5 * MINUTE);
        scene.settings.max_replicas = 2;
        scene.settings.min_replicas = 2;
    };
    let cases: [(&str, Change, u64); 6] = [
        ("a restart", Scene::restart, 30 * MINUTE),
        ("ten minutes without a controller", |scene| scene.now += 10 * MINUTE, 20 * MINUTE),
        ("another `up`", |scene| scene.settings.attempt += 1, 0),
        ("a replica fails", |scene| scene.lease(1).health = HANGS, 30),
        ("the service was complete for five minutes", be_complete, 0),
        ("the memory is lost", |scene| scene.memory = Memory::default(), 0),
    ];
    for (name, change, ordered_after) in cases {
        let mut scene = lacking();
        for _ in 0..100 {
            scene.lose_order(EndCause::NoBids);
        }
        scene.decide();
        change(&mut scene);
        assert_eq!(scene.secs_until_order(HOUR), Some(ordered_after), "{name}");
    }
}

#[test]
fn one_order_is_open_at_a_time() {
    for (last_order, phase, ordered_after) in [
        (LastOrder::Underway, None, None),
        (LastOrder::Settled, Some(Phase::Ordered), None),
        (LastOrder::Settled, Some(Phase::Pending(ProviderId(1))), Some(0)),
    ] {
        let mut scene = Scene::empty(3, 3);
        scene.last_order = last_order;
        if let Some(phase) = phase {
            scene.add_in(OLD, phase);
        }
        assert_eq!(scene.secs_until_order(MINUTE), ordered_after, "{last_order:?} {phase:?}");
    }
}

#[test]
fn a_provider_that_gives_notice_for_each_new_lease_causes_pauses() {
    let mut scene = lacking();
    for _ in 0..3 {
        let id = scene.add(OLD, 2, Health::Serving);
        scene.lease(id).has_notice = true;
        scene.decide();
        scene.end(id, EndCause::Other);
    }
    assert!(scene.secs_until_order(HOUR) >= Some(15));
}

#[test]
fn a_lease_that_runs_out_is_a_failed_start_only_if_it_never_served() {
    for (health, has_failed_to_start) in [(Health::Serving, false), (HANGS, true)] {
        let mut scene = lacking();
        for _ in 0..3 {
            let id = scene.add(OLD, 2, health);
            scene.decide();
            scene.end(id, EndCause::Expired);
        }
        assert_eq!(scene.state() == State::StartsFail, has_failed_to_start, "{health:?}");
        assert_eq!(scene.secs_until_order(HOUR) > Some(0), has_failed_to_start, "{health:?}");
    }
}
