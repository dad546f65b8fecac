//! `provider check --challenge`: solves a puzzle on this machine as in a challenge, without any consequence.

use anyhow::{Result, ensure};
use iono_host::challenge::trial::{self, TrialReport};
use iono_host::config::Config;
use iono_host::market::host_id::HostId;
use iono_host::node::free_beside_leases;
use iono_host::program::output;

use super::gpu_trial::{self, ShownGpus};
use super::remove_ended::StoppedProvider;
use crate::cli::Common;
use crate::control::{self, ControlError};
use crate::machine;

#[derive(serde::Serialize)]
struct Shown<'a> {
    #[serde(flatten)]
    report: &'a TrialReport,
    gpus: Option<ShownGpus>,
}

/// Challenges a part of the free capacity, in percent, and prints what was proven. A running daemon does it, since
/// leases go first.
///
/// # Errors
/// When something was not proven, or the machine cannot answer challenges.
pub async fn run(common: &Common, config: &Config, percent: u8) -> Result<()> {
    let report = match control::ask_trial(&config.data_dir, percent).await {
        Err(ControlError::NotRunning(_)) => run_without_daemon(config, percent).await?,
        answer => answer?,
    };
    let shown = Shown { report: &report, gpus: gpu_trial::run(config).await };
    let gpus = shown.gpus.as_ref().map(ShownGpus::as_text).unwrap_or_default();
    output::result(common.json, &shown, |_| as_text(&report) + gpus.as_str())?;
    let missing = report.missing.join(", ");
    ensure!(
        missing.is_empty(),
        "operators would report that this machine lacks what it offers of: {missing}"
    );
    Ok(())
}

async fn run_without_daemon(config: &Config, percent: u8) -> Result<TrialReport> {
    let stopped = StoppedProvider::open(config).await?;
    let stopped = stopped.ok_or_else(|| anyhow::anyhow!("the daemon is starting; try again"))?;
    let offer = machine::inspect_capacity(config).await?.offer;
    let free = free_beside_leases(&offer, &stopped.book, HostId::provider(stopped.me));
    trial::run(config, &*stopped.challenges, trial::part_of(&free, percent), &free.machines()).await
}

fn as_text(report: &TrialReport) -> String {
    let TrialReport { size, proven, findings, .. } = report;
    let cores = f64::from(size.cores_tenths) / 10.0;
    let seconds = |millis: u64| millis as f64 / 1_000.0;
    format!(
        "asked for {cores} cores, {} MiB of memory and {} MiB of disk\nproven: {}\n\
         started in {:.1} s, solved in {:.1} s, answered in {:.1} s\n\
         work for the answer: {} tasks, {} reads of memory, {} reads of the disk, which writes {} MiB/s\n\
         speed: {} tasks a second and core, in {} containers",
        size.memory_mib,
        size.disk_mib,
        proven.join(", "),
        seconds(report.started_ms),
        seconds(report.solved_ms),
        seconds(report.answered_ms),
        findings.tasks,
        findings.steps,
        findings.blocks,
        findings.write_speed,
        report.measured_speed,
        report.parts,
    )
}
