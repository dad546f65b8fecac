//! Finds jobs on this computer and, through their leases, on others.

use std::time::Duration;

use futures::future::join_all;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result};
use iono_jobs::{FoundJob, FoundJobs, JobState, JobStatus};

use crate::context::Context;

/// Timeout for connecting to the chain. Saved jobs are shown without a chain, so one that does not answer is not waited
/// for longer.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);

/// The id of the job with this id or name. One of another computer is saved here first.
pub(super) async fn id(context: &Context, id_or_name: &str) -> Result<String> {
    let store = context.home.jobs();
    let saved = store.status(id_or_name);
    if let Some(found) = named_elsewhere(context, id_or_name, &saved).await? {
        return Ok(store.adopt(context.client().await?, found).await?.id().to_owned());
    }
    Ok(saved?.summary.job)
}

/// The present status of one job.
pub(super) async fn status(context: &Context, id_or_name: &str) -> Result<JobStatus> {
    let mut status = context.home.jobs().status(id_or_name);
    if let Some(found) = named_elsewhere(context, id_or_name, &status).await? {
        status = Ok(found.status());
    }
    Ok(refreshed(context, status?).await)
}

/// The jobs in `IONO_HOME`. One that cannot be read gets a warning, and does not hide the others.
pub(super) fn saved(context: &Context) -> Vec<JobStatus> {
    let mut jobs = Vec::new();
    for job in context.home.jobs().statuses() {
        match job {
            Ok(status) => jobs.push(status),
            Err(failure) => context.output.warn(&failure.message),
        }
    }
    jobs
}

/// The present status of all jobs, oldest first.
pub(super) async fn all(context: &Context) -> Vec<JobStatus> {
    let found = elsewhere(context).await;
    let mut jobs = saved(context);
    let Some(found) = found else { return jobs };
    for status in found.jobs.iter().map(FoundJob::status) {
        // What the leases tell replaces a saved copy of the job, unless a process on this computer is running that job.
        match jobs.iter_mut().find(|copy| copy.summary.job == status.summary.job) {
            Some(copy) if copy.summary.state == JobState::Running => {}
            Some(copy) => *copy = status,
            None => jobs.push(status),
        }
    }
    jobs.sort_by_key(|job| job.summary.created);
    join_all(jobs.into_iter().map(|job| refreshed(context, job))).await
}

/// Whether the jobs of other computers have to be searched. The copy of another computer's job may be out of date,
/// unless a process here follows it. And the name of a job that is over may have been taken again elsewhere.
fn needs_search(id_or_name: &str, saved: &Result<JobStatus>) -> bool {
    match saved {
        Ok(job) if job.is_from_elsewhere => job.summary.state != JobState::Running,
        Ok(job) => !job.is_active() && job.name.as_deref() == Some(id_or_name),
        Err(error) => error.kind == ErrorKind::NotFound,
    }
}

/// Looks for a job of another computer with this id or name, if `saved`, the local result, is missing or may be out of
/// date. `None` means that the local result stands.
async fn named_elsewhere(
    context: &Context,
    id_or_name: &str,
    saved: &Result<JobStatus>,
) -> Result<Option<FoundJob>> {
    if !needs_search(id_or_name, saved) {
        return Ok(None);
    }
    let Some(search) = elsewhere(context).await else { return Ok(None) };
    let mut found = search.jobs;
    found.retain(|job| job.status().is_called(id_or_name));
    if found.is_empty() && saved.is_err() && !search.failures.is_empty() {
        let why = format!("job {id_or_name} is not found, but not all of your leases could be asked");
        return Err(Error::new(ErrorKind::NotFound, why).hint("try again when their providers answer"));
    }
    if found.len() > 1 {
        let ids: Vec<String> = found.iter().map(|job| job.status().summary.job).collect();
        return Err(Error::new(
            ErrorKind::Usage,
            format!("the jobs {} have the name {id_or_name}", ids.join(", ")),
        )
        .hint("name one by its id"));
    }
    Ok(found.pop())
}

async fn client(context: &Context) -> Result<&Client> {
    let connected = tokio::time::timeout(CONNECT_TIMEOUT, context.client()).await;
    connected.or_fail(ErrorKind::Rpc, "the chain does not answer")?
}

/// The jobs of other computers. It is `None` if no network is configured, and after a warning if the network cannot be
/// asked.
async fn elsewhere(context: &Context) -> Option<FoundJobs> {
    if context.rpc().is_empty() {
        return None;
    }
    let search = async {
        let folder = std::env::current_dir().or_fail(ErrorKind::Setup, "cannot find the current folder")?;
        context.home.jobs().find_elsewhere(client(context).await?, &folder).await
    };
    match search.await {
        Ok(found) => {
            for failure in &found.failures {
                context.output.warn(&failure.message);
            }
            Some(found)
        }
        Err(error) => {
            context.output.warn(&format!("only what this computer has saved is known: {error}"));
            None
        }
    }
}

async fn refreshed(context: &Context, mut job: JobStatus) -> JobStatus {
    if job.needs_refresh() {
        let refresh = async { job.refresh(client(context).await?).await };
        let refreshed = refresh.await;
        if let Err(error) = refreshed {
            context.output.warn(&format!("the state of job {} may be out of date: {error}", job.summary.job));
        }
    }
    job
}
