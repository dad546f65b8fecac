//! The transactions that a dry run lists instead of sending them.

use alloy_primitives::{Address, Bytes};
use serde::Serialize;

/// What a dry run would have sent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Plan {
    /// Always true: it tells this document from a result.
    pub dry_run: bool,
    /// The account that would send.
    pub from: Address,
    /// The transactions in their order.
    pub transactions: Vec<PlannedStep>,
}

/// A transaction that a dry run lists instead of sending it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PlannedStep {
    /// The step's name.
    pub step: &'static str,
    /// The contract's name in the address book.
    pub contract: String,
    /// The contract that the step calls.
    pub to: Address,
    /// The function's signature.
    pub function: &'static str,
    /// The encoded call.
    pub data: Bytes,
    /// `None` when the step cannot be simulated because it depends on an earlier one.
    pub gas: Option<u64>,
}
