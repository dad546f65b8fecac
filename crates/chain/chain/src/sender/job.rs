//! The body of an intent in the journal: the call, every transaction that was sent for it, and its outcome.
//!
//! An intent is a call that a daemon wants made once, and the journal is the table of intents in its store. A `Job`
//! here has nothing to do with a tenant's jobs.

use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::rpc::types::TransactionReceipt;
use iono_bindings::DecodedRevert;
use iono_database::{Intent, StoreError};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use super::MinedTransaction;

/// A call and its attempts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Job {
    pub(crate) to: Address,
    pub(crate) data: Bytes,
    /// The wei that are sent with the call.
    pub(crate) value: U256,
    /// Transactions signed with the intent's nonce, oldest first; at most one of them is ever mined.
    #[serde(default)]
    pub(crate) attempts: Vec<Attempt>,
    #[serde(default)]
    pub(crate) mined: Option<MinedTransaction>,
    #[serde(default)]
    pub(crate) failure: Option<Failure>,
    /// Whether an earlier transaction for this call was mined and ran out of gas. The call is then sent once more, with
    /// a new nonce and more gas.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) ran_out_of_gas: bool,
    /// Whether a person waits for the transaction; see [`super::Sender::for_command`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_command: bool,
    /// Whether the job has failed because the account could not pay for it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) lacked_funds: bool,
}

/// One signed transaction. Signing it again with the job and the nonce gives the same hash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Attempt {
    pub(crate) hash: B256,
    pub(crate) gas: u64,
    /// The highest total fee that the transaction offers, in wei per unit of gas.
    pub(crate) max_fee: u128,
    /// The priority fee that the transaction offers, in wei per unit of gas.
    pub(crate) tip: u128,
    /// When it was signed.
    pub(crate) at: Timestamp,
}

/// Why the call reverted; it is not sent again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failure {
    code: String,
    what: String,
    hint: String,
}

impl Job {
    pub(crate) fn new(to: Address, data: Bytes) -> Self {
        Self {
            to,
            data,
            value: U256::ZERO,
            attempts: Vec::new(),
            mined: None,
            failure: None,
            ran_out_of_gas: false,
            is_command: false,
            lacked_funds: false,
        }
    }

    pub(crate) fn to_json(&self) -> Result<serde_json::Value, StoreError> {
        serde_json::to_value(self)
            .map_err(|error| StoreError::Corrupt { what: "an intent".to_owned(), reason: error.to_string() })
    }

    pub(crate) fn from_intent(intent: &Intent) -> Result<Self, StoreError> {
        Self::deserialize(&intent.body).map_err(|error| StoreError::Corrupt {
            what: format!("journal {}", intent.key),
            reason: error.to_string(),
        })
    }

    /// Whether a transaction used at least 15/16 of its gas limit, which counts as running out of gas. It need not have
    /// used all, since each nested call keeps a 64th of the gas back (EIP-150).
    pub(crate) fn has_used_its_gas(&self, receipt: &TransactionReceipt) -> bool {
        self.attempts.last().is_some_and(|attempt| receipt.gas_used >= attempt.gas - attempt.gas / 16)
    }

    pub(crate) fn fail(&mut self, why: &DecodedRevert) {
        let DecodedRevert { code, what, hint } = why.clone();
        self.failure = Some(Failure { code, what, hint });
    }

    pub(crate) fn into_revert(self) -> DecodedRevert {
        let unknown =
            Failure { code: String::new(), what: "the transaction failed".to_owned(), hint: String::new() };
        let Failure { code, what, hint } = self.failure.unwrap_or(unknown);
        DecodedRevert { code, what, hint }
    }
}
