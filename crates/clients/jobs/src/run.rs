//! Runs or cancels a job, and closes its leases. This is the frame around the [`Scheduler`], which rents the leases and
//! runs the tasks.
//!
//! A *run* is one process's work on a job, which may continue that of an earlier process. A run that only *fetches*
//! waits for the tasks that have started, and starts none. A *rental* is the journal's entry for one order and its lease.
//! *Buckets* are the places in the tenant's vaults from which inputs come and to which outputs go.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use iono_client::{Client, Error, ErrorKind, Result};

use crate::context::Context;
use crate::event::JobEvent;
use crate::job::Job;
use crate::options::{RunMode, RunOptions};
use crate::scheduler::Scheduler;
use crate::summary::JobState;
use crate::{buckets, checkpoint_transfer, rental, takeover};

const CANCEL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the end of a job waits for the chain to tell its gas. Without the gas, its summary has no total.
const GAS_TIMEOUT: Duration = Duration::from_secs(20);

impl Job {
    /// Runs the job until it ends or `stop` does, and closes its leases. Failed tasks are no error: they are in the
    /// [summary](Self::summary). A lease stays open only if it is detached, or has outputs that could not be fetched.
    pub async fn run(
        &self,
        client: &Client,
        options: RunOptions,
        stop: impl Future<Output = ()>,
    ) -> Result<()> {
        self.description().check_client(client).await?;
        // A fetch of a job without leases changes nothing, so its earlier error still holds.
        let changes_nothing = options.mode == RunMode::Fetch && !self.state().has_open_rentals();
        let run = Box::pin(self.run_and_close(client, options, stop));
        if changes_nothing {
            return run.await;
        }
        self.set_last_error(None);
        self.set_gas_note(None);
        let ran = run.await;
        // A dry run ends with an error that carries its planned transactions. That is no failure.
        let failure = ran.clone().err().filter(|error| error.plan.is_none());
        self.set_last_error(failure);
        self.note_gas(client).await;
        ran
    }

    /// Reads the gas from the chain once all leases are closed. So it includes that of runs which were killed.
    async fn note_gas(&self, client: &Client) {
        let summary = self.summary();
        let leases: Vec<u64> = summary.leases.iter().filter_map(|rented| rented.lease).collect();
        if leases.is_empty() || self.state().has_open_rentals() {
            return;
        }
        let read = async { tokio::try_join!(client.dollar_rates(), client.gas_of_leases(&leases)) };
        if let Ok(Ok((rates, gas))) = tokio::time::timeout(GAS_TIMEOUT, read).await
            && let Ok(token) = rates.token(self.description().token)
        {
            self.set_gas_note(Some(rates.valuation(token, gas)));
        }
    }

    /// Checks that the job can go on here, prepares it, runs its tasks, and winds it down.
    async fn run_and_close(
        &self,
        client: &Client,
        options: RunOptions,
        stop: impl Future<Output = ()>,
    ) -> Result<()> {
        let is_fetch = options.mode == RunMode::Fetch;
        // For a fetch, a task whose lease was closed has failed.
        if !is_fetch {
            rental::note_closed_by_tenant(client, self).await?;
        }
        self.check_may_run(&options)?;
        let context = Arc::new(Context::new(client, self, options).await?);
        if is_fetch && self.has_nothing_to_fetch() {
            context.emit(JobEvent::NothingToFetch { job: self.id().to_owned() });
        }

        // Prepares the buckets, and claims the leases of an array that another computer has started.
        checkpoint_transfer::announce(&context);
        let mut stop = std::pin::pin!(stop);
        // The leases of an earlier run stay as they are if this fails.
        tokio::select! {
            // A stop that is already there goes to the scheduler if nothing has to be prepared.
            biased;
            prepared = buckets::prepare(&context) => prepared?,
            () = &mut stop => return Ok(()),
        }
        if self.description().is_from_elsewhere && self.spec().array.is_some() {
            tokio::select! {
                claimed = takeover::claim_leases(client, self) => claimed?,
                () = &mut stop => return Ok(()),
            }
        }

        // Runs the tasks until they have ended, or the job is asked to stop.
        let mut scheduler = Scheduler::new(Arc::clone(&context));
        let ran = tokio::select! {
            // The scheduler has to take the leases over before any stop, or they would be closed unfetched.
            biased;
            ran = scheduler.run() => ran,
            () = stop => {
                if is_fetch {
                    // The tasks go on, and their leases stay open.
                    return Ok(());
                }
                Ok(())
            }
            () = self.cancel_requested() => Ok(()),
        };
        self.wind_down(client, &context, scheduler, ran).await
    }

