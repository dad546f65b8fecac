use super::*;
use crate::money::fixtures::{fund, precise, units};

/// A holder that earns ten cents a day.
fn need(earned_cents: u64, limit_cents: u64) -> Need {
    Need { limit: units(limit_cents), earned: precise(earned_cents), reserve: Reserve::for_rent(precise(10)) }
}

#[test]
fn debts_come_first_and_a_shortage_is_shared_in_any_order() {
    for (what, free_cents, mut needs, cents) in [
        ("none is low", 999, [need(0, 71), need(0, 500)], [0, 0]),
        ("three weeks are reserved", 999, [need(0, 70), need(0, 500)], [140, 0]),
        ("both are low", 100, [need(0, 10), need(0, 10)], [50, 50]),
        ("one is owed 40", 100, [need(50, 10), need(10, 10)], [70, 30]),
        ("the debts exceed the money", 100, [need(310, 10), need(110, 10)], [75, 25]),
        ("there is no money", 0, [need(310, 10), need(110, 10)], [0, 0]),
    ] {
        let mut expected = cents.map(units);
        assert_eq!(raises(&needs, &fund(free_cents)), expected, "{what}");
        needs.reverse();
        expected.reverse();
        assert_eq!(raises(&needs, &fund(free_cents)), expected, "{what}, reversed");
    }
}

#[test]
fn no_unit_is_left_over() {
    assert_eq!(share(U256::from(10), &[U256::from(7); 3]), [3_u64, 3, 4].map(U256::from));
}

#[test]
fn the_cause_of_a_shortage_is_the_limit_only_while_money_is_free() {
    for (free_cents, expected) in [(0, false), (1, true)] {
        let mut view = fund(free_cents);
        view.fund.reserved_today = view.fund.settings.daily_limit;
        assert_eq!(is_bound_by_limit(&view), expected, "{free_cents} cents are free");
    }
}
