//! The comparisons with other programs, with which the page begins.

use anyhow::{Context as _, Result};

use crate::figure::Figure;
use crate::results::Results;

/// How fast Ionosphere does a task, relative to another program.
#[derive(Debug)]
pub(super) struct Comparison {
    pub(super) task: &'static str,
    /// What Ionosphere achieved.
    pub(super) own: Figure,
    /// The other program.
    pub(super) peer: &'static str,
    /// Above 1, Ionosphere is faster.
    pub(super) relative_speed: f64,
}

/// Where the results have a task's figures.
pub(super) struct Task {
    pub(super) title: &'static str,
    /// Name of Ionosphere's figure.
    pub(super) figure: &'static str,
    pub(super) baseline: Baseline,
}

/// What a task is compared with.
pub(super) enum Baseline {
    /// The fastest of these programs. Each is given by its name and the name of its figure, which is a speed.
    FastestOf(&'static [(&'static str, &'static str)]),
    /// One program, and the figure that divides Ionosphere's speed by that program's.
    SpeedRatio { peer: &'static str, figure: &'static str },
    /// One program, and the figure that divides Ionosphere's time by that program's.
    TimeRatio { peer: &'static str, figure: &'static str },
}

const FASTER_S3_SERVER: &str = "SeaweedFS, Garage";

const TASKS: [Task; 11] = [
    Task {
        title: "HTTP, answers of 1 KB",
        figure: "router_many",
        baseline: Baseline::FastestOf(&[("nginx", "router_many_nginx"), ("HAProxy", "router_many_haproxy")]),
    },
    Task {
        title: "HTTP, answers of 10 MB",
        figure: "router_download",
        baseline: Baseline::FastestOf(&[
            ("nginx", "router_download_nginx"),
            ("HAProxy", "router_download_haproxy"),
        ]),
    },
    Task {
        title: "Tunnel, one download over 60 ms",
        figure: "tunnel_down_1_streams_60ms_0pct",
        baseline: Baseline::SpeedRatio { peer: "rathole", figure: "tunnel_down_1_streams_60ms_0pct_ratio" },
    },
    Task {
        title: "Copy 1 GiB into a lease",
        figure: "upload_seconds",
        baseline: Baseline::SpeedRatio { peer: "scp", figure: "upload_ratio" },
    },
    Task {
        title: "10,000 inputs of a job",
        figure: "inputs_seconds",
        baseline: Baseline::TimeRatio { peer: "tar and ssh", figure: "inputs_ratio" },
    },
    Task {
        title: "200 tasks on four leases",
        figure: "array_seconds",
        baseline: Baseline::TimeRatio { peer: "xargs", figure: "array_ratio" },
    },
    Task {
        title: "Vault, write 256 MiB",
        figure: "storage_large_put",
        baseline: Baseline::SpeedRatio { peer: FASTER_S3_SERVER, figure: "storage_large_put_ratio" },
    },
    Task {
        title: "Vault, read 256 MiB",
        figure: "storage_large_get",
        baseline: Baseline::SpeedRatio { peer: FASTER_S3_SERVER, figure: "storage_large_get_ratio" },
    },
    Task {
        title: "Vault, write objects of 4 KiB",
        figure: "storage_small_put",
        baseline: Baseline::SpeedRatio { peer: FASTER_S3_SERVER, figure: "storage_small_put_ratio" },
    },
    Task {
        title: "Vault, read objects of 4 KiB",
        figure: "storage_small_get",
        baseline: Baseline::SpeedRatio { peer: FASTER_S3_SERVER, figure: "storage_small_get_ratio" },
    },
    Task {
        title: "VPN, download by WireGuard",
        figure: "vpn_wireguard_speed",
        baseline: Baseline::SpeedRatio { peer: "wg-quick", figure: "vpn_wireguard_ratio" },
    },
];

pub(super) fn all(results: &Results) -> Result<Vec<Comparison>> {
    TASKS.iter().map(|task| compare(task, results)).collect()
}

pub(super) fn compare(task: &Task, results: &Results) -> Result<Comparison> {
    let own = results.figure(task.figure)?;
    let against =
        |peer, relative_speed| Comparison { task: task.title, own: own.clone(), peer, relative_speed };
    match task.baseline {
        Baseline::SpeedRatio { peer, figure } => Ok(against(peer, results.figure(figure)?.value)),
        Baseline::TimeRatio { peer, figure } => Ok(against(peer, 1.0 / results.figure(figure)?.value)),
        Baseline::FastestOf(peers) => {
            let mut candidates = Vec::new();
            for (peer, figure) in peers {
                let peer_speed = results.figure(figure)?.value;
                candidates.push(against(peer, own.value / peer_speed));
            }
            let hardest = candidates.into_iter().min_by(|a, b| a.relative_speed.total_cmp(&b.relative_speed));
            hardest.with_context(|| format!("`{}` is compared with no program", task.title))
        }
    }
}