    /// Refuses a job that this process cannot continue.
    fn check_may_run(&self, options: &RunOptions) -> Result<()> {
        if self.description().is_from_elsewhere {
            self.check_run_elsewhere(options.mode)?;
        }
        if self.spec().is_interactive && options.terminal.is_none() {
            let hint =
                format!("`iono shell` reaches its lease, and `iono jobs cancel {}` closes it", self.id());
            return Err(Error::new(ErrorKind::Usage, "an interactive job cannot be continued").hint(hint));
        }
        Ok(())
    }

    fn has_nothing_to_fetch(&self) -> bool {
        self.summary().state == JobState::Stopped && self.unstored_outputs().is_none()
    }

    /// Stops the tasks, closes the leases, and delivers checkpoints and outputs. `ran` is how the scheduler has ended.
    async fn wind_down(
        &self,
        client: &Client,
        context: &Context,
        mut scheduler: Scheduler,
        ran: Result<()>,
    ) -> Result<()> {
        let ran = match ran {
            Ok(()) => scheduler.stop_tasks().await,
            // The job's image cannot run, so no task has to go on.
            Err(error) if error.kind == ErrorKind::Workload => scheduler.stop_tasks().await.and(Err(error)),
            // After a failure on this machine, such as a full disk, tasks go on. Their outputs can be fetched later.
            Err(error) => Err(error),
        };

        // A lease stays open if its task goes on, or its outputs are not fetched.
        let staying_open = scheduler.end().await;
        let closed = self.close_leases(client, &staying_open).await;
        client.end_revived_orders().await;
        let delivered = checkpoint_transfer::finish(context).await;
        let stored = buckets::finish(context).await;
        // All steps are taken whatever fails. The error of the latest one is returned.
        stored.and(delivered).and(closed).and(ran)
    }

    /// Closes the job's leases, which deletes what has not been fetched.
    pub async fn cancel(&self, client: &Client) -> Result<()> {
        self.description().check_client(client).await?;
        self.close_leases(client, &[]).await?;
        self.note_gas(client).await;
        checkpoint_transfer::deliver(self).await.map(drop)
    }

    /// Waits until another process asks this one to stop. [`run`](Self::run) does so by itself.
    pub async fn cancel_requested(&self) {
        while !self.is_cancel_requested() {
            tokio::time::sleep(CANCEL_INTERVAL).await;
        }
    }

    /// Closes all open rentals but those whose indexes are in `staying_open`.
    async fn close_leases(&self, client: &Client, staying_open: &[usize]) -> Result<()> {
        let open: Vec<_> = self.state().open_rentals().map(|rental| rental.index).collect();
        let closing = open.into_iter().filter(|index| !staying_open.contains(index));
        let closed = join_all(closing.map(|index| rental::close(client, self, index))).await;
        closed.into_iter().collect::<Result<()>>().map_err(|error| {
            let hint = format!(
                "it may be billed until its paid time ends; `iono jobs cancel {}` tries again",
                self.id()
            );
            Error { message: format!("a lease is not closed: {error}"), ..error }.hint(hint)
        })
    }

    /// Refuses to continue a job that another computer has started, unless its leases tell what they run. A single task
    /// can only be fetched here, since a new lease would need the inputs on that computer.
    fn check_run_elsewhere(&self, mode: RunMode) -> Result<()> {
        if mode != RunMode::Fetch && self.spec().array.is_none() {
            return self.description().check_may_order();
        }
        let id = self.id();
        let state = self.state();
        let has_unknown_run = state.open_rentals().any(|rental| !rental.is_ready);
        let has_not_started = state.has_open_rentals() && state.next_run == 0;
        if !has_unknown_run && !has_not_started {
            return Ok(());
        }
        let why =
            format!("job {id} is from another computer, and a lease shows no task that can be followed here");
        let hint = format!(
            "resume it there; `iono cp` takes files from /job/work, and `iono jobs cancel {id}` ends the bill"
        );
        Err(Error::new(ErrorKind::Usage, why).hint(hint))
    }
}
