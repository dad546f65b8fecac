//! Ends an order in any state, so that it holds no money and is not billed.
//!
//! The call for that depends on the state. Up to its *close block*, with which bidding ends, an order can be cancelled.
//! After that it has to be *resolved*: the contract decides it, for which it needs the random *seed* of a later block.
//! If that gives a lease, the lease is closed. The state can change between a read and the transaction, so a refusal
//! often means only that the order has to be read again.

use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::U256;
use iono_bindings::IOrderBook::OrderBook_NotOpen;
use iono_bindings::{IOrderBook, OrderWords};
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::{LeaseState, OrderState};
use iono_reader::amount::Amount;
use iono_tasks::Backoff;
use iono_transactor::tx::{Step, StepReceipt};

use super::{Cancelled, Order};
use crate::client::Client;
use crate::event::Unfinished;
use crate::lease::{Closed, ReplicaVolumes};
use crate::leases::{lease_words, not_found, order_words};
use crate::store::DeploymentRecord;

/// Waits about a minute for the next blocks, which bring an order's seed or a pending acceptance.
const NEXT_BLOCKS_RETRY: Backoff = Backoff::constant(Duration::from_millis(500)).attempts(120);
/// Bidding may close between the read of an order and its cancel. A refusal that outlasts so many attempts has another cause.
const MAX_REFUSED_CANCELS: u32 = 3;
/// The name of the step that closes a lease.
const CLOSE_STEP: &str = "close";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NextStep {
    Cancel,
    /// Bidding is over, so only its decision frees the money.
    Resolve,
    CloseLease,
    Nothing,
}

/// `None` if there is no such order.
fn next_step(words: &OrderWords, head: u64) -> Option<NextStep> {
    match words.order_state()? {
        // A transaction that is sent now comes into the next block.
        OrderState::Open if head < words.close_block => Some(NextStep::Cancel),
        OrderState::Open => Some(NextStep::Resolve),
        OrderState::Matched => Some(NextStep::CloseLease),
        OrderState::Void | OrderState::Cancelled => Some(NextStep::Nothing),
        OrderState::None => None,
    }
}

impl Cancelled {
    /// Whether the provider had accepted the order, so that its lease was closed instead.
    pub fn has_closed_lease(&self) -> bool {
        self.transactions.iter().any(|sent| sent.step == CLOSE_STEP)
    }
}

impl Client {
    /// Ends what remains of a stored deployment, and returns what that was. An order that is in no block yet cannot be
    /// ended. The record's own number is not trusted, since a re-org may have given that to another order.
    pub async fn end_deployment(&self, record: &DeploymentRecord) -> Result<Option<Unfinished>> {
        let state = self.state_of(record).await?;
        let Some(order) = state.and_then(Unfinished::order) else { return Ok(state) };
        match self.order(order).end().await {
            Ok(_) => Ok(state),
            // Another party was faster.
            Err(error) if error.kind == ErrorKind::Refused && self.has_ended(record).await => Ok(state),
            Err(error) => Err(error),
        }
    }

    /// Whether a record's order or lease has ended; false if the RPC does not tell.
    pub(super) async fn has_ended(&self, record: &DeploymentRecord) -> bool {
        self.state_of(record).await == Ok(None)
    }
}

impl Order {
    /// Cancels the order while bidding is open, which frees its reserve. If a provider has accepted it within that time,
    /// the lease is closed.
    pub async fn cancel(&self) -> Result<Cancelled> {
        let chain = self.client.chain();
        let head = chain.block_number().await?;
        let words = order_words(chain, self.id).await?;
        let was_bidding = head < words.close_block;
        let transactions = match self.send_cancel(words.wallet).await {
            Ok(sent) => vec![sent],
            // An order that is no longer open before its close block may have been accepted as a direct one. Only that
            // lease is closed: after the close block a lease may hold data, which a cancel must not delete.
            Err(refusal) if refusal.is_revert::<OrderBook_NotOpen>() && was_bidding => {
                self.close_accepted(refusal).await?.transactions
            }
            Err(refusal) if refusal.kind == ErrorKind::Refused && refusal.key_refusal().is_none() => {
                return Err(self.with_advice_to_close(refusal).await);
            }
            Err(error) => return Err(error),
        };
        Ok(Cancelled { order: self.id, transactions })
    }

