//! The 64 bid slots of an order. The slot of a provider is keccak256(abi.encode(order, provider)) mod 64. Only a
//! strictly better static score replaces another provider's bid, so that many bad bids cannot keep a good one out.
//! Nobody can raise the price or lower the score of its own bid, so that nobody can block a slot with an offer
//! that it later withdraws.

use alloy_primitives::keccak256;
use iono_primitives::{OrderId, ProviderId};

use crate::{Bid, ScoringTerms};

/// Number of bid slots of an order.
pub const SLOTS: usize = 64;

/// The slot for a provider's bid.
#[must_use]
pub fn slot_of(order: u64, provider: u32) -> usize {
    let mut input = [0; 64];
    input[24..32].copy_from_slice(&order.to_be_bytes());
    input[60..].copy_from_slice(&provider.to_be_bytes());
    usize::from(keccak256(input)[31]) % SLOTS
}

/// Result of placing a bid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BidOutcome {
    /// The slot was free.
    New,
    /// The new bid replaced the bid of this provider.
    Replaced(ProviderId),
    /// The new bid was rejected, and the named provider keeps the slot. Either its bid scores at least as high, or it
    /// is the bidder itself, which tried to raise its rate or lower its score.
    Outbid(ProviderId),
}

/// The bids of one order.
#[derive(Debug, Clone)]
pub struct BidTable {
    order: OrderId,
    terms: ScoringTerms,
    occupancy: u64,
    slots: [Bid; SLOTS],
}

impl BidTable {
    /// Table of an order without bids.
    #[must_use]
    pub fn new(order: OrderId, terms: ScoringTerms) -> Self {
        Self { order, terms, occupancy: 0, slots: [Bid::default(); SLOTS] }
    }

    /// Places a bid as `OrderBook.placeBid` does, without the check of eligibility.
    pub fn place(&mut self, bid: Bid) -> BidOutcome {
        let slot = slot_of(self.order.0, bid.provider());
        let bit = 1 << slot;
        let held = self.slots[slot];
        let holder = ProviderId(held.provider());
        let score = self.terms.static_score(&bid);
        let held_score = self.terms.static_score(&held);
        let replaces = if held.provider() == bid.provider() {
            bid.rate() <= held.rate() && score >= held_score
        } else {
            score > held_score
        };
        let placed = if self.occupancy & bit == 0 {
            BidOutcome::New
        } else if replaces {
            BidOutcome::Replaced(holder)
        } else {
            return BidOutcome::Outbid(holder);
        };
        self.occupancy |= bit;
        self.slots[slot] = bid;
        placed
    }

    /// Bit s is set when slot s holds a bid.
    #[must_use]
    pub fn occupancy(&self) -> u64 {
        self.occupancy
    }

    /// The bids, sorted by slot.
    pub fn bids(&self) -> impl Iterator<Item = &Bid> {
        self.slots.iter().enumerate().filter(|(slot, _)| self.occupancy >> slot & 1 == 1).map(|(_, bid)| bid)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use alloy_primitives::{B256, U256};
    use iono_primitives::{Rate, Region};

    use super::*;
    use crate::{Weights, select};

    fn terms() -> ScoringTerms {
        let weights = Weights { price: 9_500, random: 500, ..Weights::default() };
        ScoringTerms { weights, max_rate: Rate(10_000), region: Region(0) }
    }

    fn bid(provider: u32, rate: u128) -> Bid {
        Bid::pack(U256::from(provider), 0, rate)
    }

    /// Another provider whose bid falls into the same slot.
    fn neighbour(order: u64, provider: u32) -> u32 {
        (provider + 1..).find(|other| slot_of(order, *other) == slot_of(order, provider)).unwrap()
    }

    #[test]
    fn only_a_better_bid_takes_a_slot() {
        let mut table = BidTable::new(OrderId(7), terms());
        let other = neighbour(7, 1);
        assert_eq!(table.place(bid(1, 5_000)), BidOutcome::New);
        assert_eq!(table.place(bid(other, 5_000)), BidOutcome::Outbid(ProviderId(1)));
        assert_eq!(table.place(bid(other, 4_999)), BidOutcome::Replaced(ProviderId(1)));
        assert_eq!(
            table.place(bid(other, 5_000)),
            BidOutcome::Outbid(ProviderId(other)),
            "nobody raises its own bid"
        );
        assert_eq!(table.place(bid(other, 4_999)), BidOutcome::Replaced(ProviderId(other)));
        assert_eq!(table.place(bid(other, 4_998)), BidOutcome::Replaced(ProviderId(other)));
        assert_eq!((table.occupancy().count_ones(), table.bids().count()), (1, 1));
    }

    #[test]
    fn a_good_bid_replaces_one_of_64_bad_ones() {
        let mut table = BidTable::new(OrderId(3), terms());
        for provider in 1.. {
            table.place(bid(provider, 10_000));
            if table.occupancy() == u64::MAX {
                break;
            }
        }
        let honest = 1_000_000;
        assert_matches!(table.place(bid(honest, 2_000)), BidOutcome::Replaced(_));
        let bids: Vec<Bid> = table.bids().copied().collect();
        let (winner, _) = select(&terms(), &bids, &B256::repeat_byte(1)).unwrap();
        assert_eq!(bids[winner].provider(), honest);
    }

    #[test]
    fn equal_bids_are_decided_by_the_ticket() {
        let terms = ScoringTerms { weights: Weights { price: 10_000, ..Weights::default() }, ..terms() };
        let bids = [bid(1, 7), bid(2, 7), bid(3, 7)];
        let seed = B256::repeat_byte(9);
        let (_, scored) = select(&terms, &bids, &seed).unwrap();
        assert!(bids.iter().all(|bid| crate::ticket(&seed, bid.provider()) <= scored.ticket));
    }
}
