//! A job's state, results and cost.

use std::fmt;
use std::path::PathBuf;

use iono_client::{Amount, U256};
use serde::Serialize;
use ts_rs::TS;

use crate::description::Description;
use crate::journal::{State, TaskResult};

/// How far a job is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum JobState {
    /// A process runs it.
    Running,
    /// None does, and it has leases that were not closed.
    Detached,
    /// It has no leases, and tasks that have not run.
    Stopped,
    /// Each task has run, and some have failed or differ.
    Failed,
    /// Each task has succeeded, or one has the result.
    Done,
}

impl fmt::Display for JobState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format!("{self:?}").to_lowercase())
    }
}

/// An order of a job, and its lease.
#[derive(Debug, Clone, Serialize, TS)]
#[ts(rename = "JobLease")]
pub struct LeaseCost {
    /// Their number; `None` while it is not known.
    pub lease: Option<u64>,
    /// `None` without a match.
    pub provider: Option<u32>,
    /// With fees; while it is open, the most that it can cost.
    pub cost: Amount,
    /// Whether the job has not closed it.
    pub is_open: bool,
}

/// A job as its journal tells.
#[derive(Debug, Clone, Serialize, TS)]
#[ts(rename = "JobSummary")]
pub struct Summary {
    /// Its id.
    pub job: String,
    /// How far it is.
    pub state: JobState,
    /// Unix seconds.
    pub created: u64,
    /// Its image.
    pub image: String,
    /// Its command.
    pub command: Vec<String>,
    /// Whether it has an array.
    pub is_array: bool,
    /// The number of its tasks.
    pub tasks: usize,
    /// Those that have succeeded.
    pub done: usize,
    /// Those whose last attempt has failed.
    pub failed: Vec<TaskResult>,
    /// The task that has the output which ends the job.
    pub result_task: Option<u32>,
    /// The number of tasks with the same results at two providers.
    pub verified: usize,
    /// Tasks with other results at the second one.
    pub differing: Vec<u32>,
    /// Finished tasks that a second one was to repeat, and has not.
    pub unverified: Vec<u32>,
    /// The folder of its outputs.
    pub output: Option<PathBuf>,
    /// Where in a vault they go from there, as `iono://BUCKET/KEY`.
    pub bucket: Option<String>,
    /// Its orders and leases.
    pub leases: Vec<LeaseCost>,
    /// The sum of their costs.
    pub cost: Amount,
    /// Symbol of the payment token.
    pub token: String,
}

impl Summary {
    pub(crate) fn new(job: &Description, state: &State, is_running: bool) -> Self {
        let amount = |units: U256| Amount { units, decimals: job.decimals, symbol: job.symbol.clone() };
        let (done, failed): (Vec<_>, Vec<_>) = state.results.values().partition(|result| result.is_success());
        let (mut verified, mut differing, mut unverified) = (0, Vec::new(), Vec::new());
        for result in done.iter().filter(|result| job.verified_tasks.contains(&result.task)) {
            match state.checks.get(&result.task) {
                Some(check) if check.agrees_with(result) => verified += 1,
                Some(_) => differing.push(result.task),
                None => unverified.push(result.task),
            }
        }
        let (tasks, result_task) =
            (job.spec.tasks().len(), done.iter().find(|done| done.has_result).map(|done| done.task));
        let is_join_left = job.spec.has_join() && state.results.len() + 1 == tasks;
        let job_state = match () {
            () if is_running => JobState::Running,
            () if state.open_rentals().next().is_some() => JobState::Detached,
            () if result_task.is_some() || (done.len() == tasks && differing.is_empty()) => JobState::Done,
            () if state.results.len() == tasks => JobState::Failed,
            () if !(failed.is_empty() && differing.is_empty()) && (job.spec.is_spread || is_join_left) => {
                JobState::Failed
            }
            () => JobState::Stopped,
        };
        let leases = state.rentals.values().filter(|rental| rental.order.is_some() || !rental.is_closed);
        let leases = leases.map(|rental| LeaseCost {
            lease: rental.order,
            provider: (rental.provider != 0).then_some(rental.provider),
            cost: amount(rental.cost),
            is_open: !rental.is_closed,
        });
        Self {
            job: job.id.clone(),
            state: job_state,
            created: job.created,
            image: job.spec.image.clone(),
            command: job.spec.command.clone(),
            is_array: job.spec.array.is_some(),
            tasks,
            done: done.len(),
            failed: failed.into_iter().cloned().collect(),
            result_task,
            verified,
            differing,
            unverified,
            output: job.spec.output.as_ref().map(|output| output.local.clone()),
            bucket: job.spec.output.as_ref().and_then(|output| Some(output.bucket.as_ref()?.to_string())),
            leases: leases.collect(),
            cost: amount(state.cost()),
            token: job.symbol.clone(),
        }
    }
}
