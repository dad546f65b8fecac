//! A market of hosts with room for one lease each, which choose their orders with the real [`iono_bidding::Bidder`].
//! `IONO_SEED` chooses other prices and lots.

mod chain;
mod host;
mod market;
mod report;
mod scenarios;
mod tables;

use chain::CHAINS;
use host::Rule;
use scenarios::{Fleet, HOUR, burst, stranger, stream};

#[test]
fn a_thousand_orders_at_once_find_a_thousand_hosts_within_three_windows() {
    for chain in CHAINS {
        let report = burst(chain, Fleet::CURRENT, 1_000);
        assert!(report.percent_served_within(3) >= 95.0, "{chain:?}: {}%", report.percent_served_within(3));
        assert_eq!(report.wins_without_room, 0);
    }
}

#[test]
fn a_thousand_orders_at_once_find_three_thousand_hosts_within_two_windows() {
    for chain in CHAINS {
        let report = burst(chain, Fleet::CURRENT, 3_000);
        assert!(report.percent_served_within(2) >= 99.0, "{chain:?}: {}%", report.percent_served_within(2));
    }
}

#[test]
fn a_stream_of_orders_draws_few_bids_and_nearly_the_best_prices() {
    let [_, two_seconds, _] = CHAINS;
    let run = |fleet| stream(two_seconds, fleet, 2_000, HOUR / 6);
    let spread = run(Fleet::CURRENT);
    let everybody = run(Fleet::All(Rule::Everywhere));
    assert!(spread.bids_per_order() <= 8.0, "{} bids", spread.bids_per_order());
    assert!(spread.mean_price() <= 1.05 * everybody.mean_price(), "${}", spread.mean_price());
}

#[test]
fn a_stranger_with_one_open_order_keeps_no_tenant_from_twenty_hosts() {
    for chain in CHAINS {
        let report = stranger(chain, 1, 6 * HOUR);
        assert_eq!(report.percent_served_within(3), 100.0, "{chain:?}");
        // The forfeit is the rent of ten seconds, and the shortest window of the slowest chain has 24.
        assert!(report.forfeited > report.rent_of_held / 3.0, "{chain:?}: ${}", report.forfeited);
    }
}
