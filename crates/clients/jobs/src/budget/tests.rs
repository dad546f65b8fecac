use iono_primitives::Rate;
use proptest::prelude::*;

use super::*;

fn paid(seconds: u32, max_cost: u64) -> Option<Prepayment> {
    Some(Prepayment { seconds, max_cost: U256::from(max_cost) })
}

#[test]
fn what_is_left_is_never_negative() {
    let budget = Budget { limit: Some(U256::from(10)) };
    assert_eq!(budget.left(U256::from(4)), U256::from(6));
    assert_eq!(budget.left(U256::from(11)), U256::ZERO);
    assert_eq!(Budget { limit: None }.left(U256::from(11)), U256::MAX);
}

#[test]
fn orders_share_what_is_left() {
    // Less than the full time costs 103 and one unit a second.
    let price = OrderPrice { fixed: U256::from(100), full_seconds: 1_000, full_rent: U256::from(997) };
    for (case, budget_left, orders, expected) in [
        ("enough for all", 5_000, 4, paid(1_000, 1_097)),
        ("one takes all", 603, 1, paid(500, 603)),
        ("two share", 1_206, 2, paid(500, 603)),
        ("only two of four are affordable", 400, 4, paid(97, 200)),
        ("just the shortest", 163, 3, paid(60, 163)),
        ("too little", 162, 1, None),
    ] {
        assert_eq!(price.prepayment(U256::from(budget_left), orders), expected, "{case}");
    }
}

#[test]
fn a_lease_is_extended_at_half_of_its_time() {
    for (seconds_left, expected) in [
        (Some(3_600), ExtensionDue::After(Duration::from_secs(1_800))),
        (Some(1_801), ExtensionDue::After(Duration::from_secs(1))),
        (Some(1_800), ExtensionDue::Now),
        (Some(1), ExtensionDue::Now),
        (Some(0), ExtensionDue::Never),
        (None, ExtensionDue::Never),
    ] {
        let ahead = PaidAhead { reserve_seconds: 0, step_seconds: 3_600 };
        assert_eq!(ahead.extension_due(seconds_left), expected, "{seconds_left:?}");
    }
}

#[test]
fn an_unattended_job_keeps_its_reserve_and_refills_it_at_once() {
    let ahead = PaidAhead { reserve_seconds: 10_000, step_seconds: 3_600 };
    assert_eq!(ahead.extension_due(Some(11_801)), ExtensionDue::After(Duration::from_secs(1)));
    assert_eq!(ahead.extension_due(Some(11_800)), ExtensionDue::Now);
    assert_eq!([11_800, 1_000].map(|left| ahead.wanted_seconds(left)), [1_800, 10_800]);
}

#[test]
fn an_extension_takes_at_most_its_share() {
    let rent = |seconds: u32| U256::from(2 * seconds);
    for (case, budget_left, open_rentals, expected) in [
        ("the wanted time", 100_000, 2, paid(1_800, 3_603)),
        ("a share", 406, 2, paid(100, 203)),
        ("just the shortest", 23, 1, paid(10, 23)),
        ("too little", 22, 1, None),
    ] {
        assert_eq!(extension(1_800, U256::from(budget_left), open_rentals, rent), expected, "{case}");
    }
}

proptest! {
    #[test]
    fn orders_stay_within_the_budget_and_can_pay_their_time(
        rate in 1..1_u128 << 60,
        full_seconds in 60..100_000_u32,
        fee in 0..100_000_u64,
        budget: u32,
        wanted in 1..20_usize,
    ) {
        let rent = |seconds: u32| Rate(rate).extension_cost(0, seconds.into(), 6, 250);
        let price = OrderPrice { fixed: U256::from(fee), full_rent: rent(full_seconds), full_seconds };
        let mut left = U256::from(budget);
        for orders in (1..=wanted).rev() {
            let Some(Prepayment { seconds, max_cost }) = price.prepayment(left, orders) else {
                prop_assert!(left < price.shortest_order_cost());
                break;
            };
            prop_assert!((MIN_PAID_SECONDS..=full_seconds).contains(&seconds) && max_cost <= left);
            prop_assert!(rent(seconds) + price.fixed <= max_cost);
            left -= max_cost;
        }
        prop_assert_eq!(price.prepayment(U256::MAX, wanted).map(|paid| paid.seconds), Some(full_seconds));
    }
}

#[test]
fn an_order_that_the_budget_shortens_still_pays_the_providers_gas() {
    let hourly = |text| iono_primitives::Rate::from_hourly(text).unwrap();
    let usual = UsualRate { rent: hourly("1"), gas: hourly("0.74"), full_seconds: 3_600 };
    let cost = |seconds: u32| usual.for_seconds(seconds).extension_cost(0, seconds.into(), 6, 200);
    let price = OrderPrice { fixed: U256::ZERO, full_seconds: 3_600, full_rent: cost(3_600) }
        .with_gas_moved_to_fixed(usual);
    for seconds in MIN_PAID_SECONDS..=3_600 {
        assert!(cost(seconds) > U256::from(740_000), "{seconds} s");
        assert!(cost(seconds) <= price.max_cost(seconds), "{seconds} s");
    }
    assert_eq!(price.prepayment(U256::from(700_000), 1), None);
}
