//! `iono jobs`. Its modules have `iono run` and `iono template`.

#[cfg(feature = "storage")]
mod buckets;
mod follow;
mod progress;
pub(super) mod run;
pub(super) mod template;
mod view;

use iono_client::{Error, ErrorKind, Result};
use iono_jobs::RunMode;

use self::follow::follow;
use self::progress::JobProgress;
use crate::args::job::{JobId, Jobs, JobsCommand};
use crate::context::Context;
use crate::output::Report;

pub(crate) async fn run(context: &Context, args: Jobs) -> Result<Report> {
    let store = context.home.jobs();
    let command = args.command.unwrap_or(JobsCommand::List);
    let only_reads = matches!(command, JobsCommand::List | JobsCommand::Show(_));
    if context.global.dry_run && !only_reads {
        return Err(Error::new(ErrorKind::Usage, "a job that exists has no dry run")
            .hint("`iono jobs show` has its leases"));
    }
    match command {
        JobsCommand::List => Ok(list(context)),
        JobsCommand::Show(JobId { job }) => Ok(view::report(&store.summary(&job)?)),
        JobsCommand::Cancel(JobId { job }) => {
            let job = store.take_over(&job).await?;
            job.cancel(context.client().await?).await?;
            Ok(view::report(&job.summary()))
        }
        JobsCommand::Remove(JobId { job }) => {
            let job = store.open(&job).await?;
            job.remove()?;
            Ok(Report::new(&job.summary(), format!("job {} is removed", job.id())))
        }
        JobsCommand::Resume { id, budget } => resume(context, &id.job, RunMode::Finish, budget).await,
        JobsCommand::Fetch(id) => resume(context, &id.job, RunMode::Fetch, None).await,
    }
}

async fn resume(context: &Context, id: &str, mode: RunMode, budget: Option<String>) -> Result<Report> {
    let job = context.home.jobs().open(id).await?;
    let progress = JobProgress::new(&context.output, job.spec());
    let client = progress.client(context).await?;
    follow(context, &client, &job, progress.options(mode, None, budget)).await
}

/// A job that cannot be read gets a warning, and does not hide the others.
fn list(context: &Context) -> Report {
    let mut jobs = Vec::new();
    for job in context.home.jobs().list() {
        match job {
            Ok(summary) => jobs.push(summary),
            Err(failure) => context.output.warn(&failure.message),
        }
    }
    view::list(&jobs)
}
