//! Which tasks still have to run, and what follows from each result.

use std::collections::HashMap;

use iono_client::Result;

use crate::context::Context;
use crate::event::JobEvent;
use crate::journal::{Attempt, Entry, TaskResult};
use crate::options::RunMode;
use crate::queue::{Item, Queue};
use crate::task_log;
use crate::task_range::JOIN_TASK;

#[derive(Default)]
pub(crate) struct Tasks {
    pub(crate) queue: Queue,
    /// The providers of the failed attempts in this run, by task and whether it is a check.
    failures: HashMap<(u32, bool), Vec<u32>>,
    /// Whether a task has the output that ends the job, or a node of a spread job has failed.
    pub(crate) is_over: bool,
    /// Whether the job has a join that is not done, and has not been queued.
    is_join_due: bool,
    done: usize,
    failed: usize,
    total: usize,
}

impl Tasks {
    /// All that has not succeeded, and does not run.
    pub(crate) fn remaining(context: &Context) -> Self {
        let (state, all) = (context.job.state(), context.spec().tasks());
        let mut tasks = Self { total: all.len(), ..Self::default() };
        let running: Vec<_> = state.running.values().map(|attempt| attempt.task).collect();
        for task in all {
            let success = state.results.get(&task).filter(|result| result.is_success());
            tasks.done += usize::from(success.is_some());
            tasks.is_over |= success.is_some_and(|result| result.has_result);
            let needs_check =
                context.job.description().verified_tasks.contains(&task) && !state.checks.contains_key(&task);
            tasks.is_join_due = task == JOIN_TASK && success.is_none() && !running.contains(&task);
            if context.options.mode != RunMode::Fetch
                && (success.is_none() || needs_check)
                && !running.contains(&task)
                && task != JOIN_TASK
            {
                let first = success.map(|result| result.provider);
                tasks.queue.push(Item { task, is_check: success.is_some() }, Vec::from_iter(first));
            }
        }
        // The nodes of a spread job start together or not at all.
        if context.spec().is_spread && !tasks.queue.is_empty() {
            (tasks.queue, tasks.is_over) = (Queue::default(), !running.is_empty());
            let ranks = (0..context.spec().nodes).filter(|_| running.is_empty());
            ranks.for_each(|task| tasks.queue.push(Item { task, is_check: false }, Vec::new()));
        }
        tasks
    }

    /// Queues the join if all other tasks have succeeded, and no check waits or differs. Call it while none runs.
    pub(crate) fn queue_join(&mut self, context: &Context) -> bool {
        let agrees = || {
            let state = context.job.state();
            state
                .checks
                .iter()
                .all(|(task, check)| state.results.get(task).is_some_and(|first| first.agrees_with(check)))
        };
        let is_next = self.is_join_due && self.queue.is_empty() && self.done + 1 == self.total;
        if !is_next || context.options.mode == RunMode::Fetch || !agrees() {
            return false;
        }
        self.queue.push(Item { task: JOIN_TASK, is_check: false }, Vec::new());
        std::mem::take(&mut self.is_join_due)
    }

    /// The next attempt of a lease, which is in the journal then.
    pub(crate) fn start(
        &mut self,
        context: &Context,
        rental: usize,
        provider: u32,
    ) -> Result<Option<Attempt>> {
        let Some(Item { task, is_check }) = self.queue.take(provider) else { return Ok(None) };
        context.job.record(|state| {
            let attempt = Attempt { run: state.next_run, task, is_check };
            (Some(Entry::Started { rental, attempt }), Some(attempt))
        })
    }

    pub(crate) fn finish(
        &mut self,
        context: &Context,
        rental: usize,
        attempt: Attempt,
        result: TaskResult,
    ) -> Result<()> {
        let Attempt { task, is_check, .. } = attempt;
        context.job.record(|_| (Some(Entry::Finished { rental, is_check, result: result.clone() }), ()))?;
        let first = context.job.state().results.get(&task).cloned().unwrap_or_default();
        let may_start = context.options.mode != RunMode::Fetch;
        if is_check && result.exit_code.is_some() {
            if !result.agrees_with(&first) {
                context.emit(JobEvent::Differs { task, providers: [first.provider, result.provider] });
            }
        } else if result.is_success() {
            (self.done, self.is_over) = (self.done + 1, self.is_over || result.has_result);
            if may_start && context.job.description().verified_tasks.contains(&task) {
                self.queue.push(Item { task, is_check: true }, vec![result.provider]);
            }
        } else {
            let providers = self.failures.entry((task, is_check)).or_default();
            providers.push(result.provider);
            let is_retried = may_start && providers.len() <= context.spec().retries as usize;
            if is_retried {
                self.queue.push(
                    Item { task, is_check },
                    providers.iter().copied().chain([first.provider]).collect(),
                );
            }
            self.is_over |= context.spec().is_spread;
            self.failed += usize::from(!is_retried && !is_check);
            let log = Some(task_log::path(context, attempt)).filter(|log| log.exists());
            context.emit(JobEvent::TaskFailed { result, is_retried, log });
        }
        Ok(())
    }

    pub(crate) fn progress(&self, leases: usize) -> JobEvent {
        JobEvent::Progress { done: self.done, failed: self.failed, total: self.total, leases }
    }
}
