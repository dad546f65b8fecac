//! Estimates a transaction in the next block, which is the first one that can contain it.
//!
//! An order is resolved with a seed, which can be the hash of a block, and a contract can read that hash only in a
//! later block. Nodes of the OP stack may run a call at `pending` in the newest sealed block instead of the next one.
//! So every order would seem to lack its seed for one block longer than it does.

use alloy::eips::BlockId;
use alloy::primitives::{B256, U64};
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::TransactionRequest;
use alloy::transports::TransportError;
use iono_bindings::revert_from_rpc;
use serde_json::json;

/// The contracts' errors for a seed that a later block can read.
const SEED_IS_NOT_READY: [&str; 2] = ["OrderBook_TooEarly", "Randomness_NotYet"];
/// Creation code that returns the hash of the block before the one in which it runs, without that hash's last byte and
/// after a zero, since created code must not begin with 0xEF: `mstore(1, blockhash(number() - 1)); return(0, 32)`.
const RETURN_PARENT_HASH: &str = "0x600143034060015260206000f3";

/// The gas that a call needs; an error with revert data when it reverts.
pub(super) async fn estimate(
    provider: &DynProvider,
    call: TransactionRequest,
) -> Result<u64, TransportError> {
    match provider.estimate_gas(call.clone()).block(BlockId::pending()).await {
        Err(error) if lacks_seed(&error) => estimate_after_head(provider, call).await.ok_or(error),
        estimate => estimate,
    }
}

fn lacks_seed(error: &TransportError) -> bool {
    revert_from_rpc(error).is_some_and(|revert| SEED_IS_NOT_READY.contains(&revert.code.as_str()))
}

/// Estimates again, with overrides that give the call the next block's number and the head's hash. `None` if the call
/// fails there too, or if the node does not support these overrides.
async fn estimate_after_head(provider: &DynProvider, call: TransactionRequest) -> Option<u64> {
    let head = provider.get_block(BlockId::latest()).await.ok()??.header;
    let block_overrides = json!({
        "number": U64::from(head.number.saturating_add(1)),
        "blockHash": { head.number.to_string(): head.hash },
    });
    let parameters = |call| json!([call, U64::from(head.number), {}, block_overrides]);
    let estimate = provider.raw_request::<_, U64>("eth_estimateGas".into(), parameters(json!(call)));
    let probe = json!({ "data": RETURN_PARENT_HASH });
    let probe = provider.raw_request::<_, B256>("eth_call".into(), parameters(probe));
    let (gas, parent_hash) = tokio::try_join!(estimate, probe).ok()?;
    // The probe shows whether the node lets contracts read the head's hash. If not, the contract would take the seed
    // for lost and refund the order, and the estimate would be that of the refund.
    (!parent_hash.is_zero()).then(|| gas.to())
}
