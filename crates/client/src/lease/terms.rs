//! The current terms of a lease, read from its events: spec, manifest hash, and the blocks of order, lease and
//! confirmation.

use alloy::primitives::B256;
use alloy::rpc::types::Log;
use iono_bindings::{ILeaseBook, IOrderBook, Spec};

use crate::chain::{Chain, topic};
use crate::error::Result;
use crate::leases::not_found;

/// The current terms.
#[derive(Debug, Clone)]
pub(crate) struct LeaseTerms {
    /// Resources and groups. The manifest hash in it may be outdated: use `manifest_hash`.
    pub(crate) spec: Spec,
    /// Hash of the current manifest.
    pub(crate) manifest_hash: B256,
    /// The escrow wallet that pays.
    pub(crate) wallet: u64,
    /// Block of the order, and the index of its log there.
    pub(crate) ordered_at: (u64, u64),
}

/// Reads an order's spec and applies all later changes of its lease.
pub(crate) async fn load(chain: &Chain, lease: u64) -> Result<LeaseTerms> {
    let id = topic(lease);
    let (orders, updates, changes) = tokio::try_join!(
        chain.all_events::<IOrderBook::OrderCreated>(chain.book.order_book, [id, None, None]),
        chain.all_events::<ILeaseBook::LeaseUpdated>(chain.book.lease_book, [id, None, None]),
        chain.all_events::<ILeaseBook::ManifestChanged>(chain.book.lease_book, [id, None, None]),
    )?;
    let (created, log) = orders.into_iter().next_back().ok_or_else(|| not_found("order", lease))?;
    let mut terms = LeaseTerms {
        manifest_hash: created.spec.manifestHash,
        wallet: created.wallet.saturating_to(),
        spec: created.spec,
        ordered_at: log_position(&log),
    };
    let mut newest = terms.ordered_at;
    for (update, log) in updates {
        terms.spec = update.spec;
        if log_position(&log) > newest {
            newest = log_position(&log);
            terms.manifest_hash = terms.spec.manifestHash;
        }
    }
    for (change, log) in changes {
        if log_position(&log) > newest {
            newest = log_position(&log);
            terms.manifest_hash = change.manifestHash;
        }
    }
    Ok(terms)
}

/// A log's block and its index there.
pub(crate) fn log_position(log: &Log) -> (u64, u64) {
    (log.block_number.unwrap_or_default(), log.log_index.unwrap_or_default())
}

/// The blocks in which a lease was created and confirmed, as far as that happened.
pub(crate) async fn lease_blocks(chain: &Chain, lease: u64) -> Result<(Option<u64>, Option<u64>)> {
    let id = topic(lease);
    let (made, confirmed) = tokio::try_join!(
        chain.all_events::<ILeaseBook::LeaseCreated>(chain.book.lease_book, [id, None, None]),
        chain.all_events::<ILeaseBook::LeaseConfirmed>(chain.book.lease_book, [id, None, None]),
    )?;
    let block = |log: &Log| log.block_number;
    Ok((made.last().and_then(|(_, log)| block(log)), confirmed.last().and_then(|(_, log)| block(log))))
}
