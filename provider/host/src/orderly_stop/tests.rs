use alloy::primitives::B256;
use iono_bindings::LeaseWords;
use iono_primitives::{LightNodeId, ProviderId, Rate};

use super::*;
use crate::market::events::MarketEvent;
use crate::market::lease::LeaseFacts;
use crate::market::state::tests::{HOST, bid, matched, order};
use crate::test_times::at;

const DEADLINE: u64 = 1_000;

fn waits_for(market: &MarketState) -> String {
    Commitments::of(market, HOST, at(DEADLINE)).to_string()
}

fn read_lease(market: &mut MarketState, state: LeaseState) {
    let words = LeaseWords { state: state as u8, end: DEADLINE, ..LeaseWords::default() };
    let spec = market.orders()[&OrderId(1)].order.spec.clone();
    let facts = LeaseFacts { words, spec, manifest_hash: B256::ZERO };
    market.change_lease(LeaseId(1), |lease| lease.facts = Some(facts));
}

#[test]
fn a_stop_waits_from_the_decision_to_bid_until_the_confirmation() {
    let mut market = MarketState::new(HOST);
    market.apply(1, order(1));
    market.change_order(OrderId(1), |tracked| tracked.bid = BidStage::Reserved);
    assert_eq!(waits_for(&market), "", "it is only being priced");
    market.change_order(OrderId(1), |tracked| tracked.decision = Some(Decision::Bid { rate: Rate(5) }));
    assert_eq!(waits_for(&market), "the result of order 1");
    market.apply(2, bid(1, HOST, 0));
    assert_eq!(waits_for(&market), "the result of order 1");

    market.apply(4, matched(1, HOST.provider.0));
    market.apply(4, MarketEvent::LeaseStarted { lease: LeaseId(1), host: HOST });
    assert_eq!(waits_for(&market), "the confirmation of lease 1");
    read_lease(&mut market, LeaseState::Pending);
    assert_eq!(waits_for(&market), "the confirmation of lease 1");
    assert!(Commitments::of(&market, HOST, at(DEADLINE + 1)).is_empty(), "it is too late");
    read_lease(&mut market, LeaseState::Active);
    assert_eq!(waits_for(&market), "");
}

#[test]
fn a_stop_does_not_wait_for_a_bid_that_cannot_win() {
    let rival = HostId::provider(ProviderId(9));
    for end in [matched(1, 9), bid(1, rival, HOST.provider.0), MarketEvent::OrderEnded(OrderId(1))] {
        let mut market = MarketState::new(HOST);
        market.apply(1, order(1));
        market.apply(2, bid(1, HOST, 0));
        market.apply(3, end.clone());
        assert_eq!(waits_for(&market), "", "{end:?}");
    }
}

#[test]
fn a_gateway_waits_for_the_bid_of_its_light_node() {
    let mut market = MarketState::new(HOST);
    market.apply(1, order(1));
    market.apply(2, bid(1, HostId { light_node: LightNodeId(7), ..HOST }, 0));
    assert_eq!(waits_for(&market), "the result of order 1");
}
