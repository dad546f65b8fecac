//! Decides whether a host needs every new block of a fast chain, or only those with logs.
//!
//! While nothing depends on the newest block, the follower of the chain "rests": it stops reading each block, for at
//! most `MAX_REST`. That saves requests, but the chain's time as the host knows it falls behind.

use std::time::Duration;

use iono_chain::MAX_REST;
use iono_primitives::LeaseState;
use iono_time::Timestamp;

use super::HostNode;
use crate::bid_decision::provisional::waits_for_turn;
use crate::market::lease::Lease;
use crate::market::lease_times::LeaseTimes as _;
use crate::market::tracked_order::{BidStage, Outcome, TrackedOrder};

/// The time before a lease's end in which the follower does not rest. A lease is renewed or ended by the chain's
/// time, which a rest lets fall behind. So no rest begins this close to its end.
const ENDING_PHASE: Duration = MAX_REST.saturating_mul(2);
/// The longest rest while a match that this host has lost may still be proven wrong. The host could then become the
/// winner, and would have to confirm the lease in time even if the WebSocket had dropped the log that says so.
const REST_AFTER_LOST_BID: Duration = Duration::from_secs(5);
/// The age up to which the head of a fast chain counts as its present.
const MAX_HEAD_AGE: Duration = Duration::from_secs(3);

impl HostNode {
    /// Whether `chain_now` may be outdated because the follower has rested. A pause that is dated from an outdated time
    /// would reach back too far, and the host would give away time that it has served.
    #[must_use]
    pub fn is_behind_after_rest(&self, chain_now: Timestamp) -> bool {
        let view = self.view();
        let is_head_old = view.last_contact.is_none_or(|at| at.elapsed() > MAX_HEAD_AGE);
        let is_of_older_head = view.head.time() > chain_now + MAX_HEAD_AGE;
        self.reader.block_scale().is_above_one() && (is_head_old || is_of_older_head)
    }

    /// Whether no order and no lease has a step ahead that depends on the newest block's number or time.
    #[must_use]
    pub fn waits_only_for_logs(&self) -> bool {
        let head = self.view().head;
        let market = self.market();
        let has_urgent_order = market.orders().values().any(|tracked| is_order_urgent(tracked, head.number));
        let has_urgent_lease = market.leases().values().any(|lease| is_lease_urgent(lease, head.time()));
        !has_urgent_order && !has_urgent_lease
    }

    /// How long the host may go without reading the chain while it waits only for logs.
    #[must_use]
    pub fn longest_rest(&self) -> Duration {
        // A match can be amended until its lease is confirmed, which takes less time than finality does by default.
        let first_recent = self.view().head.number.saturating_sub(self.finality_depth());
        let may_still_win = |tracked: &TrackedOrder| {
            let Outcome::Matched { block, provider, .. } = tracked.outcome else { return false };
            tracked.bid == BidStage::Placed && provider != self.host_id.provider && block >= first_recent
        };
        if self.market().orders().values().any(may_still_win) { REST_AFTER_LOST_BID } else { MAX_REST }
    }
}

/// Whether an order needs every new block. Bids are placed, and orders resolved, by block numbers.
fn is_order_urgent(tracked: &TrackedOrder, head: u64) -> bool {
    let has_bid = matches!(tracked.bid, BidStage::Reserved | BidStage::Placed);
    let may_get_bid =
        tracked.decision.as_ref().is_none_or(waits_for_turn) && head < tracked.order.words.close_block;
    !tracked.is_over() && (has_bid || may_get_bid)
}

fn is_lease_urgent(lease: &Lease, chain_now: Timestamp) -> bool {
    let Some(facts) = &lease.facts else { return lease.stale };
    let is_ending = facts.words.end() <= chain_now + ENDING_PHASE;
    let is_changing = lease.sent_in.is_some();
    match lease.state() {
        LeaseState::Pending | LeaseState::None => true,
        LeaseState::Active | LeaseState::Paused => is_ending || is_changing || lease.downtime.is_down,
        LeaseState::Closed => is_changing,
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;
    use iono_bindings::LeaseWords;
    use iono_primitives::{LeaseId, Resources};

    use super::*;
    use crate::market::lease::LeaseFacts;
    use crate::order::LeaseSpec;
    use crate::test_times::at;

    const NOW: u64 = 1_000;

    fn lease(state: LeaseState, seconds_left: u64) -> Lease {
        let words = LeaseWords { state: state as u8, end: NOW + seconds_left, ..LeaseWords::default() };
        let spec = LeaseSpec {
            resources: Resources::default(),
            groups: Vec::new(),
            manifest_hash: B256::ZERO,
            providers: Vec::new(),
        };
        let facts = LeaseFacts { words, spec, manifest_hash: B256::ZERO };
        Lease { facts: Some(facts), stale: false, ..Lease::new(LeaseId(1), 0) }
    }

    #[test]
    fn a_lease_needs_every_block_while_it_starts_ends_changes_or_is_down() {
        let running = lease(LeaseState::Active, 3_600);
        let mut down = running.clone();
        down.downtime.is_down = true;
        let cases = [
            ("unread", Lease::new(LeaseId(1), 0), true),
            ("pending", lease(LeaseState::Pending, 3_600), true),
            ("near its end", lease(LeaseState::Paused, ENDING_PHASE.as_secs()), true),
            ("changed by this host", Lease { sent_in: Some(7), ..running.clone() }, true),
            ("down", down, true),
            ("running", running, false),
            ("closed", lease(LeaseState::Closed, 0), false),
        ];
        for (name, lease, is_urgent) in cases {
            assert_eq!(is_lease_urgent(&lease, at(NOW)), is_urgent, "{name}");
        }
    }
}
