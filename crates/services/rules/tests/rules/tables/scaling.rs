//! The number of replicas.

use iono_primitives::LeaseId;
use iono_service_rules::{CloseReason, Health, Memory, State};
use iono_time::{HOUR, MINUTE};

use super::scene::{HANGS, OLD, Scene, closed, ordered};

/// A service of up to four replicas that has grown to three.
fn grown() -> Scene {
    let mut scene = Scene::steady(3, 4);
    scene.settings.min_replicas = 0;
    scene
}

#[test]
fn the_target_rises_when_the_load_lasts_ten_seconds() {
    for (requests, secs, target) in [(4, 60, 1), (5, 9, 1), (5, 10, 2), (12, 10, 3), (u32::MAX, 10, 4)] {
        let mut scene = Scene::steady(1, 4);
        scene.requests = requests;
        assert_eq!(scene.after(secs).status.target, target, "{requests} requests for {secs} s");
    }
}

#[test]
fn short_peaks_do_not_add_up() {
    let mut scene = Scene::steady(1, 4);
    for _ in 0..100 {
        scene.requests = 50;
        assert_eq!(scene.after(3).status.target, 1);
        scene.requests = 1;
        scene.after(5);
    }
}

#[test]
fn the_target_falls_after_ten_minutes_to_the_most_that_they_needed() {
    // The requests at one moment of an idle time, the time after it, and the target.
    for (peak, secs, target) in [
        (0, 5 * MINUTE - 1, 3),
        (0, 5 * MINUTE, 0),
        (1, 5 * MINUTE, 1),
        (8, 5 * MINUTE, 2),
        (9, 9 * MINUTE, 3),
    ] {
        let mut scene = grown();
        scene.after(5 * MINUTE - 1);
        scene.requests = peak;
        scene.decide();
        scene.requests = 0;
        assert_eq!(scene.after(secs).status.target, target, "{peak} requests, {secs} s before");
    }
}

#[test]
fn the_target_does_not_fall_while_visitors_cannot_be_served() {
    let cases: [fn(&mut Scene); 3] = [
        Scene::cut_link,
        |scene| scene.has_chain = false,
        |scene| {
            scene.view.replicas.clear();
            scene.add(OLD, 1, HANGS);
        },
    ];
    for (number, change) in cases.into_iter().enumerate() {
        let mut scene = grown();
        change(&mut scene);
        assert_eq!(scene.after(14 * MINUTE).status.target, 3, "case {number}");
    }
}

#[test]
fn a_new_range_applies_at_once() {
    for (min, max, target) in [(4, 4, 4), (1, 2, 2), (0, 9, 3)] {
        let mut scene = grown();
        scene.settings.min_replicas = min;
        scene.settings.max_replicas = max;
        assert_eq!(scene.decide().status.target, target);
    }
}

#[test]
fn a_lost_memory_keeps_the_replicas_that_run() {
    let mut scene = grown();
    scene.memory = Memory::default();
    assert_eq!(scene.actions_within(9 * MINUTE), []);
}

#[test]
fn a_burst_at_zero_orders_one_replica_at_once_and_more_if_it_lasts() {
    let mut scene = Scene::steady(0, 4);
    assert_eq!(scene.state(), State::Idle);
    scene.requests = 500;
    let decision = scene.decide();
    assert_eq!(ordered(&decision), Some(OLD));
    assert_eq!(decision.status.state, State::Waking);
    scene.add(OLD, 1, HANGS);
    assert_eq!(scene.secs_until_order(HOUR), Some(10));
}

#[test]
fn an_idle_service_tries_a_new_version_with_one_replica_and_then_closes_it() {
    let mut scene = Scene::empty(0, 4);
    assert_eq!(ordered(&scene.decide()), Some(OLD));
    let id = scene.add(OLD, 1, Health::Serving);
    assert_eq!(scene.state(), State::Ready);
    assert_eq!(scene.secs_until(HOUR, |decision| decision.draining == [LeaseId(id)]), Some(10 * MINUTE));
    assert_eq!(closed(&scene.decide()), [(id, CloseReason::Surplus)]);
}

#[test]
fn a_request_takes_a_draining_replica_back() {
    let mut scene = grown();
    assert!(
        scene
            .secs_until(HOUR, |decision| decision.draining == [LeaseId(1), LeaseId(2), LeaseId(3)])
            .is_some()
    );
    scene.requests = 1;
    assert_eq!(scene.decide().draining, [LeaseId(2), LeaseId(3)]);
}
