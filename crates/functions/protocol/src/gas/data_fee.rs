//! The fee that a rollup of the OP stack charges for a transaction's data, besides its gas. No version repays it.
//!
//! A node pays this fee for each *report*, the transaction that delivers a call's result, out of the margin that it
//! earns on the repaid gas. So the fee is expressed per unit of gas, to be compared with that margin.

use alloy::primitives::{Address, U256, address};
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::TransactionRequest;
use alloy::sol_types::SolCall as _;
use iono_error::{ErrorContext as _, ErrorKind, Result};

/// The contract `GasPriceOracle`, which all chains of the OP stack have here.
const ORACLE: Address = address!("0x420000000000000000000000000000000000000F");
/// The size of a report without its zero bytes. The rollup compresses zeros away, while the oracle's upper bound
/// assumes data that cannot be compressed.
const REPORT_BYTES: usize = 350;
const REPORT_BYTES_PER_NODE: usize = 50;
/// The least gas that is repaid for a report, and so the least on which its sender earns a margin.
const MIN_GAS: usize = 65_000;
const MIN_GAS_PER_NODE: usize = 8_000;
const MIN_GAS_PER_OUTPUT_BYTE: usize = 13;

alloy::sol! {
    function getL1FeeUpperBound(uint256 size) external view returns (uint256);
}

pub(super) async fn is_charged(rpc: &DynProvider) -> Result<bool> {
    let code = rpc.get_code_at(ORACLE).await.or_fail(ErrorKind::Rpc, "cannot look for a fee for data")?;
    Ok(!code.is_empty())
}

/// The fee of a report in wei, spread over its gas.
pub(super) async fn per_gas(rpc: &DynProvider, nodes: usize, output_bytes: usize) -> Result<U256> {
    let doing = "cannot read the rollup's fee for data";
    let size = U256::from(REPORT_BYTES + REPORT_BYTES_PER_NODE * nodes + output_bytes);
    let input = getL1FeeUpperBoundCall { size }.abi_encode();
    let question = TransactionRequest::default().to(ORACLE).input(input.into());
    let answer = rpc.call(question).await.or_fail(ErrorKind::Rpc, doing)?;
    let fee = getL1FeeUpperBoundCall::abi_decode_returns(&answer).or_fail(ErrorKind::Rpc, doing)?;
    Ok(fee / U256::from(MIN_GAS + MIN_GAS_PER_NODE * nodes + MIN_GAS_PER_OUTPUT_BYTE * output_bytes))
}
