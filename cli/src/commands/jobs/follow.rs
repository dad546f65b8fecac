//! Runs a job until it ends or a signal comes, and chooses the exit status.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use iono_client::{Client, Result};
use iono_jobs::{Job, JobState, RunMode, RunOptions, Summary};

use super::view::describe;
use crate::OWN_FAILURE;
use crate::commands::deploy::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::Report;

/// Signals within this time count as one, because timeout(1) sends its signal twice.
const SAME_SIGNAL_TIME: Duration = Duration::from_secs(1);
/// Exit status of an array in which tasks have failed.
const FAILED_ARRAY_STATUS: u8 = 1;

/// A first signal ends the job in order; a second one leaves its leases open. The summary goes to stderr, since stdout
/// belongs to the job's command.
pub(super) async fn follow(
    context: &Context,
    client: &Client,
    job: &Job,
    options: RunOptions,
) -> Result<Report> {
    #[cfg(feature = "storage")]
    let options = RunOptions { buckets: super::buckets::of(context, job).await?, ..options };
    let mode = options.mode;
    let output = &context.output;
    let is_interrupted = AtomicBool::new(false);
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
        tokio::time::sleep(SAME_SIGNAL_TIME).await;
        wait_for_signal().await;
        output.warn("interrupted again: leases that are not closed are billed on");
    };
    let ran = tokio::select! {
        ran = job.run(client, options, interrupt) => ran,
        () = second_interrupt => Ok(()),
    };
    output.end_progress();

    let summary = job.summary();
    let is_printed_as_json = output.json && ran.is_ok();
    if !summary.leases.is_empty() && !is_printed_as_json {
        output.note(&describe(&summary));
    }
    ran?;
    if is_interrupted.load(Relaxed) {
        return Ok(Report { status: INTERRUPTED_STATUS, ..Report::new(&summary, "") });
    }
    if summary.state == JobState::Detached && mode == RunMode::Detach {
        // A script reads the job's id from stdout.
        return Ok(Report::new(&summary, &summary.job));
    }
    Ok(Report { status: exit_status(&summary, mode), ..Report::new(&summary, "") })
}

fn exit_status(summary: &Summary, mode: RunMode) -> u8 {
    match summary.state {
        JobState::Done => 0,
        JobState::Stopped if mode == RunMode::Fetch => 0,
        JobState::Stopped => INTERRUPTED_STATUS,
        _ if summary.is_array => FAILED_ARRAY_STATUS,
        _ => match summary.failed.first().and_then(|task| task.exit_code) {
            // The command has not failed, so something around it has.
            None | Some(0) => OWN_FAILURE,
            Some(code) => code,
        },
    }
}
