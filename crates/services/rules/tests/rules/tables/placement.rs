//! Which providers may bid.

use iono_primitives::ProviderId;
use iono_service_rules::{Bidders, CloseReason, Eligibility, EndCause, Health, State};
use iono_time::HOUR;

use super::scene::{HANGS, NEW, OLD, Scene, closed, market, only};

/// A service that has a replica at provider 1, and lacks another.
fn lacking() -> Scene {
    let mut scene = Scene::steady(1, 2);
    scene.settings.min_replicas = 2;
    scene
}

#[test]
fn each_order_without_a_bid_admits_the_next_worse_providers() {
    let mut providers = market(6);
    providers[2].region = providers[0].region;
    providers[3].owner = providers[0].owner;
    let mut scene = lacking();
    let lost = scene.add(OLD, 5, Health::Serving);
    scene.decide();
    scene.end(lost, EndCause::Provider(ProviderId(5)));
    scene.lose_order(EndCause::Provider(ProviderId(6)));

    let widening: [&[u32]; 7] = [
        &[2],
        &[2, 3],
        &[2, 3, 4],
        &[2, 3, 4, 5],
        &[1, 2, 3, 4, 5],
        &[1, 2, 3, 4, 5, 6],
        &[1, 2, 3, 4, 5, 6],
    ];
    for allowed in widening {
        scene.secs_until_order(HOUR).unwrap();
        assert_eq!(scene.bidders(&providers), only(allowed));
        scene.lose_order(EndCause::NoBids);
    }
}

#[test]
fn providers_that_cannot_bid_are_passed_over_without_an_order() {
    use Eligibility::{CanBid, CannotBid, Denied};
    for (first, second, bidders) in [
        (CanBid, CanBid, only(&[2])),
        (CanBid, CannotBid, only(&[1])),
        (CanBid, Denied, only(&[1])),
        (CannotBid, Denied, None),
    ] {
        let mut providers = market(2);
        providers[0].eligibility = first;
        providers[1].eligibility = second;
        assert_eq!(lacking().bidders(&providers), bidders);
    }
}

#[test]
fn a_list_has_at_most_eight_providers_in_any_market() {
    // The size of the market, the providers that share the replica's region, those denied, and the list.
    for (size, in_region, denied, bidders) in [
        (9, 1, vec![], only(&[2, 3, 4, 5, 6, 7, 8, 9])),
        (10, 1, vec![], Some(Bidders::AllBut(vec![ProviderId(1)]))),
        (10_000, 2, vec![77], Some(Bidders::AllBut(vec![ProviderId(1), ProviderId(2), ProviderId(77)]))),
        (10_000, 8, vec![9], only(&[10, 11, 12, 13, 14, 15, 16, 17])),
        (10_000, 5_000, vec![], only(&[5_001, 5_002, 5_003, 5_004, 5_005, 5_006, 5_007, 5_008])),
    ] {
        let mut providers = market(size);
        for provider in &mut providers {
            if provider.id.0 <= in_region {
                provider.region = 0;
            }
            if denied.contains(&provider.id.0) {
                provider.eligibility = Eligibility::Denied;
            }
        }
        assert_eq!(lacking().bidders(&providers), bidders, "{size} {in_region}");
    }
}

#[test]
fn a_deny_list_has_used_and_failed_providers_even_if_they_are_full_or_were_not_asked() {
    let mut providers = market(20);
    providers[0].eligibility = Eligibility::CannotBid;
    providers[1].eligibility = Eligibility::CannotBid;
    let mut scene = lacking();
    scene.lose_order(EndCause::Provider(ProviderId(500)));
    assert_eq!(scene.bidders(&providers), Some(Bidders::AllBut(vec![ProviderId(1), ProviderId(500)])));
}

#[test]
fn a_failed_provider_is_remembered_for_six_hours() {
    for (secs, allowed) in [(6 * HOUR - 1, only(&[3])), (6 * HOUR, only(&[2, 3]))] {
        let mut scene = lacking();
        scene.lose_order(EndCause::Provider(ProviderId(2)));
        scene.decide();
        scene.restart();
        scene.now += secs;
        assert_eq!(scene.bidders(&market(3)), allowed);
    }
}

#[test]
fn a_hung_replica_is_replaced_at_its_own_provider_once_if_no_other_is_free() {
    let mut scene = Scene::steady(2, 2);
    scene.lease(2).health = HANGS;
    scene.after(30);
    assert_eq!(scene.bidders(&market(3)), only(&[3]));
    assert_eq!(scene.bidders(&market(2)), only(&[2]));

    scene.end(2, EndCause::Other);
    let second = scene.add(OLD, 2, Health::Serving);
    scene.decide();
    scene.lease(second).health = HANGS;
    scene.after(30);
    assert_eq!(scene.bidders(&market(2)), only(&[1]));
}

#[test]
fn an_update_may_use_the_providers_of_the_old_version() {
    let mut scene = Scene::steady(3, 3);
    scene.settings.wanted = NEW;
    scene.add(NEW, 2, Health::Serving);
    scene.end(3, EndCause::Other);
    assert_eq!(scene.bidders(&market(3)), only(&[1, 3]));
}

#[test]
fn replicas_that_share_a_provider_are_parted_after_six_hours() {
    let mut scene = lacking();
    let crowded = scene.add(OLD, 1, Health::Serving);
    assert_eq!(scene.decide().status.also, [State::SharedProvider]);
    for _ in 0..2 * 360 - 1 {
        scene.now += 30;
        assert_eq!(scene.decide().actions, []);
    }
    scene.now += 30;
    scene.decide();
    let memory = scene.memory.clone();
    assert_eq!(scene.bidders(&market(1)), None);
    assert_eq!(scene.secs_until_order(HOUR), None);
    scene.memory = memory;
    assert_eq!(scene.bidders(&market(2)), only(&[2]));

    let new = scene.add(OLD, 2, HANGS);
    assert_eq!(scene.actions_within(60), []);
    scene.lease(new).health = Health::Serving;
    assert_eq!(closed(&scene.after(1)), [(crowded, CloseReason::Surplus)]);
}
