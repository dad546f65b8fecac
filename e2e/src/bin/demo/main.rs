//! `make demo`: rents containers on this machine from providers that it starts, and prints each step. It writes
//! `target/demo.json` and fails only if something has not worked. Its argument, such as `rent,quorum`, chooses the
//! stages, and `KEEP=1` leaves the network running.

mod economy;
mod figures;
mod functions;
mod market;
mod portal;
mod rent;
mod report;
mod rpc_proxy;
mod services;
mod slark;
mod stage;
mod storage;
mod story;
mod update;
mod vpn;

use std::process::ExitCode;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::timeline::print;

use crate::report::Report;
use crate::stage::Stage;
use crate::story::Story;

/// Where the figures go.
const FIGURES: &str = "target/demo.json";

#[tokio::main]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // Returning the error would add a backtrace, which tells a newcomer nothing.
            print(&format!("the demo has failed: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result<()> {
    let stages = Stage::chosen(&std::env::args().nth(1).unwrap_or_default())?;
    remove_old_figures()?;
    let mut story = Story::start(stages).await?;
    story.run().await?;
    let figures = story.figures().await?;
    figures.write(FIGURES)?;
    let report = Report::of(&figures);
    print(&format!("\n{report}"));
    if std::env::var_os("KEEP").is_some_and(|keep| !keep.is_empty() && keep != "0") {
        story.keep().await?;
    }
    story.stop().await?;
    let failures = report.failures();
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    print(&format!("everything has worked; {FIGURES} has the figures"));
    Ok(())
}

/// A run that fails must not leave the figures of an earlier one.
fn remove_old_figures() -> Result<()> {
    match std::fs::remove_file(FIGURES) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("cannot remove {FIGURES}"))
        }
        _ => Ok(()),
    }
}
