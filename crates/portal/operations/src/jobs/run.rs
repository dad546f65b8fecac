//! Starts and resumes jobs. A job takes its budget from the server's spending limit while it runs, and gives back what
//! it has not spent. A run lasts from one start or resumption until this process stops working on the job.
//!
//! The *limit* is the most that all requests to this server may spend together, and a *budget* is the most that one job
//! may cost. Two guards track a budget. A [`Reservation`] takes the money from the limit, and returns it when dropped
//! unless it was assigned to a job. A [`Holding`] moves no money: it tells waiting jobs that a running job has this
//! amount and may give some back, and wakes them when dropped.

use std::path::Path;
use std::sync::Arc;

use iono_client::{Amount, Client, Error, ErrorKind, Level, Result, U256};
use iono_jobs::{Job, JobPath, JobSettings, JobSpec, JobState, RunMode, RunOptions};
use tracing::Instrument as _;

use super::request::{JobRequest, Places, ResumeRequest};
use crate::claims::{Claim, Paths};
use crate::feed::{Feed, JobEvent};
use crate::funding::{self, Holding, Want};
use crate::job_view::JobView;
use crate::limit::{Reservation, Subject};
use crate::operations::Operations;

/// The number of ended runs whose events are kept for late readers.
const KEPT_FEEDS: usize = 8;

/// Whether a run has its budget from the limit.
enum BudgetStatus {
    /// The limit has too little, so the run waits for other jobs to give some back.
    Waiting(Want),
    /// The budget is taken from the limit.
    Held { _holding: Holding },
    /// The unspent part is back in the limit.
    Settled,
}

/// One run of a job.
struct Run {
    job: Job,
    mode: RunMode,
    /// The most that the job may cost with its earlier runs.
    budget: U256,
    budget_status: BudgetStatus,
    /// Whether the run waits for more of the limit when it runs out of money. Only a request that names no budget and
    /// sets `wait_for_limit` does.
    may_wait_for_more: bool,
    feed: Feed,
    /// Keeps other jobs and copies from writing above the job's local paths while it runs.
    claim: Option<Claim>,
}

impl Run {
    /// A run that has its budget, or needs none.
    fn funded(job: Job, mode: RunMode, budget: U256, holding: Holding, claim: Option<Claim>) -> Self {
        let budget_status = BudgetStatus::Held { _holding: holding };
        Self { job, mode, budget, budget_status, may_wait_for_more: false, feed: Feed::default(), claim }
    }
}

impl Operations {
    /// Creates a job, and returns while it runs.
    pub async fn start_job(self: &Arc<Self>, request: JobRequest) -> Result<JobView> {
        let requested_budget =
            request.budget.as_deref().map(|budget| self.token.parse(budget)).transpose()?;
        let want = requested_budget.map_or(Want::Rest { above: U256::ZERO }, Want::Budget);
        let reservation = match funding::reserve(&self.limit, want) {
            Ok(reservation) => Some(reservation),
            // The job is created without money, and waits for it in the background.
            Err(_) if request.wait_for_limit && self.job_queue.may_free(&self.limit, want) => None,
            Err(refusal) => return Err(refusal),
        };
        let (budget, budget_status) = match &reservation {
            Some(reservation) => {
                let budget = reservation.amount();
                (budget, BudgetStatus::Held { _holding: self.job_queue.hold(budget) })
            }
            // A job that waits for the rest of the limit does not know yet how much that is.
            None => (requested_budget.unwrap_or(self.limit.total()), BudgetStatus::Waiting(want)),
        };
        let feed = Feed::default();
        let own_folder = self.folder.join(format!("{:016x}", rand::random::<u64>()));
        let created = self.unless_stopped(self.create(&request, budget, &own_folder, &feed)).await;
        let (job, claim) = created.inspect_err(|_| drop(std::fs::remove_dir_all(&own_folder)))?;

        let subject = Subject::Job(job.id().to_owned());
        self.created.lock().insert(subject.clone());
        if let Some(reservation) = reservation {
            reservation.assign(subject);
        }
        let mode = if request.detach { RunMode::Detach } else { RunMode::Finish };
        let may_wait_for_more = request.wait_for_limit && requested_budget.is_none();
        Ok(self.run_in_background(Run { job, mode, budget, budget_status, may_wait_for_more, feed, claim }))
    }

    /// Continues a job that no process runs, and returns while it runs. All that it has cost counts against the limit.
    pub async fn resume_job(self: &Arc<Self>, job: &str, request: ResumeRequest) -> Result<JobView> {
        let job = self.store.open(job).await?;
        let claim = self.claim_saved_paths(&job)?;
        let symbol = job.summary().token;
        self.limit.require_token(&symbol, symbol == self.token.symbol)?;

        let subject = Subject::Job(job.id().to_owned());
        let already_taken = self.limit.taken(&subject).unwrap_or_default();
        // A job that another computer has started keeps the budget in its spec, and does not default to the rest of the
        // limit. That budget is zero if the other computer has set one, so that this one spends nothing on top of it.
        let default_budget = match job.spec().terms.budget.as_deref() {
            Some(saved_budget) if job.status().is_from_elsewhere => Some(saved_budget),
            _ => None,
        };
        let requested_budget = request.budget.as_deref().or(default_budget);
        let (budget, reservation) = self.reserve_for_resume(requested_budget, already_taken)?;
        let holding = self.job_queue.hold(reservation.amount());
        reservation.assign(subject);
        let only_fetches = request.only_fetch || job.status().can_only_be_followed();
        let mode = if only_fetches { RunMode::Fetch } else { RunMode::Finish };
        Ok(self.run_in_background(Run::funded(job, mode, budget, holding, claim)))
    }

