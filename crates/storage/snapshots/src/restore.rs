//! Sends a snapshot to a lease that waits for its volumes.

use std::sync::Arc;

use bytes::Bytes;
use futures::channel::mpsc;
use futures::{StreamExt as _, TryStreamExt as _};
use iono_client::lease::awaits_restore;
use iono_client::{Error, ErrorKind, Lease, Result};

use crate::allowance::{MAX_PAUSE, too_slow, until_stalled};
use crate::series::Series;
use crate::snapshot::Snapshot;
use crate::volumes::declared_volumes;

/// Fills the lease's volumes, and can be repeated after a failure. `progress` gets the bytes of each piece. The lease
/// starts with [`Volumes::finish_restore`](iono_client::lease::Volumes::finish_restore).
pub async fn restore(
    series: &Series,
    snapshot: &Snapshot,
    lease: &Lease,
    progress: Arc<dyn Fn(u64) + Send + Sync>,
) -> Result<()> {
    let volumes = lease.volumes().await?;
    if !awaits_restore(&lease.services().await?) {
        let why = format!("lease {} waits for no restore, and its volumes stay as they are", lease.id());
        return Err(
            Error::new(ErrorKind::Usage, why).hint("`iono deploy --from` starts a new lease from a snapshot")
        );
    }
    let agreed = lease.manifest().await?.manifest;
    snapshot.require_fit(&declared_volumes(&agreed.manifest().services)?)?;
    let name = series.archive(snapshot.number, snapshot.attempt)?;
    let archive = series.vault().object(&name).await?.filter(|archive| archive.size() == snapshot.bytes);
    let archive = archive.ok_or_else(|| {
        Error::new(ErrorKind::NotFound, format!("the archive {name} was removed or replaced"))
            .hint(format!("use an earlier snapshot, and remove {} with `iono snapshot rm`", snapshot.name()))
    })?;
    for volume in &snapshot.volumes {
        let progress = Arc::clone(&progress);
        let part = series.vault().read_object(archive.clone(), volume.range.clone());
        let (to_watch, piece_bytes) = mpsc::unbounded();
        let count = move |piece: &Bytes| {
            let bytes = piece.len() as u64;
            progress(bytes);
            // This fails only if the upload has been given up.
            to_watch.unbounded_send(bytes).ok();
        };
        let part = part.inspect_ok(count).boxed();
        tokio::select! {
            written = volumes.write(&volume.place, part) => written?,
            () = until_stalled(piece_bytes, MAX_PAUSE) => return Err(too_slow()),
        }
    }
    Ok(())
}
