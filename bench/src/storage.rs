//! A vault through `iono storage serve`: its speed beside SeaweedFS and Garage, its programs' memory, and its listings.

mod bucket;
mod peers;
mod programs;

use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use iono_e2e::Network;
use iono_e2e::ServiceDaemon;
use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::workload::local;
use rand::RngCore as _;

use self::bucket::{BUCKET, Bucket};
use crate::figure::{Figure, format_number};
use crate::stats::{median, peak_kib, seconds};

const RUNS: usize = 3;
/// Seconds after which a holder is replaced; the default.
const SILENCE: u64 = 3_600;
const MAX_MIB: f64 = 256.0;
const PAGES: u64 = 21;

/// `shrink` divides all sizes and numbers of objects.
pub(crate) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    let storage = StorageNetwork::with_usual_prices(Network::start().await?, SILENCE).await?;
    storage.create_vault().await?;
    let server = S3Server::start(&storage.owner).await?;
    let ours = Bucket::create(&server.url, &server.access_key, &server.secret_key).await?;
    let dir = storage.network.dir();
    // First, since a process has only one peak.
    let memory = memory(&storage, &server, &ours, (5 << 30) / shrink).await?;

    let (seaweed, garage) =
        (peers::seaweed(&dir.join("seaweed")).await?, peers::garage(&dir.join("garage")).await?);
    let (buckets, bytes, count) =
        ([&ours, &seaweed.bucket, &garage.bucket], (256 << 20) / shrink, 2_000_u64.div_ceil(shrink));
    let large = transfer(buckets, dir, "large", 1, bytes).await?;
    let small = transfer(buckets, dir, "small", count, 4 << 10).await?;
    drop((seaweed, garage));
    let mut figures = compare("large", "256 MiB", (bytes as f64 / f64::from(1 << 20), "MiB/s"), &large);
    figures.extend(compare("small", "4 KiB", (count as f64, "objects/s"), &small));
    figures.extend(memory);
    figures.extend(listing(&storage, &ours, 100_000_u64.div_ceil(shrink)).await?);
    Ok(figures)
}

/// Seconds of each run: for put and for get, and there for each bucket.
type Times = [[Vec<f64>; 3]; 2];

async fn transfer(buckets: [&Bucket; 3], dir: &Path, name: &str, count: u64, bytes: u64) -> Result<Times> {
    let mut times = Times::default();
    for run in 0..RUNS {
        // New bytes for each run, since Garage stores equal blocks once.
        let (files, remote) = (tempfile::tempdir_in(dir)?, format!("s3:{BUCKET}/{name}-{run}"));
        let (dir, mut content) = (files.path(), vec![0; bytes as usize]);
        std::fs::create_dir(dir.join("sent"))?;
        for number in 0..count {
            rand::rng().fill_bytes(&mut content);
            std::fs::write(dir.join(format!("sent/{number}")), &content)?;
        }
        for at in (run..run + buckets.len()).map(|turn| turn % buckets.len()) {
            for (times, [from, to]) in times.iter_mut().zip([["sent", &remote], [&remote, "back"]]) {
                let start = local(dir, "sync").await.map(|_| Instant::now())?;
                buckets[at].rclone(dir, &["copy", "--no-check-dest", "--transfers", "16", from, to]).await?;
                times[at].push(seconds(start));
            }
            local(dir, "diff -rq sent back && rm -r back").await?;
        }
    }
    Ok(times)
}

fn compare(name: &str, size: &str, (amount, unit): (f64, &'static str), times: &Times) -> Vec<Figure> {
    let mut figures = Vec::new();
    for ((verb, bound), times) in [("put", 0.7), ("get", 0.8)].into_iter().zip(times) {
        let (name, [ours, seaweed, garage]) =
            (format!("storage_{name}_{verb}"), times.each_ref().map(|runs| median(runs)));
        let what = format!("{verb} objects of {size}, ÷ the faster peer");
        figures.push(
            Figure::new(format!("{name}_ratio"), what, seaweed.min(garage) / ours, "times").at_least(bound),
        );
        let systems = [("", "  Ionosphere"), ("_seaweedfs", "  SeaweedFS"), ("_garage", "  Garage")];
        for ((suffix, what), runs) in systems.into_iter().zip(times) {
            let speeds: Vec<_> = runs.iter().map(|time| amount / time).collect();
            figures.push(Figure::new(format!("{name}{suffix}"), what, median(&speeds), unit).runs(&speeds));
        }
    }
    figures
}

/// One object goes up and down by rclone, and one by `iono storage`.
async fn memory(
    storage: &StorageNetwork,
    server: &S3Server,
    ours: &Bucket,
    bytes: u64,
) -> Result<Vec<Figure>> {
    let (dir, remote, name) =
        (storage.network.dir(), format!("s3:{BUCKET}/by-s3"), format!("{BUCKET}/by-iono"));
    // Zeroes, which are encrypted like anything else.
    std::fs::File::create(dir.join("huge"))?.set_len(bytes)?;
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

/// Pages among `count` objects, and among ten times as many.
async fn listing(storage: &StorageNetwork, ours: &Bucket, count: u64) -> Result<[Figure; 3]> {
    let folder = storage.network.dir().join("empty");
    std::fs::create_dir(&folder)?;
    for number in 0..count {
        std::fs::File::create(folder.join(format!("{number:07}")))?;
    }
    let (folder, page) = (folder.to_str().context("a path is not UTF-8")?, count.div_ceil(100));
    let mut times = [Vec::new(), Vec::new()];
    for (times, batches) in times.iter_mut().zip([0..1, 1..10]) {
        for batch in batches.clone() {
            let mut put =
                storage.owner.command(&["storage", "put", folder, &format!("{BUCKET}/many/{batch}")]);
            ensure!(put.stdout(Stdio::null()).status().await?.success(), "cannot put {count} files");
        }
        // With this one the server reads the new commits.
        ours.list("many", page).await?;
        for at in 0..PAGES {
            let after = format!("many/{}/{:07}", at % batches.end, at * (count - page) / PAGES);
            times.push(ours.list(&after, page).await? * 1_000.0);
        }
    }
    let figure = |name, objects: u64, runs: &[f64]| {
        Figure::new(name, format!("  with {} objects", format_number(objects as f64)), median(runs), "ms")
            .runs(runs)
    };
    let (ratio, what) =
        (median(&times[1]) / median(&times[0]), "a page of a listing, with ten times the objects");
    Ok([
        Figure::new("storage_list_ratio", what, ratio, "times").at_most(2.0),
        figure("storage_list_few", count, &times[0]),
        figure("storage_list_many", 10 * count, &times[1]),
    ])
}
