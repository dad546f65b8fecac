//! All requests of the page, and those about the portal and its account. Answers are those of the commands with `--json`.

use std::sync::Arc;

use alloy::primitives::Address;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::HeaderValue;
use axum::middleware::{self, Next};
use axum::response::Response;
use axum::routing::get;
use axum::{Json, Router};
use iono_client::Client;
use iono_client::chain::RpcCost;
use iono_client::funds::{Balances, EscrowWallet};
use iono_manifest::MAX_FILE_BYTES;
use schemars::JsonSchema;
use serde::Serialize;
use url::Url;

use super::portal::{Portal, Reader, WithKey};
use super::{
    business, commands, costs, economy, history, leases, market, network, overview, rest_reads, runs,
    spending_keys, templates,
};
use crate::handler_error::Answered;

/// The header that says how many seconds an idle page has to wait before it repeats the request, so that the RPC calls
/// behind it stay within a free RPC plan.
const PAUSE_HEADER: &str = "x-affordable-pause";

/// The manifests that the editor offers to start from.
const EXAMPLES: [Example; 5] = [
    Example { name: "Web server", text: include_str!("../../../../../examples/hello.yaml") },
    Example {
        name: "Web server and database",
        text: include_str!("../../../../../examples/web-and-database.yaml"),
    },
    Example { name: "Language model on a GPU", text: include_str!("../../../../../examples/gpu.yaml") },
    Example { name: "Notebook", text: include_str!("../../../../../examples/notebook.yaml") },
    Example { name: "Secrets", text: include_str!("../../../../../examples/secrets.yaml") },
];

pub(super) fn api(portal: Portal) -> Router {
    let router = Router::new();
    #[cfg(feature = "functions")]
    let router = router.merge(super::functions::routes());
    #[cfg(feature = "storage")]
    let router = router.merge(super::storage::routes(super::storage_keys::routes()));
    #[cfg(feature = "vpn")]
    let router = router.merge(super::vpn::routes());
    router
        .route("/api/info", get(info))
        .route("/api/account", get(account))
        .route("/api/service-gas", get(service_gas))
        .merge(business::routes())
        .merge(commands::routes())
        .merge(costs::routes())
        .merge(economy::routes())
        .merge(history::routes())
        .merge(leases::routes())
        .merge(market::routes())
        .merge(network::routes())
        .merge(overview::routes())
        .merge(rest_reads::routes())
        .merge(runs::routes())
        .merge(spending_keys::routes())
        .merge(templates::routes())
        // A manifest with its attachments, in Base64.
        .layer(DefaultBodyLimit::max(8 * MAX_FILE_BYTES))
        .layer(middleware::from_fn(state_affordable_pause))
        .with_state(Arc::new(portal))
}

/// Measures the RPC calls of a request, and sets [`PAUSE_HEADER`]. Their cost depends on the account and on the market,
/// so the page cannot know it.
async fn state_affordable_pause(request: Request, next: Next) -> Response {
    let (mut response, cost) = RpcCost::measure(next.run(request)).await;
    response.headers_mut().insert(PAUSE_HEADER, HeaderValue::from(cost.affordable_pause().as_secs()));
    response
}

/// The chain for the wallet, and what else the page needs at its start.
#[derive(Serialize, JsonSchema)]
pub(super) struct Info {
    chain_id: u64,
    #[schemars(with = "String")]
    rpc: Url,
    tokens: Vec<String>,
    /// The token that is used unless another one is chosen.
    token: Option<String>,
    is_devnet: bool,
    /// Whether the key of `iono` can do without ether. A browser's wallet cannot.
    has_paymaster: bool,
    version: &'static str,
    /// The key of `iono` on this machine.
    #[schemars(with = "Option<String>")]
    terminal_account: Option<Address>,
    /// The account with which the portal rents by itself; `None` if a browser's wallet signs.
    #[schemars(with = "Option<String>")]
    key_account: Option<Address>,
    examples: Vec<Example>,
}

/// A manifest to start from.
#[derive(Serialize, JsonSchema)]
pub(super) struct Example {
    name: &'static str,
    text: &'static str,
}

async fn info(State(portal): State<Arc<Portal>>, Reader(client): Reader) -> Answered<Info> {
    let (tokens, is_devnet) = tokio::join!(client.tokens(), client.is_devnet());
    let tokens = tokens?;
    let enabled = tokens.0.iter().filter(|token| token.enabled);
    let usual_token = client.pick_token(&tokens, None).ok().map(|token| token.symbol.clone());
    Ok(Json(Info {
        chain_id: client.chain().book.chain_id,
        rpc: client.chain().url.clone(),
        tokens: enabled.map(|token| token.symbol.clone()).collect(),
        token: portal.key.as_ref().map(|key| key.operations.spending().token).or(usual_token),
        is_devnet,
        has_paymaster: client.chain().book.paymaster.is_some(),
        version: env!("CARGO_PKG_VERSION"),
        terminal_account: portal.machine.terminal_account()?,
        key_account: portal.key.as_ref().map(|key| key.account),
        examples: EXAMPLES.into(),
    }))
}

/// What the account holds, outside of escrow and in it.
#[derive(Serialize, JsonSchema)]
pub(super) struct Funds {
    account: Balances,
    wallets: Vec<EscrowWallet>,
}

async fn account(Reader(client): Reader) -> Answered<Funds> {
    // Both are read at one block if possible. A deposit between the two reads would otherwise be counted twice.
    Ok(Json(client.read_preferring_snapshot(read_funds).await?))
}

async fn read_funds(client: Client) -> iono_client::Result<Funds> {
    let (account, wallets) = tokio::try_join!(client.balances(), client.wallets())?;
    Ok(Funds { account, wallets })
}

/// The most that the controller of a new service gets for gas, with its unit. It is `None` where a sponsor pays.
async fn service_gas(WithKey(operations): WithKey) -> Answered<Option<String>> {
    let usual = operations.client().gas_funder().await?.usual();
    Ok(Json((!usual.is_zero()).then(|| usual.to_string())))
}
