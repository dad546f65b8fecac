//! Copies a lease's volumes from its provider into a vault, through this machine's memory.
//!
//! The provider sends all volumes as one tar *archive*. Each piece of it goes to two readers at once: one stores it in
//! the vault, and one checks that it is complete and has exactly the volumes that the manifest *declares*. An
//! `Allowance` limits the archive's size and slowness. Only when all of that has succeeded is the snapshot added to its
//! *series*, the numbered snapshots of one name.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::channel::mpsc::{self, Sender};
use futures::stream::BoxStream;
use futures::{SinkExt as _, TryFutureExt as _, TryStreamExt as _};
use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};
use iono_manifest::Service;
use iono_storage::Writer;
use iono_time::{MINUTE, unix_now};
use tokio::io::AsyncRead;
use tokio::time::timeout;
use tokio_util::io::{StreamReader, SyncIoBridge};

use crate::allowance::{Allowance, too_slow};
use crate::hook::Hook;
use crate::scan::scan;
use crate::series::Series;
use crate::snapshot::{FORMAT, Snapshot, StoredVolume};
use crate::volumes::{DeclaredVolume, declared_volumes};

/// How long a provider may take to begin its answer, beside the time that the services have to stop.
const ANSWER_SECS: u64 = 10 * MINUTE;
/// How many pieces of the archive may wait for each of its two readers.
const QUEUED_PIECES: usize = 2;

/// How the files are made consistent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Method {
    /// The workload stands still during the copy.
    Stop,
    /// A command runs first, and the workload goes on.
    Hook(Hook),
}

/// Which side has kept a snapshot from being taken.
#[derive(Debug)]
pub enum TakeError {
    /// The volumes could not be read.
    Lease(Error),
    /// The volumes could not be stored.
    Vault(Error),
}

impl From<TakeError> for Error {
    fn from((TakeError::Lease(error) | TakeError::Vault(error)): TakeError) -> Self {
        error
    }
}

/// Adds a snapshot of a lease to a series. `progress` gets the bytes of each stored block.
///
/// The provider starts a stopped workload again as soon as the copy ends, also if this fails or is dropped.
pub async fn take(
    series: &Series,
    lease: &Lease,
    method: &Method,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<Snapshot, TakeError> {
    // A vault that takes no writes is found before the workload stops.
    let mut writer = Writer::new(Arc::clone(series.vault())).await.map_err(TakeError::Vault)?;
    let number = next_number(series).await.map_err(TakeError::Vault)?;
    // This tells the archive from those of other attempts at the same snapshot number.
    let attempt = rand::random();
    let object = series.archive(number, attempt).map_err(TakeError::Vault)?;
    let taken_at = unix_now();
    let (declared, archive) = request_archive(lease, method).await.map_err(TakeError::Lease)?;

    let allowance = Allowance::for_volumes(declared.iter().map(|volume| volume.bytes).sum());
    let (to_check, for_check) = mpsc::channel(QUEUED_PIECES);
    let (to_vault, for_vault) = mpsc::channel(QUEUED_PIECES);
    let ((), volumes, bytes) = tokio::try_join!(
        pass_on(archive, allowance, [to_check, to_vault]).map_err(TakeError::Lease),
        check(StreamReader::new(for_check), declared).map_err(TakeError::Lease),
        Box::pin(writer.put(object, StreamReader::new(for_vault), progress)).map_err(TakeError::Vault),
    )?;
    writer.flush().await.map_err(TakeError::Vault)?;

    let snapshot = Snapshot {
        format: FORMAT,
        series: series.name().to_owned(),
        number,
        lease: lease.id(),
        taken_at,
        stopped: *method == Method::Stop,
        attempt,
        bytes,
        volumes,
    };
    series.add(&snapshot).await.map_err(TakeError::Vault)?;
    Ok(snapshot)
}

async fn next_number(series: &Series) -> Result<u32> {
    series.vault().catch_up().await?;
    Ok(series.numbers().await?.last().map_or(1, |last| last.saturating_add(1)))
}

/// Runs the hook, or has the workload stopped, and asks for the archive.
///
/// Returns the volumes that the lease's manifest has, and what the provider sends for them.
async fn request_archive(
    lease: &Lease,
    method: &Method,
) -> Result<(Vec<DeclaredVolume>, BoxStream<'static, Result<Bytes>>)> {
    let volumes = lease.volumes().await?;
    let manifest = lease.manifest_of_volumes().await?;
    let services = &manifest.manifest().services;
    let declared = declared_volumes(services)?;
    if let Method::Hook(hook) = method {
        hook.run(lease, services).await?;
    }
    let answer = timeout(answer_timeout(services), volumes.read(*method == Method::Stop)).await;
    Ok((declared, answer.map_err(|_| too_slow())??))
}

fn answer_timeout(services: &[Service]) -> Duration {
    let grace_secs: u64 = services.iter().filter_map(|service| service.stop_grace).map(u64::from).sum();
    Duration::from_secs(ANSWER_SECS + grace_secs)
}

/// Sends each piece of the archive to both readers. Fails if the archive is too large, or comes too slowly.
async fn pass_on(
    mut archive: BoxStream<'static, Result<Bytes>>,
    mut allowance: Allowance,
    mut readers: [Sender<io::Result<Bytes>>; 2],
) -> Result<()> {
    loop {
        let asked = Instant::now();
        let piece = timeout(allowance.idle_timeout(), archive.try_next()).await.map_err(|_| too_slow())??;
        let Some(piece) = piece else { return Ok(()) };
        allowance.count(piece.len() as u64, asked.elapsed())?;
        for reader in &mut readers {
            // A reader that is gone has failed, and its own error says why.
            reader.send(Ok(piece.clone())).await.ok();
        }
    }
}

/// Reads the archive to its end, and returns its volumes. Fails unless they are exactly the declared ones.
async fn check(
    archive: impl AsyncRead + Unpin + Send + 'static,
    declared: Vec<DeclaredVolume>,
) -> Result<Vec<StoredVolume>> {
    let archive = SyncIoBridge::new(archive);
    let scanned = tokio::task::spawn_blocking(move || scan(archive, &declared)).await;
    scanned.or_fail(ErrorKind::Failed, "cannot check the archive")?.or_hint(
        ErrorKind::Provider,
        "the provider's archive is no snapshot",
        "try again; files that change during the copy can cause this, which a stop prevents",
    )
}
