//! The fee that a rollup of the OP stack takes for publishing a transaction, in addition to its gas.

use alloy::primitives::{Address, U256, address};
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::{TransactionInput, TransactionRequest};
use alloy::sol;
use alloy::sol_types::SolCall as _;
use alloy::transports::{TransportError, TransportErrorKind};

/// The predeployed `GasPriceOracle`.
const ORACLE: Address = address!("0x420000000000000000000000000000000000000F");

sol! {
    function getL1FeeUpperBound(uint256 unsignedTxSize) external view returns (uint256);
}

/// Wei that a transaction of this size costs for its data on L1, if it cannot be compressed; zero on a chain without
/// the oracle. The size is that of the unsigned transaction: the oracle adds the signature.
///
/// # Errors
/// When the RPC fails, or the oracle gives no number.
pub async fn l1_fee(provider: &DynProvider, transaction_bytes: usize) -> Result<U256, TransportError> {
    let call = getL1FeeUpperBoundCall { unsignedTxSize: U256::from(transaction_bytes) };
    let input = TransactionInput::new(call.abi_encode().into());
    let answer = provider.call(TransactionRequest::default().to(ORACLE).input(input)).latest().await?;
    // An address without code returns nothing.
    if answer.is_empty() {
        return Ok(U256::ZERO);
    }
    getL1FeeUpperBoundCall::abi_decode_returns(&answer).map_err(TransportErrorKind::custom)
}
