//! `iono jobs`. Its modules have `iono run` and `iono template`.

#[cfg(feature = "storage")]
mod buckets;
mod find;
mod follow;
mod image;
mod progress;
pub(super) mod run;
mod stdin;
pub(super) mod template;
mod view;

use iono_client::{Error, ErrorKind, Result};
use iono_jobs::{JobState, RunMode};
use iono_time::unix_now;

use self::follow::follow;
use self::progress::JobProgress;
use crate::args::job::{JobId, Jobs, JobsCommand};
use crate::context::Context;
use crate::output::{Report, write_bytes};

pub(crate) async fn run(context: &Context, args: Jobs) -> Result<Report> {
    let store = context.home.jobs();
    let command = args.command.unwrap_or(JobsCommand::List { local: false });
    let only_reads =
        matches!(command, JobsCommand::List { .. } | JobsCommand::Show(_) | JobsCommand::Logs { .. });
    if context.global.dry_run && !only_reads {
        return Err(Error::new(ErrorKind::Usage, "a job that exists has no dry run")
            .hint("`iono jobs show` has its leases"));
    }
    match command {
        JobsCommand::List { local: true } => Ok(view::list(&find::saved(context))),
        JobsCommand::List { local: false } => Ok(view::list(&find::all(context).await)),
        JobsCommand::Logs { id, task } => logs(context, &id.job, task).await,
        JobsCommand::Show(JobId { job }) => show(context, &job).await,
        JobsCommand::Stop(JobId { job }) => stop(context, &job).await,
        JobsCommand::Cancel(JobId { job }) => {
            let job = store.take_over(&find::id(context, &job).await?).await?;
            let was_detached = job.summary().state == JobState::Detached;
            job.cancel(context.client().await?).await?;
            if was_detached {
                context.output.note("what was not fetched is deleted; `iono jobs stop` fetches it first");
            }
            Ok(view::report(&job.status()))
        }
        JobsCommand::Remove(JobId { job }) => {
            let job = store.open(&job).await?;
            job.remove()?;
            Ok(Report::new(&job.status(), format!("job {} is removed", job.id())))
        }
        JobsCommand::Resume { id, budget } => resume(context, &id.job, RunMode::Finish, budget).await,
        JobsCommand::Fetch(id) => resume(context, &id.job, RunMode::Fetch, None).await,
    }
}

async fn show(context: &Context, id: &str) -> Result<Report> {
    let status = find::status(context, id).await?;
    let findings = status.findings(unix_now());
    findings.iter().for_each(|finding| context.output.warn(&finding.to_string()));
    let mut report = view::report(&status);
    report.json["findings"] = serde_json::json!(findings);
    Ok(report)
}

async fn resume(context: &Context, id: &str, mode: RunMode, budget: Option<String>) -> Result<Report> {
    let job = context.home.jobs().open(&find::id(context, id).await?).await?;
    // A running task that another computer has started cannot start again here, so it is only followed and fetched.
    let mode = if job.status().can_only_be_followed() { RunMode::Fetch } else { mode };
    let progress = JobProgress::new(&context.output, job.spec());
    let client = progress.client(context).await?;
    follow(context, &client, &job, progress.options(mode, None, budget)).await
}

async fn stop(context: &Context, id: &str) -> Result<Report> {
    let job = context.home.jobs().take_over(&find::id(context, id).await?).await?;
    // `take_over` has stopped any process that followed the job, and that process has stopped the job. Only a job with
    // open leases and no process, a detached one, is left to stop here.
    if job.summary().state != JobState::Detached {
        return Ok(view::report(&job.status()));
    }
    job.request_stop()?;
    let progress = JobProgress::new(&context.output, job.spec());
    let client = progress.client(context).await?;
    follow(context, &client, &job, progress.options(RunMode::Fetch, None, None)).await
}

async fn logs(context: &Context, id_or_name: &str, task: u32) -> Result<Report> {
    let job = find::id(context, id_or_name).await?;
    let log = Box::pin(context.home.jobs().log(&job, task, context.client())).await?;
    context.output.end_progress();
    if context.output.json {
        let document = serde_json::json!({ "job": job, "task": task, "log": String::from_utf8_lossy(&log) });
        return Ok(Report::new(&document, ""));
    }
    write_bytes(&log)?;
    Ok(Report::streamed(0))
}
