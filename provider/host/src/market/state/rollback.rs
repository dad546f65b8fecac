//! Rolls back the market state after a re-org.

use iono_primitives::{LeaseId, OrderId};

use super::MarketState;
use super::apply::PendingRefresh;
use super::documents::Key;
use crate::market::tracked_order::Outcome;

impl MarketState {
    /// Undoes everything after `block`, since those blocks are no longer canonical.
    pub fn rollback(&mut self, block: u64) -> PendingRefresh {
        let gone: Vec<OrderId> = self
            .orders
            .values()
            .filter(|tracked| tracked.created > block)
            .map(|tracked| tracked.order.id)
            .collect();
        for order in gone {
            self.remove_order(order);
        }
        for (id, tracked) in &mut self.orders {
            let undone = match tracked.outcome {
                Outcome::Matched { block: at, .. } | Outcome::Ended { block: at } => at > block,
                Outcome::Open | Outcome::Lost { .. } => false,
            };
            if undone {
                tracked.outcome = Outcome::Open;
                self.dirty.insert(Key::Order(*id));
            }
        }
        let leases: Vec<LeaseId> = self.leases.keys().copied().collect();
        for lease in leases {
            self.note_rollback(lease, block);
        }
        PendingRefresh { profile: true, tokens: true, access: true }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{HOST, bid, holds, matched, order};
    use super::*;
    use crate::market::tracked_order::BidStage;

    #[test]
    fn capacity_is_held_from_the_reservation_until_the_bid_loses() {
        let mut market = MarketState::new(HOST);
        market.apply(1, order(1));
        assert!(!holds(&market, 1));
        market.change_order(OrderId(1), |tracked| tracked.bid = BidStage::Reserved);
        assert!(holds(&market, 1));
        market.apply(2, bid(1, HOST, 0));
        assert!(holds(&market, 1));
        market.apply(4, matched(1, 3));
        assert!(!holds(&market, 1));
        // The re-org removed the match, so the bid may still win.
        market.rollback(3);
        assert!(holds(&market, 1));
        market.apply(4, matched(1, 2));
        assert!(holds(&market, 1));
    }
}
