//! Runs one task after the other on a lease: it follows each to its end, and fetches its outputs. The scheduler has a
//! [`Worker`] for each lease, calls [`Worker::run`] for each *attempt* at a task, and acts on the [`Outcome`].
//!
//! The module `following` polls the lease's containers, its *nodes*, until the task is over. The module `conclusion`
//! then finds out how the task has ended, and fetches what it has left.
//!
//! If a job *runs once*, its container ends with the command and the provider closes the lease. The outputs are then
//! read from the volumes that the provider keeps. A *checkpoint* is a folder from which a task can continue, and a
//! [`Saver`] copies it to this machine.

mod conclusion;
mod following;

use iono_client::{Lease, Result};
use iono_primitives::ProviderId;
use tokio::task::JoinSet;

use crate::causes::Ending;
use crate::checkpoint_transfer::{Saver, has_recent_copy};
use crate::context::Context;
use crate::event::JobEvent;
use crate::follower_response::Cause;
use crate::journal::{Attempt, Rental, TaskResult};
use crate::node::{Interruption, Node};
use crate::outcome::Outcome;
use crate::progress::Exit;
use crate::stop::Stop;
use crate::task_log::TaskLog;
use crate::{billing, ended};

/// A lease that is ready for tasks. Its async methods take `&mut self`, since its shell sessions are not `Sync`.
pub(crate) struct Worker {
    /// The number of the lease's entry in the job's journal.
    pub(crate) index: usize,
    pub(crate) provider: ProviderId,
    lease: Lease,
    nodes: Vec<Node>,
    /// The tasks that forward local ports to the first node.
    port_forwards: JoinSet<()>,
    /// What is known so far of the present attempt: whether it has started, its exit code, and why it has ended.
    ending: Ending,
}

/// How following a task has ended, if nothing interrupted it.
enum Followed {
    /// The task has an exit code on every node.
    Exited(Exit),
    /// The task runs, and the job detaches from it.
    Detached,
    /// The job is stopped, and the task has not told its exit code.
    GivenUp(Stop),
}

impl Worker {
    pub(crate) fn new(context: &Context, rental: &Rental) -> Self {
        Self {
            index: rental.index,
            provider: rental.provider,
            lease: context.client.lease(rental.order.unwrap_or_default()),
            nodes: (0..context.spec().replicas()).map(Node::new).collect(),
            port_forwards: JoinSet::new(),
            ending: Ending::default(),
        }
    }

    pub(crate) fn lease_id(&self) -> u64 {
        self.lease.id()
    }

    /// Starts an attempt, or follows it if it runs already. An error ends the job.
    pub(crate) async fn run(&mut self, context: &Context, attempt: Attempt) -> Result<Outcome> {
        self.ending = Ending::default();
        let mut outcome = Box::pin(self.run_attempt(context, attempt)).await?;
        if self.ending.cause == Some(Cause::Killed) {
            context.emit(JobEvent::Killed { lease: self.lease.id() });
        }
        let is_fetched = matches!(outcome, Outcome::LeaseUsable(_) | Outcome::LeaseEnded(_));
        if is_fetched && self.ending.is_stopped() && context.stop.is_cancelled() {
            return Ok(Outcome::Stopped);
        }

        let is_explained = is_fetched && self.ending.cause.is_some();
        if outcome.lacks_result() && !is_explained {
            self.report_missing_result(context, &mut outcome).await;
        }
        Ok(outcome)
    }

    /// Tells the tenant of a result that is missing without a known cause. Either the volumes are deleted, or the
    /// provider may have ended the lease falsely, and the tenant learns how to state that publicly.
    async fn report_missing_result(&mut self, context: &Context, outcome: &mut Outcome) {
        if let Outcome::LeaseEnded(result) = outcome
            && ended::is_result_gone(&self.lease).await
        {
            result.error = Some("it may have succeeded, but its result is gone".to_owned());
            context.emit(JobEvent::ResultGone { lease: self.lease.id() });
        } else {
            self.lease.suggest_mark().await;
        }
    }

    /// Follows the task until it is over, waits until its files can be read, and fetches them.
    async fn run_attempt(&mut self, context: &Context, attempt: Attempt) -> Result<Outcome> {
        let runs_once = context.spec().runs_once;
        let mut log = TaskLog::new(context, attempt);
        let result = TaskResult { task: attempt.task, provider: self.provider.0, ..TaskResult::default() };
        let mut saver = Saver::new(context, &self.lease, attempt);

        // Follows the task until it ends. If the job is stopped first, the task is stopped too.
        let following = Box::pin(self.follow_and_save(context, attempt, &mut log, saver.as_mut()));
        let followed = context.stop.run_until_cancelled(following).await;
        let followed = match followed {
            Some(followed) => followed,
            // An array wants only whole outputs, so nothing that its task could still write would be fetched.
            None if context.spec().array.is_some() && saver.is_none() => return Ok(Outcome::Stopped),
            None => self.stop(context, attempt, &mut log).await,
        };

        // The files of a lease that ends can be read only once its provider has closed and stopped it.
        let needs_kept_volumes = match followed {
            Ok(Followed::Exited(_) | Followed::GivenUp(Stop::Ended)) => runs_once,
            Err(Interruption::LeaseEnded) => true,
            _ => false,
        };
        if needs_kept_volumes && let Err(error) = ended::wait_for_volumes(context, &self.lease).await {
            // A provider is given up only if the chain confirms the lease's end. If the chain does not answer either,
            // this machine is offline.
            let has_lease_ended = billing::is_running(&context.client, self.lease.id()).await == Ok(false);
            let was_interrupted = followed.is_err();
            if has_lease_ended && was_interrupted && has_recent_copy(context, attempt.task) {
                return Ok(self.provider_failed(context, result, error));
            }
            if runs_once {
                return Ok(Outcome::Unfetched(error));
            }
        }
        self.conclude(context, attempt, log, saver, followed, result).await
    }

    /// Notes that the provider does not tell whether the task has started. A single task then counts as started, so
    /// that its checkpoint is saved. A task of an array does not, since the checkpoint could be another task's.
    fn note_unknown_start(&mut self, context: &Context) {
        if context.spec().array.is_none() {
            self.ending.has_started = true;
        }
    }
}
