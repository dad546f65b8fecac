//! What every paymaster needs: ERC-4337's contracts on the chain, and bundlers that serve them.

use std::time::Duration;

use alloy::primitives::{Address, U64};
use alloy::providers::Provider as _;
use iono_bindings::account_abstraction::{ACCOUNT_CODE, ENTRY_POINT, Paymaster};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::{Chain, redacted};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use url::Url;

const TIMEOUT: Duration = Duration::from_secs(20);
/// The longest answer is a list of a few addresses.
const MAX_ANSWER_BYTES: usize = 16 << 10;

/// Checks that the chain and the bundlers can carry operations, and returns the URLs as an address book has them.
pub(super) async fn checked_bundlers(chain: &Chain, urls: &[Url]) -> Result<Vec<String>> {
    for (name, address) in [("EntryPoint 0.8", ENTRY_POINT), ("Simple7702Account", ACCOUNT_CODE)] {
        if !has_code(chain, address).await? {
            let why = format!("this chain lacks ERC-4337's {name}: it has no contract at {address}");
            return Err(Error::new(ErrorKind::Setup, why)
                .hint("choose a chain that has it, or ask the bundler's operator to deploy it"));
        }
    }
    for url in urls {
        check_bundler(url, chain.book.chain_id).await?;
    }
    Ok(urls.iter().map(Url::to_string).collect())
}

pub(super) async fn has_code(chain: &Chain, address: Address) -> Result<bool> {
    let code = chain.rpc.get_code_at(address).await;
    Ok(!code.or_fail(ErrorKind::Rpc, format_args!("cannot read the code at {address}"))?.is_empty())
}

/// The most whole tokens that a key may advance to this paymaster for one operation. If the address book names the same
/// paymaster, its limit stays. Another one gets the default, since a raised limit was trust in the earlier one.
pub(super) fn max_charge_for(chain: &Chain, paymaster: Address) -> u32 {
    let named = chain.book.paymaster.as_ref().filter(|named| named.address == paymaster);
    named.map_or(Paymaster::DEFAULT_MAX_CHARGE, |named| named.max_charge)
}

async fn check_bundler(url: &Url, chain_id: u64) -> Result<()> {
    let refusal = |flaw: String| {
        Error::new(ErrorKind::Refused, format!("the bundler at {} {flaw}", redacted(url)))
            .hint("its operator lists a URL for each chain; it has to support EIP-7702 and EntryPoint 0.8")
    };
    let served_chain: U64 = ask(url, "eth_chainId").await?;
    if served_chain != U64::from(chain_id) {
        return Err(refusal(format!("serves chain {served_chain}, not {chain_id}")));
    }
    let entry_points: Vec<Address> = ask(url, "eth_supportedEntryPoints").await?;
    if !entry_points.contains(&ENTRY_POINT) {
        return Err(refusal(format!("does not serve the EntryPoint at {ENTRY_POINT}")));
    }
    Ok(())
}

/// Calls a method without parameters. No error has the URL's path, since that may contain a key.
async fn ask<T: DeserializeOwned>(url: &Url, method: &str) -> Result<T> {
    let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": [] });
    let body = async {
        let client = iono_http::client_builder().timeout(TIMEOUT).build()?;
        let response = client.post(url.clone()).json(&request).send().await?.error_for_status()?;
        iono_chain::read_body(response, MAX_ANSWER_BYTES).await
    };
    let body = body.await.map_err(reqwest::Error::without_url);
    let body = body.or_fail(ErrorKind::Rpc, format_args!("cannot reach the bundler at {}", redacted(url)))?;
    let answer: Option<Value> = body.and_then(|body| serde_json::from_slice(&body).ok());
    answer.and_then(|answer| T::deserialize(&answer["result"]).ok()).ok_or_else(|| {
        Error::new(ErrorKind::Refused, format!("{} does not answer {method}", redacted(url)))
            .hint("name the URL of a bundler for ERC-4337; most RPC endpoints are none")
    })
}
