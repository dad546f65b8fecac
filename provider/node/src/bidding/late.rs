//! Orders that this provider would have bid on, if it had been in time.

use iono_bindings::DecodedRevert;
use iono_host::bid_decision::decide::TOO_LATE;
use iono_host::market::tracked_order::{BidStage, Outcome, TrackedOrder};
use iono_host::node::HostNode;
use iono_host::reason::Reason;
use iono_primitives::OrderId;

/// Whether an order was resolved before this provider decided on it, as after an outage of the RPC.
pub(super) fn was_missed(tracked: &TrackedOrder) -> bool {
    tracked.decision.is_none()
        && tracked.bid != BidStage::Placed
        && tracked.is_over()
        && !was_cancelled(tracked)
}

/// Whether an order was cancelled. Only a cancellation ends an order while it takes bids.
fn was_cancelled(tracked: &TrackedOrder) -> bool {
    matches!(tracked.outcome, Outcome::Ended { block } if block <= tracked.order.words.close_block)
}

/// Logs why the contract refused a bid, and returns the reason.
pub(super) fn report_refusal(node: &HostNode, order: OrderId, refusal: &DecodedRevert) -> Reason {
    let head = node.view().head.number;
    let late = node.market().orders().get(&order).and_then(|tracked| of_refusal(tracked, refusal, head));
    if let Some(reason) = late {
        report(order, "transaction", &reason);
        return reason;
    }
    tracing::info!(%order, why = %refusal, "bid refused");
    Reason::new("refused", refusal.to_string())
}

/// The reason for a bid that the contract refused, if it came too late.
fn of_refusal(tracked: &TrackedOrder, refusal: &DecodedRevert, head: u64) -> Option<Reason> {
    let close_block = tracked.order.words.close_block;
    let is_late = match refusal.code.as_str() {
        "OrderBook_BiddingClosed" => true,
        "OrderBook_NotOpen" => head >= close_block && !was_cancelled(tracked),
        _ => false,
    };
    let message =
        format!("too late: its bid reached the chain after bidding closed with block {close_block}");
    is_late.then(|| Reason::new(TOO_LATE, message))
}

/// Logs and counts a late bid. `stage` is what came too late: `decision` or `transaction`.
pub(super) fn report(order: OrderId, stage: &'static str, reason: &Reason) {
    metrics::counter!("iono_provider_late_bids_total", "stage" => stage).increment(1);
    tracing::warn!(%order, %reason, "missed an order; if that happens often, use a faster RPC endpoint");
}
