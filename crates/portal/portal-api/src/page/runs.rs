//! The jobs of `iono run`, which the page only reads.

use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::routing::get;
use axum::{Json, Router};
use iono_jobs::{Summary, TaskResult, UnfetchedEnd};
use schemars::JsonSchema;
use serde::Serialize;

use super::portal::Portal;
use crate::job_files;
use crate::refusal::{Answered, Refusal};

/// Most results and most files of an answer.
const MAX_SHOWN: usize = 1_000;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/runs", get(list))
        .route("/api/runs/{job}", get(show))
        .route("/api/runs/{job}/news", get(news))
        .route("/api/runs/{job}/logs/{task}", get(log))
        .route("/api/runs/{job}/outputs/{*name}", get(output))
}

/// A job with its first tasks and outputs.
#[derive(Serialize, JsonSchema)]
pub(super) struct JobDetails {
    summary: Summary,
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
}

async fn list(State(portal): State<Arc<Portal>>) -> Answered<Vec<Summary>> {
    Ok(Json(portal.machine.job_store()?.list().into_iter().flatten().collect()))
}

async fn show(State(portal): State<Arc<Portal>>, Path(id): Path<String>) -> Answered<JobDetails> {
    let store = portal.machine.job_store()?;
    let summary = store.summary(&id)?;
    let results = store.results(&id)?.into_iter().take(MAX_SHOWN).collect();
    let mut names = summary.output.iter().flat_map(|folder| iono_jobs::output_files(folder));
    let files = names.by_ref().take(MAX_SHOWN).map(|name| name.to_string_lossy().into_owned()).collect();
    let more_files = names.next().is_some();
    drop(names);
    Ok(Json(JobDetails { summary, results, files, more_files }))
}

/// This has a route of its own, so that a slow chain or provider does not hold up what the job's files tell.
async fn news(State(portal): State<Arc<Portal>>, Path(id): Path<String>) -> Answered<JobNews> {
    let mut status = portal.machine.job_store()?.status(&id)?;
    let account = portal.machine.terminal_account()?.unwrap_or_default();
    let client = portal.reader(account).await?;
    // Providers answer only while the certificate that `iono` has saved is valid. What the chain has told stays.
    drop(Box::pin(status.refresh(&client)).await);
    Ok(Json(JobNews { summary: status.summary, paid_until: status.paid_until, ended: status.ended }))
}

async fn log(
    State(portal): State<Arc<Portal>>,
    Path((id, task)): Path<(String, u32)>,
) -> Result<Response, Refusal> {
    let store = portal.machine.job_store()?;
    Ok(job_files::log(&store, &id, task).await?)
}

async fn output(
    State(portal): State<Arc<Portal>>,
    Path((id, name)): Path<(String, PathBuf)>,
) -> Result<Response, Refusal> {
    let folder = portal.machine.job_store()?.summary(&id)?.output;
    Ok(job_files::output(&id, folder.as_deref(), &name).await?)
}
