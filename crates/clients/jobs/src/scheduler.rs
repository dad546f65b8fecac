//! The loop of a run: it gives tasks to leases, orders leases for the tasks that still wait, closes leases that have
//! nothing to do, and then waits until one of these steps has ended.
//!
//! It acts on the decisions of others. [`Tasks`] knows what has to run, [`Fleet`] how many leases that needs, [`Supply`]
//! whether and from whom they are ordered, and [`Outcome`] what becomes of a lease after a task.
//!
//! A *rental* is the journal's entry for one order and its lease, and `index` is its number there. A *check* repeats a
//! finished task at another provider. The *join* is an array's last task, which gets the outputs of all others. A
//! *spread* job has a lease for each of its nodes.

use std::sync::Arc;
use std::time::Duration;

use iono_client::{Error, ErrorContext as _, ErrorKind, OrderOptions, Result};
use iono_primitives::ProviderId;
use tokio::task::{JoinError, JoinSet};

use crate::context::Context;
use crate::event::JobEvent;
use crate::fleet::{Demand, Fleet};
use crate::journal::{Attempt, Entry, NO_PROVIDER, Rental, TaskResult};
use crate::manifest::{SERVICE, manifest};
use crate::offer::{Offer, order_options};
use crate::outcome::Outcome;
use crate::queue::WaitingTasks;
use crate::supply::{Consequence, Obstacle, OrderPlan, Stage, Supply};
use crate::tasks::{AttemptDecision, Retry, Tasks};
use crate::waiting::Wait;
use crate::worker::Worker;
use crate::{ended_elsewhere, inputs, payment, rental, task_log};

/// How long aborted steps may take to end. One may be blocked by a reader of the command's output.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the end of a job waits for an order that is being sent. After that its step is aborted all the same.
const SENDING_TIMEOUT: Duration = Duration::from_secs(30);

/// A step that has ended.
enum Step {
    /// An order has led to a lease with the job's inputs, or has failed.
    Ordered {
        index: usize,
        plan: OrderPlan,
        result: Result<()>,
    },
    Ran {
        worker: Box<Worker>,
        attempt: Attempt,
        outcome: Box<Result<Outcome>>,
    },
    /// A lease was closed. If that has failed, it is tried again at the job's end.
    Closed,
}

pub(crate) struct Scheduler {
    context: Arc<Context>,
    tasks: Tasks,
    fleet: Fleet,
    supply: Supply,
    wait: Wait,
    /// `None` until the first order is needed.
    offer: Option<Offer>,
    /// The orders, tasks and closes that are under way.
    steps: JoinSet<Step>,
    /// For each lease, the loop that extends it.
    payments: JoinSet<()>,
    /// The leases that are ready and have no task.
    idle: Vec<Worker>,
    /// The rentals that have to stay open after this run, since their tasks go on detached or their outputs are not
    /// fetched. The loop ends as soon as there is one.
    kept: Vec<usize>,
}

