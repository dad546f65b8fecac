//! What the page reads and starts. Answers are those of the commands with `--json`.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{DefaultBodyLimit, Path, Query, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use iono_manifest::MAX_FILE_BYTES;
use reqwest::header::HeaderMap;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::mpsc::unbounded_channel;

use super::action::Action;
use super::browser_account::BrowserAccount;
use super::job::{Answer, Job, JobView, Jobs};
use super::manifest_input::ManifestInput;
use super::server::{Answered, Portal, connected, on_thread, read, run};
use super::{examples, logs, shell};
use crate::args::fizz::{Fizz, Subnet};
use crate::args::gov::Gov;
use crate::args::market::{Manifest, Market, Price, Quote};
use crate::args::provider::Stake;
use crate::args::rewards::{RECENT_ERAS, Rewards, Tier};
use crate::args::slark::Slark;
use crate::args::{Command, Global, lease, money, setup};
use crate::commands::faucet::is_anvil;
use crate::context::Context;
use crate::error::{Context as _, Failure, Kind};
use crate::home::Home;
use crate::keys;
use crate::output::Output;
use crate::token::Tokens;

/// How long a request waits for a job's next change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(25);
/// How long providers have to say their prices.
const PRICES_TIMEOUT: Duration = Duration::from_secs(3);
/// Number of past blocks whose bids count as recent.
const RECENT_BLOCKS: u64 = 50_000;

pub(super) fn api(global: Global) -> Router {
    let portal = Arc::new(Portal { global, jobs: Jobs::default() });
    Router::new()
        .route("/api/info", get(info))
        .route("/api/market", read(|()| Command::Market(recent_market())))
        .route("/api/account", get(account))
        .route("/api/leases", read(|()| Command::Ps(lease::Ps { all: true })))
        .route("/api/leases/{lease}", read(|lease| Command::Status(lease::Status { lease })))
        .route("/api/leases/{lease}/logs", get(logs::read))
        .route("/api/leases/{lease}/events", get(logs::events))
        .route("/api/leases/{lease}/shell", get(shell::open))
        .route("/api/stakes", read(|()| Command::Stake(Stake::Show)))
        .route(
            "/api/subnets/{provider}/proposals",
            read(|provider| Command::Subnet(Subnet::Proposals { provider })),
        )
        .route(
            "/api/rewards",
            read(|()| Command::Rewards(Rewards::Show { account: None, eras: RECENT_ERAS })),
        )
        .route("/api/tiers/{provider}", read(|provider| Command::Tier(Tier { provider: Some(provider) })))
        .route("/api/proposals", read(|()| Command::Gov(Gov::List)))
        .route("/api/light-nodes", read(|()| Command::Fizz(Fizz::List { provider: None })))
        .route("/api/light-nodes/{fizz}", read(|fizz| Command::Fizz(Fizz::Status { fizz })))
        .route("/api/licenses", read(|()| Command::Slark(Slark::List { operator: None })))
        .route("/api/licenses/tiers", read(|()| Command::Slark(Slark::Tier)))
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

fn recent_market() -> Market {
    Market { gpu: None, region: None, blocks: RECENT_BLOCKS, timeout: PRICES_TIMEOUT }
}

/// The chain for the wallet, and what else the page needs at its start.
async fn info(State(portal): State<Arc<Portal>>, headers: HeaderMap) -> Answered {
    let context = portal.reader(&headers)?;
    let info = on_thread(async move || {
        let chain = context.chain().await?;
        let tokens = Tokens::load(&chain).await?;
        let enabled = tokens.0.iter().filter(|token| token.enabled);
        Ok(json!({
            "chain_id": chain.book.chain_id,
            "rpc": chain.url,
            "tokens": enabled.map(|token| &token.symbol).collect::<Vec<_>>(),
            "token": context.pick_token(&tokens, None).ok().map(|token| &token.symbol),
            "is_devnet": is_anvil(&chain).await,
            "version": env!("CARGO_PKG_VERSION"),
            "terminal_account": context.key().ok().and_then(|key| keys::address(&key).ok().flatten()),
            "examples": examples(),
        }))
    });
    Ok(Json(info.await?))
}

async fn account(State(portal): State<Arc<Portal>>, headers: HeaderMap) -> Answered {
    let Json(account) = portal.read(&headers, Command::Account(setup::Account {})).await?;
    let Json(wallets) = portal.read(&headers, Command::Wallets(money::Wallets {})).await?;
    Ok(Json(json!({ "account": account, "wallets": wallets })))
}

async fn check(
    State(portal): State<Arc<Portal>>,
    headers: HeaderMap,
    Json(manifest): Json<ManifestInput>,
) -> Answered {
    let context = portal.reader(&headers)?;
    let written = manifest.write(&context.home)?;
    let command = Command::Manifest(Manifest::Check { file: written.path.clone(), strict: false });
    Ok(Json(run(context, command).await?.json))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct QuoteInput {
    manifest: ManifestInput,
    token: Option<String>,
    max_rate: Option<String>,
    duration: Option<u32>,
}

async fn quote(
    State(portal): State<Arc<Portal>>,
    headers: HeaderMap,
    Json(input): Json<QuoteInput>,
) -> Answered {
    let context = portal.reader(&headers)?;
    let written = input.manifest.write(&context.home)?;
    let price = Price { token: input.token, max_rate: input.max_rate, duration: input.duration };
    let file = written.path.clone();
    let command = Command::Quote(Quote { file, price, blocks: RECENT_BLOCKS, timeout: PRICES_TIMEOUT });
    Ok(Json(run(context, command).await?.json))
}

async fn jobs(State(portal): State<Arc<Portal>>, headers: HeaderMap) -> Json<Vec<JobView>> {
    Json(connected(&headers).map(|account| portal.jobs.of(account)).unwrap_or_default())
}

/// Starts a command for the connected account.
async fn start(
    State(portal): State<Arc<Portal>>,
    headers: HeaderMap,
    Json(request): Json<Value>,
) -> Answered<JobView> {
    let name = request["action"].as_str().unwrap_or_default().to_owned();
    let action: Action = serde_json::from_value(request).or_fail(Kind::Usage, "this cannot be done")?;
    let address = connected(&headers)
        .ok_or_else(|| Failure::new(Kind::Usage, "no wallet is connected").hint("connect one first"))?;
    let is_deploying = |job: &JobView| job.running && matches!(job.action.as_str(), "deploy" | "resume");
    if matches!(action, Action::Resume {}) && portal.jobs.of(address).iter().any(is_deploying) {
        return Err(Failure::new(Kind::Usage, "a deployment is still running").into());
    }
    let home = Home::find(portal.global.home.as_deref())?;
    let (command, manifest) = action.command(&home)?;
    let job = portal.jobs.create(&name, address);
    let (messages, mut said) = unbounded_channel();
    let output = Output { messages: Some(messages), ..Output::default() };
    let signer = BrowserAccount { address, job: Some(Arc::clone(&job)) };
    let context = Context::for_account(portal.global.clone(), Arc::new(signer), output)?;
    let (running, view) = (Arc::clone(&job), job.view());
    tokio::spawn(async move {
        let pass_on = async {
            while let Some(message) = said.recv().await {
                running.say(message);
            }
        };
        let (result, ()) = tokio::join!(run(context, command), pass_on);
        drop(manifest);
        running.end(result.map(|report| report.json));
    });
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
