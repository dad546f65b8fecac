//! Decides which tasks still have to run, and what follows from each result: a retry, a check, or the join.
//!
//! A *check* repeats a finished task at another provider, to compare the results. The *join* is an array's last task,
//! which gets the outputs of all others. If an array's first tasks all fail with the same exit code, as after a typo,
//! the waiting tasks are *held* back, so that nothing more is paid for them.

use std::collections::HashMap;

use iono_primitives::ProviderId;

use crate::common_failure::CommonFailure;
use crate::description::Description;
use crate::event::JobEvent;
use crate::journal::{Attempt, State, TaskResult};
use crate::options::RunMode;
use crate::queue::{Item, Queue};
use crate::task_range::JOIN_TASK;

/// How often a task with a checkpoint moves to a new lease in one run, beyond its retries.
const MOVES_WITH_CHECKPOINT: u32 = 2;

/// A task with a checkpoint is safe to repeat, so it goes on if its lease has failed and not its command.
fn retries_after(job: &Description, result: &TaskResult) -> u32 {
    let can_move = job.settings.checkpoint.is_some() && result.exit_code.is_none() && !job.spec.is_spread;
    job.spec.retries.saturating_add(if can_move { MOVES_WITH_CHECKPOINT } else { 0 })
}

/// What the result of an attempt means to the tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AttemptDecision {
    /// The task has succeeded, or its check agrees.
    Good,
    /// A check has another result than the task had.
    Differs {
        first_provider: ProviderId,
    },
    Failed {
        retry: Retry,
    },
}

/// Whether a task that has failed gets another attempt in this run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Retry {
    Queued,
    /// The task gets another attempt if any task has another result than the failure that all have had so far.
    Held,
    Never,
}

#[derive(Default)]
pub(crate) struct Tasks {
    pub(crate) queue: Queue,
    /// While the tasks fail alike, those that would otherwise be in the queue.
    held: Option<Queue>,
    /// False in a run that only fetches what runs already.
    may_start: bool,
    /// The provider of each attempt that has failed in this run.
    failed_attempts: HashMap<Item, Vec<ProviderId>>,
    has_ended_early: bool,
    /// Whether the job has a join that is neither done, nor running, nor queued.
    is_join_pending: bool,
    succeeded: usize,
    /// The number of tasks that get no more attempts in this run.
    failed: usize,
    total: usize,
}

impl Tasks {
    /// Queues the tasks that have not succeeded and the checks that are missing, unless they run.
    pub(crate) fn remaining(job: &Description, state: &State, mode: RunMode) -> Self {
        let all = job.spec.tasks();
        let running: Vec<u32> = state.running.values().map(|attempt| attempt.task).collect();
        let mut tasks = Self { total: all.len(), may_start: mode != RunMode::Fetch, ..Self::default() };
        for task in all {
            let success = state.results.get(&task).filter(|result| result.is_success());
            if let Some(result) = success {
                tasks.count_success(result);
            }
            if !tasks.may_start || running.contains(&task) {
                continue;
            }
            if task == JOIN_TASK {
                tasks.is_join_pending = success.is_none();
                continue;
            }
            let lacks_check = job.verified_tasks.contains(&task) && !state.checks.contains_key(&task);
            match success {
                None => tasks.queue.push(Item::task(task), Vec::new()),
                Some(result) if lacks_check => {
                    tasks.queue.push(Item::check(task), vec![result.provider_id()])
                }
                Some(_) => {}
            }
        }
        // The nodes of a spread job start together or not at all.
        if job.spec.is_spread && !tasks.queue.is_empty() {
            tasks.queue = Queue::default();
            tasks.has_ended_early = !running.is_empty();
            if running.is_empty() {
                for rank in 0..job.spec.nodes {
                    tasks.queue.push(Item::task(rank), Vec::new());
                }
            }
        }
        tasks
    }

    /// Whether the other tasks are of no use: one has the output that ends the job, or a spread job has lost a node.
    pub(crate) fn has_ended_early(&self) -> bool {
        self.has_ended_early
    }

