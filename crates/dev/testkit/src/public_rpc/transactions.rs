//! The ways in which an endpoint hides or misreports what has become of a transaction.

use alloy::primitives::B256;
use anyhow::Result;
use axum::http::StatusCode;
use serde_json::{Value, json};

use super::{Endpoint, Fault, Outcome, number};

impl Endpoint {
    /// As [`Endpoint::apply_fault`].
    pub(super) async fn apply_transaction_fault(
        &self,
        fault: Fault,
        method: &str,
        request: &Value,
    ) -> Result<Option<Outcome>> {
        let once = |what: String| self.faults.lock().seen.insert(what);
        Ok(match fault {
            Fault::LostAnswer if method == "eth_sendRawTransaction" && once("lost answer".to_owned()) => {
                self.forward(request).await?;
                Some(Outcome::NoAnswer)
            }
            Fault::FalseRefusals(message) if method == "eth_sendRawTransaction" => {
                self.forward(request).await?;
                Some(Outcome::Refused(StatusCode::OK, -32000, message))
            }
            Fault::FailingLookups if is_lookup(method, request) => {
                Some(Outcome::Refused(StatusCode::OK, -32603, "internal error"))
            }
            Fault::DeniedTransactions if method == "eth_getTransactionByHash" => {
                let mut answer = self.forward(request).await?;
                answer["result"] = Value::Null;
                Some(Outcome::Answer(answer))
            }
            Fault::DeniedTransactions if method == "eth_getBlockByNumber" && request["params"][1] == true => {
                let mut answer = self.forward(request).await?;
                let transactions = answer.pointer_mut("/result/transactions").and_then(Value::as_array_mut);
                for transaction in transactions.into_iter().flatten() {
                    transaction["hash"] = json!(B256::random());
                }
                Some(Outcome::Answer(answer))
            }
            Fault::FalseReverts if method == "eth_getTransactionReceipt" => {
                let mut answer = self.forward(request).await?;
                if let Some(status) = answer.pointer_mut("/result/status") {
                    *status = json!("0x0");
                }
                Some(Outcome::Answer(answer))
            }
            _ => None,
        })
    }
}

/// Whether a request is one of those that find a transaction by its hash or by its nonce.
fn is_lookup(method: &str, request: &Value) -> bool {
    let names_block = number(&request["params"][1]).is_some();
    method == "eth_getTransactionByHash" || (method == "eth_getTransactionCount" && names_block)
}
