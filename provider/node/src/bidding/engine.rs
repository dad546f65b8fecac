//! Handles every open order: decides, reserves capacity, bids. Each step starts from the stored state, so a restart
//! continues where the daemon stopped. While a script prices an order, its capacity is reserved without a decision.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::aliases::U80;
use iono_bindings::{IOrderBook, order_flags};
use iono_chain::{SendError, Sender};
use iono_primitives::{LightNodeId, OrderId, Rate};
use iono_telemetry::fail_point;
use iono_time::unix_now;
use parking_lot::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::late;
use super::not_bidding::{self, ReasonGauge};
use super::outcome::{change_order, follow_up};
use super::script_pricer::ScriptPricer;
use crate::gateway::{Gateway, SubnetAnswer};
use crate::transactor::send;
use iono_host::bid_decision::decide::{TOO_LATE, too_late};
use iono_host::market::state::MarketState;
use iono_host::market::tracked_order::{BidStage, Outcome, TrackedOrder};
use iono_host::node::HostNode;
use iono_host::order::{Decision, Order};
use iono_host::pricing::PriceRequest;
use iono_host::pricing::gas::AskedPrice;
use iono_host::reason::Reason;

/// Standard blocks after an order became ready in which a keeper can resolve it, before this provider does.
const KEEPER_GRACE_BLOCKS: u64 = 5;
/// Orders are checked at least this often.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Delay after a bid that could not even be journalled.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// The bid engine.
pub struct BidEngine {
    node: Arc<HostNode>,
    sender: Sender,
    gateway: Option<Arc<Gateway>>,
    busy_orders: Mutex<HashSet<OrderId>>,
    pricer: ScriptPricer,
    tasks: TaskTracker,
    token: CancellationToken,
}

impl BidEngine {
    /// An engine for `node` and the light nodes of `gateway`. It bids with `sender` and stops with `token`.
    #[must_use]
    pub fn new(
        node: Arc<HostNode>,
        sender: Sender,
        gateway: Option<Arc<Gateway>>,
        token: CancellationToken,
    ) -> Arc<Self> {
        let (pricer, tasks) = (ScriptPricer::default(), TaskTracker::new());
        Arc::new(Self { node, sender, gateway, busy_orders: Mutex::default(), pricer, tasks, token })
    }

    /// Works until the token is cancelled.
    pub async fn run(self: Arc<Self>) {
        let mut gauge = ReasonGauge::default();
        loop {
            tokio::select! {
                () = self.node.orders_changed.notified() => {}
                () = tokio::time::sleep(CHECK_INTERVAL) => {}
                () = self.token.cancelled() => break,
            }
            gauge.set(not_bidding::reason(&self.node).as_ref());
            // Without tokens and profile every order would be declined for the wrong reason.
            let view = self.node.view();
            if view.caught_up && !view.tokens.is_empty() && view.profile.id != 0 {
                self.check_orders().await;
            }
        }
        self.tasks.close();
        self.tasks.wait().await;
    }

    async fn check_orders(self: &Arc<Self>) {
        self.pricer.record_block(self.node.view().head.number);
        let (decided, to_price) = self.decide_all();
        for (request, close_block) in to_price {
            self.start_script(request, close_block);
        }
        // This also saves what could not be saved the last time.
        if let Err(error) = self.node.save().await {
            tracing::error!(%error, "decisions cannot be written down; no bid is made before they are");
            return;
        }
        if decided {
            fail_point("provider.bid.reserved");
        }
        let (to_send, to_follow) = self.open_bids();
        for (order, rate) in to_send {
            self.spawn_for_order(order, move |engine| async move { engine.send_bid(order, rate).await });
        }
        for order in to_follow {
            self.spawn_for_order(order, move |engine| async move {
                follow_up(&engine.node, &engine.sender, order).await
            });
        }
    }

    /// Runs `work` for an order unless another task for it is running.
    fn spawn_for_order<F>(self: &Arc<Self>, order: OrderId, work: impl FnOnce(Arc<Self>) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        if !self.busy_orders().insert(order) {
            return;
        }
        let (engine, work) = (Arc::clone(self), work(Arc::clone(self)));
        self.tasks.spawn(async move {
            work.await;
            engine.busy_orders().remove(&order);
        });
    }

