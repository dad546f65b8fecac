//! Requests to the bundlers of a market, by ERC-7769. A bundler is a service that sends the user operations of ERC-4337
//! to the chain. If one fails, the next is asked.
//!
//! A bundler is not trusted. What it estimates has a limit, and only the chain says whether an operation has happened.

use std::fmt;
use std::time::Duration;

use alloy::primitives::{B256, U64, U128};
use futures::future::join_all;
use iono_bindings::account_abstraction::{ENTRY_POINT, Paymaster};
use iono_chain::{GasPrice, read_body};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_primitives::with_causes;
use iono_reader::chain::redacted;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use url::Url;

use super::user_operation::{Fees, GasLimits, UserOperation};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Largest answer of a bundler. Answers have a few numbers, or an error with the data of a revert.
const MAX_RESPONSE_BYTES: usize = 64 << 10;
/// Largest number of characters of a bundler's reason that people see.
const MAX_REASON_CHARS: usize = 300;
/// With these words bundlers refuse an operation while they hold another one with its nonce, or with its delegation.
const CONFLICT_MARKS: [&str; 4] = ["AA25", "AA10", "replacement", "already"];

/// A market's bundlers, in the order in which they are tried.
pub(super) struct Bundlers(Vec<Bundler>);

pub(super) struct Bundler {
    http: reqwest::Client,
    url: Url,
}

/// Why no bundler has done what was asked.
#[derive(Debug, Default)]
pub(super) struct BundlerErrors(Vec<BundlerError>);

#[derive(Debug)]
struct BundlerError {
    bundler: String,
    cause: Cause,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The request may have arrived all the same.
    NoAnswer(String),
    Refused(String),
    /// The bundler asks for more than the key signs for.
    TooDear(String),
}

#[derive(Deserialize)]
struct Response {
    result: Option<Value>,
    error: Option<ErrorObject>,
}

#[derive(Deserialize)]
struct ErrorObject {
    message: String,
}

#[derive(Deserialize)]
struct SuggestedFees {
    standard: Fees,
}

impl Bundlers {
    /// The bundlers of a paymaster. `preferred` is the [name](Bundler::name) of the one that comes first.
    pub(super) fn of(paymaster: &Paymaster, preferred: Option<&str>) -> Result<Self> {
        let urls: Result<Vec<Url>, _> = paymaster.bundlers.iter().map(|url| url.parse()).collect();
        let urls = urls.or_fail(ErrorKind::Setup, "a bundler of the address book has no valid URL")?;
        if urls.is_empty() {
            return Err(Error::new(ErrorKind::Setup, "the address book names a paymaster, but no bundler")
                .hint("name one with --bundler, or send ether to the key"));
        }
        let builder = iono_http::client_builder().timeout(REQUEST_TIMEOUT);
        let http = builder.build().or_fail(ErrorKind::Failed, "cannot make an HTTP client")?;
        let mut bundlers: Vec<Bundler> =
            urls.into_iter().map(|url| Bundler { http: http.clone(), url }).collect();
        let first = bundlers.iter().position(|bundler| Some(bundler.name().as_str()) == preferred);
        bundlers.rotate_left(first.unwrap_or(0));
        Ok(Self(bundlers))
    }

    /// The name of the bundler that is tried second; `None` if there is only one.
    pub(super) fn runner_up(&self) -> Option<String> {
        self.0.get(1).map(Bundler::name)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Bundler> {
        self.0.iter()
    }

    /// Gives a signed operation to the first bundler that takes it.
    pub(super) async fn send(&self, operation: &UserOperation) -> Result<(), BundlerErrors> {
        let mut errors = BundlerErrors::default();
        for bundler in &self.0 {
            match bundler.send(operation).await {
                Ok(()) => return Ok(()),
                Err(cause) => errors.add(bundler, cause),
            }
        }
        Err(errors)
    }

    /// Gives a signed operation to all bundlers, since the one that has taken it may have dropped it. Its nonce lets
    /// the operation happen only once.
    pub(super) async fn send_again(&self, operation: &UserOperation) {
        let sending: Vec<_> = self.0.iter().map(|bundler| bundler.send(operation)).collect();
        join_all(sending).await;
    }
}

impl Bundler {
    /// The bundler's URL without a key that it may contain.
    pub(super) fn name(&self) -> String {
        redacted(&self.url)
    }

