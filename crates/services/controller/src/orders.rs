//! Reads how far some orders have come.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use iono_bindings::ILeaseBook::leaseWordsCall;
use iono_bindings::IOrderBook::orderWordsCall;
use iono_bindings::{LeaseWords, OrderWords};
use iono_client::Result;
use iono_client::chain::Chain;
use iono_primitives::{LeaseId, LeaseState, OrderState, ProviderId};
use iono_time::Timestamp;

/// An order of a service, which has the same number as its lease.
#[derive(Debug, Clone)]
pub(crate) struct Order {
    pub(crate) id: LeaseId,
    pub(crate) stage: Stage,
}

/// How far an order has come.
#[derive(Debug, Clone)]
pub(crate) enum Stage {
    /// The order is not decided yet.
    Open,
    /// Its lease waits for the provider's confirmation.
    Pending(LeaseWords),
    /// Its lease is active or paused. The paid time may have run out.
    Running(LeaseWords),
    /// Its lease is closed.
    Closed(LeaseWords),
    /// The order was decided without a winner.
    Void,
    /// The tenant has cancelled the order.
    Cancelled,
}

impl Order {
    pub(crate) fn provider(&self) -> Option<ProviderId> {
        match &self.stage {
            Stage::Pending(words) | Stage::Running(words) | Stage::Closed(words) => {
                Some(ProviderId(words.provider))
            }
            Stage::Open | Stage::Void | Stage::Cancelled => None,
        }
    }

    /// Whether the order still holds money.
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.stage, Stage::Open | Stage::Pending(_) | Stage::Running(_))
    }

    /// Whether the order serves or may come to serve, at this time of the chain.
    pub(crate) fn is_live(&self, now: Timestamp) -> bool {
        match &self.stage {
            Stage::Running(words) => Timestamp::from_secs(words.end) > now,
            _ => self.is_open(),
        }
    }
}

/// Reads some orders of a wallet, with few requests for any number. It leaves out a number that a reorganisation of the
/// chain has taken away, or has given to somebody else.
pub(crate) async fn read(chain: &Chain, wallet: u64, ids: &[u64]) -> Result<Vec<Order>> {
    let mut stages = BTreeMap::new();
    let mut without_lease = Vec::new();
    let calls = ids.iter().map(|id| leaseWordsCall { lease: U256::from(*id) }).collect();
    for (id, answer) in ids.iter().zip(chain.view_all(chain.book.lease_book, calls).await?) {
        let words = LeaseWords::read([answer.word0, answer.word1]);
        match words.lease_state() {
            None | Some(LeaseState::None) => without_lease.push(*id),
            Some(state) if words.wallet == wallet => _ = stages.insert(*id, stage_of_lease(state, words)),
            Some(_) => {}
        }
    }
    let calls = without_lease.iter().map(|id| orderWordsCall { order: U256::from(*id) }).collect();
    for (id, answer) in without_lease.iter().zip(chain.view_all(chain.book.order_book, calls).await?) {
        let words = OrderWords::read([answer.word0, answer.word1]);
        if words.wallet == wallet {
            stages.insert(*id, stage_of_order(&words));
        }
    }
    Ok(stages.into_iter().map(|(id, stage)| Order { id: LeaseId(id), stage }).collect())
}

fn stage_of_lease(state: LeaseState, words: LeaseWords) -> Stage {
    match state {
        LeaseState::Active | LeaseState::Paused => Stage::Running(words),
        LeaseState::Closed => Stage::Closed(words),
        LeaseState::Pending | LeaseState::None => Stage::Pending(words),
    }
}

fn stage_of_order(words: &OrderWords) -> Stage {
    match words.order_state() {
        Some(OrderState::Void) => Stage::Void,
        Some(OrderState::Cancelled) => Stage::Cancelled,
        // An order that was matched between the two reads has its lease at the next ones.
        _ => Stage::Open,
    }
}
