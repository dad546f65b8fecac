//! A call of a contract that is sent as a transaction, and its receipt.

use alloy::primitives::{Address, B256, Bytes};
use alloy::rpc::types::Log;
use alloy::sol_types::{SolCall, SolEvent};
use schemars::JsonSchema;
use serde::Serialize;

/// The [`Step::doing`] of each step that places an order.
pub const ORDERING: &str = "order";

/// A transaction to send.
#[derive(Debug, Clone)]
pub struct Step {
    /// Name in results, such as `create_order`.
    pub name: &'static str,
    /// Description for people that completes "cannot …".
    pub doing: String,
    /// The contract that the step calls.
    pub to: Address,
    /// The encoded call.
    pub input: Bytes,
    /// The function's signature.
    pub function: &'static str,
}

impl Step {
    /// A step that makes `call` at the contract `to`.
    pub fn new<C: SolCall>(name: &'static str, doing: impl Into<String>, to: Address, call: &C) -> Self {
        Self { name, doing: doing.into(), to, input: call.abi_encode().into(), function: C::SIGNATURE }
    }

    /// Whether it only sets a value. Such a step does no harm twice, and a later one may set another value.
    pub(crate) fn sets_a_value(&self) -> bool {
        matches!(self.name, "approve" | "revoke_approval" | "set_signer" | "set_limits" | "set_renewal")
    }

    pub(crate) fn places_order(&self) -> bool {
        matches!(self.name, "create_order" | "permit_and_create")
    }
}

/// A transaction that was mined and succeeded.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct StepReceipt {
    /// The step's name.
    pub step: &'static str,
    /// The transaction's hash.
    #[schemars(with = "String")]
    pub hash: B256,
    /// The transaction's block.
    pub block: u64,
    /// The gas that the transaction used.
    pub gas: u64,
    /// The transaction's events.
    #[serde(skip)]
    pub logs: Vec<Log>,
}

impl StepReceipt {
    /// The first event `E` of the receipt.
    pub fn event<E: SolEvent>(&self) -> Option<E> {
        self.logs.iter().find_map(|log| E::decode_log(&log.inner).ok().map(|decoded| decoded.data))
    }
}
