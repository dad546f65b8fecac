//! How a job is run.

use futures::future::BoxFuture;
use iono_client::Result;
use iono_client::lease::Replica;

use crate::event::Observer;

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
