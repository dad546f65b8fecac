//! Finds the transaction that used a nonce. When a node refuses a transaction because its nonce is used, that very
//! transaction may have used it (if its first answer was lost). Only the block shows it, and nothing may be sent
//! twice.

use alloy::consensus::Transaction as _;
use alloy::eips::BlockId;
use alloy::network::TransactionResponse as _;
use alloy::primitives::{Address, B256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::transports::TransportError;

/// Blocks whose state every node has: those that are no archives keep 128.
const STATE_HISTORY_BLOCKS: u64 = 120;

/// Hash of the transaction that used `nonce` of `account`, up to block `head`; `None` when the nonce is unused
/// there, or was used before the blocks whose state nodes keep.
///
/// # Errors
/// When the RPC fails, or is behind `head`.
pub async fn transaction_with_nonce(
    provider: &DynProvider,
    account: Address,
    nonce: u64,
    head: u64,
) -> Result<Option<B256>, TransportError> {
    let used = async |block: u64| {
        let count = provider.get_transaction_count(account).block_id(BlockId::number(block)).await?;
        Ok::<_, TransportError>(count > nonce)
    };
    if !used(head).await? {
        return Ok(None);
    }
    // Usually a new block has it. Old ones are asked only if necessary: some nodes lack their state.
    let (mut last, mut back) = (head, 1);
    let mut unused = loop {
        let block = head.saturating_sub(back);
        if !used(block).await? {
            break block;
        }
        if block == 0 || back == STATE_HISTORY_BLOCKS {
            return Ok(None);
        }
        (last, back) = (block, (2 * back).min(STATE_HISTORY_BLOCKS));
    };
    while last - unused > 1 {
        let middle = unused + (last - unused) / 2;
        if used(middle).await? { last = middle } else { unused = middle }
    }
    let block = provider.get_block_by_number(last.into()).full().await?;
    let transactions = block.into_iter().flat_map(|block| block.transactions.into_transactions());
    Ok(transactions.into_iter().find(|tx| tx.from() == account && tx.nonce() == nonce).map(|tx| tx.tx_hash()))
}
