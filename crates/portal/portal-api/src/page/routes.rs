//! What the page reads and starts. Answers are those of the commands with `--json`.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::Address;
use axum::extract::{DefaultBodyLimit, Path, Query, State};
use axum::http::header::HeaderMap;
use axum::routing::{get, post};
use axum::{Json, Router};
use futures::TryStreamExt as _;
use iono_client::funds::{Balances, EscrowWallet};
use iono_client::lease::{LeaseSummary, LeaseUsage, Status};
use iono_client::market::{ManifestCheck, Market, MarketQuery, Quote, QuoteOptions};
use iono_client::order::Price;
use iono_client::{Error, ErrorContext, ErrorKind};
use iono_manifest::MAX_FILE_BYTES;
use iono_operations::ManifestInput;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use url::Url;

use super::action::{Action, TenantAction};
use super::job::{Answer, Job, JobView, Jobs};
use super::machine::Machine;
use super::portal::{Portal, Reader, connected};
use super::{economy, logs, network, runs, shell, templates};

use crate::refusal::Answered;

/// How long a request waits for a job's next change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(25);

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

pub(super) fn api(machine: Box<dyn Machine>) -> Router {
    let portal = Arc::new(Portal { machine, jobs: Jobs::default() });
    let router = Router::new();
    #[cfg(feature = "functions")]
    let router = router.merge(super::functions::routes());
    #[cfg(feature = "storage")]
    let router = router.merge(super::storage::routes());
    #[cfg(feature = "vpn")]
    let router = router.merge(super::vpn::routes());
    router
        .route("/api/info", get(info))
        .route("/api/market", get(market))
        .route("/api/account", get(account))
        .route("/api/leases", get(leases))
        .route("/api/leases/{lease}", get(status))
        .route("/api/leases/{lease}/stats", get(stats))
        .route("/api/leases/{lease}/logs", get(logs::read))
        .route("/api/leases/{lease}/events", get(logs::events))
        .route("/api/leases/{lease}/shell", get(shell::open))
        .merge(network::routes())
        .merge(economy::routes())
        .merge(runs::routes())
        .merge(templates::routes())
        .route("/api/manifest/check", post(check))
        .route("/api/manifest/quote", post(quote))
        .route("/api/jobs", get(jobs).post(start))
        .route("/api/jobs/{job}", get(job))
        .route("/api/jobs/{job}/take", post(take))
        .route("/api/jobs/{job}/answer", post(answer))
        // A manifest with its attachments, in Base64.
        .layer(DefaultBodyLimit::max(8 * MAX_FILE_BYTES))
        .with_state(portal)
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
    version: &'static str,
    /// The key of `iono` on this machine.
    #[schemars(with = "Option<String>")]
    terminal_account: Option<Address>,
    examples: Vec<Example>,
}

/// A manifest to start from.
#[derive(Serialize, JsonSchema)]
pub(super) struct Example {
    name: &'static str,
    text: &'static str,
}

async fn info(State(portal): State<Arc<Portal>>, Reader(client): Reader) -> Answered<Info> {
    let tokens = client.tokens().await?;
    let is_devnet = client.is_devnet().await;
    let enabled = tokens.0.iter().filter(|token| token.enabled);
    Ok(Json(Info {
        chain_id: client.chain().book.chain_id,
        rpc: client.chain().url.clone(),
        tokens: enabled.map(|token| token.symbol.clone()).collect(),
        token: client.pick_token(&tokens, None).ok().map(|token| token.symbol.clone()),
        is_devnet,
        version: env!("CARGO_PKG_VERSION"),
        terminal_account: portal.machine.terminal_account()?,
        examples: EXAMPLES.into(),
    }))
}

async fn market(Reader(client): Reader) -> Answered<Market> {
    Ok(Json(client.market(&MarketQuery::default()).await?))
}

/// What the account holds, outside of escrow and in it.
#[derive(Serialize, JsonSchema)]
pub(super) struct Funds {
    account: Balances,
    wallets: Vec<EscrowWallet>,
}

async fn account(Reader(client): Reader) -> Answered<Funds> {
    Ok(Json(Funds { account: client.balances().await?, wallets: client.wallets().await? }))
}

