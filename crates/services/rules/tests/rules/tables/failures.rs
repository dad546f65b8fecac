//! Failed replicas, a partitioned controller, and interruptions.

use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{CloseReason, EndCause, Health, Memory, Phase, Problem, State};
use iono_time::{HOUR, MINUTE};

use super::scene::{CRASHES, HANGS, OLD, Scene, closed, ordered};

#[test]
fn a_failed_replica_is_replaced_after_the_grace_time_and_closed_when_the_new_one_serves() {
    for health in [Health::Unreachable, HANGS, CRASHES] {
        let mut scene = Scene::steady(3, 3);
        scene.lease(2).health = health;
        assert_eq!(scene.state(), State::Replacing);
        assert_eq!(scene.secs_until_order(HOUR), Some(30), "{health:?}");
        let new = scene.add(OLD, 4, HANGS);
        assert_eq!(scene.actions_within(MINUTE), []);
        scene.lease(new).health = Health::Serving;
        assert_eq!(closed(&scene.decide()), [(2, CloseReason::Replaced)]);
    }
}

#[test]
fn the_requests_at_a_failed_replica_get_the_drain_time_while_its_provider_answers() {
    for (health, is_closed_at_once) in [(HANGS, false), (Health::Unreachable, true)] {
        let mut scene = Scene::steady(2, 2);
        scene.lease(2).health = health;
        scene.lease(2).requests = 1;
        assert_eq!(scene.secs_until_order(HOUR), Some(30));
        scene.add(OLD, 4, Health::Serving);
        assert_eq!(!closed(&scene.after(MINUTE)).is_empty(), is_closed_at_once, "{health:?}");
        assert_eq!(closed(&scene.after(MINUTE)), [(2, CloseReason::Replaced)], "{health:?}");
    }
}

#[test]
fn a_replica_that_comes_and_goes_is_replaced_unless_it_is_up_ten_times_as_long() {
    for (down_secs, up_secs, is_replaced) in [(29, 300, false), (5, 60, false), (5, 20, true), (20, 1, true)]
    {
        let mut scene = Scene::steady(2, 2);
        let mut has_ordered = false;
        for _ in 0..20 {
            scene.lease(1).health = CRASHES;
            scene.after(down_secs);
            scene.lease(1).health = Health::Serving;
            has_ordered |= ordered(&scene.after(up_secs)).is_some();
        }
        assert_eq!(has_ordered, is_replaced, "down for {down_secs} s, up for {up_secs} s");
    }
}

#[test]
fn a_failed_replica_without_a_replacement_is_closed_only_if_the_controller_can_see() {
    // The health of the other replica, whether other providers answer, and when the failed one is closed.
    for (other, reaches_providers, closed_after) in [
        (Health::Serving, false, Some(5 * MINUTE)),
        (HANGS, false, Some(5 * MINUTE)),
        (Health::Unreachable, true, Some(5 * MINUTE)),
        (Health::Unreachable, false, None),
    ] {
        let mut scene = Scene::steady(2, 2);
        scene.lease(1).health = Health::Unreachable;
        scene.lease(2).health = other;
        scene.reaches_providers = reaches_providers;
        assert_eq!(scene.secs_until_close(HOUR), closed_after, "{other:?} {reaches_providers}");
    }
}

#[test]
fn if_all_fail_at_once_one_replacement_is_ordered_until_it_serves() {
    for (health, reaches_providers, state) in [
        (Health::Unreachable, false, State::Blind),
        (Health::Unreachable, true, State::Replacing),
        (HANGS, true, State::Replacing),
    ] {
        let mut scene = Scene::steady(3, 6);
        scene.set_all(health);
        scene.reaches_providers = reaches_providers;
        assert_eq!(scene.secs_until_order(HOUR), Some(30));
        assert_eq!(scene.state(), state);
        let new = scene.add(OLD, 4, health);
        assert_eq!(scene.actions_within(50), [], "{health:?}");

        scene.lease(new).health = Health::Serving;
        let decision = scene.after(30);
        assert_eq!(closed(&decision), [(3, CloseReason::Replaced)]);
        assert_eq!(ordered(&decision), Some(OLD));
    }
}

#[test]
fn when_the_link_returns_the_old_replicas_stay_and_the_replacement_goes() {
    let mut scene = Scene::steady(3, 3);
    scene.cut_link();
    scene.after(HOUR);
    let new = scene.add(OLD, 4, Health::Unreachable);
    scene.lease(1).health = Health::Serving;
    assert_eq!(scene.actions_within(18), []);
    scene.lease(2).health = Health::Serving;
    scene.lease(3).health = Health::Serving;
    assert_eq!(closed(&scene.after(2)), [(new, CloseReason::Surplus)]);
}