    /// Queues the join if all other tasks have succeeded, and no check waits or differs. Returns whether it did. Call
    /// it only while no task runs.
    pub(crate) fn queue_join_if_due(&mut self, state: &State) -> bool {
        let is_last = self.queue.is_empty() && self.succeeded + 1 == self.total;
        let is_due = self.is_join_pending && is_last && state.all_checks_agree();
        if is_due {
            self.queue.push(Item::task(JOIN_TASK), Vec::new());
            self.is_join_pending = false;
        }
        is_due
    }

    /// Queues what follows from an attempt, whose result is in `state` already.
    pub(crate) fn finish(
        &mut self,
        job: &Description,
        state: &State,
        attempt: Attempt,
        result: &TaskResult,
    ) -> AttemptDecision {
        let Attempt { task, is_check, .. } = attempt;
        let may_retry_now = self.hold_or_release(job, state, result);
        // For a check this is the result that it repeats, and otherwise `result` itself.
        let first = state.results.get(&task).cloned().unwrap_or_default();
        if is_check && result.exit_code.is_some() {
            if result.agrees_with(&first) {
                return AttemptDecision::Good;
            }
            return AttemptDecision::Differs { first_provider: first.provider_id() };
        }
        if result.is_success() {
            self.count_success(result);
            if self.may_start && job.verified_tasks.contains(&task) {
                self.queue.push(Item::check(task), vec![result.provider_id()]);
            }
            return AttemptDecision::Good;
        }

        // The attempt has failed. If retries are left, the next one avoids the providers that have had this task.
        let item = Item { task, is_check };
        let failed_at = self.failed_attempts.entry(item).or_default();
        failed_at.push(result.provider_id());
        let is_retried = self.may_start && failed_at.len() <= retries_after(job, result) as usize;
        let mut retry = if is_retried { Retry::Queued } else { Retry::Never };
        if is_retried {
            let mut avoided = failed_at.clone();
            avoided.push(first.provider_id());
            match &mut self.held {
                Some(held) if !may_retry_now => {
                    held.push(item, avoided);
                    retry = Retry::Held;
                }
                _ => self.queue.push(item, avoided),
            }
        } else if !is_check {
            self.failed += 1;
        }
        if job.spec.is_spread {
            self.has_ended_early = true;
        }
        AttemptDecision::Failed { retry }
    }

    /// Holds back the waiting tasks while all results are the same failure. Tasks that run go on, and any other result
    /// releases the rest. Returns whether the task of this result may be retried now.
    fn hold_or_release(&mut self, job: &Description, state: &State, result: &TaskResult) -> bool {
        let Some(failure) = CommonFailure::find(job, state) else {
            self.queue.append(self.held.take().unwrap_or_default());
            return true;
        };
        if self.held.is_some() {
            return result.exit_code.is_none();
        }
        self.held = Some(std::mem::take(&mut self.queue));
        // One retry elsewhere shows whether the command is at fault or the provider.
        failure.is_at_one_provider
    }

    /// The failures of the tasks whose retries are held back.
    pub(crate) fn held_failures<'a>(&self, state: &'a State) -> Vec<&'a TaskResult> {
        let held = self.held.iter().flat_map(Queue::items).filter(|item| !item.is_check);
        held.filter_map(|item| state.results.get(&item.task)).collect()
    }

    /// Why tasks are held back, if any are.
    pub(crate) fn reason_for_holding(&self, job: &Description, state: &State) -> Option<JobEvent> {
        self.held.as_ref().filter(|held| !held.is_empty())?;
        let CommonFailure { tasks, exit_code, .. } = CommonFailure::find(job, state)?;
        Some(JobEvent::FailedAlike { tasks, exit_code })
    }

    pub(crate) fn progress(&self, leases: usize) -> JobEvent {
        JobEvent::Progress { done: self.succeeded, failed: self.failed, total: self.total, leases }
    }

    fn count_success(&mut self, result: &TaskResult) {
        self.succeeded += 1;
        if result.has_result {
            self.has_ended_early = true;
        }
    }
}

#[cfg(test)]
mod tests;
