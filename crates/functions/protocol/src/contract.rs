//! The arithmetic of `FunctionBook`, and conversions between its types and those of rounds.
//!
//! A *report* ends a call. It has the result, the *bill* that each agreeing node gets for its work, and the set of
//! those paid nodes. Some nodes are drawn as *validators*, and get a share on top. The function's owner gets a fee on
//! top of all that. Osaka is the fork of Ethereum whose gas costs the constants assume.

use alloy::primitives::{Address, B256, U256, keccak256};
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent as _;
use iono_bindings::{
    BudgetKey, CallReport, FunctionCall, FunctionTerms, FunctionVersion, IFunctionBook, NodeSignatures,
};
use iono_chain::LogReader;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_rounds::{Account, Call, Kind, NodeSet, Outcome, Signatures};

/// The basis points of a whole.
pub const BP: u64 = 10_000;
/// The smallest units in one of the chain's native tokens, such as an ether.
pub const WEI_PER_NATIVE_TOKEN: u64 = 10_u64.pow(18);
/// The most gas of a report's transaction besides its callback, its signatures and its output.
const REPORT_BASE_GAS: u64 = 100_000;
const REPORT_GAS_PER_NODE: u64 = 10_000;
const REPORT_GAS_PER_OUTPUT_BYTE: u64 = 45;
/// The gas that a node needs to join a version, and later to claim its earnings, under Osaka's rules.
/// [`NodeGas`](crate::gas::NodeGas) has it for any chain.
pub const JOIN_GAS: u64 = 250_000;

/// The most gas of a report's transaction under Osaka's rules. [`NodeGas`](crate::gas::NodeGas) has it for any chain.
#[must_use]
pub fn report_gas(callback_gas: u32, nodes: usize, output_bytes: usize) -> u64 {
    u64::from(callback_gas)
        + REPORT_BASE_GAS
        + REPORT_GAS_PER_NODE * nodes as u64
        + REPORT_GAS_PER_OUTPUT_BYTE * output_bytes as u64
}

/// Reads the bytes of a version's definition from the event that published it.
pub async fn published(
    logs: &LogReader,
    book: Address,
    id: B256,
    version: &FunctionVersion,
) -> Result<Vec<u8>> {
    let filter =
        Filter::new().address(book).event_signature(IFunctionBook::Published::SIGNATURE_HASH).topic2(id);
    let found = logs.read(&filter, version.publishedIn, version.publishedIn).await;
    let found = found.or_fail(ErrorKind::Rpc, "cannot read the function's definition")?;
    let events = found.iter().filter_map(|log| IFunctionBook::Published::decode_log(&log.inner).ok());
    let mut definitions = events.map(|event| event.data.definition);
    definitions.find(|bytes| keccak256(bytes) == version.definition).map(Into::into).ok_or_else(|| {
        let why =
            format!("the RPC does not return the function's definition from block {}", version.publishedIn);
        Error::new(ErrorKind::Rpc, why).hint("try again, or name another --rpc")
    })
}

/// Whether a version takes calls at this time.
#[must_use]
pub fn is_current(version: &FunctionVersion, time: u64) -> bool {
    version.startsAt != 0 && version.startsAt <= time && (version.endsAt == 0 || time < version.endsAt)
}

/// What each node gets for a call. It has to equal what the contract's `_payNodes` computes.
#[must_use]
pub fn shares(version: &FunctionVersion, call: B256, bill: u128, paid: NodeSet) -> Vec<U256> {
    let nodes = version.nodes.len();
    // The call's id draws the first validator. The others are the nodes after it.
    let first_validator: usize = (U256::from_be_bytes(call.0) % U256::from(nodes.max(1))).to();
    let share = |node: usize| {
        let is_validator = (node + nodes - first_validator) % nodes < usize::from(version.terms.validators);
        if !paid.contains(node) {
            U256::ZERO
        } else if is_validator {
            U256::from(bill) + U256::from(version.terms.validationShare)
        } else {
            U256::from(bill)
        }
    };
    (0..nodes).map(share).collect()
}

/// The most that one node gets for a call.
#[must_use]
pub fn max_share(version: &FunctionVersion) -> U256 {
    U256::from(version.terms.maxBill) + U256::from(version.terms.validationShare)
}

/// The highest price of a call over HTTP. It has to equal the contract's `_workPrice`.
pub fn work_price(version: &FunctionVersion) -> U256 {
    cost_of_cap(version, max_share(version))
}

/// What leaves a budget if every node takes this amount. The owner's fee is rounded up.
pub fn cost_of_cap(version: &FunctionVersion, cap: U256) -> U256 {
    let for_nodes = cap * U256::from(version.nodes.len());
    for_nodes + (for_nodes * U256::from(version.terms.ownerFee)).div_ceil(U256::from(BP))
}

/// What a budget pays for this payment to nodes.
#[must_use]
pub fn with_owner_fee(version: &FunctionVersion, for_nodes: U256) -> U256 {
    add_owner_fee(&version.terms, for_nodes)
}

/// Adds the owner's fee as [`with_owner_fee`] does, for terms that are not published yet.
pub fn add_owner_fee(terms: &FunctionTerms, for_nodes: U256) -> U256 {
    for_nodes + for_nodes * U256::from(terms.ownerFee) / U256::from(BP)
}

/// The most that nodes can get of a balance.
#[must_use]
pub fn without_owner_fee(version: &FunctionVersion, balance: U256) -> U256 {
    balance * U256::from(BP) / U256::from(BP + u64::from(version.terms.ownerFee))
}

/// The key of an account's budget.
#[must_use]
pub fn budget_key(function: B256, account: &Account) -> BudgetKey {
    BudgetKey { id: function, payer: account.payer, caller: account.caller, kind: account.kind as u8 }
}

/// A call as the contract takes it.
#[must_use]
pub fn to_call(call: &Call) -> FunctionCall {
    let Call { version, account, time, nonce, input } = *call;
    let Account { payer, caller, kind, epoch } = account;
    FunctionCall { version, payer, caller, kind: kind as u8, time, epoch, nonce, input }
}

/// A call as the contract emits it.
#[must_use]
pub fn from_request(call: &FunctionCall) -> Call {
    let FunctionCall { version, payer, caller, time, epoch, nonce, input, .. } = *call;
    Call { version, account: Account { payer, caller, kind: Kind::Request, epoch }, time, nonce, input }
}

/// A report as the contract takes it.
#[must_use]
pub fn to_report(Outcome { report, output, .. }: &Outcome) -> CallReport {
    CallReport {
        status: report.status as u8,
        bill: report.bill,
        revealed: report.revealed.0,
        paid: report.paid.0,
        transcript: report.transcript,
        output: output.clone(),
    }
}

/// Signatures as the contract takes them.
#[must_use]
pub fn to_signatures(quorum: &Signatures) -> NodeSignatures {
    NodeSignatures { signers: quorum.signers.0, signatures: quorum.signatures.clone() }
}
