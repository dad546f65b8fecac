use alloy::primitives::{B256, U256};
use iono_primitives::Rate;
use iono_reader::amount::{Amount, HourlyRate};

use crate::event::{Event, OrderCost};

fn cents(cents: u64) -> Amount {
    Amount { units: U256::from(cents), decimals: 2, symbol: "DUSD".to_owned() }
}

fn hourly(amount: &str, symbol: &str) -> HourlyRate {
    HourlyRate { rate: Rate::from_hourly(amount).unwrap(), symbol: symbol.to_owned() }
}

#[test]
fn details_are_left_out() {
    let cost = OrderCost {
        max_cost: cents(100),
        payer_fee: cents(2),
        match_fee: cents(5),
        reserve: cents(107),
        deposit: cents(1_500),
    };
    let cases = [
        (Event::OrderPriced { cost: Box::new(cost), rate: hourly("0.5", "DUSD"), seconds: 7_200 }, None),
        (Event::Ordered { order: 3, block: 90, reserve: cents(107) }, Some("order 3 is placed")),
        (Event::Bidding { bids: 2, close_block: 92, head: 91 }, Some("waiting for bids (2 so far)")),
        (Event::Matching { bids: 2, ready_block: 94, head: 93 }, Some("choosing the provider")),
        (Event::Matched { lease: 3, provider: 1 }, Some("lease 3 goes to provider 1")),
        (Event::Depositing { amount: cents(5), wallet: Some(1), reason: String::new() }, None),
        (Event::ToppingUp { wallet: 1, amount: cents(5) }, None),
        (Event::Mined { step: "close", hash: B256::ZERO, block: 90, gas: 60_000 }, None),
        (Event::PriceConverted { from: hourly("0.5", "USD"), to: hourly("0.5", "DUSD") }, None),
        (
            Event::PriceConverted { from: hourly("0.5", "USD"), to: hourly("1", "SPON") },
            Some("0.5 USD an hour is taken as 1 SPON"),
        ),
    ];
    for (event, expected) in cases {
        assert_eq!(event.brief().as_deref(), expected, "{event}");
    }
}
