//! Decides what becomes of a lease after an attempt. A close deletes what has not been fetched, so a lease stays open
//! whenever it may have the only copy of a task's work.

use iono_client::{Error, ErrorKind};

use crate::journal::TaskResult;
use crate::options::RunMode;
use crate::spec::JobSpec;

/// What an attempt means for its lease.
pub(crate) enum Outcome {
    /// The lease takes the next task, and is closed if there is none.
    LeaseUsable(TaskResult),
    /// The lease is closed: its paid time is over, its provider has closed it, or its disk is full. The provider may
    /// get further orders.
    LeaseEnded(TaskResult),
    /// The lease is closed, since its provider does not serve it. The provider gets no further orders.
    ProviderFailed(TaskResult),
    /// The job is stopped, and closes the lease with its others.
    Stopped,
    /// The lease stays open, since its task goes on without this process.
    Detached,
    /// The lease stays open, since it has the only copy of the outputs. The run ends with this error.
    Unfetched(Error),
}

impl Outcome {
    /// Whether the lease has not given the task's exit code or its outputs. One cause is a *false end*: the provider
    /// has lied about why it closed the lease, or has not served it.
    pub(crate) fn lacks_result(&self) -> bool {
        match self {
            Self::LeaseEnded(result) => result.error.is_some(),
            Self::ProviderFailed(_) | Self::Unfetched(_) => true,
            Self::LeaseUsable(_) | Self::Stopped | Self::Detached => false,
        }
    }
}

/// Whether a job closes a lease whose provider does not answer. It does so only if the task can be repeated, can go on
/// from a saved checkpoint or is one of many, and never in a run that only fetches.
pub(crate) fn may_abandon_lease(spec: &JobSpec, mode: RunMode, has_saved_checkpoint: bool) -> bool {
    mode != RunMode::Fetch && (spec.array.is_some() || spec.retries > 0 || has_saved_checkpoint)
}

/// Who bears a failed download of a task's outputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FetchFailure {
    /// The task has failed, and its lease is as usable as before.
    TaskFailed,
    /// The provider does not serve the lease.
    ProviderFailed,
    /// The outputs may be fetched later, so the lease stays open.
    KeepLease,
}

impl FetchFailure {
    /// Judges the failed download of a task that has ended.
    pub(crate) fn of(error: &Error, is_array: bool) -> Self {
        if is_missing(error) {
            return Self::TaskFailed;
        }
        match error.kind {
            // This is how the client refuses outputs that are above the limit.
            ErrorKind::Usage if is_array => Self::TaskFailed,
            ErrorKind::Provider if is_array => Self::ProviderFailed,
            _ => Self::KeepLease,
        }
    }
}

/// Whether the lease of a task that was stopped stays open after its outputs could not be fetched.
pub(crate) fn keeps_stopped_lease(error: &Error, runs_once: bool) -> bool {
    // A container that runs once may just have ended, and then shows no files for a moment.
    let may_show_files_soon = runs_once && error.kind == ErrorKind::NotFound;
    may_show_files_soon || !is_missing(error)
}

/// Whether a download has failed because the provider has no such files.
pub(crate) fn is_missing(error: &Error) -> bool {
    error.kind == ErrorKind::NotFound || error.is_lease_closed()
}

#[cfg(test)]
mod tests;
