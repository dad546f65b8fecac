//! Remembers the orders that this process has sent, and that the chain has ruled out: their transaction has reverted,
//! or another one has taken its nonce.
//!
//! The record of such an order stays, since a re-org can still place it. The order is in doubt only while a re-org is
//! likely, which is much shorter than a transaction can wait in a node's pool.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use alloy::primitives::B256;
use parking_lot::Mutex;

/// Seconds after which any order that is in no block is considered lost.
pub(crate) const UNMINED_ORDER_TIMEOUT: u64 = 3_600;
/// How long a re-org is expected to be able to undo the finding. That is five blocks of Ethereum.
const REORG_TIME: Duration = Duration::from_secs(60);

/// When each order was ruled out, by the hash of its record.
#[derive(Debug, Default)]
pub(crate) struct RuledOutOrders(Mutex<HashMap<B256, Instant>>);

impl RuledOutOrders {
    pub(crate) fn note(&self, record: B256) {
        let mut orders = self.0.lock();
        // Older orders count as lost anyway.
        orders.retain(|_, since| since.elapsed().as_secs() < UNMINED_ORDER_TIMEOUT);
        orders.insert(record, Instant::now());
    }

    /// Whether the order was ruled out so long ago that no re-org will place it.
    pub(crate) fn is_final(&self, record: B256) -> bool {
        self.0.lock().get(&record).is_some_and(|since| since.elapsed() >= REORG_TIME)
    }
}
