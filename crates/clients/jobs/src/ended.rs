//! Tasks whose lease has ended: their logs and exit codes are in the volumes that the provider keeps.

use std::path::Path;
use std::time::{Duration, Instant};

use iono_client::lease::Status;
use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};

use crate::context::Context;
use crate::event::Stream;
use crate::journal::Attempt;
use crate::manifest::file_path;
use crate::outcome::is_missing;
use crate::payment;
use crate::task_log::TaskLog;

/// How long a provider may take to close a lease whose workload has ended.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Waits until the provider has closed and stopped a lease that runs once. Before that its ended containers give no
/// files, which would look as if there were none.
pub(crate) async fn wait_for_volumes(context: &Context, lease: &Lease) -> Result<()> {
    let start = Instant::now();
    while payment::seconds_left(&context.client, lease.id()).await != Ok(0) || !is_stopped(lease).await {
        if start.elapsed() > CLOSE_TIMEOUT {
            let why = format!("the provider does not close lease {}, or does not answer", lease.id());
            return Err(Error::new(ErrorKind::Provider, why));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Whether the volumes can be read, or are gone for good.
async fn is_stopped(lease: &Lease) -> bool {
    if matches!(lease.status().await, Ok(Status::Lease(details)) if details.volumes_kept_until.is_some()) {
        return true;
    }
    let Ok(copy) = tempfile::tempdir() else { return false };
    // A provider that has deleted the volumes refuses any download because the lease is closed.
    let read = lease.download_within(&file_path(0, "/job/start"), copy.path(), 0).await;
    read.is_err_and(|error| error.is_lease_closed())
}

/// Completes the log from the volumes, and returns the task's exit code if it has one.
pub(crate) async fn exit_code(
    context: &Context,
    lease: &Lease,
    attempt: Attempt,
    log: &mut TaskLog<'_>,
) -> Result<Option<u8>> {
    let mut codes = Vec::new();
    for rank in 0..context.spec().replicas() {
        let copy = tempfile::tempdir().or_fail(ErrorKind::Setup, "cannot make a temporary folder")?;
        let from = file_path(rank, format!("/job/run-{}/.", attempt.run));
        if let Err(error) = lease.download_within(&from, copy.path(), context.volume_bytes).await
            && !is_missing(&error)
        {
            return Err(error);
        }
        for (stream, name) in [(Stream::Stdout, "stdout"), (Stream::Stderr, "stderr")] {
            drop(log.complete(rank, stream, &copy.path().join(name)));
        }
        codes.push(exit_code_in(copy.path()));
    }
    Ok(combined_exit_code(&codes))
}

/// Reads the code from the name of the file `exit-CODE` in the copy of a run's folder.
fn exit_code_in(folder: &Path) -> Option<u8> {
    let mut entries = folder.read_dir().ok()?.flatten();
    entries.find_map(|entry| entry.file_name().to_str()?.strip_prefix("exit-")?.parse().ok())
}

/// A task has failed if one node has, since that stops the others. It has succeeded only if all nodes have.
fn combined_exit_code(codes_by_rank: &[Option<u8>]) -> Option<u8> {
    let first_failure = codes_by_rank.iter().flatten().find(|code| **code != 0);
    match first_failure {
        Some(code) => Some(*code),
        None => codes_by_rank.iter().all(Option::is_some).then_some(0),
    }
}
