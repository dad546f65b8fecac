//! A vault after many small puts and removals: how fast a new machine opens it, and how many files its holders have.

use std::io::Write as _;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use iono_e2e::Network;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::{PRICE, StorageNetwork};
use iono_time::{DAY, HOUR};
use tokio::process::Command;

use crate::figure::{Figure, format_number};
use crate::stats::{median, run_alternating, seconds};

/// The number of objects that both vaults end with.
const KEPT_OBJECTS: u64 = 10_000;
/// The old vault gets so many more objects after each one that it keeps. So no slice is freed just by the removals.
const REMOVED_PER_KEPT: u64 = 9;
const OBJECT_BYTES: usize = 100;
const CONCURRENT_PUTS: &str = "64";
/// One process of curl keeps all its URLs in memory.
const PUTS_PER_CURL: usize = 5_000;
const RUNS: usize = 7;
const OLD_VAULT: &str = "old";
const YOUNG_VAULT: &str = "young";
const BUCKET: &str = "bench";
/// Merging or deleting has ended when the holders' files stay the same for so long.
const QUIET_TIME: Duration = Duration::from_secs(8);

/// `shrink` divides the numbers of objects.
pub(crate) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    let kept = KEPT_OBJECTS.div_ceil(shrink);
    let mut storage = StorageNetwork::with_usual_prices(Network::start().await?, HOUR).await?;
    fill_vault(&storage, OLD_VAULT, &keys(kept, REMOVED_PER_KEPT)).await?;
    storage.storage(&["--vault", OLD_VAULT, "rm", "--recursive", &format!("{BUCKET}/removed")]).await?;
    // The files are counted while the holders have only this vault.
    let files = measure_files(&mut storage, kept).await?;
    fill_vault(&storage, YOUNG_VAULT, &keys(kept, 0)).await?;
    let mut figures = measure_opening(&storage, kept).await?;
    figures.extend(files);
    Ok(figures)
}

fn kept_key(number: u64) -> String {
    format!("kept/{number:05}")
}

/// The keys of a vault, in the order of their puts.
fn keys(kept: u64, removed_per_kept: u64) -> Vec<String> {
    let mut keys = Vec::new();
    for number in 0..kept {
        keys.push(kept_key(number));
        keys.extend((0..removed_per_kept).map(|other| format!("removed/{number:05}-{other}")));
    }
    keys
}

/// Creates a vault, and stores an object under each key by a request of its own.
async fn fill_vault(storage: &StorageNetwork, vault: &str, keys: &[String]) -> Result<()> {
    let indexer = &storage.indexer.endpoint;
    storage
        .storage(&[
            "--vault",
            vault,
            "init",
            "--indexer",
            indexer,
            "--deposit",
            "20",
            "--max-price",
            PRICE,
            "--undo-days",
            "7",
        ])
        .await?;
    let mut server = S3Server::of_vault(&storage.owner, vault).await?;
    put_all(&server, &[BUCKET.to_owned()], "").await?;
    for keys in keys.chunks(PUTS_PER_CURL) {
        let paths: Vec<String> = keys.iter().map(|key| format!("{BUCKET}/{key}")).collect();
        put_all(&server, &paths, &"x".repeat(OBJECT_BYTES)).await?;
    }
    server.terminate().await?;
    Ok(())
}

async fn put_all(server: &S3Server, paths: &[String], body: &str) -> Result<()> {
    let mut settings = tempfile::NamedTempFile::new()?;
    writeln!(settings, "user = \"{}:{}\"", server.access_key, server.secret_key)?;
    for path in paths {
        writeln!(settings, "url = \"{}/{path}\"", server.url)?;
    }
    let mut curl = Command::new("curl");
    curl.args(["-q", "--no-progress-meter", "--fail-with-body", "--fail-early", "--noproxy", "*"]);
    curl.args(["--parallel", "--parallel-immediate", "--parallel-max", CONCURRENT_PUTS]);
    curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
    curl.args(["-X", "PUT", "-H", "content-type: text/plain", "--data-binary", body]);
    let output = curl.arg("--config").arg(settings.path()).kill_on_drop(true).output().await?;
    let printed = [output.stderr, output.stdout].concat();
    ensure!(output.status.success(), "a put failed: {}", String::from_utf8_lossy(&printed));
    Ok(())
}