    /// Starts the pricing script for a request whose order takes bids until `close_block`. The next check uses its
    /// answer.
    fn start_script(self: &Arc<Self>, request: PriceRequest, close_block: u64) {
        self.pricer.mark_pending(request.order);
        let engine = Arc::clone(self);
        self.tasks.spawn(async move {
            tokio::select! {
                () = engine.pricer.run_script(&engine.node, request, close_block) => engine.node.orders_changed.notify_one(),
                () = engine.token.cancelled() => {}
            }
        });
    }

    fn busy_orders(&self) -> MutexGuard<'_, HashSet<OrderId>> {
        self.busy_orders.lock()
    }

    /// Decides on all undecided orders and reserves capacity, under one lock. Returns whether it decided on any,
    /// and the requests that have to be priced first, each with its order's last block for bids.
    fn decide_all(&self) -> (bool, Vec<(PriceRequest, u64)>) {
        let view = self.node.view();
        let obstacle = self.node.bid_blocker(unix_now());
        let mut book = self.node.market();
        let undecided =
            |tracked: &&TrackedOrder| tracked.decision.is_none() && tracked.outcome == Outcome::Open;
        let open = |id: &OrderId| book.orders().get(id).filter(undecided).is_some();
        self.pricer.retain(open);
        if let Some(gateway) = &self.gateway {
            gateway.retain_requests(open);
        }
        let in_time = |tracked: &TrackedOrder| view.head.number < tracked.order.words.close_block;
        let ready: Vec<OrderId> = book
            .orders()
            .values()
            .filter(|tracked| undecided(tracked) || (late::was_missed(tracked) && !in_time(tracked)))
            // While there is time to bid, the obstacle can disappear and the script can answer.
            .filter(|tracked| {
                !in_time(tracked) || (obstacle.is_none() && !self.pricer.is_pending(tracked.order.id))
            })
            .map(|tracked| tracked.order.id)
            .collect();
        let (mut decided, mut to_price) = (false, Vec::new());
        for id in ready {
            let Some(tracked) = book.orders().get(&id).cloned() else { continue };
            let close_block = tracked.order.words.close_block;
            // What prevents bids now says nothing about an order that is over.
            let obstacle = obstacle.as_deref().filter(|_| !tracked.is_over());
            let verdict = self.node.decide(&book, &tracked, obstacle, |request| {
                self.pricer.answer(&request).or_else(|| {
                    to_price.push((request, close_block));
                    None
                })
            });
            let verdict = verdict.map(|verdict| self.add_gas(&mut book, &tracked.order, verdict));
            let Some((verdict, light_node)) = self.try_light_nodes(&tracked, verdict) else { continue };
            if let Some(verdict) = &verdict {
                log_decision(id, verdict);
                decided = true;
            }
            book.change_order(id, |tracked| {
                match &verdict {
                    // This bid was placed before this provider lost its store.
                    _ if tracked.bid == BidStage::Placed => {}
                    Some(Decision::Decline { .. }) if tracked.bid == BidStage::Reserved => {
                        tracked.bid = BidStage::None;
                    }
                    Some(Decision::Decline { .. }) => {}
                    Some(Decision::Bid { .. }) | None => tracked.bid = BidStage::Reserved,
                }
                (tracked.decision, tracked.light_node) = (verdict, light_node);
            });
        }
        (decided, to_price)
    }

    /// Adds gas to a bid for this provider's own machines, or declines the order for it.
    fn add_gas(&self, market: &mut MarketState, order: &Order, decision: Decision) -> Decision {
        let Decision::Bid { rate } = decision else { return decision };
        match self.node.bid_with_gas(market, order, AskedPrice { rate, light_node_share: 0 }) {
            Ok(rate) => Decision::Bid { rate },
            Err(reason) => Decision::Decline { reason },
        }
    }

    /// Asks the light nodes if this provider's own machines decline an order; `None` while the answers are
    /// pending.
    fn try_light_nodes(
        &self,
        tracked: &TrackedOrder,
        own: Option<Decision>,
    ) -> Option<(Option<Decision>, LightNodeId)> {
        let (order, head) = (&tracked.order, self.node.view().head.number);
        let current = tracked.light_node;
        let (Some(Decision::Decline { reason }), Some(gateway)) = (&own, &self.gateway) else {
            return Some((own, current));
        };
        if order.words.flags & order_flags::FIZZ == 0 {
            return Some((own, current));
        }
        // For an order that takes light nodes only, the own machines' reason does not matter.
        let is_for_light_nodes = reason.dimension == "mode";
        if head >= order.words.close_block {
            let late = Decision::Decline { reason: too_late(order.words.close_block, head) };
            return Some((if is_for_light_nodes { Some(late) } else { own }, current));
        }
        match gateway.subnet_answer(order, self.pricer.time_limit(order.words.close_block - head)) {
            SubnetAnswer::Pending => None,
            SubnetAnswer::Bid { light_node, rate } => Some((Some(Decision::Bid { rate }), light_node)),
            SubnetAnswer::Declined(why) => {
                let reason = if is_for_light_nodes { why } else { combine_reasons(reason, &why) };
                Some((Some(Decision::Decline { reason }), current))
            }
        }
    }

    /// Bids to send, and orders whose bidding has ended and whose outcome has to be read.
    fn open_bids(&self) -> (Vec<(OrderId, Rate)>, Vec<OrderId>) {
        let head = self.node.view().head.number;
        let keeper_grace = self.node.reader.block_scale().blocks(KEEPER_GRACE_BLOCKS);
        let (mut send, mut follow) = (Vec::new(), Vec::new());
        for tracked in self.node.market().orders().values() {
            let id = tracked.order.id;
            match (&tracked.outcome, &tracked.bid, &tracked.decision) {
                // For an order that is over, the sender tells whether the bid was in time.
                (_, BidStage::Reserved, Some(Decision::Bid { rate })) => send.push((id, *rate)),
                (Outcome::Open, BidStage::Placed, _)
                    if head > tracked.order.words.ready_block() + keeper_grace =>
                {
                    follow.push(id);
                }
                (Outcome::Matched { provider, lost: None, .. }, BidStage::Placed, _)
                    if *provider != self.node.host_id.provider =>
                {
                    follow.push(id);
                }
                _ => {}
            }
        }
        (send, follow)
    }

    /// Sends the bid for a reserved order and records the result.
    async fn send_bid(&self, order: OrderId, rate: Rate) {
        let Some(tracked) = self.node.market().orders().get(&order).cloned() else { return };
        // After a re-org another order can have the same number; the salted hash differs.
        let key = format!("bid:{order}:{}", hex::encode(&tracked.order.spec.manifest_hash[..8]));
        let (rate, fizz, book) = (U80::from(rate.0), tracked.light_node.0, self.node.reader.address_book());
        fail_point("provider.bid.before_send");
        let sent = if book.has_market_lens() {
            let [word0, _] = tracked.order.words.packed();
            let call = IOrderBook::placeBidOnCall { order: order.into(), word0, rate, fizz };
            send(&self.sender, &key, book.order_book, call).await
        } else {
            let call = IOrderBook::placeBidCall { order: order.into(), rate, fizz };
            send(&self.sender, &key, book.order_book, call).await
        };
        fail_point("provider.bid.after_send");
        let stage = match sent {
            Ok(mined) => {
                metrics::counter!("iono_provider_bids_total").increment(1);
                tracing::info!(%order, block = mined.block, gas = mined.gas_used, "bid placed");
                BidStage::Placed
            }
            Err(SendError::Reverted(why)) => {
                BidStage::Gone { reason: late::report_refusal(&self.node, order, &why) }
            }
            Err(SendError::ShuttingDown) => return,
            Err(error) => {
                tracing::warn!(%order, %error, "bid not sent yet");
                tokio::time::sleep(RETRY_DELAY).await;
                return;
            }
        };
        change_order(&self.node, order, |tracked| {
            // The event from the chain may have updated the state already.
            if tracked.bid == BidStage::Reserved {
                tracked.bid = stage;
            }
        })
        .await;
    }
}

/// Combines the reasons of this provider's own machines and of its light nodes.
fn combine_reasons(own: &Reason, light: &Reason) -> Reason {
    Reason::new(own.dimension.clone(), format!("{}; light nodes: {}", own.message, light.message))
}

fn log_decision(order: OrderId, verdict: &Decision) {
    match verdict {
        Decision::Bid { rate } => tracing::info!(%order, %rate, "bidding"),
        Decision::Decline { reason } => {
            metrics::counter!("iono_provider_declined_total", "dimension" => reason.dimension.clone())
                .increment(1);
            if reason.dimension == TOO_LATE {
                late::report(order, "decision", reason);
            } else {
                tracing::info!(%order, %reason, "not bidding");
            }
        }
    }
}