    /// The fees that the bundler asks for, or else the chain's. The standard has no request for them, and Pimlico and
    /// Alchemy each refuse less than their own method names.
    pub(super) async fn fees(&self, chain_price: GasPrice) -> Fees {
        let (suggested, asked_tip) = tokio::join!(
            self.ask::<SuggestedFees>("pimlico_getUserOperationGasPrice", json!([])),
            self.ask::<U64>("rundler_maxPriorityFeePerGas", json!([])),
        );
        if let Ok(suggested) = suggested {
            return suggested.standard;
        }
        let tip = asked_tip.unwrap_or_default().to::<u128>().max(chain_price.tip);
        Fees {
            max_fee_per_gas: U128::from(GasPrice { tip, ..chain_price }.offered()),
            max_priority_fee_per_gas: U128::from(tip),
        }
    }

    pub(super) async fn estimate(&self, operation: &UserOperation) -> Result<GasLimits, Cause> {
        self.ask("eth_estimateUserOperationGas", json!([operation, ENTRY_POINT])).await
    }

    async fn send(&self, operation: &UserOperation) -> Result<(), Cause> {
        self.ask::<B256>("eth_sendUserOperation", json!([operation, ENTRY_POINT])).await.map(drop)
    }

    async fn ask<T: DeserializeOwned>(&self, method: &str, params: Value) -> Result<T, Cause> {
        let no_answer = |error: reqwest::Error| Cause::NoAnswer(with_causes(&error.without_url()));
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let response = self.http.post(self.url.clone()).json(&request).send().await.map_err(no_answer)?;
        let status = response.status();
        let body = read_body(response, MAX_RESPONSE_BYTES).await.map_err(no_answer)?;
        decode(status, &body.unwrap_or_default())
    }
}

fn decode<T: DeserializeOwned>(status: reqwest::StatusCode, body: &[u8]) -> Result<T, Cause> {
    let unreadable =
        || Cause::NoAnswer(format!("its response with status {status} is not that of a bundler"));
    let response: Response = serde_json::from_slice(body).map_err(|_| unreadable())?;
    if let Some(error) = response.error {
        let printable = error.message.chars().filter(|character| !character.is_control());
        return Err(Cause::Refused(printable.take(MAX_REASON_CHARS).collect()));
    }
    serde_json::from_value(response.result.unwrap_or_default()).map_err(|_| unreadable())
}

impl BundlerErrors {
    pub(super) fn add(&mut self, bundler: &Bundler, cause: Cause) {
        self.0.push(BundlerError { bundler: bundler.name(), cause });
    }

    /// Whether an operation with this nonce may be on its way: this one, or another that a bundler holds.
    pub(super) fn may_use_nonce(&self) -> bool {
        self.0.iter().any(|error| match &error.cause {
            Cause::NoAnswer(_) => true,
            Cause::Refused(reason) => CONFLICT_MARKS.iter().any(|mark| reason.contains(mark)),
            Cause::TooDear(_) => false,
        })
    }
}

impl fmt::Display for BundlerErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe = |BundlerError { bundler, cause }: &BundlerError| match cause {
            Cause::NoAnswer(reason) => format!("the bundler {bundler} does not answer: {reason}"),
            Cause::Refused(reason) => format!("the bundler {bundler} refuses: {reason}"),
            Cause::TooDear(price) => format!("the bundler {bundler} asks for {price}"),
        };
        f.write_str(&self.0.iter().map(describe).collect::<Vec<_>>().join("; "))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use reqwest::StatusCode;

    use super::*;

    #[test]
    fn a_refusal_is_shown_as_plain_and_short_text() {
        let message = format!("AA33\u{1b}[2J\n{}", "x".repeat(1_000));
        let body = json!({ "error": { "code": -32_501, "message": message } }).to_string();
        let Err(Cause::Refused(reason)) = decode::<B256>(StatusCode::OK, body.as_bytes()) else { panic!() };
        assert!(reason.starts_with("AA33[2Jx"), "{reason}");
        assert_eq!(reason.len(), MAX_REASON_CHARS);
    }

    #[test]
    fn what_is_no_answer_of_a_bundler_is_no_refusal() {
        for body in ["", "<html>", "{}", r#"{"result":null}"#, r#"{"result":"0x12"}"#] {
            let decoded = decode::<B256>(StatusCode::BAD_GATEWAY, body.as_bytes());
            assert_matches!(decoded, Err(Cause::NoAnswer(_)), "{body}");
        }
    }
}
