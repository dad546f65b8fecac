//! Finds the block from which a host follows the chain. From the past it only needs open orders and its own
//! leases. Both are in the contracts' state, so the first start takes seconds on a chain of any age.

use std::time::Duration;

use anyhow::Result;
use iono_database::{Change, SharedStore};
use iono_primitives::{LeaseId, LeaseState};
use iono_time::Backoff;
use tokio_util::sync::CancellationToken;

use crate::market::host_id::HostId;
use crate::market::reader::{ChainReader, ReadError};
use crate::market::state::MarketState;
use crate::startup::DAEMON_NAMESPACE;

/// Blocks within which an order is usually resolved after bidding closed; until then it may still be won. They
/// are not scaled on a fast chain, since every ten of them may cost a request before the first bid. If an older order is
/// won, the host learns of that from the lease's event.
const RESOLVE_BLOCKS: u64 = 64;
/// Wait before the chain is read again.
const RETRY: Backoff = Backoff::constant(Duration::from_secs(2));
/// Key of a document that exists if the host has had leases before its store began.
const EARLIER_LEASES: &str = "earlier_leases";

/// What the chain says to a host with an empty store.
struct Beginning {
    first: u64,
    /// The leases that run, or have money to collect.
    leases: Vec<LeaseId>,
    has_had_leases: bool,
}

/// Whether [`find`] has seen leases of this host that are older than its store, ended ones included.
pub(crate) async fn had_earlier_leases(store: &SharedStore) -> Result<bool> {
    Ok(store.document(DAEMON_NAMESPACE, EARLIER_LEASES).await?.is_some())
}

/// The block to follow the chain from. On an empty store, the leases of `host_id` are added to `market` as well.
/// Waits until the chain answers; `None` when the daemon is stopped in the meantime.
///
/// # Errors
/// The store's errors.
pub async fn find(
    store: &SharedStore,
    reader: &ChainReader,
    host_id: HostId,
    market: &mut MarketState,
    token: &CancellationToken,
) -> Result<Option<u64>> {
    if let Some(oldest) = store.blocks().await?.last() {
        return Ok(Some(oldest.number.max(reader.address_book().start_block)));
    }
    let mut retries = RETRY.start().until(token);
    loop {
        match read(reader, host_id).await {
            Ok(Beginning { first, leases, has_had_leases }) => {
                if has_had_leases {
                    store.change(&[Change::put(DAEMON_NAMESPACE, EARLIER_LEASES, &true)?]).await?;
                }
                tracing::info!(first, leases = leases.len(), "following the chain from here on");
                leases.into_iter().for_each(|lease| market.adopt(lease, 0));
                return Ok(Some(first));
            }
            Err(error) => tracing::warn!(%error, "waiting for the chain"),
        }
        if !retries.wait().await {
            return Ok(None);
        }
    }
}

async fn read(reader: &ChainReader, host_id: HostId) -> Result<Beginning, ReadError> {
    let newest = reader.at_newest().await?;
    let head = newest.head().await?.number;
    let window = u64::from(newest.terms().await?.bid_blocks);
    let first = head.saturating_sub(window + RESOLVE_BLOCKS).max(reader.address_book().start_block);
    let last = newest.order_count().await?;
    let leases = newest.lease_range(LeaseId(1), last.into()).await?;
    let has_had_leases = leases.iter().any(|(_, words)| host_id.includes(HostId::of(words)));
    let open = leases.into_iter().filter(|(_, words)| {
        let over = matches!(words.lease_state(), Some(LeaseState::None | LeaseState::Closed) | None);
        // A closed lease that is not completely settled still has money to collect.
        host_id.includes(HostId::of(words)) && (!over || words.payable_seconds() > 0)
    });
    Ok(Beginning { first, leases: open.map(|(lease, _)| lease).collect(), has_had_leases })
}
