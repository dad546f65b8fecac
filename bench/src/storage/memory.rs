//! The peak memory of the programs of storage, while a huge object goes up and down.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::ServiceDaemon;

use super::bucket::BUCKET;
use super::{serve, start_network};
use crate::figure::Figure;
use crate::stats::peak_kib;

const OBJECT_BYTES: u64 = 5 << 30;
const MAX_MIB: f64 = 256.0;

/// One object goes up and down by rclone, and one by `iono storage`.
pub(crate) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    let storage = start_network().await?;
    let (server, ours) = serve(&storage.owner).await?;
    let dir = storage.network.dir();
    let remote = ours.path("by-s3");
    let name = format!("{BUCKET}/by-iono");
    // Zeroes, which are encrypted like anything else.
    std::fs::File::create(dir.join("huge"))?.set_len(OBJECT_BYTES / shrink)?;
    ours.rclone(dir, &["copyto", "huge", &remote]).await?;
    ours.rclone(dir, &["cat", "--discard", &remote]).await?;
    let mut command_kib = 0.0_f64;
    for args in [["storage", "put", "huge", &name], ["storage", "get", &name, "-"]] {
        let mut child = storage.owner.command(&args).current_dir(dir).stdout(Stdio::null()).spawn()?;
        let process = child.id().context("it has ended")?;
        while tokio::time::timeout(Duration::from_millis(20), child.wait()).await.is_err() {
            command_kib = command_kib.max(peak_kib(process));
        }
        ensure!(child.wait().await?.success(), "iono {} failed", args.join(" "));
    }
    let of_daemon =
        |daemon: &ServiceDaemon| daemon.daemon.as_ref().and_then(|it| it.pid()).map_or(0.0, peak_kib);
    let peaks = [
        ("serve", "`iono storage serve`", server.pid().map_or(0.0, peak_kib)),
        ("command", "`iono storage put` or `get`", command_kib),
        ("holder", "a holder", storage.holders.iter().map(of_daemon).fold(0.0, f64::max)),
        ("indexer", "the indexer", of_daemon(&storage.indexer)),
    ];
    let figure = |(name, what, kib): (&str, &str, f64)| {
        ensure!(kib > 0.0, "{what} has ended");
        let what = format!("peak memory of {what}, for an object of 5 GiB");
        Ok(Figure::new(format!("storage_{name}_mib"), what, kib / 1_024.0, "MiB").at_most(MAX_MIB))
    };
    peaks.into_iter().map(figure).collect()
}
