//! Checks orders that hold capacity although they should be decided by now. If the event of a decision was missed,
//! the order is read from the chain. So no capacity stays reserved forever, and a lease that was won is found.

use std::time::Duration;

use alloy::primitives::B256;
use iono_primitives::{LeaseState, OrderId, OrderState, Rate};
use tracing::Instrument as _;

use crate::market::host_id::HostId;
use crate::market::reader::ReadError;
use crate::market::tracked_order::Outcome;
use crate::node::HostNode;
use crate::reason::Reason;
use crate::spans;

/// Interval at which the outcomes of overdue orders are read.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Limit of orders that are read in one check.
const MAX_ORDERS_PER_CHECK: usize = 50;

/// Reads the reserved orders that are old enough for anybody to have resolved them. A lease that was won must be
/// confirmed within five blocks of twelve seconds, so the host cannot wait until the follower reads a missed log again.
pub(super) async fn check(node: &HostNode) {
    let head = node.view().head.number;
    let overdue: Vec<OrderId> = {
        let market = node.market();
        let overdue =
            market.reserved(node.host_id).filter(|tracked| head > tracked.order.words.ready_block());
        overdue.take(MAX_ORDERS_PER_CHECK).map(|tracked| tracked.order.id).collect()
    };
    for order in overdue {
        check_order(node, order, head).instrument(spans::order(order)).await;
    }
}

/// Records the outcome of an order if the chain has decided it and no event has said so.
async fn check_order(node: &HostNode, order: OrderId, head: u64) {
    let was_open = is_open(node, order);
    match read_outcome(node, order, head).await {
        // The event of the decision arrived during the read, and has recorded the outcome already.
        Ok(Some(_)) if was_open && !is_open(node, order) => {}
        Ok(Some(outcome)) => {
            tracing::info!(%order, ?outcome, "this order was decided and its event never came");
            node.market().change_order(order, |tracked| tracked.outcome = outcome);
            node.orders_changed.notify_one();
        }
        Ok(None) => {}
        Err(error) => tracing::debug!(%order, %error, "the order cannot be read; trying again"),
    }
}

fn is_open(node: &HostNode, order: OrderId) -> bool {
    node.market().orders().get(&order).is_some_and(|tracked| matches!(tracked.outcome, Outcome::Open))
}

/// The outcome of an order; `None` while it is open. Adopts a lease that this host won.
async fn read_outcome(node: &HostNode, order: OrderId, head: u64) -> Result<Option<Outcome>, ReadError> {
    let state = node.reader.order_words(order).await?.order_state();
    if state == Some(OrderState::Open) {
        return Ok(None);
    }
    if state != Some(OrderState::Matched) {
        return Ok(Some(Outcome::Ended { block: head }));
    }
    let words = node.reader.lease_words(order.into()).await?;
    let winner = HostId::of(&words);
    if !node.host_id.includes(winner) {
        let reason = Reason::new("score", format!("provider {} won", winner.provider));
        return Ok(Some(Outcome::Lost { reason }));
    }
    if matches!(words.lease_state(), Some(LeaseState::None | LeaseState::Closed) | None) {
        return Ok(Some(Outcome::Ended { block: head }));
    }
    node.market().adopt(order.into(), head);
    node.leases_changed.notify_one();
    let (HostId { provider, light_node }, rate) = (winner, Rate(words.rate));
    // The seed is only used to explain a lost bid.
    Ok(Some(Outcome::Matched { block: head, provider, light_node, rate, seed: B256::ZERO, lost: None }))
}