#[test]
fn a_partitioned_controller_closes_the_replacement_that_it_cannot_reach_and_tries_again_after_an_hour() {
    let mut scene = Scene::steady(2, 2);
    scene.cut_link();
    scene.after(30);
    let new = scene.add_in(OLD, Phase::Pending(ProviderId(3)));
    scene.decide();
    let mut lease = *scene.lease(1);
    lease.provider = ProviderId(3);
    scene.replica(new).phase = Phase::Running(lease);
    assert_eq!(scene.secs_until_close(HOUR), Some(5 * MINUTE));
    assert_eq!(closed(&scene.decide()), [(new, CloseReason::NeverStarted)]);
    scene.end(new, EndCause::Other);
    assert_eq!(scene.secs_until_order(2 * HOUR), Some(HOUR));
}

#[test]
fn a_new_replica_is_given_up_sooner_if_its_provider_names_a_problem_or_is_gone() {
    for (health, closed_after) in [
        (HANGS, 15 * MINUTE),
        (CRASHES, MINUTE),
        (Health::NotServing(Problem::ImageUnavailable), MINUTE),
        (Health::NotServing(Problem::Refused), MINUTE),
        (Health::Unreachable, MINUTE),
    ] {
        let mut scene = Scene::empty(1, 1);
        let id = scene.add(OLD, 1, health);
        assert_eq!(scene.secs_until_close(HOUR), Some(closed_after), "{health:?}");
        assert_eq!(closed(&scene.decide()), [(id, CloseReason::NeverStarted)]);
    }
}

#[test]
fn an_order_that_does_not_become_a_lease_is_given_up() {
    for phase in [Phase::Ordered, Phase::Pending(ProviderId(1))] {
        let mut scene = Scene::empty(1, 1);
        scene.add_in(OLD, phase);
        assert_eq!(scene.secs_until_close(HOUR), Some(10 * MINUTE), "{phase:?}");
    }
}

#[test]
fn a_failed_replica_makes_room_if_the_service_may_have_no_more_leases() {
    let mut scene = Scene::steady(3, 3);
    scene.lease(1).health = HANGS;
    scene.lease(2).health = HANGS;
    scene.after(30);
    scene.add(OLD, 4, HANGS);
    let decision = scene.decide();
    assert_eq!(closed(&decision), [(2, CloseReason::Abandoned)]);
    assert_eq!(ordered(&decision), None);
    assert_eq!(scene.after(10).actions, decision.actions);
    scene.end(2, EndCause::Other);
    assert_eq!(ordered(&scene.decide()), Some(OLD));
}

#[test]
fn time_in_which_the_controller_did_not_watch_does_not_count_against_a_replica() {
    type Interruption = fn(&mut Scene);
    let lose_chain: Interruption = |scene| {
        scene.has_chain = false;
        assert_eq!(scene.actions_within(HOUR), []);
        scene.has_chain = true;
    };
    // What happens after the replica has been down for 20 s, and how much longer its replacement waits.
    let cases: [(&str, Interruption, u64); 5] = [
        ("the chain is away", lose_chain, 10),
        ("the machine sleeps", |scene| scene.now += HOUR, 10),
        ("the clock is set back", |scene| scene.now -= HOUR, 10),
        ("a restart", Scene::restart, 10),
        ("the memory is lost", |scene| scene.memory = Memory::default(), 30),
    ];
    for (name, interrupt, ordered_after) in cases {
        let mut scene = Scene::steady(2, 2);
        scene.lease(1).health = HANGS;
        scene.after(20);
        interrupt(&mut scene);
        assert_eq!(scene.secs_until_order(HOUR), Some(ordered_after), "{name}");
    }
}

#[test]
fn after_a_restart_a_replica_is_probed_before_it_is_closed() {
    let mut scene = Scene::steady(2, 2);
    scene.lease(1).health = Health::Unreachable;
    scene.after(5 * MINUTE - 1);
    scene.restart();
    assert_eq!(scene.secs_until_close(HOUR), Some(20));
}

#[test]
fn a_replica_moves_when_its_provider_gives_notice_or_it_cannot_be_extended() {
    for (has_notice, can_extend) in [(true, true), (false, false), (true, false)] {
        let mut scene = Scene::steady(1, 1);
        scene.lease(1).has_notice = has_notice;
        scene.lease(1).can_extend = can_extend;
        assert_eq!(scene.state(), State::Moving);
        assert_eq!(ordered(&scene.decide()), Some(OLD));
        assert_eq!(scene.secs_until_close(HOUR), None);
        scene.add(OLD, 2, Health::Serving);
        assert_eq!(scene.decide().draining, [LeaseId(1)]);
        assert_eq!(closed(&scene.decide()), [(1, CloseReason::Moved)]);
    }
}
