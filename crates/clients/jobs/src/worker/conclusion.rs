//! Concludes an attempt at a task that is no longer followed. It finds out how the task has ended, fetches its outputs
//! and its checkpoint, and returns the [`Outcome`] that tells the scheduler what becomes of the lease.

use iono_client::{Error, ErrorKind, Result};

use super::{Followed, Worker};
use crate::causes::Ending;
use crate::checkpoint_transfer::{Saver, has_recent_copy};
use crate::context::Context;
use crate::event::JobEvent;
use crate::journal::{Attempt, TaskResult};
use crate::node::Interruption;
use crate::outcome::{FetchFailure, Outcome};
use crate::task_log::TaskLog;
use crate::{ended, outcome, outputs};

/// A task that is over, and whose outputs are not fetched yet.
struct EndedTask {
    result: TaskResult,
    /// The nodes that may have outputs.
    ranks: Vec<u32>,
    has_lease_ended: bool,
}

impl Worker {
    /// Turns the way in which following has ended into an outcome for the lease, and fetches what the task has left.
    pub(super) async fn conclude(
        &mut self,
        context: &Context,
        attempt: Attempt,
        mut log: TaskLog<'_>,
        saver: Option<Saver<'_>>,
        followed: Result<Followed, Interruption>,
        mut result: TaskResult,
    ) -> Result<Outcome> {
        let runs_once = context.spec().runs_once;
        let mut task = match followed {
            Ok(Followed::GivenUp(_)) => {
                return Ok(self.fetch_from_stopped_task(context, attempt, log, saver, result).await);
            }
            Ok(Followed::Detached) => return Ok(Outcome::Detached),
            Ok(Followed::Exited(exit)) => {
                result.exit_code = Some(exit.code);
                result.error = exit.error;
                EndedTask { result, ranks: exit.ranks_with_outputs, has_lease_ended: runs_once }
            }
            Err(Interruption::LeaseEnded) => {
                match self.read_end_from_volumes(context, attempt, &mut log, result).await {
                    Ok(task) => task,
                    Err(error) => return Ok(Outcome::Unfetched(error)),
                }
            }
            // A close would delete the task that the other computer runs.
            Err(Interruption::TakenOver) => {
                let why = format!("another computer has taken lease {} over", self.lease.id());
                return Ok(Outcome::Unfetched(Error::new(ErrorKind::Refused, why)));
            }
            Err(Interruption::DiskFull) => {
                result.error =
                    Some(format!("earlier tasks have filled the disk of lease {}", self.lease.id()));
                return Ok(Outcome::LeaseEnded(result));
            }
            // The image is at fault, so no other lease would do better.
            Err(Interruption::Failed(error)) if error.kind == ErrorKind::Workload => return Err(error),
            Err(Interruption::Failed(error)) => return Ok(self.provider_failed(context, result, error)),
        };

        // Finds out why the task has ended, and fetches its outputs.
        self.ending.code = task.result.exit_code;
        // Only a lease that runs once ends with a container that is killed.
        if runs_once || !task.has_lease_ended {
            self.ending.ask_provider(&self.lease, context.spec().replicas()).await;
        }
        self.ending.explain(context.spec(), &mut task.result);
        Ok(self.fetch_from_ended_task(context, attempt, log, saver, task).await)
    }

    /// Learns from the volumes of an ended lease how its task has ended. If they cannot be read, that is an error for a
    /// job that runs once. For any other job the task counts as unfinished.
    async fn read_end_from_volumes(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: &mut TaskLog<'_>,
        mut result: TaskResult,
    ) -> Result<EndedTask> {
        match ended::ending(context, &self.lease, attempt, log).await {
            Ok(ending) => self.ending = ending,
            Err(error) if context.spec().runs_once => return Err(error),
            Err(_) => self.note_unknown_start(context),
        }
        result.exit_code = self.ending.code;
        if result.exit_code.is_none() {
            result.error = Some(ended::why_unfinished(context, self.lease.id()).await);
        }
        Ok(EndedTask { result, ranks: self.all_ranks(), has_lease_ended: true })
    }

    fn all_ranks(&self) -> Vec<u32> {
        self.nodes.iter().map(|node| node.rank).collect()
    }

    /// Fetches what a single task has written so far, which may be checkpoints. An array wants only whole outputs.
    async fn fetch_from_stopped_task(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: TaskLog<'_>,
        saver: Option<Saver<'_>>,
        mut result: TaskResult,
    ) -> Outcome {
        let spec = context.spec();
        let ranks = if spec.array.is_some() { Vec::new() } else { self.all_ranks() };
        let saved = save_at_end(saver.as_ref(), self.ending).await;
        let fetched =
            outputs::fetch(context, &self.lease, &ranks, attempt, log.stdout_hash, &mut result).await;
        match saved.and(fetched) {
            Err(error) if outcome::keeps_stopped_lease(&error, spec.runs_once) => Outcome::Unfetched(error),
            _ => Outcome::Stopped,
        }
    }

    /// Saves the checkpoint and fetches the outputs of a task that is over.
    async fn fetch_from_ended_task(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: TaskLog<'_>,
        saver: Option<Saver<'_>>,
        task: EndedTask,
    ) -> Outcome {
        let EndedTask { mut result, ranks, has_lease_ended } = task;
        let is_array = context.spec().array.is_some();
        // Of the nodes of a spread job, only the first is expected to write outputs.
        let lacks_outputs = !is_array && attempt.task == 0 && ranks.is_empty();
        if lacks_outputs && let Some(output) = &context.spec().output {
            context.emit(JobEvent::NoOutputs { folder: output.remote.clone() });
        }
        let saved = save_at_end(saver.as_ref(), self.ending).await;
        // A single task's outputs are wanted also after a failure, since they may be checkpoints.
        let fetched = if result.is_success() || !is_array {
            outputs::fetch(context, &self.lease, &ranks, attempt, log.stdout_hash, &mut result).await
        } else {
            Ok(())
        };
        // If the checkpoint has come with the first node's outputs, no older copy may replace it.
        let fetched = match (fetched, saver) {
            (Ok(()), Some(saver)) if ranks.contains(&0) => saver.outputs_arrived(self.ending),
            (fetched, _) => fetched,
        };
        if let Err(error) = saved.and(fetched) {
            match FetchFailure::of(&error, is_array) {
                FetchFailure::TaskFailed => {
                    result.error.get_or_insert(format!("no outputs: {error}"));
                }
                FetchFailure::ProviderFailed => return self.provider_failed(context, result, error),
                FetchFailure::KeepLease => return Outcome::Unfetched(error),
            }
        }
        if has_lease_ended { Outcome::LeaseEnded(result) } else { Outcome::LeaseUsable(result) }
    }

    /// Gives up a provider that does not serve the lease, if the job can afford to lose what is there. Otherwise the
    /// lease stays open.
    pub(super) fn provider_failed(&self, context: &Context, result: TaskResult, error: Error) -> Outcome {
        let has_saved_checkpoint = has_recent_copy(context, result.task);
        if !outcome::may_abandon_lease(context.spec(), context.options.mode, has_saved_checkpoint) {
            return Outcome::Unfetched(error);
        }
        let error = Some(format!("lease {} is given up: {error}", self.lease.id()));
        Outcome::ProviderFailed(TaskResult { exit_code: None, error, ..result })
    }
}

async fn save_at_end(saver: Option<&Saver<'_>>, ending: Ending) -> Result<()> {
    match saver {
        Some(saver) => saver.save_at_end(ending).await,
        None => Ok(()),
    }
}