    /// Stops a job's command, fetches what it has written, and closes its leases.
    pub async fn stop_job(&self, job: &str) -> Result<JobView> {
        let job = self.store.take_over(job).await?;
        // A process that has followed the job has stopped it by now.
        if job.summary().state != JobState::Detached {
            return Ok(self.view(job.status()));
        }
        let claim = self.claim_saved_paths(&job)?;
        job.request_stop()?;
        // The run's budget is what the job has cost so far, so the run buys no more time.
        let budget = job.summary().cost.units;
        let run = Run::funded(job, RunMode::Fetch, budget, self.job_queue.hold(U256::ZERO), claim);
        self.register_run(&run);
        Ok(self.run(run).await)
    }

    /// Saves the job that a request describes, and claims its local paths.
    async fn create(
        &self,
        request: &JobRequest,
        budget: U256,
        own_folder: &Path,
        feed: &Feed,
    ) -> Result<(Job, Option<Claim>)> {
        let places = Places { access: &self.local_access, own_folder };
        let mut spec = request.spec(&places)?;
        request.check_detach(&spec)?;
        let mut settings = request.settings(&places)?;
        let claim = self.claim(paths_of(&spec, &settings))?;
        let gpu_choice = request.gpu_choice()?;
        spec.terms.token = Some(self.token.id.to_string());

        let client = self.reporting_to(feed);
        let client = if request.attested { client.attested_only() } else { client };
        if request.detach {
            spec.detach(&client, request.duration).await?;
        }
        if let Some(options) = request.image_options(&self.local_access)? {
            options.apply(&client, &mut spec, &mut settings).await?;
        }
        // Choosing a GPU may also enlarge the machine to suit it, but only if the spec has no budget. So the budget
        // that comes from the limit is written into the spec after this step.
        if let Some(choice) = gpu_choice {
            let min_memory = spec.size.memory.clone();
            choice.apply_to_job(&client, &mut spec).await?;
            if let Some(warning) = choice.warning_of_size(&min_memory, &spec.size) {
                feed.say(Level::Warning, warning);
            }
        }
        spec.terms.budget = Some(self.token.plain(budget));
        Ok((self.store.create_with(&client, spec, settings).await?, claim))
    }

    /// Returns the budget of a resumed job, and reserves the part that earlier runs have not taken from the limit.
    fn reserve_for_resume(
        &self,
        requested_budget: Option<&str>,
        already_taken: U256,
    ) -> Result<(U256, Reservation<'_>)> {
        let Some(requested_budget) = requested_budget else {
            let reservation = self.limit.reserve_rest()?;
            return Ok((already_taken + reservation.amount(), reservation));
        };
        let budget = self.token.parse(requested_budget)?;
        let reservation = self.limit.reserve(budget.saturating_sub(already_taken))?;
        Ok((budget, reservation))
    }

    /// Claims the paths of a saved job, and refuses those that a request could not name. A job of `iono run` may have
    /// any path, and a run reads and writes them.
    fn claim_saved_paths(&self, job: &Job) -> Result<Option<Claim>> {
        let spec = job.spec();
        let paths = paths_of(spec, job.settings());
        let uses_buckets = spec.inputs.iter().chain(&spec.output).any(|path| path.bucket.is_some());
        let reaches_buckets = !uses_buckets || self.local_access.has_vaults();
        if reaches_buckets && paths.all().all(|path| self.may_use_path(path)) {
            return self.claim(paths);
        }
        let id = job.id();
        let why = format!("job {id} has inputs or outputs that this server cannot reach");
        Err(Error::new(ErrorKind::Usage, why).hint(format!("`iono jobs` can resume, fetch and stop {id}")))
    }

    fn reporting_to(&self, feed: &Feed) -> Client {
        let feed = feed.clone();
        self.client.reporting_to(move |event| {
            // The job tells of its leases itself, in fewer words.
            if event.level() == Level::Warning {
                feed.say(Level::Warning, &event.to_string());
            }
        })
    }

    fn run_in_background(self: &Arc<Self>, run: Run) -> JobView {
        self.register_run(&run);
        let mut view = self.view(run.job.status());
        view.status.summary.state = JobState::Running;
        let operations = Arc::clone(self);
        self.tasks.spawn(async move { operations.run(run).await });
        view
    }

    /// Lets requests find the run's events, and forgets the error of the job's previous run.
    fn register_run(&self, run: &Run) {
        let mut runs = self.runs.lock();
        runs.errors.remove(run.job.id());
        runs.running.insert(run.job.id().to_owned(), run.feed.clone());
    }

