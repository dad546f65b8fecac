//! The gas that a provider has paid for its leases. No RPC lists transactions by their sender, so they are found
//! through the provider's events.

use std::collections::BTreeSet;

use alloy::primitives::{Address, B256, U256};
use alloy::providers::Provider as _;
use alloy::sol_types::SolEvent;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_bindings::ILeaseBook::{LeaseConfirmed, LeaseSettled};
use iono_bindings::IOrderBook::BidPlaced;
use iono_client::chain::{CallContext as _, Chain, topic};
use iono_client::providers::Provider;
use iono_client::{Amount, Result};

/// Largest number of transactions that are counted. Each transaction takes a request, so only this many of the newest
/// are counted.
const MAX_TRANSACTIONS: usize = 1_000;
const CONCURRENT_REQUESTS: usize = 16;

pub(super) struct PaidGas {
    pub(super) ether: Amount,
    /// Whether all transactions are counted.
    pub(super) is_complete: bool,
}

/// What the provider's hot key has paid for bids, confirmations and settlements from the time `since` on.
pub(super) async fn paid_since(
    chain: &Chain,
    provider: &Provider,
    first_block: u64,
    since: u64,
) -> Result<PaidGas> {
    let from = first_block_from(chain, first_block, since).await?;
    let book = &chain.book;
    let (bids, confirmations, settlements) = tokio::try_join!(
        transactions_with::<BidPlaced>(chain, book.order_book, provider.id, from),
        transactions_with::<LeaseConfirmed>(chain, book.lease_book, provider.id, from),
        transactions_with::<LeaseSettled>(chain, book.lease_book, provider.id, from),
    )?;
    let all: BTreeSet<_> = [bids, confirmations, settlements].into_iter().flatten().collect();
    let newest = all.iter().rev().take(MAX_TRANSACTIONS);
    let reads: Vec<_> = newest.map(|(_, hash)| wei_paid_by(chain, provider.record.hotKey, *hash)).collect();
    let paid: Vec<_> = stream::iter(reads).buffer_unordered(CONCURRENT_REQUESTS).try_collect().await?;
    let is_complete = all.len() <= MAX_TRANSACTIONS && paid.iter().all(Option::is_some);
    let units = paid.into_iter().flatten().sum();
    Ok(PaidGas { ether: Amount::ether(units), is_complete })
}

/// The first block from `lowest` on that is not older than a time, or else the newest one.
async fn first_block_from(chain: &Chain, mut lowest: u64, time: u64) -> Result<u64> {
    let (mut highest, _) = chain.head().await?;
    while lowest < highest {
        let middle = lowest.midpoint(highest);
        if chain.time_of(middle).await? < time {
            lowest = middle + 1;
        } else {
            highest = middle;
        }
    }
    Ok(lowest)
}

/// The block and the hash of each transaction with an event whose second topic is the provider.
async fn transactions_with<E: SolEvent>(
    chain: &Chain,
    contract: Address,
    provider: u32,
    from: u64,
) -> Result<Vec<(u64, B256)>> {
    let events =
        chain.events_if_affordable::<E>(contract, [None, topic(provider.into()), None], from).await?;
    Ok(events.iter().filter_map(|(_, log)| log.block_number.zip(log.transaction_hash)).collect())
}

/// The gas that `sender` has paid for a transaction, in wei. It is zero for another account's transaction, and `None`
/// if the RPC has no receipt.
async fn wei_paid_by(chain: &Chain, sender: Address, hash: B256) -> Result<Option<U256>> {
    let receipt = chain.rpc.get_transaction_receipt(hash).await;
    let receipt = receipt.map_err(alloy::contract::Error::from).or_call("cannot read a receipt")?;
    Ok(receipt.map(|receipt| {
        let gas = if receipt.from == sender { receipt.gas_used } else { 0 };
        U256::from(gas) * U256::from(receipt.effective_gas_price)
    }))
}
