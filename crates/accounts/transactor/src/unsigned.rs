//! Transactions for an account that signs elsewhere, such as a hardware wallet or a Safe.
//!
//! A client with an [`AbsentKey`] makes a dry run. A [`Batch`] collects its plan, and writes it in the format that
//! Safe's Transaction Builder imports. Any other wallet can send each transaction's `to`, `value` and `data`.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use alloy::rpc::types::TransactionRequest;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use iono_error::{Error, ErrorContext as _, ErrorKind, Plan, Result};
use iono_reader::chain::Chain;
use serde_json::{Value, json};

use crate::account::{Account, SentTransaction};
use crate::step::Step;

/// A batch has no secret. Root often writes it, and another user takes it to the wallet.
const FILE_MODE: u32 = 0o644;

/// An account of which only the address is known. It serves for dry runs.
#[derive(Debug, Clone, Copy)]
pub struct AbsentKey(pub Address);

impl AbsentKey {
    fn refusal(self, doing: &str) -> Error {
        Error::new(ErrorKind::Usage, format!("cannot {doing}: the key of {} is not here", self.0))
            .hint("run this where the key is")
    }
}

#[async_trait]
impl Account for AbsentKey {
    fn address(&self) -> Address {
        self.0
    }

    fn signs_permits(&self) -> bool {
        false
    }

    async fn sign(&self, purpose: &str, _: &TypedData) -> Result<Bytes> {
        Err(self.refusal(purpose))
    }

    async fn send(&self, _: &Chain, step: &Step, _: TransactionRequest) -> Result<SentTransaction> {
        Err(self.refusal(&step.doing))
    }
}

/// Transactions that one account has to send, in their order.
#[derive(Debug, Clone)]
pub struct Batch {
    chain_id: u64,
    from: Address,
    transactions: Vec<Transaction>,
}

#[derive(Debug, Clone)]
struct Transaction {
    step: &'static str,
    to: Address,
    wei: U256,
    data: Bytes,
}

impl Batch {
    /// A batch without transactions.
    pub fn new(chain_id: u64, from: Address) -> Self {
        Self { chain_id, from, transactions: Vec::new() }
    }

    /// Appends the transactions of a dry run.
    pub fn add_plan(&mut self, plan: &Plan) {
        for planned in &plan.transactions {
            let data = planned.data.clone();
            self.transactions.push(Transaction { step: planned.step, to: planned.to, wei: U256::ZERO, data });
        }
    }

    /// Appends a call.
    #[doc(hidden)]
    pub fn add_step(&mut self, step: Step) {
        self.transactions.push(Transaction {
            step: step.name,
            to: step.to,
            wei: U256::ZERO,
            data: step.input,
        });
    }

    /// Appends a transfer of ether.
    pub fn add_transfer(&mut self, to: Address, wei: U256) {
        self.transactions.push(Transaction { step: "send_ether", to, wei, data: Bytes::new() });
    }

    /// Whether there is nothing to send.
    pub fn is_empty(&self) -> bool {
        self.transactions.is_empty()
    }

    /// Writes the batch, and returns a sentence that says what to do with the file.
    pub fn write(&self, file: &Path) -> Result<String> {
        let text = format!("{:#}\n", self.document(iono_time::unix_now() * 1_000));
        let doing = format!("cannot write {}", file.display());
        iono_files::replace(file, FILE_MODE, text.as_bytes()).or_fail(ErrorKind::Setup, doing)?;
        Ok(format!("have {} send the transactions in {}: {}", self.from, file.display(), self.steps()))
    }

    /// The names of its steps, such as `approve`.
    pub fn step_names(&self) -> Vec<&'static str> {
        self.transactions.iter().map(|transaction| transaction.step).collect()
    }

    fn steps(&self) -> String {
        self.step_names().join(", ")
    }

    fn document(&self, created_at_millis: u64) -> Value {
        // The Transaction Builder refuses an amount that is a number of JSON.
        let entry = |Transaction { to, wei, data, .. }: &Transaction| json!({ "to": to.to_string(), "value": wei.to_string(), "data": data });
        let mut document = json!({
            "version": "1.0",
            "chainId": self.chain_id.to_string(),
            "createdAt": created_at_millis,
            "meta": { "name": self.steps(), "createdFromSafeAddress": self.from.to_string() },
            "transactions": self.transactions.iter().map(entry).collect::<Vec<_>>(),
        });
        document["meta"]["checksum"] = json!(checksum(document.clone()));
        document
    }
}

/// Without this checksum, the Transaction Builder warns that the file was modified. It does not cover the name.
fn checksum(mut document: Value) -> B256 {
    document["meta"]["name"] = Value::Null;
    keccak256(hashed_text(&document))
}

/// In the text that is hashed, an object is the list of its sorted names, and then each value with a comma.
fn hashed_text(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", items.iter().map(hashed_text).collect::<Vec<_>>().join(",")),
        Value::Object(fields) => {
            let sorted: BTreeMap<_, _> = fields.iter().collect();
            let names = json!(sorted.keys().collect::<Vec<_>>());
            let values: String = sorted.values().map(|field| hashed_text(field) + ",").collect();
            format!("{{{names}{values}}}")
        }
        plain => plain.to_string(),
    }
}
