//! Extensions, and what comes first when the limit, the balance or the ether is short.

use std::time::Duration;

use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{Health, KeyState, LimitNeeds, Phase, ReplicaCosts, State};
use iono_time::{HOUR, MINUTE};

use super::scene::{HANGS, HOURLY_COST, OLD, ORDER_RESERVE, Scene, extended, ordered};

const WHOLE_SECS: u64 = 6 * HOUR;
const QUARTER_SECS: u64 = 90 * MINUTE;
const WHOLE_COST: u128 = 6 * HOURLY_COST;
const QUARTER_COST: u128 = WHOLE_COST / 4;

#[test]
fn a_healthy_lease_is_extended_early_and_an_unseen_one_just_in_time() {
    // The time left, the health, whether providers answer, and the extension after a minute of that.
    for (secs_left, health, reaches_providers, added_secs) in [
        (3 * HOUR, Health::Serving, true, None),
        (3 * HOUR - 1, Health::Serving, true, Some(WHOLE_SECS)),
        (QUARTER_SECS, Health::Unreachable, false, None),
        (QUARTER_SECS - 1, Health::Unreachable, false, Some(QUARTER_SECS)),
        (MINUTE, Health::Unreachable, true, None),
        (MINUTE, HANGS, false, None),
    ] {
        let mut scene = Scene::steady(1, 1);
        scene.lease(1).time_left = Duration::from_secs(secs_left);
        scene.lease(1).health = health;
        scene.reaches_providers = reaches_providers;
        let expected = Vec::from_iter(added_secs.map(|secs| (1, secs)));
        assert_eq!(extended(&scene.after(MINUTE)), expected, "{secs_left} {health:?}");
    }
}

#[test]
fn no_lease_is_extended_at_a_draining_provider_or_beyond_the_key() {
    for (can_extend, key_secs_left, expected) in
        [(false, 99 * HOUR, vec![]), (true, 3 * HOUR, vec![(1, 2 * HOUR)]), (true, HOUR, vec![])]
    {
        let mut scene = Scene::steady(1, 1);
        scene.lease(1).time_left = Duration::from_hours(1);
        scene.lease(1).can_extend = can_extend;
        scene.view.key = KeyState::Valid { time_left: Duration::from_secs(key_secs_left) };
        assert_eq!(extended(&scene.decide()), expected);
    }
}

#[test]
fn short_money_is_shared_in_small_extensions() {
    for (amount, expected, is_short) in [
        (2 * WHOLE_COST - 1, vec![(1, QUARTER_SECS), (2, QUARTER_SECS)], false),
        (2 * QUARTER_COST, vec![(1, QUARTER_SECS), (2, QUARTER_SECS)], false),
        (2 * QUARTER_COST - 1, vec![(1, QUARTER_SECS)], true),
        (0, vec![], true),
    ] {
        for shortage in [State::LimitReached, State::NoFunds] {
            let mut scene = Scene::steady(2, 2);
            scene.lease(1).time_left = Duration::from_hours(1);
            scene.lease(2).time_left = Duration::from_hours(1);
            let funds = &mut scene.view.funds;
            let short =
                if shortage == State::LimitReached { &mut funds.limit_left } else { &mut funds.balance };
            *short = amount;
            let decision = scene.decide();
            assert_eq!(extended(&decision), expected, "{amount} {shortage:?}");
            assert_eq!(decision.status.state, if is_short { shortage } else { State::Ready });
        }
    }
}

#[test]
fn extensions_come_before_an_order() {
    let enough = WHOLE_COST + ORDER_RESERVE + QUARTER_COST;
    for (limit_left, order, state) in
        [(enough, Some(OLD), State::Scaling), (enough - 1, None, State::LimitReached)]
    {
        let mut scene = Scene::steady(1, 2);
        scene.settings.min_replicas = 2;
        scene.lease(1).time_left = Duration::from_hours(1);
        scene.view.funds.limit_left = limit_left;
        let decision = scene.decide();
        assert_eq!(extended(&decision), [(1, WHOLE_SECS)]);
        assert_eq!(ordered(&decision), order);
        assert_eq!(decision.status.state, state);
    }
}

