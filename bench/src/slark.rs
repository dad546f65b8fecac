//! Checks of providers: how much more work a proof is than its verification, the gas of a slot's report, and what an
//! idle Slark node uses.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::Network;
use iono_puzzle::{Puzzle, Size, Solver, VERSION, verify};
use nix::sys::resource::{UsageWho, getrusage};

use crate::figure::Figure;
use crate::gas_snapshot;
use crate::stats::process_cpu_time;

/// How many times the work of the verification a proof has to be.
const MIN_RATIO: f64 = 100.0;
const MEMORY_MIB: u32 = 1_024;
const DISK_MIB: u32 = 256;
const SOLVE_TIMEOUT: Duration = Duration::from_secs(600);
/// Reports by 100 operators: the figure's name, the name in `snapshots/report.json`, and what is measured.
const REPORTS: [(&str, &str, &str); 5] = [
    ("gas_slark_report_10", "passed_10", "report of 10 providers by 100 operators"),
    ("gas_slark_report_100", "passed_100", "  of 100 providers"),
    ("gas_slark_report_1000", "passed_1000", "  of 1,000 providers"),
    ("gas_slark_report_10_silent_30", "passed_10_silent_30", "  of 10 providers, 30 operators silent"),
    ("gas_slark_report_1000_silent_30", "passed_1000_silent_30", "  of 1,000 providers, 30 operators silent"),
];
/// Time for the node to become idle, and then to measure it.
const SETTLE_TIME: Duration = Duration::from_secs(10);
const IDLE_TIME: Duration = Duration::from_secs(30);

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let mut figures = tokio::task::spawn_blocking(proofs).await??;
    figures.extend(gas_snapshot::measure("ReportGasTest", "report", &REPORTS).await?);
    figures.extend(idle_node().await?);
    Ok(figures)
}

/// Processor time to solve a puzzle and answer once, relative to that of the verification.
fn proofs() -> Result<Vec<Figure>> {
    let cores_tenths = std::thread::available_parallelism()?.get() as u32 * 9;
    let (none, cores) = (Size::default(), Size { cores_tenths, ..Size::default() });
    let puzzles = [
        ("slark_ratio_cores", "proving ÷ verifying: processors", cores),
        ("slark_ratio_memory", "  1 GiB of memory", Size { memory_mib: MEMORY_MIB, ..none }),
        ("slark_ratio_disk", "  256 MiB of disk", Size { disk_mib: DISK_MIB, ..none }),
        ("slark_ratio_all", "  all at once", Size { memory_mib: MEMORY_MIB, disk_mib: DISK_MIB, ..cores }),
    ];
    let figure = |(name, what, size)| Ok(Figure::new(name, what, ratio(size)?, "times").at_least(MIN_RATIO));
    puzzles.into_iter().map(figure).collect()
}

fn ratio(size: Size) -> Result<f64> {
    let (puzzle, nonce) = (Puzzle { version: VERSION, seed: [1; 32], size }, [2; 32]);
    let start = own_cpu_time()?;
    let solver = Solver::solve(&puzzle, &std::env::temp_dir(), SOLVE_TIMEOUT)?;
    let answer = solver.answer(nonce);
    let proven = own_cpu_time()?;
    let findings = verify(&puzzle, solver.commitment(), nonce, &answer)?;
    let verified = own_cpu_time()?;
    ensure!(findings.tasks + findings.steps + findings.blocks > 0, "the proof is wrong: {findings:?}");
    Ok((proven - start).div_duration_f64(verified - proven))
}

/// With the threads that have ended.
fn own_cpu_time() -> Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_SELF)?;
    let time = usage.user_time() + usage.system_time();
    Ok(Duration::from_micros((time.tv_sec() * 1_000_000 + time.tv_usec()).unsigned_abs()))
}

/// Memory and processor time of a node that follows a chain with a block a second and checks nobody.
#[allow(clippy::cast_precision_loss)] // far below 2^52
async fn idle_node() -> Result<Vec<Figure>> {
    let network = Network::with_default_terms().await?;
    network.sell_licenses(1).await?;
    let mut node = network.slark_node("slark").await?;
    node.run(&network).await?;
    let daemon = node.running()?;
    let process = daemon.pid().context("the node has ended")?;
    tokio::time::sleep(SETTLE_TIME).await;
    let before = process_cpu_time(process)?;
    tokio::time::sleep(IDLE_TIME).await;
    let spent = process_cpu_time(process)? - before;
    let memory = daemon.memory_kib()? as f64 / 1_024.0;
    let minute = spent.as_secs_f64() * 60.0 / IDLE_TIME.as_secs_f64();
    Ok(vec![
        Figure::new("slark_rss_mib", "an idle Slark node", memory, "MiB"),
        Figure::new("slark_cpu_per_minute", "  its processor time in a minute", minute, "s"),
    ])
}
