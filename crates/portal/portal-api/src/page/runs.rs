//! The jobs of `iono run` on this machine, which the paths call runs. The page starts them with the key of `iono`.

use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Path, State};
use axum::response::Response;
use axum::routing::get;
use axum::{Json, Router};
use iono_client::Error;
use iono_client::whole_price::WholePrice;
use iono_health::Finding;
use iono_jobs::{JobStatus, Summary, TaskResult, UnfetchedEnd};
use iono_operations::{JobRequest, JobView};
use iono_time::unix_now;
use schemars::JsonSchema;
use serde::Serialize;

use super::portal::{Portal, WithKey};
use crate::handler_error::{Answered, HandlerError};
use crate::job_files;

/// Largest number of results, and of files, in a response.
const MAX_SHOWN: usize = 1_000;
/// Largest size of a request that starts a job. The page uploads at most 100 MiB with a job, which are a third more in
/// Base64.
const MAX_REQUEST_BYTES: usize = 140 << 20;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/runs", get(list).post(start).layer(DefaultBodyLimit::max(MAX_REQUEST_BYTES)))
        .route("/api/runs/{job}", get(show))
        .route("/api/runs/{job}/news", get(news))
        .route("/api/runs/{job}/logs/{task}", get(log))
        .route("/api/runs/{job}/outputs/{*name}", get(output))
}

/// A job with its first tasks and outputs.
#[derive(Serialize, JsonSchema)]
pub(super) struct JobDetails {
    summary: Summary,
    name: Option<String>,
    /// The job's cost with gas, once all its leases are closed.
    whole_price: Option<WholePrice>,
    /// Why the job's last run in this portal has stopped early.
    error: Option<Error>,
    results: Vec<TaskResult>,
    files: Vec<String>,
    more_files: bool,
}

/// What the chain and the providers know of a job that no process follows.
#[derive(Serialize, JsonSchema)]
pub(super) struct JobNews {
    summary: Summary,
    paid_until: Option<u64>,
    ended: Option<UnfetchedEnd>,
    /// What needs the attention of the job's owner.
    findings: Vec<Finding>,
}

/// A job in a list.
#[derive(Serialize, JsonSchema)]
pub(super) struct NamedJob {
    #[serde(flatten)]
    summary: Summary,
    name: Option<String>,
}

async fn list(State(portal): State<Arc<Portal>>) -> Answered<Vec<NamedJob>> {
    let statuses = portal.machine.job_store()?.statuses().into_iter().flatten();
    Ok(Json(statuses.map(|status| NamedJob { summary: status.summary, name: status.name }).collect()))
}

async fn start(WithKey(operations): WithKey, Json(request): Json<JobRequest>) -> Answered<JobView> {
    let starter = Arc::clone(&operations);
    // A start that ended with its connection would leave the limit wrong.
    Ok(Json(operations.run_to_end(async move { starter.start_job(request).await }).await??))
}

async fn show(State(portal): State<Arc<Portal>>, Path(id): Path<String>) -> Answered<JobDetails> {
    let store = portal.machine.job_store()?;
    let JobStatus { summary, name, whole_price, .. } = store.status(&id)?;
    let error = portal.key.as_ref().and_then(|key| key.operations.job_error(&summary.job));
    let results = store.results(&id)?.into_iter().take(MAX_SHOWN).collect();
    let mut names = summary.output.iter().flat_map(|folder| iono_jobs::output_files(folder));
    let files = names.by_ref().take(MAX_SHOWN).map(|name| name.to_string_lossy().into_owned()).collect();
    let more_files = names.next().is_some();
    drop(names);
    Ok(Json(JobDetails { summary, name, whole_price, error, results, files, more_files }))
}

/// Asks the chain and the providers about a job. This has a route of its own, so that a slow chain or provider does not
/// hold up what the job's files tell.
async fn news(State(portal): State<Arc<Portal>>, Path(id): Path<String>) -> Answered<JobNews> {
    let mut status = portal.machine.job_store()?.status(&id)?;
    let account = portal.machine.terminal_account()?.unwrap_or_default();
    let client = portal.tenant(account).await?;
    // Providers answer only while the certificate that `iono` has saved is valid. So a failure is ignored, and the
    // status keeps what the chain has told.
    drop(status.refresh(&client).await);
    let findings = status.findings(unix_now());
    Ok(Json(JobNews {
        summary: status.summary,
        paid_until: status.paid_until,
        ended: status.ended,
        findings,
    }))
}

async fn log(
    State(portal): State<Arc<Portal>>,
    Path((id, task)): Path<(String, u32)>,
) -> Result<Response, HandlerError> {
    let store = portal.machine.job_store()?;
    Ok(job_files::log(&store, &id, task).await?)
}

async fn output(
    State(portal): State<Arc<Portal>>,
    Path((id, name)): Path<(String, PathBuf)>,
) -> Result<Response, HandlerError> {
    let folder = portal.machine.job_store()?.summary(&id)?.output;
    Ok(job_files::output(&id, folder.as_deref(), &name).await?)
}
