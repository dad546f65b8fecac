//! The time for a page of a listing, as a vault grows to a million objects.

use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};

use super::bucket::BUCKET;
use super::{serve, start_network};
use crate::figure::{Figure, format_number};
use crate::stats::median;

const FEW_OBJECTS: u64 = 100_000;
const PAGES: u64 = 21;

/// Pages among few objects, and among ten times as many.
pub(crate) async fn measure(shrink: u64) -> Result<Vec<Figure>> {
    let storage = start_network().await?;
    let (_server, ours) = serve(&storage.owner).await?;
    let count = FEW_OBJECTS.div_ceil(shrink);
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
    Ok(vec![
        Figure::new("storage_list_ratio", what, ratio, "times").at_most(2.0),
        figure("storage_list_few", count, &times[0]),
        figure("storage_list_many", 10 * count, &times[1]),
    ])
}
