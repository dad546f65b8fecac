//! Finds the leases and bids that a store from a backup has missed.
//!
//! A host stores each bid before it sends it, and bids only once it has caught up with the chain. So a lease that turns
//! up during the catch-up without a stored bid was won by a daemon whose records are gone, and its manifest may be gone
//! with them.

use std::collections::BTreeSet;
use std::time::Duration;

use iono_primitives::{LeaseId, OrderId};
use iono_time::Timestamp;

use super::state::MarketState;
use super::tracked_order::{BidStage, TrackedOrder};
use crate::order::Decision;

/// The time from a daemon's start until it has followed all past blocks.
pub(crate) struct CatchUp {
    /// The leases that the store had or expected, and those that were found to be missing from it.
    known: BTreeSet<LeaseId>,
    /// The newest order that the store had; `None` once a later one has shown that the store is a backup.
    newest_order: Option<OrderId>,
}

impl CatchUp {
    /// Begins the catch-up. `market` has to be as it was stored, since following a bid's event also notes a decision.
    pub(crate) fn begin(market: &MarketState) -> Self {
        let has_bid = |tracked: &&TrackedOrder| matches!(tracked.decision, Some(Decision::Bid { .. }));
        let expected =
            market.orders().values().filter(has_bid).map(|tracked| LeaseId::from(tracked.order.id));
        let known = market.leases().keys().copied().chain(expected).collect();
        Self { known, newest_order: market.orders().keys().next_back().copied() }
    }

    /// Detects that the store comes from a backup, and then records that its leases were served after that backup. A
    /// bid or a lease for an order that the store has never seen shows that a daemon has run on after the last service
    /// note, the timestamp that a host writes beside a lease's volumes. For how long is unknown, so `served_at` moves
    /// on by one second, which makes it newer than the note in a backup of the volumes.
    pub(crate) fn mark_missed_service(&mut self, market: &mut MarketState) {
        let Some(newest) = self.newest_order else { return };
        let was_taken = |tracked: &TrackedOrder| {
            tracked.bid != BidStage::None || market.leases().contains_key(&LeaseId::from(tracked.order.id))
        };
        if !market.orders().values().any(|tracked| tracked.order.id > newest && was_taken(tracked)) {
            return;
        }
        self.newest_order = None;
        let noted = market.leases().values().filter(|lease| lease.served_at > Timestamp::EPOCH);
        let noted: Vec<LeaseId> = noted.map(|lease| lease.id).collect();
        for lease in noted {
            market.change_lease(lease, |lease| lease.served_at += Duration::from_secs(1));
        }
    }

    /// Sets `records_since` to `now` for each lease that the store neither had nor expected: what happened to such a
    /// lease earlier is unknown. Each lease is marked only once.
    pub(crate) fn mark_missed_leases(&mut self, market: &mut MarketState, now: Timestamp) {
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
    use crate::test_times::at;

    #[test]
    fn only_a_bid_for_an_unseen_order_shows_that_the_leases_were_served_for_longer() {
        for (bid_for, expected) in [(2, 1_000), (3, 1_001)] {
            let mut market = MarketState::new(HOST);
            market.adopt(LeaseId(1), 1);
            market.change_lease(LeaseId(1), |lease| lease.served_at = at(1_000));
            market.apply(1, order(2));
            let mut catch_up = CatchUp::begin(&market);
            for event in [order(3), bid(bid_for, HOST, 0), order(4)] {
                market.apply(2, event);
                catch_up.mark_missed_service(&mut market);
            }
            assert_eq!(market.leases()[&LeaseId(1)].served_at, at(expected), "a bid for order {bid_for}");
        }
    }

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
        catch_up.mark_missed_leases(&mut market, at(500));
        catch_up.mark_missed_leases(&mut market, at(600));
        let records_since: Vec<Timestamp> =
            market.leases().values().map(|lease| lease.records_since).collect();
        assert_eq!(records_since, [0, 0, 500, 500].map(at));
    }
}
