//! Gives tasks to leases, orders leases while tasks wait, and closes each as soon as it has nothing to do.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use tokio::task::JoinSet;

use crate::context::Context;
use crate::journal::{Attempt, Rental};
use crate::placement::Placement;
use crate::supply::{Request, Supply};
use crate::tasks::Tasks;
use crate::worker::{Outcome, Worker};
use crate::{payment, rental};

/// A step may be blocked by a reader of the output.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// A step that has ended.
enum Step {
    Rented(Request, Result<()>),
    Ran(Worker, Attempt, Result<Outcome>),
    /// A lease that could not be closed is tried again at the job's end.
    Released,
}

pub(crate) struct Scheduler {
    context: Arc<Context>,
    tasks: Tasks,
    supply: Supply,
    steps: JoinSet<Step>,
    payments: JoinSet<()>,
    idle: Vec<Worker>,
    /// The providers of the rentals that run a task.
    busy: BTreeMap<usize, u32>,
    /// The providers that each open order's tasks avoid.
    renting: BTreeMap<usize, Vec<u32>>,
    /// Rentals that must not be closed.
    kept: Vec<usize>,
}

impl Scheduler {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        Self {
            tasks: Tasks::remaining(&context),
            context,
            supply: Supply::default(),
            steps: JoinSet::new(),
            payments: JoinSet::new(),
            idle: Vec::new(),
            busy: BTreeMap::new(),
            renting: BTreeMap::new(),
            kept: Vec::new(),
        }
    }

    /// Until no task is left, or none can get a lease. Leases may be open afterwards.
    pub(crate) async fn run(&mut self) -> Result<()> {
        self.take_over_rentals();
        while self.kept.is_empty() && !self.tasks.is_over {
            self.queue_join();
            self.dispatch().await?;
            // Checks that no other provider can make were dropped.
            if self.queue_join() {
                continue;
            }
            self.context.emit(self.tasks.progress(self.busy.len()));
            if self.tasks.queue.is_empty() && self.busy.is_empty() {
                break;
            }
            let step = self.steps.join_next().await.ok_or_else(|| self.supply.failure(&self.context))?;
            self.handle(step.or_fail(ErrorKind::Failed, "a step of the job has failed")?)?;
        }
        Ok(())
    }

    fn queue_join(&mut self) -> bool {
        self.busy.is_empty() && self.tasks.queue_join(&self.context)
    }

    /// Ends the tasks that run; outputs that are on their way arrive.
    pub(crate) async fn stop_tasks(&mut self) -> Result<()> {
        self.context.stop.cancel();
        while !self.busy.is_empty()
            && let Some(step) = self.steps.join_next().await
        {
            self.handle(step.or_fail(ErrorKind::Failed, "a step of the job has failed")?)?;
        }
        Ok(())
    }

    /// Ends all steps. Gives the rentals that have to stay, also those whose tasks go on.
    pub(crate) async fn end(mut self) -> Vec<usize> {
        self.payments.shutdown().await;
        drop(tokio::time::timeout(STOP_TIMEOUT, self.steps.shutdown()).await);
        self.kept.into_iter().chain(self.busy.into_keys()).collect()
    }

    /// Continues with the leases of an earlier process. Those without a task are closed.
    fn take_over_rentals(&mut self) {
        let open: Vec<Rental> = self.context.job.state().open_rentals().cloned().collect();
        for rental in open {
            let attempt = self.context.job.state().running.get(&rental.index).copied();
            match attempt {
                Some(attempt) => {
                    let worker = self.add_worker(&rental);
                    self.start(worker, attempt);
                }
                None => self.release(rental.index),
            }
        }
    }

    fn add_worker(&mut self, rental: &Rental) -> Worker {
        let (context, index) = (Arc::clone(&self.context), rental.index);
        self.payments.spawn(async move { payment::keep_paid(&context, index).await });
        Worker::new(&self.context, rental)
    }

    async fn dispatch(&mut self) -> Result<()> {
        if self.context.spec().is_spread && !self.tasks.queue.is_empty() && !self.gather_nodes().await? {
            return Ok(());
        }
        loop {
            for worker in std::mem::take(&mut self.idle) {
                match self.tasks.start(&self.context, worker.index, worker.provider)? {
                    Some(attempt) => self.start(worker, attempt),
                    None => self.idle.push(worker),
                }
            }
            let unserved = self.order_leases().await?;
            if unserved.is_empty() {
                break;
            }
            unserved.iter().for_each(|avoided| self.tasks.queue.allow_any(avoided));
        }
        // While an order is open, an idle lease may still be the only one for a task.
        if self.renting.is_empty() || self.tasks.queue.is_empty() {
            for worker in std::mem::take(&mut self.idle) {
                self.release(worker.index);
            }
        }
        Ok(())
    }

    /// Orders a lease for each node of a spread job. Once all are ready, joins them in the order of their ranks.
    async fn gather_nodes(&mut self) -> Result<bool> {
        if self.idle.len() == self.context.spec().parallel() {
            let leases: Vec<u64> = self.idle.iter().map(Worker::lease_id).collect();
            return self.context.client.join_network(&leases).await.map(|_| true);
        }
        self.order_leases().await?;
        if self.renting.is_empty() { Err(self.supply.failure(&self.context)) } else { Ok(false) }
    }

    /// Gives the groups of tasks for which no other provider can be had.
    async fn order_leases(&mut self) -> Result<Vec<Vec<u32>>> {
        let mut unserved = Vec::new();
        for (avoided, count) in self.tasks.queue.groups() {
            let gathered = if self.context.spec().is_spread { self.idle.len() } else { 0 };
            let room = self
                .context
                .spec()
                .parallel()
                .saturating_sub(self.busy.len() + self.renting.len() + gathered);
            let ordered = self.renting.values().filter(|open| **open == avoided).count();
            let is_served = self.busy.values().any(|provider| !avoided.contains(provider));
            if room == 0 || (!avoided.is_empty() && is_served) {
                continue;
            }
            if self.supply.placement.is_none() {
                match Placement::quote(&self.context).await {
                    Ok(placement) => self.supply.placement = Some(placement),
                    // Tasks of an earlier process go on.
                    Err(_) if !self.steps.is_empty() => continue,
                    Err(error) => return Err(error),
                }
            }
            for wanted in (1..=room.min(count.saturating_sub(ordered))).rev() {
                let Some(request) = self.supply.request(&self.context, &avoided, wanted)? else { break };
                self.rent(request);
            }
            if !avoided.is_empty() && self.renting.is_empty() {
                unserved.push(avoided);
            }
        }
        Ok(unserved)
    }

    fn rent(&mut self, request: Request) {
        let context = Arc::clone(&self.context);
        self.renting.insert(request.index, request.avoided.clone());
        self.steps.spawn(async move {
            let started = rental::start(&context, request.index, request.options.clone()).await;
            if started.is_err() {
                drop(rental::close(&context.client, &context.job, request.index).await);
            }
            Step::Rented(request, started)
        });
    }

    fn start(&mut self, mut worker: Worker, attempt: Attempt) {
        let context = Arc::clone(&self.context);
        self.busy.insert(worker.index, worker.provider);
        self.steps.spawn(async move {
            let outcome = worker.run(&context, attempt).await;
            Step::Ran(worker, attempt, outcome)
        });
    }

    fn release(&mut self, index: usize) {
        let context = Arc::clone(&self.context);
        self.steps.spawn(async move {
            drop(rental::close(&context.client, &context.job, index).await);
            Step::Released
        });
    }

    fn handle(&mut self, step: Step) -> Result<()> {
        match step {
            Step::Rented(request, started) => {
                let rental = self.context.job.rental(request.index);
                self.renting.remove(&request.index);
                match started {
                    Ok(()) => {
                        let worker = self.add_worker(&rental);
                        self.idle.push(worker);
                    }
                    Err(error) => self.supply.not_rented(&self.context, request, rental.provider, error),
                }
            }
            Step::Ran(worker, attempt, outcome) => {
                self.busy.remove(&worker.index);
                return self.handle_outcome(worker, attempt, outcome?);
            }
            Step::Released => self.supply.released(),
        }
        Ok(())
    }

    fn handle_outcome(&mut self, worker: Worker, attempt: Attempt, outcome: Outcome) -> Result<()> {
        let index = worker.index;
        match outcome {
            Outcome::Usable(result) => {
                self.supply.worked();
                self.idle.push(worker);
                self.tasks.finish(&self.context, index, attempt, result)?;
            }
            Outcome::Ended(result) => {
                self.tasks.finish(&self.context, index, attempt, result)?;
                self.release(index);
            }
            Outcome::Lost(result) => {
                self.supply.lost(worker.provider, Error::new(ErrorKind::Provider, &result));
                self.tasks.finish(&self.context, index, attempt, result)?;
                self.release(index);
            }
            Outcome::Stopped => {}
            Outcome::Detached => self.kept.push(index),
            Outcome::Unfetched(error) => {
                self.kept.push(index);
                let id = self.context.job.id();
                let hint = format!(
                    "leases with tasks stay until their paid time ends: `iono jobs fetch {id}` tries again, \
                     `iono cp` takes single files from /job/work, `iono jobs cancel {id}` gives them up"
                );
                return Err(
                    Error { message: format!("the outputs are not fetched: {error}"), ..error }.hint(hint)
                );
            }
        }
        Ok(())
    }
}
