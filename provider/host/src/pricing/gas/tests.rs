//! Tables of the gas in bids and quotes.

use iono_primitives::LeaseState;
use iono_time::DAY;

use super::*;
use crate::test_times::at;

/// The price of a token that is worth a dollar.
const DOLLAR: u128 = 100_000_000;
/// When the leases start.
const START: u64 = 1_000_000;

fn dollars(text: &str) -> Dollars {
    Dollars::parse(text).unwrap()
}

fn hourly(text: &str) -> Rate {
    Rate::from_hourly(text).unwrap()
}

/// The charge for $0.36 of gas on an order that pays at most a dollar an hour.
fn charge(minutes: u32, price: &str, light_node_share: u64) -> Result<GasCharge, Reason> {
    let order = OrderWords { duration: minutes * 60, max_rate: hourly("1").0, ..OrderWords::default() };
    GasCharge::for_bid(dollars("0.36"), &order, AskedPrice { rate: hourly(price), light_node_share }, DOLLAR)
}

fn lease(hours: u32, rate: Rate) -> LeaseWords {
    let duration = hours * 3_600;
    LeaseWords { duration, end: START + u64::from(duration), rate: rate.0, ..LeaseWords::default() }
}

#[test]
fn the_cost_has_base_fee_tip_and_the_fee_for_l1() {
    let l1_fee_wei = U256::from(10_u64.pow(12));
    let cost = TransactionCost { gas: 45_000, base_fee: 900_000_000, tip: 100_000_000, l1_fee_wei };
    assert_eq!(wei_to_dollars(cost.times(4), dollars("2000")), dollars("0.368"));
    assert_eq!(wei_to_dollars(U256::ONE, dollars("2000")), dollars("0.000001"));
}

#[test]
fn gas_is_spread_over_the_ordered_time_or_the_order_is_declined() {
    for (case, minutes, price, light_node_share, added) in [
        ("two hours", 120, "0.018", 0, Some("0.18")),
        ("twenty hours", 1_200, "0.018", 0, Some("0.018")),
        ("too short", 10, "0.018", 0, None),
        ("the price alone would fit", 120, "0.9", 0, None),
        ("the gateway's fifth has to cover it", 120, "0.018", 8_000, Some("0.882")),
        ("the gateway's fifth covers it anyway", 1_200, "0.9", 8_000, Some("0.018")),
        ("the gateway's tenth cannot cover it", 120, "0.018", 9_000, None),
    ] {
        let found = charge(minutes, price, light_node_share);
        let found = found.map(|charge| charge.instalments.rate).map_err(|reason| reason.dimension);
        assert_eq!(found, added.map(hourly).ok_or_else(|| GAS.to_owned()), "{case}");
    }
}

#[test]
fn updates_and_extensions_pay_the_gas_once() {
    let mut charge = charge(120, "0.018", 0).unwrap();
    let mut rate = hourly("0.198");
    for (case, age_hours, paid_hours, price, expected, is_accepted) in [
        ("twice the resources", 0, 2, "0.036", "0.216", true),
        ("half is paid, and ten hours are left", 1, 11, "0.036", "0.054", false),
        ("a quote that was not taken changes nothing", 1, 11, "0.018", "0.036", true),
        ("the rest is not forgotten after the ordered time", 6, 11, "0.036", "0.054", true),
        ("all is paid", 11, 20, "0.036", "0.036", true),
    ] {
        let quoted = charge.quote(&lease(paid_hours, rate), hourly(price), at(START + age_hours * 3_600));
        assert_eq!(quoted, hourly(expected), "{case}");
        if is_accepted {
            rate = quoted;
        }
    }
}

#[test]
fn gas_that_was_paid_before_an_update_stays_paid() {
    let mut charge = charge(120, "0.018", 0).unwrap();
    let stopped_at = START + 7_200;
    let rate = charge.quote(&lease(20, hourly("0.198")), hourly("0.018"), at(stopped_at));
    let closed = LeaseWords { reason: CloseReason::TenantClosed.code(), stopped_at, ..lease(20, rate) };
    assert_eq!(charge.unpaid(&closed, DOLLAR, at(stopped_at)), Dollars::default());
}

#[test]
fn gas_that_a_tenant_has_left_unpaid_counts_for_a_day() {
    let charge = charge(120, "0.018", 0).unwrap();
    for (case, reason, seconds_run, seconds_ago, expected) in [
        ("closed at once", CloseReason::TenantClosed, 0, 0, "0.36"),
        ("half of the time", CloseReason::Completed, 3_600, 0, "0.162"),
        ("no manifest", CloseReason::ManifestMissing, 3_600, 0, "0.162"),
        ("nearly all of it", CloseReason::TenantClosed, 7_000, 0, "0"),
        ("yesterday", CloseReason::TenantClosed, 0, DAY, "0"),
        ("the provider gave up", CloseReason::ProviderClosed, 0, 0, "0"),
    ] {
        let stopped_at = START + seconds_run;
        let state = LeaseState::Closed.code();
        let closed = LeaseWords { state, reason: reason.code(), stopped_at, ..lease(2, hourly("0.198")) };
        assert_eq!(charge.unpaid(&closed, DOLLAR, at(stopped_at + seconds_ago)), dollars(expected), "{case}");
    }
}

#[test]
fn accepting_costs_a_quarter_more_gas_if_the_order_pays_for_it() {
    let paying = |max_rate| OrderWords { max_rate: hourly(max_rate).0, ..OrderWords::default() };
    let of_bid = charge(120, "0.018", 0).unwrap();
    let mut charge = of_bid;
    assert_eq!(charge.offer_acceptance(hourly("0.198"), &paying("0.24")), None);
    assert_eq!(charge, of_bid);

    // A restart repeats the offer.
    for _ in 0..2 {
        assert_eq!(charge.offer_acceptance(hourly("0.198"), &paying("0.243")), Some(hourly("0.243")));
    }
    for (case, rate, unpaid) in [("accepted", "0.243", "0.45"), ("a bid was sent before", "0.198", "0.36")] {
        let reason = CloseReason::TenantClosed.code();
        let closed = LeaseWords { reason, stopped_at: START, ..lease(2, hourly(rate)) };
        assert_eq!(charge.unpaid(&closed, DOLLAR, at(START)), dollars(unpaid), "{case}");
    }
    assert_eq!(charge.quote(&lease(2, hourly("0.243")), hourly("0.036"), at(START)), hourly("0.261"));
}
