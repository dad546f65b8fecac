//! The rent, gas and penalties of each day.

use std::collections::BTreeMap;

use alloy::primitives::Selector;
use alloy::sol_types::SolCall as _;
use iono_bindings::{ILeaseBook, IOrderBook, TokenWord};
use iono_chain::{GasOfCalls, GasOfDay};
use iono_primitives::{LeaseId, Rate};
use iono_time::DAY;

use super::day::spread;
use super::*;
use crate::values::Dollars;

#[test]
fn days_are_read_as_they_are_written() {
    for text in ["1970-01-01", "2028-02-29", "9999-12-31"] {
        assert_eq!(text.parse::<Day>().unwrap().to_string(), text);
    }
    for text in ["", "2027-02-29", "2027-1-1", "1969-12-31", "2027-01-01T00:00:00Z", "ääääü"] {
        assert!(text.parse::<Day>().is_err(), "{text}");
    }
}

#[test]
fn shares_follow_the_seconds_and_lose_no_unit() {
    for (seconds, expected) in
        [(5..5, vec![100]), (DAY - 1..DAY + 3, vec![25, 75]), (0..3 * DAY, vec![33, 33, 34])]
    {
        let shares = spread(U256::from(100), seconds.clone());
        assert_eq!(
            shares.iter().map(|(_, share)| share.to::<u64>()).collect::<Vec<_>>(),
            expected,
            "{seconds:?}"
        );
    }
}

#[test]
fn each_day_sets_its_rent_against_its_gas_and_penalties() {
    let dollar = TokenWord { price: 100_000_000, decimals: 6, ..TokenWord::default() };
    let spon = TokenWord { price: 10_000_000, decimals: 18, ..TokenWord::default() };
    let prices = Prices { tokens: vec![spon, dollar], ether: Dollars::whole(2_000) };
    let words = LeaseWords { token: 1, end: 3 * DAY, duration: 3 * 86_400, ..LeaseWords::default() };
    let mut records = Records::default();
    records.add_settlement(LeaseId(1), &words, true, 2 * DAY, U256::from(2_000_000));
    // The rate has risen.
    records.add_settlement(LeaseId(1), &words, true, 3 * DAY, U256::from(9_000_000));
    records.slashed.insert(Day(1), Dollars::whole(5).0);
    // Each transaction costs 0.2 dollars.
    let calls = |function, transactions: u64| {
        let wei = U256::from(transactions) * U256::from(10_u64.pow(14));
        (Selector::new(function), GasOfCalls { wei, transactions })
    };
    let gas = GasOfDay::from([
        calls(IOrderBook::placeBidOnCall::SELECTOR, 10),
        calls(ILeaseBook::confirmCall::SELECTOR, 1),
    ]);
    let statement = Statement::new(&records, &BTreeMap::from([(1, gas)]), &prices);

    let row = |one: &iono_lease_api::ProfitAndLoss| {
        [&one.rent, &one.lost_bids, &one.other_gas, &one.penalties, &one.left].map(String::as_str).join(" ")
    };
    let period = statement.of_period(&(Day(1)..=Day(2)));
    assert_eq!(period.days[0].day, "1970-01-02");
    assert_eq!(row(&period.days[0].dollars), "1 -1.8 -0.4 -0.5 -1.7");
    assert_eq!(row(&period.days[1].dollars), "9 0 0 0 9");
    assert_eq!(row(&period.total), "10 -1.8 -0.4 -0.5 7.3");
    assert_eq!(row(&statement.total().into()), "11 -1.8 -0.4 -0.5 8.3");
}

#[test]
fn unsettled_earnings_exclude_the_fee_and_end_with_the_lease() {
    let words = LeaseWords {
        rate: Rate::from_hourly("0.36").unwrap().0,
        decimals: 6,
        fee: 2_200,
        settled_to: 1_000,
        end: 1_000 + 3_600,
        ..LeaseWords::default()
    };
    // 0.0001 a second.
    assert_eq!(unsettled(&words, 1_010), U256::from(780));
    assert_eq!(unsettled(&words, 1_000_000), U256::from(280_800));
    assert_eq!(unsettled(&LeaseWords { stopped_at: 1_005, ..words }, 1_010), U256::from(390));
    assert_eq!(unsettled(&LeaseWords { unbilled: 9, ..words }, 1_010), U256::from(78));
    assert_eq!(unsettled(&LeaseWords { settled_to: 0, ..words }, 1_010), U256::ZERO);
    // Rounded against the provider.
    assert_eq!(unsettled(&LeaseWords { fee: 1, ..words }, 1_001), U256::from(99));
}
