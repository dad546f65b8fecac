//! Reads contract events from the chain, with the gas of their transactions.

use alloy::primitives::{Address, B256, U256};
use alloy::providers::{DynProvider, Provider};
use alloy::rpc::types::{Filter, Log};
use alloy::sol_types::SolEvent;
use anyhow::{Context, Result};

/// An event with its block, its transaction and the gas used.
#[derive(Debug, Clone)]
pub struct MinedEvent<E> {
    /// The decoded event.
    pub event: E,
    /// Its block.
    pub block: u64,
    /// Gas that the whole transaction used.
    pub gas: u64,
    /// Its transaction.
    pub transaction: B256,
}

/// All events of type `E` that `contract` emitted, oldest first.
///
/// # Errors
/// When the chain does not answer.
pub async fn all<E: SolEvent>(chain: &DynProvider, contract: Address) -> Result<Vec<MinedEvent<E>>> {
    let mut decoded = Vec::new();
    for MinedEvent { event, block, gas, transaction } in
        mined_logs(chain, contract, E::SIGNATURE_HASH).await?
    {
        decoded.push(MinedEvent { event: E::decode_log(&event.inner)?.data, block, gas, transaction });
    }
    Ok(decoded)
}

/// The newest event of type `E` for which `wanted` is true.
///
/// # Errors
/// When there is none or the chain does not answer.
pub async fn last<E: SolEvent>(
    chain: &DynProvider,
    contract: Address,
    wanted: impl Fn(&E) -> bool,
) -> Result<MinedEvent<E>> {
    let found = all::<E>(chain, contract).await?;
    let newest = found.into_iter().rev().find(|mined| wanted(&mined.event));
    newest.with_context(|| format!("{contract} emitted no such {}", E::SIGNATURE))
}

/// How often `contract` emitted the event `E` about a lease, an order or a provider, whose id is the event's first topic.
///
/// # Errors
/// When the chain does not answer.
pub async fn count<E: SolEvent>(chain: &DynProvider, contract: Address, id: U256) -> Result<usize> {
    let filter = Filter::new().address(contract).event_signature(E::SIGNATURE_HASH);
    let filter = filter.topic1(B256::from(id)).from_block(0);
    Ok(chain.get_logs(&filter).await?.len())
}

/// The part of [`all`] that is the same for all events, and so is not compiled for each of their types.
async fn mined_logs(chain: &DynProvider, contract: Address, signature: B256) -> Result<Vec<MinedEvent<Log>>> {
    let filter = Filter::new().address(contract).event_signature(signature).from_block(0);
    let mut found = Vec::new();
    for log in chain.get_logs(&filter).await? {
        let transaction = log.transaction_hash.context("a log without its transaction")?;
        let receipt =
            chain.get_transaction_receipt(transaction).await?.context("a log without its receipt")?;
        let block = receipt.block_number.context("a receipt without its block")?;
        found.push(MinedEvent { event: log, block, gas: receipt.gas_used, transaction });
    }
    Ok(found)
}
