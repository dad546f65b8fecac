//! Sends the same loads to two ways into one kind of server, and compares their rates.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use crate::figure::Figure;
use crate::stats::{median, process_cpu_time, run_alternating};
use crate::wrk;

/// Number of rounds, in each of which both ways run once.
const ROUNDS: usize = 11;
/// Each run begins with the handshakes of its connections, which should be a small part of it.
const RUN_SECONDS: u32 = 3;
const BODY_BYTES: usize = 1_024;

/// A load that both ways get.
struct Load {
    name: &'static str,
    what: &'static str,
    connections: u32,
    is_post: bool,
    has_bound: bool,
}

const LOADS: [Load; 3] = [
    Load {
        name: "get",
        what: "GET of 1 KB over 64 connections",
        connections: 64,
        is_post: false,
        has_bound: true,
    },
    Load {
        name: "post",
        what: "POST of 1 KB each way over 64 connections",
        connections: 64,
        is_post: true,
        has_bound: true,
    },
    Load {
        name: "one",
        what: "GET of 1 KB over one connection",
        connections: 1,
        is_post: false,
        has_bound: false,
    },
];

/// A way to a server.
pub(super) struct Way {
    /// How the table calls it.
    pub(super) label: &'static str,
    pub(super) url: String,
    /// The proxies, whose processor time is counted.
    pub(super) process_ids: Vec<u32>,
}

/// This project's way, and the one through HAProxy.
pub(super) struct Contest<'a> {
    /// The names of the figures begin with this.
    pub(super) prefix: &'static str,
    pub(super) ours: Way,
    pub(super) haproxy: Way,
    pub(super) api_key: &'a str,
    pub(super) min_ratio: f64,
}

struct Run {
    per_second: f64,
    processor_microseconds: f64,
}

/// The part of nginx's configuration by which it answers each request with 1 KB.
pub(super) fn answering_location() -> String {
    format!("location / {{ return 200 '{}'; }}", "x".repeat(BODY_BYTES))
}

impl Contest<'_> {
    pub(super) async fn measure(&self) -> Result<Vec<Figure>> {
        let dir = tempfile::tempdir()?;
        let post_script = dir.path().join("post.lua");
        fs::write(&post_script, format!("wrk.method = 'POST'; wrk.body = '{}'", "x".repeat(BODY_BYTES)))?;
        let mut figures = Vec::new();
        for load in &LOADS {
            let script = load.is_post.then_some(post_script.as_path());
            figures.extend(self.compare(load, script).await?);
        }
        Ok(figures)
    }

    async fn compare(&self, load: &Load, script: Option<&Path>) -> Result<Vec<Figure>> {
        let (ours, theirs) = run_alternating(
            ROUNDS,
            async || self.run(&self.ours, load, script).await,
            async || self.run(&self.haproxy, load, script).await,
        )
        .await?;

        // Ratios are taken within a round, since the machine's speed may change between rounds.
        let ratios: Vec<f64> =
            ours.iter().zip(&theirs).map(|(ours, theirs)| ours.per_second / theirs.per_second).collect();
        let name = |end: &str| format!("{}_{}{end}", self.prefix, load.name);
        let what = format!("{}, {} / {}", load.what, self.ours.label, self.haproxy.label);
        let mut ratio = Figure::new(name("_ratio"), what, median(&ratios), "times");
        if load.has_bound {
            ratio = ratio.at_least(self.min_ratio);
        }
        let rate = |end: &str, way: &Way, runs: &[Run]| {
            let rates: Vec<f64> = runs.iter().map(|run| run.per_second).collect();
            Figure::new(name(end), format!("  {}", way.label), median(&rates).round(), "requests/s")
                .runs(&rates)
        };
        let cost = |end: &str, way: &Way, runs: &[Run]| {
            let costs: Vec<f64> = runs.iter().map(|run| run.processor_microseconds).collect();
            Figure::new(
                name(end),
                format!("  processor time of a request, {}", way.label),
                median(&costs),
                "µs",
            )
        };
        Ok(vec![
            ratio,
            rate("", &self.ours, &ours),
            rate("_haproxy", &self.haproxy, &theirs),
            cost("_cpu", &self.ours, &ours),
            cost("_cpu_haproxy", &self.haproxy, &theirs),
        ])
    }

    async fn run(&self, way: &Way, load: &Load, script: Option<&Path>) -> Result<Run> {
        let before = way.processor_time()?;
        let header = format!("Authorization: Bearer {}", self.api_key);
        let result = wrk::run(&way.url, load.connections, RUN_SECONDS, &header, script).await?;
        let used = way.processor_time()?.saturating_sub(before);
        Ok(Run {
            per_second: result.per_second,
            processor_microseconds: used.as_secs_f64() * 1e6 / result.requests,
        })
    }
}

impl Way {
    fn processor_time(&self) -> Result<Duration> {
        self.process_ids.iter().map(|id| process_cpu_time(*id)).sum()
    }
}