#[test]
fn growth_leaves_the_least_replicas_their_limit_for_a_day() {
    // A young lease has six hours paid, and will need 25 more while today's orders count.
    for (age_secs, kept_hours) in [(0, 25), (19 * HOUR, 6), (99 * HOUR, 6)] {
        let enough = ORDER_RESERVE + QUARTER_COST + kept_hours * HOURLY_COST;
        for (limit_left, order) in [(enough, Some(OLD)), (enough - 1, None)] {
            let mut scene = Scene::steady(1, 4);
            scene.lease(1).age = Duration::from_secs(age_secs);
            scene.view.funds.limit_left = limit_left;
            scene.requests = 16;
            assert_eq!(ordered(&scene.after(10)), order, "{age_secs} {limit_left}");
        }
    }
}

#[test]
fn a_replica_beyond_the_least_number_lapses_first_and_is_drained_before() {
    let mut scene = Scene::steady(2, 2);
    scene.settings.min_replicas = 1;
    scene.view.funds.limit_left = WHOLE_COST;
    for (secs_left, draining) in [(2 * MINUTE + 1, vec![]), (2 * MINUTE, vec![LeaseId(2)])] {
        scene.lease(2).time_left = Duration::from_secs(secs_left);
        let decision = scene.decide();
        assert_eq!(decision.actions, []);
        assert_eq!(decision.draining, draining);
        assert_eq!(decision.status.state, State::LimitReached);
    }
    scene.lease(1).time_left = Duration::from_mins(1);
    let decision = scene.decide();
    assert_eq!(extended(&decision), [(1, WHOLE_SECS)]);
    assert!(decision.draining.is_empty());
}

#[test]
fn the_reserve_of_a_pending_lease_is_no_shortage() {
    let mut scene = Scene::empty(2, 2);
    scene.add_in(OLD, Phase::Pending(ProviderId(1)));
    scene.view.funds.limit_left = ORDER_RESERVE - 1;
    let decision = scene.decide();
    assert_eq!(ordered(&decision), None);
    assert_eq!(decision.status.state, State::Starting);
}

#[test]
fn an_order_needs_the_markets_deposit() {
    let mut scene = Scene::empty(1, 1);
    scene.view.funds.balance = scene.view.funds.order_deposit - 1;
    assert_eq!(scene.actions_within(MINUTE), []);
    assert_eq!(scene.state(), State::NoFunds);
}

#[test]
fn the_last_ether_is_kept_for_extensions_and_closes() {
    // The transactions that the ether pays for, whether it extends, whether it orders, and the states.
    for (transactions_left, is_extended, is_ordered, states) in [
        (24, true, true, vec![State::Scaling]),
        (23, true, true, vec![State::Scaling, State::LowEther]),
        (8, true, true, vec![State::Scaling, State::LowEther]),
        (7, true, false, vec![State::OutOfEther, State::Scaling]),
        (0, false, false, vec![State::OutOfEther]),
    ] {
        let mut scene = Scene::steady(1, 2);
        scene.settings.min_replicas = 2;
        scene.lease(1).time_left = Duration::from_hours(1);
        scene.view.funds.transactions_left = transactions_left;
        let decision = scene.decide();
        assert_eq!(!extended(&decision).is_empty(), is_extended, "{transactions_left}");
        assert_eq!(ordered(&decision).is_some(), is_ordered, "{transactions_left}");
        assert_eq!([vec![decision.status.state], decision.status.also].concat(), states);
    }
}

#[test]
fn a_daily_limit_has_to_cover_an_order_beside_the_running_replicas() {
    let costs = ReplicaCosts { order_reserve: 9_000, match_fee: 50, hourly_rent: 10, provider_gas: 700 };
    // The least number of replicas, and the limits that replace one of them at the start and at any time.
    for (min_replicas, at_start, at_any_time) in
        [(0, 10_000, 10_950), (1, 10_000, 10_950), (3, 12_000, 14_850)]
    {
        assert_eq!(
            LimitNeeds::of(costs, min_replicas, Duration::from_hours(6)),
            LimitNeeds { at_start, at_any_time }
        );
    }
}
