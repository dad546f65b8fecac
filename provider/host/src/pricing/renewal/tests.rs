//! Tables of the renewals that a provider sends.

use iono_time::{DAY, MINUTE};

use super::*;
use crate::test_times::secs;

/// The price of a token that is worth a dollar.
const DOLLAR: u128 = 100_000_000;

fn dollars(text: &str) -> Dollars {
    Dollars::parse(text).unwrap()
}

fn lease(hourly: &str, fizz_share: u16) -> LeaseWords {
    LeaseWords { rate: Rate::from_hourly(hourly).unwrap().0, fizz_share, ..LeaseWords::default() }
}

fn verdict(lease: &LeaseWords, seconds: u64, now: &str, charged: Option<&str>) -> &'static str {
    let gas = LeaseGas { now: dollars(now), charged: charged.map(dollars) };
    match check(lease, secs(seconds), DOLLAR, gas) {
        Ok(()) => "renew",
        Err(Unprofitable::ShortPeriod { .. }) => "short",
        Err(Unprofitable::DearGas { .. }) => "dear",
    }
}

#[test]
fn a_renewal_has_to_pay_for_its_gas_at_the_price_of_the_bid() {
    // These rates have $0.36 of gas for each ordered day or minute, and almost no rent.
    let daily = lease("0.016", 0);
    let by_the_minute = lease("21.601", 0);
    for (case, lease, seconds, gas_now, expected) in [
        ("the ordered time", &daily, DAY, "0.36", "renew"),
        ("gas is five times dearer", &daily, DAY, "1.8", "renew"),
        ("gas is a hundred times dearer", &daily, DAY, "36", "dear"),
        ("a part of the ordered time", &daily, HOUR, "0.36", "short"),
        ("the same while gas is cheap", &daily, HOUR, "0.01", "renew"),
        ("a short period that pays", &by_the_minute, MINUTE, "0.36", "renew"),
        ("a short period while gas is dearer", &by_the_minute, MINUTE, "1.8", "short"),
        ("a second", &by_the_minute, 1, "0.36", "short"),
    ] {
        assert_eq!(verdict(lease, seconds, gas_now, Some("0.36")), expected, "{case}");
    }
}

#[test]
fn an_owner_that_charges_no_gas_pays_for_one_renewal_an_hour_at_most() {
    assert_eq!(verdict(&lease("0.001", 0), HOUR, "0.36", None), "renew");
    assert_eq!(verdict(&lease("0.001", 0), HOUR - 1, "0.36", None), "short");
}

#[test]
fn a_gateway_counts_only_its_own_share() {
    assert_eq!(verdict(&lease("0.016", 8_000), DAY, "0.36", Some("0.36")), "short");
    assert_eq!(verdict(&lease("0.08", 8_000), DAY, "0.36", Some("0.36")), "renew");
}

#[test]
fn a_quote_keeps_the_gas_of_one_renewal_in_each_period() {
    for fizz_share in [0, 8_000] {
        let ordered_for_an_hour = lease("1.8", fizz_share);
        let least = min_price(&ordered_for_an_hour, DAY as u32, DOLLAR, dollars("0.36"));
        assert!(least.0 * 23 < ordered_for_an_hour.rate);
        let updated = LeaseWords { rate: least.0, ..ordered_for_an_hour };
        assert_eq!(verdict(&updated, DAY, "0.36", Some("0.36")), "renew");
    }
    let cheap = lease("0.001", 0);
    assert_eq!(min_price(&cheap, 60, DOLLAR, dollars("0.36")), cheap.rate());
}
