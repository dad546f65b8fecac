//! Accepts direct orders, which name this provider alone. One transaction opens and confirms the lease, instead of a bid,
//! a match and a confirmation. Wherever this provider does not accept, it bids as for any other order.

use alloy::primitives::aliases::U80;
use iono_bidding::Audience;
use iono_bindings::IOrderBook;
use iono_chain::{MinedTransaction, SendError, Sender};
use iono_host::market::tracked_order::TrackedOrder;
use iono_host::node::HostNode;
use iono_host::order::Order;
use iono_primitives::{LightNodeId, Rate};

use super::outcome::change_order;
use crate::transactor::send;

/// The rate at which to accept an order instead of bidding `bid_rate`. Its gas is stored with the order first, so a restart
/// finds it. `None` if the order needs a bid.
pub(super) async fn rate_for_accepting(
    node: &HostNode,
    tracked: &TrackedOrder,
    bid_rate: Rate,
) -> Option<Rate> {
    if !may_accept(tracked) {
        return None;
    }
    // A bid works on every market, so it is also the answer while the chain does not tell.
    if !node.reader.has_direct_orders().await.unwrap_or(false) {
        return None;
    }
    let Some(mut charge) = tracked.gas else { return Some(bid_rate) };
    let rate = charge.offer_acceptance(bid_rate, &tracked.order.words)?;
    change_order(node, tracked.order.id, |tracked| tracked.gas = Some(charge)).await;
    Some(rate)
}

/// Sends the acceptance. `key` has to be that of the order's bid: after a restart the sender then continues whichever of
/// the two it has begun.
pub(super) async fn accept(
    node: &HostNode,
    sender: &Sender,
    key: &str,
    order: &Order,
    rate: Rate,
) -> Result<MinedTransaction, SendError> {
    let [word0, _] = order.words.packed();
    let call = IOrderBook::acceptCall { order: order.id.into(), word0, rate: U80::from(rate.0), fizz: 0 };
    let mined = send(sender, key, node.reader.address_book().order_book, call).await?;
    metrics::counter!("iono_provider_confirmations_total").increment(1);
    tracing::info!(order = %order.id, %rate, "direct order accepted");
    Ok(mined)
}

fn may_accept(tracked: &TrackedOrder) -> bool {
    let is_direct = tracked.order.audience() == Audience::Direct;
    // A light node asks for its lease's confirmation itself, so that billing starts only while it is there.
    let is_for_own_machines = tracked.light_node == LightNodeId::default();
    is_direct && is_for_own_machines && !tracked.is_over()
}
