//! Prints the figures of the manual, at full size: `make soak PARTS=contention`.
#![expect(clippy::print_stdout, reason = "the tables are the result")]

use std::time::Duration;

use crate::chain::CHAINS;
use crate::host::Rule;
use crate::scenarios::{Fleet, HOUR, burst, stranger, stream};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const FLEETS: [(&str, Fleet); 3] =
    [("0.5", Fleet::CURRENT), ("a tenth on 0.4.0", Fleet::Mixed), ("0.4.0", Fleet::All(Rule::FirstOrder))];

#[test]
#[ignore = "takes minutes: make soak PARTS=contention"]
fn a_crowd_of_orders() {
    println!(
        "| providers | blocks | 1,000 hosts: in three windows | 3,000: in two | 10,000: served | bids an order | price |"
    );
    for chain in CHAINS {
        let best_price = stream(chain, Fleet::All(Rule::Everywhere), 10_000, HOUR).mean_price();
        for (name, fleet) in FLEETS {
            let full = burst(chain, fleet, 1_000);
            let roomy = burst(chain, fleet, 3_000);
            let steady = stream(chain, fleet, 10_000, HOUR);
            let premium_percent = 100.0 * (steady.mean_price() / best_price - 1.0);
            println!(
                "| {name} | {:?} | {:.1}% | {:.1}% | {:.1}% | {:.1} | {premium_percent:+.1}% |",
                chain.block_time,
                full.percent_served_within(3),
                roomy.percent_served_within(2),
                steady.percent_served_within(u32::MAX),
                steady.bids_per_order(),
            );
            assert_eq!(full.wins_without_room + roomy.wins_without_room + steady.wins_without_room, 0);
            if fleet == Fleet::CURRENT {
                assert_eq!(steady.given_up, 0);
                assert!(steady.bids_per_order() <= 8.0);
                assert!(premium_percent <= 5.0);
            }
        }
    }
}

#[test]
#[ignore = "takes a minute: make soak PARTS=contention"]
fn the_price_of_delaying_a_tenth_of_the_orders() {
    println!(
        "| blocks | open orders | delayed | cancelled a day | forfeits a day | rent of the held machines |"
    );
    for chain in CHAINS {
        for open_orders in (0..7).map(|doublings| 1 << doublings) {
            let report = stranger(chain, open_orders, DAY);
            let delayed_percent = 100.0 - report.percent_served_within(1);
            println!(
                "| {:?} | {open_orders} | {delayed_percent:.1}% | {} | ${:.0} | ${:.0} |",
                chain.block_time, report.cancelled_orders, report.forfeited, report.rent_of_held,
            );
            assert_eq!(report.given_up, 0);
            if delayed_percent >= 10.0 {
                break;
            }
        }
    }
}
