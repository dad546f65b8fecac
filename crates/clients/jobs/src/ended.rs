//! Tasks whose lease has ended: their logs and exit codes are in the volumes that the provider keeps.

use std::time::{Duration, Instant};

use iono_client::lease::Status;
use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};

use crate::context::Context;
use crate::event::Stream;
use crate::journal::Attempt;
use crate::manifest::file_path;
use crate::payment;
use crate::task_log::TaskLog;

/// The end of a provider's refusal to give files of a lease whose volumes are deleted.
const NOT_KEPT: &str = "[lease_closed]";
/// How long a provider may take to close a lease whose workload has ended.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Until the provider has closed a lease that runs once, and has stopped it. Before that its ended containers give no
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
    let read = lease.download_within(&file_path(0, "/job/start"), copy.path(), 0).await;
    read.is_err_and(|error| error.message.ends_with(NOT_KEPT))
}

/// Whether a download has failed because the provider has no such files.
pub(crate) fn is_missing(error: &Error) -> bool {
    error.kind == ErrorKind::NotFound || error.message.ends_with(NOT_KEPT)
}

/// Completes the log, and gives the task's exit code if it has one. The failure of one node has stopped the others.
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
        if let Err(error) = lease.download_within(&from, copy.path(), context.max_output_bytes).await
            && !is_missing(&error)
        {
            return Err(error);
        }
        for (stream, name) in [(Stream::Stdout, "stdout"), (Stream::Stderr, "stderr")] {
            drop(log.complete(rank, stream, &copy.path().join(name)));
        }
        let mut names = copy.path().read_dir().into_iter().flatten().flatten().map(|entry| entry.file_name());
        codes.push(names.find_map(|name| name.to_str()?.strip_prefix("exit-")?.parse::<u8>().ok()));
    }
    Ok(codes
        .iter()
        .flatten()
        .copied()
        .find(|code| *code != 0)
        .or(codes.iter().all(Option::is_some).then_some(0)))
}
