//! A provider with room for one lease.

use std::time::Duration;

use alloy_primitives::U256;
use iono_bidding::{Bidder, Conditions, LostBids, OpenOrder};
use iono_matching::{Bid, ScoringTerms, Weights};
use iono_primitives::{OrderId, Rate, Region};
use iono_words::BidWord;
use rand::{Rng, RngExt as _};

/// The rate of the median host: $1 an hour.
pub(crate) const MEDIAN_RATE: u128 = 1_000_000_000_000_000_000 / 3_600;

/// The terms of every order, with the default weights. The highest rate leaves room for the dearest host.
pub(crate) const TERMS: ScoringTerms =
    ScoringTerms { weights: Weights::STANDARD, max_rate: Rate(2 * MEDIAN_RATE), region: Region::ANY };

/// How a host chooses among the open orders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    /// By [`Bidder`].
    Spread,
    /// As release 0.4.0: it bids on each new order if it has room then, and otherwise declines it for good.
    FirstOrder,
    /// The yardstick for prices: it bids on all orders at no cost, and a bid reserves nothing.
    Everywhere,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Machine {
    Free,
    Reserved { order: OrderId, since_block: u64 },
    Leased { until_block: u64 },
}

pub(crate) struct Host {
    pub(crate) rule: Rule,
    pub(crate) bid: Bid,
    pub(crate) score: u64,
    pub(crate) machine: Machine,
    pub(crate) bidder: Bidder,
    pub(crate) lost_bids: LostBids,
    /// The newest order that a host of 0.4.0 has decided on.
    last_decided: OrderId,
}

impl Host {
    /// A host whose price is between half and twice the median, and more often near it.
    pub(crate) fn new(provider: u32, rule: Rule, rng: &mut impl Rng) -> Self {
        let doublings = rng.random::<f64>() - rng.random::<f64>();
        let rate = (MEDIAN_RATE as f64 * doublings.exp2()) as u128;
        let [word]: [U256; 1] = BidWord { provider, rate, trust_tier: 7, ..BidWord::default() }.packed();
        Self {
            rule,
            bid: Bid(word),
            score: TERMS.static_score(&Bid(word)),
            machine: Machine::Free,
            bidder: Bidder::new(rng.random()),
            lost_bids: LostBids::default(),
            last_decided: OrderId(0),
        }
    }

    /// Looks at the open orders, oldest first. Returns the one that it bids on, and reserves its machine for that.
    pub(crate) fn look(
        &mut self,
        orders: &mut [OpenOrder],
        conditions: Conditions,
        now: Duration,
    ) -> Option<OrderId> {
        let newest = orders.last()?.id;
        let undecided = std::mem::replace(&mut self.last_decided, newest);
        if self.machine != Machine::Free {
            return None;
        }
        let order = match self.rule {
            Rule::Spread => self.choose(orders, conditions, now)?,
            Rule::FirstOrder => orders.iter().map(|order| order.id).find(|id| *id > undecided)?,
            Rule::Everywhere => return None,
        };
        self.machine = Machine::Reserved { order, since_block: conditions.head };
        for other in orders.iter().filter(|other| other.id != order) {
            self.bidder.forget(other.id);
        }
        Some(order)
    }

    fn choose(&mut self, orders: &mut [OpenOrder], conditions: Conditions, now: Duration) -> Option<OrderId> {
        let max_chance = self.lost_bids.max_chance(now, LostBids::DEFAULT_BUDGET);
        for order in orders.iter_mut() {
            order.own_score = Some(self.score);
            order.max_chance = max_chance;
        }
        self.bidder.choose(orders, &conditions).first().copied()
    }
}