    /// Takes the order back, or closes its lease if it has or gets one. `None` if it has ended without a lease.
    /// The provider of a service's replica then keeps its volumes, until [`Lease::delete_volumes`](crate::lease::Lease::delete_volumes).
    pub async fn end(&self) -> Result<Option<Closed>> {
        let chain = self.client.chain();
        let mut retries = NEXT_BLOCKS_RETRY.start();
        let mut refused_cancels = 0;
        loop {
            let head = chain.block_number().await?;
            let words = order_words(chain, self.id).await?;
            let step = next_step(&words, head).ok_or_else(|| not_found("order", self.id))?;
            // Take the step, and learn whether the order has a lease afterwards.
            let has_lease = match step {
                NextStep::Nothing => Ok(false),
                NextStep::CloseLease => Ok(true),
                NextStep::Cancel => self.send_cancel(words.wallet).await.map(|_| false),
                NextStep::Resolve => self.resolve().await.map(|resolved| !resolved.void),
            };
            let refusal = match has_lease {
                Ok(false) => return Ok(None),
                Ok(true) => return self.close_lease().await.map(Some),
                // Another party was faster, or the seed is not known yet.
                Err(error) if error.kind == ErrorKind::Refused && error.key_refusal().is_none() => error,
                Err(error) => return Err(error),
            };
            // "Not open" only means that the order has moved on, so that refusal does not count against the limit.
            if step == NextStep::Cancel && !refusal.is_revert::<OrderBook_NotOpen>() {
                refused_cancels += 1;
            }
            if refused_cancels >= MAX_REFUSED_CANCELS || !retries.wait().await {
                return Err(refusal);
            }
        }
    }

    /// What the order has cost if it has ended without a lease. That is nothing unless it had bids, and nothing on markets
    /// up to 0.4.0.
    pub async fn forfeit(&self) -> Result<Amount> {
        let chain = self.client.chain();
        let call = IOrderBook::forfeitOfCall { order: U256::from(self.id) };
        let (forfeit, words, tokens) = tokio::try_join!(
            chain.view_if_present(chain.book.order_book, call, BlockId::latest()),
            order_words(chain, self.id),
            self.client.tokens(),
        )?;
        Ok(tokens.by_id(words.token)?.amount(forfeit.unwrap_or_default()))
    }

    async fn send_cancel(&self, wallet: u64) -> Result<StepReceipt> {
        let call = IOrderBook::cancelCall { order: U256::from(self.id) };
        let order_book = self.client.chain().book.order_book;
        let step = Step::new("cancel", format!("cancel order {}", self.id), order_book, &call);
        self.client.send(self.client.route_for(wallet, step).await?).await
    }

    /// Closes the lease if that is why the cancel was refused.
    async fn close_accepted(&self, refusal: Error) -> Result<Closed> {
        let chain = self.client.chain();
        let order = self.words_once_decided().await?;
        let lease = lease_words(chain, self.id).await?;
        if order.is_accepted() && lease.lease_state() != Some(LeaseState::Closed) {
            return self.close_lease().await;
        }
        Err(self.with_advice_to_close(refusal).await)
    }

    /// A node may refuse a cancel because of a pending transaction, whose effect its blocks do not show yet.
    async fn words_once_decided(&self) -> Result<OrderWords> {
        let chain = self.client.chain();
        let mut retries = NEXT_BLOCKS_RETRY.start();
        loop {
            // This moves the following read to the newest block.
            chain.block_number().await?;
            let words = order_words(chain, self.id).await?;
            if words.order_state() != Some(OrderState::Open) || !retries.wait().await {
                return Ok(words);
            }
        }
    }

    /// Whoever cancels too late has to learn that a lease is billed, or soon will be.
    async fn with_advice_to_close(&self, refusal: Error) -> Error {
        let chain = self.client.chain();
        let id = self.id;
        let Ok((order, lease)) = tokio::try_join!(order_words(chain, id), lease_words(chain, id)) else {
            return refusal;
        };
        let is_open = order.order_state() == Some(OrderState::Open);
        match lease.lease_state() {
            Some(LeaseState::Pending | LeaseState::Active | LeaseState::Paused) => {
                refusal.hint(format!("it has a lease now, which is billed until `iono close {id}` ends it"))
            }
            _ if is_open && order.occupancy != 0 => refusal
                .hint(format!("it has bids and may get a lease in a moment; `iono close {id}` ends that")),
            _ => refusal,
        }
    }

    async fn close_lease(&self) -> Result<Closed> {
        // Reads go to the newest block whose number the RPC has named, and the match may be in a later one.
        self.client.chain().block_number().await?;
        self.client.lease(self.id).close_with(ReplicaVolumes::Keep).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_is_cancelled_only_while_that_can_still_be_mined_in_time() {
        for (state, head, expected) in [
            (OrderState::Open, 9, Some(NextStep::Cancel)),
            (OrderState::Open, 10, Some(NextStep::Resolve)),
            (OrderState::Matched, 6, Some(NextStep::CloseLease)),
            (OrderState::Void, 12, Some(NextStep::Nothing)),
            (OrderState::None, 6, None),
        ] {
            let words = OrderWords { state: state.code(), close_block: 10, ..OrderWords::default() };
            assert_eq!(next_step(&words, head), expected, "{state:?} at {head}");
        }
    }
}
