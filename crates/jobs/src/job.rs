//! A job that this process has opened.

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use iono_client::lease::Replica;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use crate::context::Context;
use crate::event::Observer;
use crate::journal::{Entry, Journal, Rental, State};
use crate::rental;
use crate::scheduler::Scheduler;
use crate::spec::JobSpec;
use crate::store::{CANCEL_REQUEST, Description, LOGS};
use crate::summary::Summary;

const CANCEL_INTERVAL: Duration = Duration::from_millis(500);

/// Runs a command in a replica with the user's input, and gives its exit code.
pub type Terminal = Box<dyn Fn(Replica, Vec<String>) -> BoxFuture<'static, Result<u8>> + Send + Sync>;

/// How far [`Job::run`] goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunMode {
    /// Until each task that has not succeeded has had its attempts.
    Finish,
    /// Until the command has started; the lease goes on.
    Detach,
    /// Until the tasks that run already have ended. Nothing is rented or started, and if it is stopped they go on.
    Fetch,
}

/// How a job is run this time.
pub struct RunOptions {
    /// How far.
    pub mode: RunMode,
    /// Gets progress and output.
    pub observer: Box<dyn Observer>,
    /// For an interactive job.
    pub terminal: Option<Terminal>,
    /// Replaces the job's budget. It includes what earlier runs have spent.
    pub budget: Option<String>,
}

/// A job, which no other process can open meanwhile. Dropping it closes no lease.
#[derive(Clone)]
pub struct Job(Arc<Shared>);

struct Shared {
    folder: PathBuf,
    description: Description,
    journal: Mutex<Journal>,
    _lock: File,
}

impl Job {
    pub(crate) fn new(folder: PathBuf, description: Description, journal: Journal, lock: File) -> Self {
        Self(Arc::new(Shared { folder, description, journal: Mutex::new(journal), _lock: lock }))
    }

    /// Its id.
    pub fn id(&self) -> &str {
        &self.0.description.id
    }

    /// What it runs.
    pub fn spec(&self) -> &JobSpec {
        &self.0.description.spec
    }

    /// Its results and cost so far.
    pub fn summary(&self) -> Summary {
        Summary::new(&self.0.description, &self.state(), false)
    }

    /// Runs it until it ends or `stop` does, and closes its leases. Failed tasks are no error: they are in the
    /// [summary](Self::summary). A lease stays open only if it is detached, or has outputs that could not be fetched.
    pub async fn run(
        &self,
        client: &Client,
        options: RunOptions,
        stop: impl Future<Output = ()>,
    ) -> Result<()> {
        self.check_client(client).await?;
        if self.spec().is_interactive && options.terminal.is_none() {
            let hint =
                format!("`iono shell` reaches its lease, and `iono jobs cancel {}` closes it", self.id());
            return Err(Error::new(ErrorKind::Usage, "an interactive job cannot be continued").hint(hint));
        }
        let is_fetch = options.mode == RunMode::Fetch;
        let mut scheduler = Scheduler::new(Arc::new(Context::new(client, self, options).await?));
        let ran = tokio::select! {
            ran = scheduler.run() => ran,
            () = stop => if is_fetch { return Ok(()) } else { Ok(()) },
            () = self.cancel_request() => Ok(()),
        };
        // After a failure here, such as a full disk, tasks go on: their outputs can be fetched later.
        let ran = match ran {
            Ok(()) => scheduler.stop_tasks().await,
            Err(error) if error.kind == ErrorKind::Workload => scheduler.stop_tasks().await.and(Err(error)),
            failed => failed,
        };
        let kept = scheduler.end().await;
        self.close_leases(client, &kept).await.and(ran)
    }

    /// Closes its leases, which deletes what has not been fetched.
    pub async fn cancel(&self, client: &Client) -> Result<()> {
        self.check_client(client).await?;
        self.close_leases(client, &[]).await
    }

    /// Deletes its description, journal and logs, but not its outputs.
    pub fn remove(&self) -> Result<()> {
        if self.state().open_rentals().next().is_some() {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("job {} has leases that are not closed", self.id()),
            )
            .hint(format!("`iono jobs cancel {}` closes them", self.id())));
        }
        let folder = &self.0.folder;
        std::fs::remove_dir_all(folder)
            .or_fail(ErrorKind::Setup, format_args!("cannot remove {}", folder.display()))
    }

    async fn cancel_request(&self) {
        while !self.0.folder.join(CANCEL_REQUEST).exists() {
            tokio::time::sleep(CANCEL_INTERVAL).await;
        }
    }

    async fn close_leases(&self, client: &Client, kept: &[usize]) -> Result<()> {
        let open: Vec<_> = self.state().open_rentals().map(|rental| rental.index).collect();
        let closing = open.into_iter().filter(|index| !kept.contains(index));
        let closed = join_all(closing.map(|index| rental::close(client, self, index))).await;
        closed.into_iter().collect::<Result<()>>().map_err(|error| {
            let hint = format!(
                "it may be billed until its paid time ends; `iono jobs cancel {}` tries again",
                self.id()
            );
            Error { message: format!("a lease is not closed: {error}"), ..error }.hint(hint)
        })
    }

    async fn check_client(&self, client: &Client) -> Result<()> {
        let (Description { id, chain_id, order_book, account, .. }, book) =
            (self.description(), &client.chain().book);
        if (book.chain_id, book.order_book, client.address().await?) == (*chain_id, *order_book, *account) {
            return Ok(());
        }
        let why =
            format!("job {id} belongs to {account} on chain {chain_id} with the order book {order_book}");
        Err(Error::new(ErrorKind::Usage, why).hint("choose them with --key, --rpc and --address-book"))
    }

    pub(crate) fn description(&self) -> &Description {
        &self.0.description
    }

    pub(crate) fn logs(&self) -> PathBuf {
        self.0.folder.join(LOGS)
    }

    /// The name in the manifest of an order, by which the client's store finds it.
    pub(crate) fn rental_name(&self, index: usize) -> String {
        format!("job-{}-{index}", self.id())
    }

    pub(crate) fn state(&self) -> MappedMutexGuard<'_, State> {
        MutexGuard::map(self.0.journal.lock(), |journal| &mut journal.state)
    }

    pub(crate) fn rental(&self, index: usize) -> Rental {
        self.state().rentals.get(&index).cloned().unwrap_or_default()
    }

    /// Appends the entry that `decide` makes of the state, which nothing changes meanwhile.
    pub(crate) fn record<T>(&self, decide: impl FnOnce(&State) -> (Option<Entry>, T)) -> Result<T> {
        let mut journal = self.0.journal.lock();
        let (entry, result) = decide(&journal.state);
        let appended = entry.map_or(Ok(()), |entry| journal.append(entry));
        appended.or_fail(
            ErrorKind::Setup,
            format_args!("cannot write the journal in {}", self.0.folder.display()),
        )?;
        Ok(result)
    }

    /// Changes a rental, unless it is closed.
    pub(crate) fn update_rental(&self, index: usize, change: impl FnOnce(&mut Rental)) -> Result<()> {
        self.record(|state| {
            let mut rental = state.rentals.get(&index).filter(|rental| !rental.is_closed).cloned();
            rental.as_mut().map(change);
            (rental.map(Entry::Rental), ())
        })
    }
}
