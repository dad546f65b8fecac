//! Runs a job until it ends or a signal comes, and chooses the exit status.

use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use iono_client::{Client, Result};
use iono_jobs::{Job, JobState, RunMode, RunOptions, Summary};
use tokio::signal::unix::{SignalKind, signal};

use super::progress::STDOUT_CLOSED;
use super::view::describe;
use crate::OWN_FAILURE;
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::Report;

/// Signals within this time count as one, because timeout(1) sends its signal twice.
const SAME_SIGNAL_TIME: Duration = Duration::from_secs(1);
/// Exit status of an array in which tasks have failed.
const FAILED_ARRAY_STATUS: u8 = 1;
/// Exit status of a program that SIGPIPE has ended.
const CLOSED_STDOUT_STATUS: u8 = 141;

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

    // The first signal, or the end of whoever reads stdout, tells the job to stop in order.
    let interruption = OnceLock::new();
    let interrupt = async {
        let first = tokio::select! {
            () = wait_for_signal() => Interruption::Signal,
            // A fetch never stops a command, and its outputs are wanted whoever reads the log.
            () = STDOUT_CLOSED.notified(), if mode != RunMode::Fetch => Interruption::ClosedStdout,
        };
        output.note(match interruption.get_or_init(|| first) {
            Interruption::Signal if mode == RunMode::Fetch => "interrupted: the job goes on",
            Interruption::Signal => "interrupted: stopping the command, and then fetching its outputs",
            Interruption::ClosedStdout => {
                "stdout is closed: stopping the command, and then fetching its outputs"
            }
        });
    };

    // A second signal gives up waiting for that.
    let second_interrupt = async {
        wait_for_signal().await;
        tokio::time::sleep(SAME_SIGNAL_TIME).await;
        wait_for_signal().await;
        output.warn("interrupted again: leases that are not closed are billed on");
    };

    // A computer that shuts down sends SIGTERM, and an unattended job is meant to outlive that. So this process leaves
    // such a job running. The branch is polled first below, before `interrupt` can take the signal for a stop.
    let shutdown = async {
        signal(SignalKind::terminate()).ok()?.recv().await?;
        if !job.can_be_left() {
            return None;
        }
        interruption.set(Interruption::Signal).ok()
    };

    let ran = tokio::select! {
        biased;
        Some(()) = shutdown => {
            output.note("terminated: the unattended job goes on");
            Ok(())
        }
        ran = job.run(client, options, interrupt) => ran,
        () = second_interrupt => Ok(()),
    };
    output.end_progress();

    // Print the summary, and say how the job can be continued.
    let status = job.status();
    let summary = &status.summary;
    let is_printed_as_json = output.json && ran.is_ok();
    if !summary.leases.is_empty() && !is_printed_as_json {
        output.note(&describe(&status));
    }
    let has_checkpoint = job.settings().checkpoint.is_some();
    let is_resumable =
        summary.state == JobState::Stopped || (summary.state == JobState::Failed && has_checkpoint);
    if is_resumable && !summary.leases.is_empty() && !job.spec().is_interactive && !status.is_from_elsewhere {
        if has_checkpoint && !summary.is_array && (summary.state == JobState::Failed || ran.is_err()) {
            output.note("to change its size or folder, start a new job with the same --checkpoint folder");
        }
        let effect = effect_of_resuming(summary.is_array, has_checkpoint, job.checkpoint_of(0).as_deref());
        output.note(&format!("`iono jobs resume {}` {effect}", summary.job));
    }

    // Choose the exit status.
    ran?;
    match interruption.get() {
        Some(Interruption::Signal) => {
            return Ok(Report { status: INTERRUPTED_STATUS, ..Report::new(&status, "") });
        }
        Some(Interruption::ClosedStdout) if summary.state == JobState::Stopped => {
            return Ok(Report { status: CLOSED_STDOUT_STATUS, ..Report::new(&status, "") });
        }
        _ => {}
    }
    if summary.state == JobState::Detached && mode == RunMode::Detach {
        // A script reads the job's id from stdout.
        return Ok(Report::new(&status, &summary.job));
    }
    Ok(Report { status: exit_status(summary, mode), ..Report::new(&status, "") })
}

fn effect_of_resuming(is_array: bool, has_checkpoint: bool, saved: Option<&Path>) -> String {
    let effect = match saved {
        _ if is_array && has_checkpoint => {
            "continues each unfinished task from its checkpoint, if it has one"
        }
        _ if is_array => "starts each unfinished task from the beginning",
        Some(folder) => return format!("continues from the checkpoint in {}", folder.display()),
        None if has_checkpoint => "starts from the beginning, since no checkpoint is saved yet",
        None => "starts from the beginning, and keeps the old outputs; a job with --checkpoint DIR continues",
    };
    effect.to_owned()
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
