//! Rolling updates, and versions that fail.

use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{CloseReason, EndCause, Health, Problem, State, Trial};
use iono_time::{HOUR, MINUTE};

use super::scene::{CRASHES, HANGS, NEW, OLD, Scene, closed, market, only, ordered};

fn crash_at(scene: &mut Scene, provider: u32) {
    scene.lose_order(EndCause::Workload(ProviderId(provider), Problem::Crashes));
    scene.decide();
}

#[test]
fn an_update_replaces_as_many_replicas_at_once_as_the_surge_allows() {
    for surge in [1, 2] {
        let mut scene = Scene::steady(3, 6);
        scene.settings.wanted = NEW;
        scene.settings.surge = surge;
        let mut started = Vec::new();
        while ordered(&scene.decide()) == Some(NEW) {
            started.push(scene.add(NEW, 4, HANGS));
        }
        assert_eq!(started.len(), surge as usize);
        assert_eq!(scene.state(), State::Updating);
        assert_eq!(scene.actions_within(10 * MINUTE), []);

        scene.lease(started[0]).health = Health::Serving;
        assert_eq!(scene.decide().draining, [LeaseId(3)]);
        assert_eq!(closed(&scene.decide()), [(3, CloseReason::Outdated)]);
        assert_eq!(ordered(&scene.decide()), Some(NEW));
    }
}

#[test]
fn a_replica_is_closed_when_its_requests_are_over_or_after_the_drain_time() {
    for (requests, closed_after) in [(0, 0), (1, 2 * MINUTE)] {
        let mut scene = Scene::steady(1, 1);
        scene.settings.wanted = NEW;
        scene.lease(1).requests = requests;
        scene.add(NEW, 2, Health::Serving);
        let first = scene.decide();
        assert_eq!(first.draining, [LeaseId(1)]);
        assert_eq!(first.actions, []);
        assert_eq!(scene.secs_until_close(HOUR), Some(closed_after));
    }
}

#[test]
fn a_drain_is_called_off_when_the_new_replica_fails_but_a_close_is_not() {
    for (requests, draining) in [(1, vec![]), (0, vec![LeaseId(1)])] {
        let mut scene = Scene::steady(1, 1);
        scene.settings.wanted = NEW;
        scene.lease(1).requests = requests;
        let new = scene.add(NEW, 2, Health::Serving);
        scene.after(1);
        scene.lease(new).health = HANGS;
        assert_eq!(scene.decide().draining, draining);
    }
}

#[test]
fn a_version_is_rejected_when_it_fails_alike_at_two_providers_or_four_times() {
    let crash = |provider| EndCause::Workload(ProviderId(provider), Problem::Crashes);
    let no_image = |provider| EndCause::Workload(ProviderId(provider), Problem::ImageUnavailable);
    for (ends, trial) in [
        (vec![crash(2)], Trial::Untried),
        (vec![crash(2), crash(3)], Trial::Rejected),
        (vec![crash(2), no_image(3)], Trial::Untried),
        (vec![crash(2), no_image(3), crash(4)], Trial::Rejected),
        (vec![crash(2); 3], Trial::Untried),
        (vec![crash(2); 4], Trial::Rejected),
        (vec![EndCause::Provider(ProviderId(2)), EndCause::Provider(ProviderId(3))], Trial::Untried),
        (vec![EndCause::NoBids; 5], Trial::Untried),
    ] {
        let mut scene = Scene::steady(1, 1);
        scene.settings.wanted = NEW;
        for end in &ends {
            scene.lose_order(*end);
        }
        assert_eq!(scene.decide().status.trial, trial, "{ends:?}");
    }
}

#[test]
fn after_a_rejection_the_old_version_stays_or_comes_back() {
    // The least number, the old replicas that are left, the fallback, the requests, the next order and the state.
    for (min, old_replicas, fallback, requests, next_order, state) in [
        (2, 2, Some(OLD), 0, None, State::RolledBack),
        (2, 1, Some(OLD), 0, Some(OLD), State::RolledBack),
        (0, 0, Some(OLD), 0, None, State::RolledBack),
        (0, 0, Some(OLD), 1, Some(OLD), State::RolledBack),
        (2, 0, None, 0, None, State::VersionFailed),
        (2, 1, None, 0, None, State::VersionFailed),
        (0, 0, None, 1, None, State::VersionFailed),
    ] {
        let mut scene = Scene::steady(old_replicas, 2);
        scene.settings.min_replicas = min;
        scene.settings.wanted = NEW;
        scene.settings.fallback = fallback;
        assert_eq!(ordered(&scene.decide()), Some(NEW));
        crash_at(&mut scene, 3);
        crash_at(&mut scene, 4);
        scene.requests = requests;
        let decision = scene.after(HOUR);
        assert_eq!(ordered(&decision), next_order, "{min} {old_replicas} {fallback:?}");
        assert_eq!(closed(&decision), []);
        assert_eq!(decision.status.state, state);
        assert_eq!(decision.status.problem, Some(Problem::Crashes));
    }
}

#[test]
fn a_version_that_fails_after_answering_is_rolled_back_until_it_is_proven() {
    for (served_secs, next_order) in [(5 * MINUTE - 1, OLD), (5 * MINUTE, NEW)] {
        let mut scene = Scene::empty(2, 2);
        scene.settings.wanted = NEW;
        scene.settings.fallback = Some(OLD);
        scene.add(NEW, 1, Health::Serving);
        scene.add(NEW, 2, Health::Serving);
        scene.after(served_secs);
        scene.set_all(CRASHES);
        assert_eq!(ordered(&scene.after(30)), Some(next_order), "{served_secs}");
    }
}

#[test]
fn a_version_that_has_worked_and_has_no_fallback_is_tried_again_after_pauses() {
    let mut scene = Scene::steady(1, 1);
    scene.settings.min_replicas = 2;
    scene.settings.max_replicas = 2;
    for provider in 2..=4 {
        crash_at(&mut scene, provider);
    }
    assert_eq!(scene.state(), State::StartsFail);
    assert_eq!(scene.secs_until_order(HOUR), Some(15));
}

#[test]
fn the_way_back_does_not_wait_for_the_pause_of_the_rejected_version() {
    let mut scene = Scene::empty(1, 1);
    scene.settings.wanted = NEW;
    scene.settings.fallback = Some(OLD);
    for _ in 0..4 {
        scene.secs_until_order(HOUR).unwrap();
        crash_at(&mut scene, 1);
    }
    assert_eq!(ordered(&scene.decide()), Some(OLD));
}

#[test]
fn another_up_tries_a_rejected_version_again() {
    let mut scene = Scene::empty(1, 1);
    scene.decide();
    crash_at(&mut scene, 1);
    crash_at(&mut scene, 2);
    scene.restart();
    assert_eq!(scene.secs_until_order(HOUR), None);
    scene.settings.attempt += 1;
    assert_eq!(ordered(&scene.decide()), Some(OLD));
}

#[test]
fn a_version_gets_its_second_try_at_another_provider_even_if_that_has_failed_before() {
    let mut scene = Scene::empty(1, 1);
    scene.decide();
    scene.lose_order(EndCause::Provider(ProviderId(2)));
    crash_at(&mut scene, 1);
    assert_eq!(scene.bidders(&market(2)), only(&[2]));
    scene.settings.wanted = NEW;
    assert_eq!(scene.bidders(&market(2)), only(&[1]));
}
