//! The proof of a result, in the form that `FunctionBook.verify` takes.

use alloy::primitives::Bytes;
use alloy::sol_types::SolCall as _;
use iono_bindings::IFunctionBook::verifyCall;
use iono_function_protocol::contract::{to_call, to_report, to_signatures};
use serde::Serialize;
use serde_json::{Value, json};

use crate::result::CallResult;

/// What a program sends to `FunctionBook.verify`.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct VerifyInput {
    /// The three arguments with the names of the contract's fields, as a library such as viem takes them.
    pub args: Value,
    /// The whole encoded call, for `eth_call`.
    pub calldata: Bytes,
}

impl CallResult {
    /// The input with which the contract verifies this result. Only a call over HTTP has one.
    #[must_use]
    pub fn verify_input(&self) -> Option<VerifyInput> {
        let proof = self.proof.as_ref()?;
        let verify = verifyCall {
            call: to_call(&proof.call),
            report: to_report(&proof.outcome),
            quorum: to_signatures(&proof.outcome.quorum),
        };
        Some(VerifyInput { args: arguments(&verify), calldata: verify.abi_encode().into() })
    }
}

fn arguments(verifyCall { call, report, quorum }: &verifyCall) -> Value {
    json!([
        {
            "version": call.version,
            "payer": call.payer,
            "caller": call.caller,
            "kind": call.kind,
            "time": call.time,
            "epoch": call.epoch,
            "nonce": call.nonce,
            "input": call.input,
        },
        {
            "status": report.status,
            // JavaScript would round a number of this size.
            "bill": report.bill.to_string(),
            "revealed": report.revealed,
            "paid": report.paid,
            "transcript": report.transcript,
            "output": report.output,
        },
        {"signers": quorum.signers, "signatures": quorum.signatures},
    ])
}
