//! `iono run` against `iono deploy`, and arrays against xargs on this machine.

use std::path::Path;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::workload::{local, output};
use iono_e2e::{Market, Network, ProviderPlan, jobs};
use tokio::io::{AsyncBufReadExt as _, BufReader};

use crate::figure::Figure;
use crate::stats::{median, run_alternating, seconds};

const RUNS: usize = 5;
const LEASES: usize = 4;

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let market = Market::open_on(Network::with_default_terms().await?, ProviderPlan::new("fair")).await?;
    let dir = market.network.dir();
    let run = async || {
        let start = Instant::now();
        output(jobs::run(&market.tenant, dir, "", "true")).await.map(|_| seconds(start))
    };
    let deploy = async || {
        let (start, (lease, _)) = (Instant::now(), market.deploy("bench").await?);
        let time = seconds(start);
        market.tenant.json(&["close", &lease.to_string()]).await.map(|_| time)
    };
    let (ours, theirs) = run_alternating(RUNS, run, deploy).await?;

    let (array, start) = (array_seconds(&market, dir, 200, "sleep 1").await?, Instant::now());
    local(dir, &format!("seq 200 | xargs -P{LEASES} -I@ sh -c 'sleep 1'")).await?;
    let xargs = seconds(start);
    let small = array_seconds(&market, dir, 1_000, "true").await? / 1_000.0;
    let large = array_seconds(&market, dir, 10_000, "true").await? / 10_000.0;
    Ok(vec![
        Figure::new("run_seconds", "`iono run … -- true`, until the lease is closed", median(&ours), "s")
            .runs(&ours),
        Figure::new("run_ratio", "that ÷ `iono deploy`", median(&ours) / median(&theirs), "times")
            .at_most(1.3),
        Figure::new("array_seconds", "200 tasks of a second on four leases", array, "s"),
        Figure::new("array_ratio", "that ÷ `xargs -P4`", array / xargs, "times").at_most(1.15),
        Figure::new("task_milliseconds", "an empty task, of 10,000 on four leases", large * 1_000.0, "ms"),
        Figure::new("task_scale_ratio", "that ÷ one of 1,000", large / small, "times").at_most(1.0),
    ])
}

/// From the mean of the times at which the leases run, until all are closed.
async fn array_seconds(market: &Market, dir: &Path, tasks: u32, script: &str) -> Result<f64> {
    let options = format!("--array 1-{tasks} --parallel {LEASES} --cpus 0.45");
    let (start, mut job) = (Instant::now(), jobs::run(&market.tenant, dir, &options, script).spawn()?);
    let (mut lines, mut ready) =
        (BufReader::new(job.stderr.take().context("no stderr")?).lines(), Vec::new());
    let mut messages = String::new();
    while let Some(line) = lines.next_line().await? {
        ready.extend(line.contains(" runs at provider ").then(|| seconds(start)));
        messages += &(line + "\n");
    }
    ensure!(job.wait().await?.success() && ready.len() == LEASES, "{messages}");
    Ok(seconds(start) - ready.iter().sum::<f64>() / LEASES as f64)
}
