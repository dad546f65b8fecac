//! Runs a job in this process until it ends or is interrupted, prints its summary, and chooses the exit status.
//! `iono run` ends here, and so do `iono jobs resume`, `fetch` and `stop`.
//!
//! The `RunMode` says how far the run goes: `Finish` runs all tasks, `Detach` returns once the command has started, and
//! `Fetch` only waits for the tasks that already run and gets their outputs. A job is "detached" if it has open leases
//! and no process, and "stopped" if it has no leases and some tasks have not run. An array is a job with many tasks.

use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use iono_client::{Client, Result};
use iono_jobs::{Job, JobState, JobStatus, RunMode, RunOptions, Summary};
use tokio::signal::unix::{SignalKind, signal};

use super::progress::STDOUT_CLOSED;
use super::view::describe;
use crate::OWN_FAILURE;
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::{Output, Report};

/// Signals within this time count as one, because timeout(1) sends its signal twice.
const SAME_SIGNAL_TIME: Duration = Duration::from_secs(1);
/// Exit status of an array in which tasks have failed.
const FAILED_ARRAY_STATUS: u8 = 1;
/// Exit status of a program that SIGPIPE has ended.
const CLOSED_STDOUT_STATUS: u8 = 141;
/// The number of the only task of a job that is no array.
const ONLY_TASK: u32 = 0;

/// Why a run was told to stop.
#[derive(Clone, Copy)]
enum Interruption {
    Signal,
    ClosedStdout,
}

/// Runs a job and shows its progress. A first signal ends the job in order; a second one leaves its leases open. The
/// summary goes to stderr, since stdout belongs to the job's command.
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

    let interruption = OnceLock::new();
    // The job reads the chain before it first looks at the request, and a signal in that time must not be lost.
    let first_signal = wait_for_signal();
    let stop_request = wait_for_stop_request(first_signal, output, mode, &interruption);
    let outcome = tokio::select! {
        // The shutdown is polled first, or `stop_request` would take the same SIGTERM as a request to stop the job.
        biased;
        Some(()) = wait_for_shutdown(job, &interruption) => {
            output.note("terminated: the unattended job goes on");
            Ok(())
        }
        outcome = job.run(client, options, stop_request) => outcome,
        () = wait_for_second_signal(output) => Ok(()),
    };
    output.end_progress();

    let status = job.status();
    let has_run_failed = outcome.is_err();
    let is_printed_as_json = output.json && !has_run_failed;
    if !status.summary.leases.is_empty() && !is_printed_as_json {
        output.note(&describe(&status));
    }
    if should_suggest_resuming(job, &status) {
        suggest_resuming(output, job, &status.summary, has_run_failed);
    }
    outcome?;
    Ok(report(&status, mode, interruption.get().copied()))
}

/// Returns at the first signal, or when the reader of stdout has gone, and records which in `interruption`.
async fn wait_for_stop_request(
    first_signal: impl Future<Output = ()>,
    output: &Output,
    mode: RunMode,
    interruption: &OnceLock<Interruption>,
) {
    let cause = tokio::select! {
        () = first_signal => Interruption::Signal,
        // A fetch never stops a command, and its outputs are wanted whoever reads the log.
        () = STDOUT_CLOSED.notified(), if mode != RunMode::Fetch => Interruption::ClosedStdout,
    };
    output.note(match interruption.get_or_init(|| cause) {
        Interruption::Signal if mode == RunMode::Fetch => "interrupted: the job goes on",
        Interruption::Signal => "interrupted: stopping the command, and then fetching its outputs",
        Interruption::ClosedStdout => "stdout is closed: stopping the command, and then fetching its outputs",
    });
}

/// Returns at the second signal, with which the user gives up waiting for the job to stop.
async fn wait_for_second_signal(output: &Output) {
    wait_for_signal().await;
    tokio::time::sleep(SAME_SIGNAL_TIME).await;
    wait_for_signal().await;
    output.warn("interrupted again: leases that are not closed are billed on");
}

/// Waits for SIGTERM, which a computer sends when it shuts down. An unattended job is meant to outlive that.
///
/// Returns `Some` if this process should exit and leave the job running. Returns `None` if the job needs this process,
/// or if it has been told to stop already.
async fn wait_for_shutdown(job: &Job, interruption: &OnceLock<Interruption>) -> Option<()> {
    let mut sigterm = signal(SignalKind::terminate()).ok()?;
    sigterm.recv().await?;
    if !job.can_be_left() {
        return None;
    }
    interruption.set(Interruption::Signal).ok()
}

/// Whether to tell the user of `iono jobs resume`. That is done for a job that has stopped, or that has failed and has
/// the option `--checkpoint`.
fn should_suggest_resuming(job: &Job, status: &JobStatus) -> bool {
    let has_rented = !status.summary.leases.is_empty();
    if !has_rented || job.spec().is_interactive || status.is_from_elsewhere {
        return false;
    }
    match status.summary.state {
        JobState::Stopped => true,
        JobState::Failed => job.settings().checkpoint.is_some(),
        _ => false,
    }
}

/// Prints the command that resumes the job, and where the job would continue.
fn suggest_resuming(output: &Output, job: &Job, summary: &Summary, has_run_failed: bool) {
    let uses_checkpoints = job.settings().checkpoint.is_some();
    let has_failed = summary.state == JobState::Failed || has_run_failed;
    if has_failed && uses_checkpoints && !summary.is_array {
        output.note("to change its size or folder, start a new job with the same --checkpoint folder");
    }
    let saved_checkpoint = job.checkpoint_of(ONLY_TASK);
    let effect = effect_of_resuming(summary.is_array, uses_checkpoints, saved_checkpoint.as_deref());
    output.note(&format!("`iono jobs resume {}` {effect}", summary.job));
}

fn effect_of_resuming(is_array: bool, uses_checkpoints: bool, saved_checkpoint: Option<&Path>) -> String {
    if is_array && uses_checkpoints {
        return "continues each unfinished task from its checkpoint, if it has one".to_owned();
    }
    if is_array {
        return "starts each unfinished task from the beginning".to_owned();
    }
    if let Some(folder) = saved_checkpoint {
        return format!("continues from the checkpoint in {}", folder.display());
    }
    if uses_checkpoints {
        return "starts from the beginning, since no checkpoint is saved yet".to_owned();
    }
    "starts from the beginning, and keeps the old outputs; a job with --checkpoint DIR continues".to_owned()
}

/// The result of a run that has ended without an error.
fn report(status: &JobStatus, mode: RunMode, interruption: Option<Interruption>) -> Report {
    let summary = &status.summary;
    let exit_with = |code: u8| Report { status: code, ..Report::new(status, "") };
    match interruption {
        Some(Interruption::Signal) => return exit_with(INTERRUPTED_STATUS),
        Some(Interruption::ClosedStdout) if summary.state == JobState::Stopped => {
            return exit_with(CLOSED_STDOUT_STATUS);
        }
        _ => {}
    }
    if summary.state == JobState::Detached && mode == RunMode::Detach {
        // A script reads the job's id from stdout.
        return Report::new(status, &summary.job);
    }
    exit_with(exit_status(summary, mode))
}

/// The exit status for the state in which a job has ended. A single command that has failed passes on its own code.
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
