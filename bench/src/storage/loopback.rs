//! Puts and gets on one machine: a vault against the peers as they are, and against them with TLS and `rclone crypt`.

use std::path::Path;

use anyhow::Result;

use super::bucket::Bucket;
use super::sample::Sample;
use super::{LARGE_OBJECT_BYTES, peers, serve, start_network};
use crate::figure::Figure;
use crate::stats::median;

const SMALL_OBJECTS: u64 = 1_000;
/// A vault is at least as fast as a peer that gives the same privacy.
const MIN_ENCRYPTED_RATIO: f64 = 1.0;
const MIN_PLAIN_PUT_RATIO: f64 = 0.7;
/// rclone computes the MD5 of each download, except through `crypt`. A further download shows what that costs; it is in
/// no ratio.
const WITHOUT_MD5: &str = "--ignore-checksum";

/// What is copied.
struct Load {
    name: &'static str,
    object_size: &'static str,
    objects: u64,
    object_bytes: u64,
    runs: usize,
    /// What one run copies, in the unit of its speed.
    amount: f64,
    unit: &'static str,
    min_plain_get_ratio: f64,
}

impl Load {
    fn large(shrink: u64) -> Self {
        let object_bytes = LARGE_OBJECT_BYTES / shrink;
        Self {
            name: "large",
            object_size: "256 MiB",
            objects: 1,
            object_bytes,
            runs: 5,
            amount: object_bytes as f64 / f64::from(1 << 20),
            unit: "MiB/s",
            min_plain_get_ratio: 0.7,
        }
    }

    fn small(shrink: u64) -> Self {
        let objects = SMALL_OBJECTS.div_ceil(shrink);
        Self {
            name: "small",
            object_size: "4 KiB",
            objects,
            object_bytes: 4 << 10,
            runs: 3,
            amount: objects as f64,
            unit: "objects/s",
            min_plain_get_ratio: 0.8,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Vault,
    Plain,
    Encrypted,
}

/// A server, and the way in which rclone uses it.
struct Contender<'a> {
    side: Side,
    title: &'static str,
    /// The end of its figures' names.
    suffix: &'static str,
    bucket: &'a Bucket,
}

pub(super) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    let storage = start_network().await?;
    let (_server, ours) = serve(&storage.owner).await?;
    let dir = storage.network.dir();
    let seaweed = peers::seaweed(&dir.join("seaweed")).await?;
    let garage = peers::garage(&dir.join("garage")).await?;
    let contenders = [
        (Side::Vault, "Ionosphere", "", &ours),
        (Side::Plain, "SeaweedFS", "_seaweedfs", &seaweed.plain),
        (Side::Plain, "Garage", "_garage", &garage.plain),
        (Side::Encrypted, "SeaweedFS, encrypted", "_seaweedfs_crypt", &seaweed.encrypted),
        (Side::Encrypted, "Garage, encrypted", "_garage_crypt", &garage.encrypted),
    ];
    let contenders =
        contenders.map(|(side, title, suffix, bucket)| Contender { side, title, suffix, bucket });
    let mut figures = transfer(&contenders, &Load::large(shrink), dir).await?;
    figures.extend(transfer(&contenders, &Load::small(shrink), dir).await?);
    Ok(figures)
}

async fn transfer(contenders: &[Contender<'_>], load: &Load, dir: &Path) -> Result<Vec<Figure>> {
    let mut put_speeds = vec![Vec::new(); contenders.len()];
    let mut get_speeds = put_speeds.clone();
    let mut speeds_without_md5 = Vec::new();
    for run in 0..load.runs {
        let sample = Sample::create(dir, format!("{}-{run}", load.name), load.objects, load.object_bytes)?;
        // Another contender begins each run.
        for (number, contender) in contenders.iter().enumerate().cycle().skip(run).take(contenders.len()) {
            put_speeds[number].push(load.amount / sample.put(contender.bucket).await?);
            get_speeds[number].push(load.amount / sample.get(contender.bucket, &[]).await?);
            if contender.side == Side::Vault {
                speeds_without_md5.push(load.amount / sample.get(contender.bucket, &[WITHOUT_MD5]).await?);
            }
        }
    }
    let mut figures = compare(contenders, &put_speeds, load, "put", MIN_PLAIN_PUT_RATIO);
    figures.extend(compare(contenders, &get_speeds, load, "get", load.min_plain_get_ratio));
    let name = format!("storage_{}_get_without_md5", load.name);
    let what = format!("  Ionosphere, with rclone's {WITHOUT_MD5}");
    figures.push(Figure::new(name, what, median(&speeds_without_md5), load.unit).runs(&speeds_without_md5));
    Ok(figures)
}

/// `speeds` has the runs of each contender.
fn compare(
    contenders: &[Contender<'_>],
    speeds: &[Vec<f64>],
    load: &Load,
    verb: &str,
    min_plain_ratio: f64,
) -> Vec<Figure> {
    let name = format!("storage_{}_{verb}", load.name);
    let fastest = |side: Side| {
        let of_side = contenders.iter().zip(speeds).filter(|(contender, _)| contender.side == side);
        of_side.map(|(_, runs)| median(runs)).fold(0.0, f64::max)
    };
    let ratio = |side: Side, suffix: &str, peer: &str| {
        let what = format!("{verb} objects of {}, ÷ the faster {peer}", load.object_size);
        Figure::new(format!("{name}{suffix}"), what, fastest(Side::Vault) / fastest(side), "times")
    };
    let mut figures = vec![
        ratio(Side::Plain, "_ratio", "plain peer").at_least(min_plain_ratio),
        ratio(Side::Encrypted, "_crypt_ratio", "peer with TLS and rclone crypt")
            .at_least(MIN_ENCRYPTED_RATIO),
    ];
    for (Contender { title, suffix, .. }, runs) in contenders.iter().zip(speeds) {
        let speed = Figure::new(format!("{name}{suffix}"), format!("  {title}"), median(runs), load.unit);
        figures.push(speed.runs(runs));
    }
    figures
}
