//! Orders with bids of ten thousand providers, in the state of the order book when bidding closes.

use iono_bindings::OrderWords;
use iono_matching::{Bid, BidTable, ScoringTerms, Weights};
use iono_primitives::{OrderId, Rate, Region};
use iono_quorum::ClosedOrder;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{CLOSE_BLOCK, ERA};
use crate::matching::bid;

/// Number of providers that bid for each order.
pub(super) const PROVIDERS: u32 = 10_000;
/// Highest rate of each order, in 1e-18 tokens a second.
const MAX_RATE: u128 = 1 << 70;

/// Makes orders with the same closing block; the same ones in each run.
pub(super) fn closed_orders(count: u64) -> Vec<ClosedOrder> {
    let mut rng = StdRng::seed_from_u64(count);
    let profiles: Vec<Bid> = (1..=PROVIDERS).map(|provider| bid(provider, 0)).collect();
    let terms = ScoringTerms { weights: Weights::STANDARD, max_rate: Rate(MAX_RATE), region: Region(0x0503) };
    (1..=count)
        .map(|order| {
            let mut table = BidTable::new(OrderId(order), terms);
            for profile in &profiles {
                table.place(Bid::pack(profile.0, 0, rng.random_range(1..MAX_RATE)));
            }
            let words = OrderWords {
                close_block: CLOSE_BLOCK,
                set_era: ERA,
                region: terms.region.0,
                max_rate: MAX_RATE,
                occupancy: table.occupancy(),
                ..OrderWords::default()
            };
            let bids = table.bids().copied().collect();
            ClosedOrder { order: OrderId(order), words: words.packed(), weights: Weights::STANDARD, bids }
        })
        .collect()
}