/// Counts the files of the fullest holder, before and after the week for which it keeps freed slices.
async fn measure_files(storage: &mut StorageNetwork, objects: u64) -> Result<Vec<Figure>> {
    // A server merges at its start, so its next round need not be waited for.
    let mut server = S3Server::of_vault(&storage.owner, OLD_VAULT).await?;
    max_files_at_rest(storage).await?;
    server.terminate().await?;
    let in_first_week = max_files_after_round(storage).await?;
    // Stopped holders bill nothing for these days, so they need not wait for that rent before they delete.
    for holder in &mut storage.holders {
        holder.kill().await;
    }
    storage.network.anvil.advance(8 * DAY).await?;
    // One round marks the expired pieces, and the next one deletes them.
    max_files_after_round(storage).await?;
    let files = max_files_after_round(storage).await?;

    let what = format!("files of a holder for {} small objects", format_number(objects as f64));
    Ok(vec![
        Figure::new("small_objects_files", what, files as f64, "files").at_most(objects as f64 / 10.0),
        Figure::new(
            "small_objects_files_first_week",
            "  while it keeps the freed ones",
            in_first_week as f64,
            "files",
        ),
    ])
}

/// Restarts the holders, since each begins with a round.
async fn max_files_after_round(storage: &mut StorageNetwork) -> Result<usize> {
    for holder in &mut storage.holders {
        holder.start(None).await?;
    }
    max_files_at_rest(storage).await
}

async fn max_files_at_rest(storage: &StorageNetwork) -> Result<usize> {
    let mut earlier = Vec::new();
    loop {
        let mut counts = Vec::new();
        for holder in &storage.holders {
            counts.push(holder.pieces()?.len());
        }
        if counts == earlier {
            return Ok(counts.into_iter().max().unwrap_or(0));
        }
        earlier = counts;
        tokio::time::sleep(QUIET_TIME).await;
    }
}

async fn measure_opening(storage: &StorageNetwork, kept: u64) -> Result<Vec<Figure>> {
    let open_anew = async |vault: &str| -> Result<f64> {
        std::fs::remove_dir_all(storage.owner.home().join("storage"))?;
        seconds_to_list_one(storage, vault).await
    };
    let open_old = async || open_anew(OLD_VAULT).await;
    let open_young = async || open_anew(YOUNG_VAULT).await;
    let (old, young) = run_alternating(RUNS, open_old, open_young).await?;

    // The caches that were built so fast have to be complete.
    for vault in [OLD_VAULT, YOUNG_VAULT] {
        let status = storage.storage(&["--vault", vault, "status"]).await?;
        ensure!(status["objects"] == kept, "the vault `{vault}` should have {kept} objects: {status}");
    }
    let mut cached = Vec::new();
    for _ in 0..RUNS {
        cached.push(seconds_to_list_one(storage, OLD_VAULT).await?);
    }

    let ratio = median(&old) / median(&young);
    let what = "a new machine opens a vault with ten times the puts";
    let time =
        |name: &'static str, what: &str, runs: &[f64]| Figure::new(name, what, median(runs), "s").runs(runs);
    Ok(vec![
        Figure::new("small_objects_open_ratio", what, ratio, "times").at_most(2.0),
        time("small_objects_open_old", "  after the puts and removals", &old),
        time("small_objects_open_young", "  after a tenth of the puts alone", &young),
        time("small_objects_open_cached", "  the same command with a cache", &cached),
    ])
}

async fn seconds_to_list_one(storage: &StorageNetwork, vault: &str) -> Result<f64> {
    let name = format!("{BUCKET}/{}", kept_key(0));
    let start = Instant::now();
    let listing = storage.storage(&["--vault", vault, "ls", &name]).await?;
    ensure!(listing[0]["name"] == name, "the vault `{vault}` lacks {name}: {listing}");
    Ok(seconds(start))
}
