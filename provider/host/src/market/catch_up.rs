//! Finds the leases that a store from a backup has missed.
//!
//! A host stores each bid before it sends it, and bids only once it has caught up with the chain. So a lease that turns
//! up earlier without a stored bid was won by a daemon whose records are gone, and its manifest may be gone with them.

use std::collections::BTreeSet;

use iono_primitives::LeaseId;

use super::state::MarketState;
use super::tracked_order::TrackedOrder;
use crate::order::Decision;

/// The time from a daemon's start until it has followed all past blocks.
pub(crate) struct CatchUp {
    /// The leases that the store had or expected, and those that were found to be missing from it.
    known: BTreeSet<LeaseId>,
}

impl CatchUp {
    /// `market` has to be as it was stored, since following a bid's event also notes a decision.
    pub(crate) fn begin(market: &MarketState) -> Self {
        let has_bid = |tracked: &&TrackedOrder| matches!(tracked.decision, Some(Decision::Bid { .. }));
        let expected =
            market.orders().values().filter(has_bid).map(|tracked| LeaseId::from(tracked.order.id));
        Self { known: market.leases().keys().copied().chain(expected).collect() }
    }

    /// Notes that the records of all other leases begin at this unix time.
    pub(crate) fn mark_missed_leases(&mut self, market: &mut MarketState, now: u64) {
        let missed: Vec<LeaseId> =
            market.leases().keys().copied().filter(|id| self.known.insert(*id)).collect();
        for lease in missed {
            market.change_lease(lease, |lease| lease.records_since = now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::market::events::MarketEvent;
    use crate::market::state::tests::{HOST, bid, order};

    #[test]
    fn a_lease_without_a_stored_bid_was_missed() {
        let mut market = MarketState::new(HOST);
        market.adopt(LeaseId(1), 1);
        for event in [order(2), bid(2, HOST, 0), order(3)] {
            market.apply(1, event);
        }
        let mut catch_up = CatchUp::begin(&market);
        market.apply(2, order(4));
        for id in 2..=4 {
            market.apply(3, bid(id, HOST, 0));
            market.apply(4, MarketEvent::LeaseStarted { lease: LeaseId(id), host: HOST });
        }
        catch_up.mark_missed_leases(&mut market, 500);
        catch_up.mark_missed_leases(&mut market, 600);
        let records_since: Vec<u64> = market.leases().values().map(|lease| lease.records_since).collect();
        assert_eq!(records_since, [0, 0, 500, 500]);
    }
}