impl Scheduler {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        let tasks = Tasks::remaining(context.job.description(), &context.job.state(), context.options.mode);
        Self {
            tasks,
            fleet: Fleet::new(context.spec()),
            supply: Supply::new(context.spec()),
            wait: Wait::new(context.settings().wait_seconds),
            context,
            offer: None,
            steps: JoinSet::new(),
            payments: JoinSet::new(),
            idle: Vec::new(),
            kept: Vec::new(),
        }
    }

    /// Runs until no task is left, or none can get a lease. Leases may be open afterwards.
    pub(crate) async fn run(&mut self) -> Result<()> {
        self.take_over_rentals();
        while let Err(failure) = self.run_tasks().await {
            self.wait_for_room(failure).await?;
        }
        Ok(())
    }

    /// Returns once a job that has failed for lack of room can order again. It never waits while it pays for a lease.
    async fn wait_for_room(&mut self, failure: Error) -> Result<()> {
        if !self.steps.is_empty() || !self.idle.is_empty() || !self.kept.is_empty() {
            return Err(failure);
        }
        let Some(providers) = self.supply.remaining_providers() else { return Err(failure) };
        let context = &self.context;
        let spec = context.spec();
        let manifest = manifest(spec, context.settings(), SERVICE)?;
        let usual = order_options(&spec.terms, &context.token);
        let options = OrderOptions { providers, needs: spec.needs(), ..usual };
        self.wait.for_room(&context.client, &manifest, &options, failure).await?;
        self.supply.room_appeared();
        // The provider that has room now may have other prices.
        self.offer = None;
        Ok(())
    }

    async fn run_tasks(&mut self) -> Result<()> {
        while self.kept.is_empty() && !self.context.stop.is_cancelled() && !self.tasks.has_ended_early() {
            self.queue_join_if_due();
            self.dispatch().await?;
            // The dispatch may have dropped the last checks, for lack of a second provider.
            if self.queue_join_if_due() {
                continue;
            }
            self.context.emit(self.tasks.progress(self.fleet.busy_count()));
            if self.tasks.queue.is_empty() && self.fleet.busy_count() == 0 {
                self.report_held_tasks();
                break;
            }
            match self.steps.join_next().await {
                Some(step) => self.handle(step)?,
                // Tasks wait, and nothing is under way that could bring them a lease.
                None => return Err(self.no_lease_error()),
            }
        }
        Ok(())
    }

    /// Tells the tenant of the tasks that were not run. If an array's first tasks all fail with the same exit code, as
    /// after a typo, [`Tasks`] *holds* the waiting tasks and retries, so that nothing more is paid for them.
    fn report_held_tasks(&self) {
        let job = &self.context.job;
        let reason = self.tasks.reason_for_holding(job.description(), &job.state());
        if let Some(event) = reason {
            self.context.emit(event);
        }
        // Nothing is left that could release their retries.
        let failures: Vec<TaskResult> = self.tasks.held_failures(&job.state()).into_iter().cloned().collect();
        for failure in &failures {
            self.context.options.observer.task_ended(failure);
        }
    }

    /// Ends the tasks that run; outputs that are on their way arrive.
    pub(crate) async fn stop_tasks(&mut self) -> Result<()> {
        self.context.stop.cancel();
        while self.fleet.busy_count() > 0
            && let Some(step) = self.steps.join_next().await
        {
            self.handle(step)?;
        }
        Ok(())
    }

    /// Aborts all steps. Returns the rentals that have to stay open, among them those whose tasks go on.
    pub(crate) async fn end(mut self) -> Vec<usize> {
        self.payments.shutdown().await;
        // An order that is cut off while it is sent could not be closed, since it might still reach a block.
        let _pause = tokio::time::timeout(SENDING_TIMEOUT, self.context.client.pause_orders()).await;
        drop(tokio::time::timeout(STOP_TIMEOUT, self.steps.shutdown()).await);
        self.kept.extend(self.fleet.busy_rentals());
        self.kept
    }

    /// Continues with the leases of an earlier process. Those without a task are closed.
    fn take_over_rentals(&mut self) {
        let open: Vec<Rental> = self.context.job.state().open_rentals().cloned().collect();
        for rental in open {
            let attempt = self.context.job.state().running.get(&rental.index).copied();
            match attempt {
                Some(attempt) => {
                    let worker = self.add_worker(&rental);
                    self.spawn_attempt(worker, attempt);
                }
                None => self.spawn_close(rental.index),
            }
        }
    }

    /// Returns whether the join of an array was queued.
    fn queue_join_if_due(&mut self) -> bool {
        self.fleet.busy_count() == 0 && self.tasks.queue_join_if_due(&self.context.job.state())
    }

    /// Starts all steps that can start now.
    async fn dispatch(&mut self) -> Result<()> {
        if self.context.spec().is_spread && !self.tasks.queue.is_empty() {
            // The tasks of a spread job are its nodes, and none starts until each has a lease.
            if self.idle.len() != self.context.spec().max_leases() {
                return self.order_missing_nodes().await;
            }
            let leases_by_rank: Vec<u64> = self.idle.iter().map(Worker::lease_id).collect();
            self.context.client.join_network(&leases_by_rank).await?;
        }
        self.assign_tasks_and_order_leases().await?;
        if !self.fleet.keeps_idle_leases(!self.tasks.queue.is_empty()) {
            for worker in std::mem::take(&mut self.idle) {
                self.spawn_close(worker.index);
            }
        }
        Ok(())
    }

    /// Gives waiting tasks to idle leases, and orders leases for the rest.
    ///
    /// A retry or a check avoids certain providers. If no other provider can be had, the retry is queued again for any
    /// provider, and the check is dropped. Another pass then finds leases for those retries.
    async fn assign_tasks_and_order_leases(&mut self) -> Result<()> {
        loop {
            self.give_tasks_to_idle_leases()?;
            let without_other_provider = self.order_leases().await?;
            if without_other_provider.is_empty() {
                return Ok(());
            }
            for waiting in without_other_provider {
                self.tasks.queue.retry_anywhere_and_drop_checks(&waiting.avoided);
            }
        }
    }

    async fn order_missing_nodes(&mut self) -> Result<()> {
        self.order_leases().await?;
        if self.fleet.has_open_orders() { Ok(()) } else { Err(self.no_lease_error()) }
    }

    fn give_tasks_to_idle_leases(&mut self) -> Result<()> {
        for worker in std::mem::take(&mut self.idle) {
            let Some(item) = self.tasks.queue.take(worker.provider) else {
                self.idle.push(worker);
                continue;
            };
            // The journal is about to list the attempt as running, before its command has started. Until the worker
            // clears this flag, `Job::can_be_left` is false, so that this process does not leave the job too early.
            self.context.job.set_starting(true);
            let mut journal = self.context.job.lock_journal();
            let attempt = Attempt { run: journal.state().next_run, task: item.task, is_check: item.is_check };
            journal.append(Entry::Started { rental: worker.index, attempt })?;
            drop(journal);
            // Keeps the log of the task's previous attempt. The error is ignored: a first attempt has no such log.
            drop(task_log::set_aside(&self.context, attempt));
            self.spawn_attempt(worker, attempt);
        }
        Ok(())
    }

    /// Orders what the waiting tasks need. Returns the retries and checks for which no other provider can be had.
    async fn order_leases(&mut self) -> Result<Vec<WaitingTasks>> {
        let mut without_other_provider = Vec::new();
        for waiting in self.tasks.queue.waiting() {
            let Demand::Leases(count) = self.fleet.demand(&waiting, self.idle.len()) else { continue };
            if let Err(error) = self.quote_once().await {
                if self.steps.is_empty() {
                    return Err(error);
                }
                // The tasks of an earlier process go on, and the market is asked again after the next step.
                continue;
            }
            for orders_left in (1..=count).rev() {
                let Some(order) = self.reserve_order(&waiting.avoided, orders_left)? else { break };
                self.spawn_order(order);
            }
            if waiting.avoids_providers() && !self.fleet.has_open_orders() {
                without_other_provider.push(waiting);
            }
        }
        Ok(without_other_provider)
    }

    async fn quote_once(&mut self) -> Result<()> {
        if self.offer.is_none() {
            self.context.job.description().check_may_order()?;
            inputs::announce(&self.context).await?;
            let context = &self.context;
            let quote = || Offer::quote(context);
            let offer = rental::RPC_RETRY.retry(quote, |error| error.kind == ErrorKind::Rpc).await?;
            self.offer = Some(offer);
        }
        Ok(())
    }

    /// Writes the next order into the journal, which reserves its money. `None` if the supply plans none. The journal
    /// stays locked meanwhile, so no extension reserves the same money.
    fn reserve_order(&mut self, avoided: &[ProviderId], orders_left: usize) -> Result<Option<ReservedOrder>> {
        let Some(offer) = &self.offer else { return Ok(None) };
        let mut journal = self.context.job.lock_journal();
        let budget_left = self.context.budget.left(journal.state().cost());
        let Ok(plan) = self.supply.plan_order(avoided, orders_left, &offer.order_price, budget_left) else {
            return Ok(None);
        };
        let index = journal.state().rentals.len();
        journal.append(Entry::Rental(Rental {
            index,
            seconds: plan.prepayment.seconds,
            cost: plan.prepayment.max_cost,
            ..Rental::default()
        }))?;
        Ok(Some(ReservedOrder { index, options: offer.options_for(&plan), plan }))
    }

    fn spawn_order(&mut self, order: ReservedOrder) {
        let ReservedOrder { index, plan, options } = order;
        let context = Arc::clone(&self.context);
        self.fleet.order_opened(index, plan.avoided.clone());
        self.steps.spawn(async move {
            let result = Box::pin(rental::start(&context, index, options)).await;
            if let Err(error) = &result {
                if ended_elsewhere::stops_job_at_start(&context, index, error).await {
                    context.stop.cancel();
                }
                drop(rental::close_failed(&context.client, &context.job, index, error.kind).await);
            }
            Step::Ordered { index, plan, result: result.map_err(without_advice_on_lease) }
        });
    }

    fn spawn_attempt(&mut self, mut worker: Worker, attempt: Attempt) {
        let context = Arc::clone(&self.context);
        self.fleet.task_started(worker.index, worker.provider);
        self.steps.spawn(async move {
            let mut outcome = worker.run(&context, attempt).await;
            let lease = worker.lease_id();
            if let Ok(ended) = &outcome
                && ended_elsewhere::stops_job(&context, lease, ended).await
            {
                context.stop.cancel();
                outcome = Ok(Outcome::Stopped);
            }
            Step::Ran { worker: Box::new(worker), attempt, outcome: Box::new(outcome) }
        });
    }

    fn spawn_close(&mut self, index: usize) {
        let context = Arc::clone(&self.context);
        self.steps.spawn(async move {
            drop(rental::close(&context.client, &context.job, index).await);
            Step::Closed
        });
    }

    /// Makes the worker of a lease, and keeps the lease paid from now on.
    fn add_worker(&mut self, rental: &Rental) -> Worker {
        let context = Arc::clone(&self.context);
        let index = rental.index;
        self.payments.spawn(async move { payment::keep_paid(&context, index).await });
        Worker::new(&self.context, rental)
    }

    fn handle(&mut self, step: Result<Step, JoinError>) -> Result<()> {
        match step.or_fail(ErrorKind::Failed, "a step of the job has failed")? {
            Step::Ordered { index, plan, result } => {
                let rental = self.context.job.rental(index);
                self.fleet.order_ended(index);
                match result {
                    Ok(()) => {
                        self.wait = Wait::new(self.context.settings().wait_seconds);
                        let worker = self.add_worker(&rental);
                        self.idle.push(worker);
                    }
                    Err(error) => self.handle_failed_order(&rental, plan, error),
                }
            }
            Step::Ran { worker, attempt, outcome } => {
                self.fleet.task_ended(worker.index);
                self.handle_outcome(*worker, attempt, (*outcome)?)?;
            }
            Step::Closed => self.supply.lease_closed(),
        }
        Ok(())
    }

    fn handle_failed_order(&mut self, rental: &Rental, plan: OrderPlan, error: Error) {
        let stage = if rental.provider != NO_PROVIDER {
            Stage::Leased { provider: rental.provider }
        } else {
            Stage::Unmatched
        };
        // A dry run sends no transaction. It ends the order with an error that carries the planned transactions.
        let is_dry_run = error.plan.is_some();
        // A retry only prefers another provider, so it is no news that the market has none.
        let lacks_other_provider =
            !plan.avoided.is_empty() && rental.order.is_none() && error.kind == ErrorKind::NoMatch;
        let is_reported = match self.supply.order_failed(plan, stage, error.clone()) {
            Consequence::AvoidProvider(_) | Consequence::OrderAgain => true,
            // An array may go on with its other leases. Any other job ends, and shows this error then.
            Consequence::StopOrdering | Consequence::WaitForRoom => {
                self.context.spec().array.is_some() && !is_dry_run && !lacks_other_provider
            }
        };
        if is_reported {
            self.context.emit(JobEvent::NotRented { error });
        }
    }

    fn handle_outcome(&mut self, worker: Worker, attempt: Attempt, outcome: Outcome) -> Result<()> {
        let index = worker.index;
        match outcome {
            Outcome::LeaseUsable(result) => {
                self.supply.task_ended_on_usable_lease();
                self.idle.push(worker);
                self.finish_attempt(index, attempt, result)?;
            }
            Outcome::LeaseEnded(result) => {
                self.finish_attempt(index, attempt, result)?;
                self.spawn_close(index);
            }
            Outcome::ProviderFailed(result) => {
                self.supply.provider_failed(worker.provider, Error::new(ErrorKind::Provider, &result));
                self.finish_attempt(index, attempt, result)?;
                self.spawn_close(index);
            }
            Outcome::Stopped => {}
            Outcome::Detached => self.kept.push(index),
            Outcome::Unfetched(error) => {
                self.kept.push(index);
                return Err(unfetched_error(self.context.job.id(), error));
            }
        }
        Ok(())
    }

    /// Writes the result of an attempt into the journal, and tells the tenant if it is bad.
    fn finish_attempt(&mut self, rental: usize, attempt: Attempt, result: TaskResult) -> Result<()> {
        let job = &self.context.job;
        let entry = Entry::Finished { rental, is_check: attempt.is_check, result: result.clone() };
        job.lock_journal().append(entry)?;
        let decision = self.tasks.finish(job.description(), &job.state(), attempt, &result);
        let is_final = !matches!(decision, AttemptDecision::Failed { retry: Retry::Queued | Retry::Held });
        if is_final && !attempt.is_check {
            self.context.options.observer.task_ended(&result);
        }
        match decision {
            AttemptDecision::Good => {}
            AttemptDecision::Differs { first_provider } => {
                let providers = [first_provider.0, result.provider];
                self.context.emit(JobEvent::Differs { task: attempt.task, providers });
            }
            AttemptDecision::Failed { retry } => {
                let is_retried = retry == Retry::Queued;
                let log = Some(task_log::path(&self.context, attempt)).filter(|log| log.exists());
                self.context.emit(JobEvent::TaskFailed { result, is_retried, log });
            }
        }
        Ok(())
    }

    /// The error of a job whose tasks are left without a lease.
    fn no_lease_error(&self) -> Error {
        let context = &self.context;
        match self.supply.last_obstacle() {
            Obstacle::Failure(error) => error.clone(),
            Obstacle::BudgetTooSmall { needed, left } => {
                let who = if context.spec().is_spread { "the nodes need" } else { "a lease needs" };
                let needed = context.token.show(*needed);
                let left = context.token.show(*left);
                Error::new(ErrorKind::Funds, format!("{who} {needed} of the budget, and {left} are left"))
                    .hint(
                    "an order locks its fee and the provider's gas ahead, and gives back what it does not use; \
                     raise --budget, which a resumed job takes too",
                )
            }
            Obstacle::NoProviderLeft => {
                Error::new(ErrorKind::NoMatch, "no provider is left that may run the job")
            }
        }
    }
}

/// An order that is in the journal, and is not sent yet.
struct ReservedOrder {
    /// The index of its rental.
    index: usize,
    plan: OrderPlan,
    options: OrderOptions,
}

/// The client's advice for a workload that does not run is about a lease that goes on, and the job has closed it.
fn without_advice_on_lease(error: Error) -> Error {
    if error.kind != ErrorKind::Workload {
        return error;
    }
    error.hint("the job closes that lease; check the image's name, and that the image has /bin/sh")
}

fn unfetched_error(job: &str, cause: Error) -> Error {
    let hint = format!(
        "leases with tasks stay until their paid time ends: `iono jobs fetch {job}` tries again, \
         `iono cp` takes single files from /job/work, `iono jobs cancel {job}` gives them up"
    );
    Error { message: format!("the outputs are not fetched: {cause}"), ..cause }.hint(hint)
}
