//! `iono jobs`, and the report of a job.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use iono_client::{Client, Error, ErrorKind, Result, time};
use iono_jobs::{Job, JobState, RunMode, RunOptions, Summary};

use super::deploy::{INTERRUPTED_STATUS, wait_for_signal};
use super::job_progress::JobProgress;
use crate::args::job::{JobId, Jobs, JobsCommand};
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

/// Most failed tasks that the text names.
const MAX_SHOWN: usize = 10;

pub(crate) async fn run(context: &Context, args: Jobs) -> Result<Report> {
    let (store, command) = (context.home.jobs(), args.command.unwrap_or(JobsCommand::List));
    if context.global.dry_run && !matches!(command, JobsCommand::List | JobsCommand::Show(_)) {
        return Err(Error::new(ErrorKind::Usage, "a job that exists has no dry run")
            .hint("`iono jobs show` has its leases"));
    }
    let (id, mode, budget) = match command {
        JobsCommand::List => return Ok(list(context)),
        JobsCommand::Show(JobId { job }) => {
            return store.summary(&job).map(|job| Report::new(&job, describe(&job)));
        }
        JobsCommand::Cancel(JobId { job }) => {
            let job = store.take_over(&job).await?;
            job.cancel(context.client().await?).await?;
            return Ok(Report::new(&job.summary(), describe(&job.summary())));
        }
        JobsCommand::Remove(JobId { job }) => {
            let job = store.open(&job).await?;
            return job
                .remove()
                .map(|()| Report::new(&job.summary(), format!("job {} is removed", job.id())));
        }
        JobsCommand::Resume { id, budget } => (id, RunMode::Finish, budget),
        JobsCommand::Fetch(id) => (id, RunMode::Fetch, None),
    };
    let job = store.open(&id.job).await?;
    let progress = JobProgress::new(&context.output, job.spec());
    follow(&progress.client(context).await?, &job, progress.options(mode, None, budget), context).await
}

/// Runs a job until it ends or a signal comes; a second signal leaves its leases open. The text goes to stderr, since
/// stdout is the command's.
pub(super) async fn follow(
    client: &Client,
    job: &Job,
    options: RunOptions,
    context: &Context,
) -> Result<Report> {
    #[cfg(feature = "storage")]
    let options = RunOptions { buckets: super::job_buckets::of(context, job).await?, ..options };
    let (mode, is_interrupted, output) = (options.mode, AtomicBool::new(false), &context.output);
    let interrupt = async {
        wait_for_signal().await;
        is_interrupted.store(true, Relaxed);
        output.note(if mode == RunMode::Fetch {
            "interrupted: the job goes on"
        } else {
            "interrupted: fetching what is there, and closing the leases"
        });
    };
    let second_interrupt = async {
        wait_for_signal().await;
        // timeout(1) sends its signal twice.
        tokio::time::sleep(Duration::from_secs(1)).await;
        wait_for_signal().await;
        output.warn("interrupted again: leases that are not closed are billed on");
    };
    let ran = tokio::select! {
        ran = job.run(client, options, interrupt) => ran,
        () = second_interrupt => Ok(()),
    };
    output.end_progress();
    let summary = job.summary();
    if !summary.leases.is_empty() && (!output.json || ran.is_err()) {
        output.note(&describe(&summary));
    }
    ran?;
    let status = match (summary.state, summary.failed.first()) {
        _ if is_interrupted.load(Relaxed) => INTERRUPTED_STATUS,
        (JobState::Done, _) => 0,
        (JobState::Detached, _) if mode == RunMode::Detach => return Ok(Report::new(&summary, &summary.job)),
        (JobState::Stopped, _) if mode == RunMode::Fetch => 0,
        (JobState::Stopped, _) => INTERRUPTED_STATUS,
        _ if summary.is_array => 1,
        (_, failed) => {
            failed.and_then(|result| result.exit_code).filter(|code| *code != 0).unwrap_or(crate::OWN_FAILURE)
        }
    };
    Ok(Report { status, ..Report::new(&summary, "") })
}

fn list(context: &Context) -> Report {
    let jobs = context.home.jobs().list().into_iter();
    let jobs: Vec<_> =
        jobs.filter_map(|job| job.inspect_err(|error| context.output.warn(&error.message)).ok()).collect();
    let rows = jobs.iter().map(|job| {
        let (started, tasks) =
            (time::format_timestamp(job.created * 1_000), format!("{}/{}", job.done, job.tasks));
        vec![job.job.clone(), job.state.to_string(), tasks, job.cost.to_string(), started, job.image.clone()]
    });
    Report::new(&jobs, table(&["JOB", "STATE", "TASKS", "COST", "STARTED", "IMAGE"], rows))
}

fn describe(job: &Summary) -> String {
    let numbers =
        |tasks: &[u32]| tasks.iter().take(MAX_SHOWN).map(u32::to_string).collect::<Vec<_>>().join(", ");
    let mut pairs = vec![("job", format!("{} is {}", job.job, job.state))];
    if job.is_array {
        pairs.push(("tasks", format!("{} of {} done, {} failed", job.done, job.tasks, job.failed.len())));
    }
    pairs.extend(job.failed.iter().take(MAX_SHOWN).map(|result| ("failed", result.to_string())));
    pairs.extend(job.result_task.map(|task| ("result", format!("in the outputs of task {task}"))));
    pairs.extend((job.verified > 0).then(|| ("verified", format!("{} tasks", job.verified))));
    for (name, tasks) in [("differing", &job.differing), ("unverified", &job.unverified)] {
        pairs.extend(
            (!tasks.is_empty()).then(|| (name, format!("{} tasks: {}", tasks.len(), numbers(tasks)))),
        );
    }
    let folder = job.output.as_ref().map(|folder| folder.display().to_string());
    pairs.extend(job.bucket.clone().or(folder).map(|place| ("outputs", place)));
    let open: Vec<_> = job.leases.iter().filter(|lease| lease.is_open).collect();
    pairs.extend(open.iter().filter_map(|open| Some(("lease", open.lease?.to_string()))));
    pairs.push(("cost", format!("{}{} with fees", if open.is_empty() { "" } else { "at most " }, job.cost)));
    pairs.extend(match job.state {
        JobState::Detached => Some(("next", format!("iono jobs fetch {}", job.job))),
        JobState::Stopped => Some(("next", format!("iono jobs resume {}", job.job))),
        _ => None,
    });
    format_pairs(&pairs)
}
