//! The bids on an order, as far as this host has seen their events.

use iono_bindings::BidWord;
use iono_matching::{Bid, SLOTS, ScoringTerms};
use iono_primitives::ProviderId;

/// The newest bid of each provider. They only guide this host's choice among orders, so they are neither stored nor rolled
/// back.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SeenBids {
    /// The bids, oldest first, and no more than an order has slots.
    bids: Vec<Bid>,
}

impl SeenBids {
    pub(super) const NONE: Self = Self { bids: Vec::new() };

    pub(super) fn add(&mut self, word: BidWord) {
        self.bids.retain(|bid| bid.provider() != word.provider);
        if self.bids.len() == SLOTS {
            self.bids.remove(0);
        }
        let [packed] = word.packed();
        self.bids.push(Bid(packed));
    }

    /// How many providers have bid.
    #[must_use]
    pub fn count(&self) -> u32 {
        self.bids.len() as u32
    }

    /// The bid of a provider.
    #[must_use]
    pub fn of(&self, provider: ProviderId) -> Option<&Bid> {
        self.bids.iter().find(|bid| bid.provider() == provider.0)
    }

    /// The highest score among the bids, without its random part; 0 without bids.
    #[must_use]
    pub fn best_score(&self, terms: &ScoringTerms) -> u64 {
        self.bids.iter().map(|bid| terms.static_score(bid)).max().unwrap_or_default()
    }
}
