use super::*;
use crate::money::fixtures::{channel, units};

#[test]
fn the_papers_collateral_follows_its_price() {
    for (what, collateral, earned, limit, top_up) in [
        ("100 are locked", 100, 0, 0, 100),
        ("a month's traffic costs 10", 100, 10, 100, 10),
        ("a fall to 90 frees 10, which pay the next month", 90, 20, 110, 0),
        ("a rise needs a top-up", 105, 20, 110, 15),
    ] {
        assert_eq!(missing(units(collateral), units(earned), units(limit)), units(top_up), "{what}");
    }
}

#[test]
fn a_raise_adds_a_tenth_within_the_budget() {
    for (what, limit, missing, budget, raise) in [
        ("a tenth of 200 on top", 150, 50, 999, 70),
        ("the budget is less", 150, 50, 60, 60),
        ("a tiny gap", 9, 1, 999, 10),
        ("the budget is below the least raise", 150, 50, 9, 0),
    ] {
        let gap = Gap { channel: channel(1, limit), missing: units(missing) };
        assert_eq!(raises_for(&[gap], units(budget), units(10)), [units(raise)], "{what}");
    }
}
