//! The requests with which the page starts actions, follows them, and answers for the browser's wallet.
//!
//! A job here is one running action, not a job of `iono run`. When it needs a signature it shows a prompt. The page
//! takes the prompt, passes it to the wallet, and posts the wallet's answer.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Query, State};
use axum::http::header::HeaderMap;
use axum::routing::{get, post};
use axum::{Json, Router};
use iono_client::{Error, ErrorKind, Result};
use serde::Deserialize;
use serde_json::Value;

use super::action::{Action, TenantAction};
use super::job::{Job, JobView, WalletResponse};
use super::key_action::KeyAction;
use super::portal::{LimitedKey, Portal};
use crate::handler_error::Answered;

/// How long a request waits for a job's next change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(25);

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/jobs", get(jobs).post(start))
        .route("/api/jobs/{job}", get(job))
        .route("/api/jobs/{job}/take", post(take))
        .route("/api/jobs/{job}/answer", post(answer))
}

async fn jobs(State(portal): State<Arc<Portal>>, headers: HeaderMap) -> Json<Vec<JobView>> {
    Json(portal.account(&headers).map(|account| portal.jobs.of(account)).unwrap_or_default())
}

async fn start(
    State(portal): State<Arc<Portal>>,
    headers: HeaderMap,
    Json(request): Json<Value>,
) -> Answered<JobView> {
    let started = match &portal.key {
        Some(key) => start_with_key(&portal, key, &request),
        None => start_with_wallet(&portal, &headers, &request),
    };
    Ok(Json(started?))
}

fn name_of(request: &Value) -> &str {
    request["action"].as_str().unwrap_or_default()
}

fn start_with_key(portal: &Portal, key: &LimitedKey, request: &Value) -> Result<JobView> {
    let action = KeyAction::parse(request)?;
    let job = portal.jobs.create(name_of(request), key.account);
    let operations = Arc::clone(&key.operations);
    let work = action.run(Arc::clone(&operations), Arc::clone(&job));
    // The portal does not end before the action has, so that the spending limit learns of its payment.
    Ok(job.run(Box::pin(async move { operations.run_to_end(work).await? })))
}

fn start_with_wallet(portal: &Arc<Portal>, headers: &HeaderMap, request: &Value) -> Result<JobView> {
    let action = Action::parse(request)?;
    let address = portal.account(headers).ok_or_else(|| {
        Error::new(ErrorKind::Usage, "no browser wallet is connected").hint("connect one first")
    })?;
    let is_deploying = |job: &JobView| job.running && matches!(job.action.as_str(), "deploy" | "resume");
    if matches!(action, Action::Tenant(TenantAction::Resume {}))
        && portal.jobs.of(address).iter().any(is_deploying)
    {
        return Err(Error::new(ErrorKind::Usage, "a deployment is still running"));
    }
    let job = portal.jobs.create(name_of(request), address);
    let running = Arc::clone(&job);
    let portal = Arc::clone(portal);
    Ok(job.run(Box::pin(async move {
        let client = portal.client_for(Arc::clone(&running)).await?;
        action.run(&portal, &client, &running).await
    })))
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
    answer: WalletResponse,
}

async fn answer(
    State(portal): State<Arc<Portal>>,
    Path(id): Path<u64>,
    Json(answer): Json<PromptAnswer>,
) -> Answered<()> {
    portal.jobs.get(id)?.answer(answer.prompt, answer.answer);
    Ok(Json(()))
}