    /// Carries a run out, and then tells the readers of its events that it has ended.
    async fn run(&self, mut run: Run) -> JobView {
        let span = tracing::info_span!("job", id = %run.job.id());
        let outcome = Box::pin(self.run_within_limit(&mut run)).instrument(span).await;
        let Run { job, feed, claim, .. } = run;
        // Whoever learns of the end finds the limit settled, and the job free to be opened.
        let mut status = job.status();
        status.error = outcome.clone().err().or(status.error);
        let view = JobView::new(status, feed.notices());
        self.remember_end(job.id().to_owned(), outcome.err());
        drop((job, claim));
        feed.push(JobEvent::Ended { job: Box::new(view.clone()) });
        view
    }

    /// Runs a job, and settles its cost with the limit. A job without a budget starts with what is left of the limit.
    /// If that is too little, it may wait for more.
    async fn run_within_limit(&self, run: &mut Run) -> Result<()> {
        let subject = Subject::Job(run.job.id().to_owned());
        loop {
            if let BudgetStatus::Waiting(want) = run.budget_status {
                let Some((reservation, holding)) = self.wait_for_limit(run, want).await? else {
                    return Ok(());
                };
                reservation.assign(subject.clone());
                run.budget = self.limit.taken(&subject).unwrap_or_default();
                run.budget_status = BudgetStatus::Held { _holding: holding };
            }
            let outcome = self.run_once(run).await;
            let cost = run.job.summary().cost.units;
            self.limit.settle(&subject, cost);
            // This drops the holding, which wakes the jobs that wait.
            run.budget_status = BudgetStatus::Settled;

            let error = match outcome {
                Err(error) if error.kind == ErrorKind::Funds && run.may_wait_for_more => error,
                outcome => return outcome,
            };
            // The job has run out of money, so it needs more than the amount that it was left with.
            let unspent = run.budget.saturating_sub(cost);
            let want = Want::Rest { above: unspent };
            if !self.is_within_reach(want) {
                let note = "without --budget, a job has what is left of the limit";
                return Err(Error { message: format!("{error}; {note}"), ..error });
            }
            run.budget_status = BudgetStatus::Waiting(want);
        }
    }

    /// Whether running jobs may give back what a job wants, or the limit has it now.
    fn is_within_reach(&self, want: Want) -> bool {
        if self.job_queue.may_free(&self.limit, want) {
            return true;
        }
        // This is only a probe: the reservation is dropped at once, which returns its money.
        funding::reserve(&self.limit, want).is_ok()
    }

    /// Waits until the limit has what a job wants, and reserves it. Returns `None` if the job is stopped meanwhile.
    async fn wait_for_limit(&self, run: &Run, want: Want) -> Result<Option<(Reservation<'_>, Holding)>> {
        let why =
            "waits for jobs that hold the rest of the limit; with a --budget for each, they run side by side";
        run.feed.say(Level::Warning, &format!("job {} {why}", run.job.id()));
        tokio::select! {
            biased;
            () = self.stop.cancelled() => Ok(None),
            () = run.job.cancel_requested() => Ok(None),
            funded = self.job_queue.wait(&self.limit, want) => funded.map(Some),
        }
    }

    /// Drives the job with its present budget, until the job ends or the server does.
    async fn run_once(&self, run: &Run) -> Result<()> {
        let Run { job, feed, .. } = run;
        let client = self.reporting_to(feed);
        let options = RunOptions {
            mode: run.mode,
            observer: Box::new(feed.clone()),
            terminal: None,
            budget: Some(Amount { units: run.budget, ..job.summary().cost }.plain()),
            buckets: self.buckets(feed),
        };
        // When the server ends, a job that can go on in its lease is left there. The select tries that first, since
        // `job.run` would stop the job.
        let left_alone = async {
            self.stop.cancelled().await;
            job.can_be_left().then_some(())
        };
        tokio::select! {
            biased;
            Some(()) = left_alone => Ok(()),
            outcome = job.run(&client, options, self.stop.cancelled()) => outcome,
        }
    }

    fn remember_end(&self, id: String, error: Option<Error>) {
        let mut runs = self.runs.lock();
        if let Some(error) = error {
            runs.errors.insert(id.clone(), error);
        }
        if runs.ended.len() == KEPT_FEEDS {
            runs.ended.pop_front();
        }
        let ended = runs.running.remove_entry(&id);
        runs.ended.extend(ended);
    }
}

/// The local paths that a job reads and writes. The copy of an input or output in a bucket lies in the job's own
/// folder, so it is left out.
fn paths_of(spec: &JobSpec, settings: &JobSettings) -> Paths {
    let is_local = |path: &&JobPath| path.bucket.is_none();
    let checkpoint = settings.checkpoint.as_ref().map(|checkpoint| &checkpoint.folder);
    Paths {
        read: spec.inputs.iter().filter(is_local).map(|input| input.local.clone()).collect(),
        written: spec
            .output
            .iter()
            .filter(is_local)
            .chain(checkpoint)
            .map(|path| path.local.clone())
            .collect(),
    }
}
