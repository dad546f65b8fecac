//! How a job is run.

use std::path::Path;

use futures::future::BoxFuture;
use iono_client::Result;
use iono_client::lease::Replica;

use crate::event::Observer;
use crate::job_path::BucketPath;

/// Runs a command in a replica with the user's input, and gives its exit code.
pub type Terminal = Box<dyn Fn(Replica, Vec<String>) -> BoxFuture<'static, Result<u8>> + Send + Sync>;

/// The tenant's vaults. Copies return what they have left out, each with its reason.
pub trait Buckets: Send + Sync {
    /// Fails unless the vault takes writes under this name.
    fn check<'a>(&'a self, to: &'a BucketPath) -> BoxFuture<'a, Result<()>>;
    /// Writes an object as a file, or those below a prefix as a folder. Refuses more than `max_bytes` at once.
    fn get<'a>(
        &'a self,
        from: &'a BucketPath,
        to: &'a Path,
        max_bytes: u64,
    ) -> BoxFuture<'a, Result<Vec<String>>>;
    /// Stores the files of a folder below a prefix, durably.
    fn put<'a>(&'a self, from: &'a Path, to: &'a BucketPath) -> BoxFuture<'a, Result<Vec<String>>>;
}

/// How far [`Job::run`](crate::Job::run) goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunMode {
    /// The run goes on until each task that has not succeeded has had its attempts.
    Finish,
    /// The run ends when the command has started; the lease goes on.
    Detach,
    /// The run ends when the tasks that run already have ended. Nothing is rented or started, and if it is stopped they
    /// go on.
    Fetch,
}

/// How a job is run this time.
pub struct RunOptions {
    /// How far the run goes.
    pub mode: RunMode,
    /// Gets progress and output.
    pub observer: Box<dyn Observer>,
    /// The terminal, which an interactive job needs.
    pub terminal: Option<Terminal>,
    /// Replaces the job's budget. It includes what earlier runs have spent.
    pub budget: Option<String>,
    /// The tenant's vaults, which a job with inputs or outputs there needs.
    pub buckets: Option<Box<dyn Buckets>>,
}