async fn leases(Reader(client): Reader) -> Answered<Vec<LeaseSummary>> {
    Ok(Json(client.leases(true).await?.leases))
}

async fn status(Reader(client): Reader, Path(lease): Path<u64>) -> Answered<Status> {
    Ok(Json(client.lease(lease).status().await?))
}

async fn stats(Reader(client): Reader, Path(lease): Path<u64>) -> Answered<LeaseUsage> {
    let first = client.lease(lease).usage().await?.try_next().await?;
    Ok(Json(first.unwrap_or(LeaseUsage { lease, replicas: Vec::new() })))
}

async fn check(
    State(portal): State<Arc<Portal>>,
    Json(manifest): Json<ManifestInput>,
) -> Answered<ManifestCheck> {
    Ok(Json(manifest.decode()?.check(portal.reader(Address::ZERO)).await))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct QuoteInput {
    manifest: ManifestInput,
    token: Option<String>,
    max_rate: Option<String>,
    duration: Option<u32>,
}

async fn quote(Reader(client): Reader, Json(input): Json<QuoteInput>) -> Answered<Quote> {
    let price = Price { token: input.token, max_rate: input.max_rate, duration: input.duration };
    let options = QuoteOptions { price, ..QuoteOptions::default() };
    Ok(Json(client.quote(&input.manifest.decode()?, &options).await?))
}

async fn jobs(State(portal): State<Arc<Portal>>, headers: HeaderMap) -> Json<Vec<JobView>> {
    Json(connected(&headers).map(|account| portal.jobs.of(account)).unwrap_or_default())
}

/// Starts an action for the connected account.
async fn start(
    State(portal): State<Arc<Portal>>,
    headers: HeaderMap,
    Json(request): Json<Value>,
) -> Answered<JobView> {
    let name = request["action"].as_str().unwrap_or_default().to_owned();
    let action = Action::parse(&request)?;
    let address = connected(&headers).ok_or_else(|| {
        Error::new(ErrorKind::Usage, "no browser wallet is connected").hint("connect one first")
    })?;
    let is_deploying = |job: &JobView| job.running && matches!(job.action.as_str(), "deploy" | "resume");
    if matches!(action, Action::Tenant(TenantAction::Resume {}))
        && portal.jobs.of(address).iter().any(is_deploying)
    {
        return Err(Error::new(ErrorKind::Usage, "a deployment is still running").into());
    }
    let job = portal.jobs.create(&name, address);
    let view = job.view();
    let running = Arc::clone(&job);
    let task = tokio::spawn(async move {
        let client = portal.client_for(Arc::clone(&running)).await?;
        action.run(&portal, &client, &running).await
    });
    // A second task ends the job, also after a panic.
    tokio::spawn(
        async move { job.end(task.await.or_fail(ErrorKind::Failed, "the command broke off").flatten()) },
    );
    Ok(Json(view))
}

#[derive(Deserialize)]
struct After {
    version: Option<u64>,
}

/// A job as soon as it has changed.
async fn job(
    State(portal): State<Arc<Portal>>,
    Path(id): Path<u64>,
    Query(after): Query<After>,
) -> Answered<JobView> {
    let job: Arc<Job> = portal.jobs.get(id)?;
    Ok(Json(job.newer_than(after.version.unwrap_or_default(), CHANGE_TIMEOUT).await))
}

#[derive(Deserialize)]
struct Take {
    prompt: u64,
    #[serde(default)]
    again: bool,
}

/// Whether this page may pass a request to its wallet.
async fn take(
    State(portal): State<Arc<Portal>>,
    Path(id): Path<u64>,
    Json(take): Json<Take>,
) -> Answered<bool> {
    Ok(Json(portal.jobs.get(id)?.take_prompt(take.prompt, take.again)))
}

#[derive(Deserialize)]
struct PromptAnswer {
    prompt: u64,
    answer: Answer,
}

async fn answer(
    State(portal): State<Arc<Portal>>,
    Path(id): Path<u64>,
    Json(answer): Json<PromptAnswer>,
) -> Answered<()> {
    portal.jobs.get(id)?.answer(answer.prompt, answer.answer);
    Ok(Json(()))
}
