//! A job from Python against `iono run`. The time of Python includes the start and the end of interpreter and server.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::Result;
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::workload::output;
use iono_e2e::{Market, Network, ProviderPlan, jobs};
use iono_testkit::{binary, cache_dir, repo_root};
use tokio::process::Command;

use crate::figure::Figure;
use crate::stats::{median, run_alternating, seconds};

const RUNS: usize = 11;
/// The time between the blocks of the test's chain.
const BLOCK_TIME: Duration = Duration::from_secs(1);

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let market = Market::open_on(Network::with_default_terms().await?, ProviderPlan::new("fair")).await?;
    let (python_delay, shell_delay) = (StartDelay::default(), StartDelay::default());
    let from_python = async || time(python_job(&market)?, &python_delay).await;
    let from_shell =
        async || time(jobs::run(&market.tenant, market.network.dir(), "", "true"), &shell_delay).await;
    let (python_runs, shell_runs) = run_alternating(RUNS, from_python, from_shell).await?;

    let python_seconds = median(&python_runs);
    let shell_seconds = median(&shell_runs);
    Ok(vec![
        Figure::new("python_seconds", "a Python program with one empty job", python_seconds, "s")
            .runs(&python_runs),
        Figure::new("python_iono_run_seconds", "`iono run` of that job", shell_seconds, "s")
            .runs(&shell_runs),
        Figure::new("python_ratio", "Python ÷ `iono run`", python_seconds / shell_seconds, "times")
            .at_most(1.1),
    ])
}

/// Uses the interpreter that `tools/setup python` has prepared, and the library of this checkout.
fn python_job(market: &Market) -> Result<Command> {
    let root = repo_root()?;
    let mut command = Command::new(cache_dir()?.join("sdk-python/bin/python"));
    command.arg(root.join("bench/python_job.py")).arg(binary("iono")?).arg(HELLO_IMAGE);
    command.env("PYTHONPATH", root.join("sdk/python/src"));
    command.env("IONO_HOME", market.tenant.home());
    command.env_remove("IONO_PASSPHRASE_FILE");
    command.current_dir(market.network.dir());
    Ok(command)
}

/// Spreads the starts of one side's runs evenly over a block's interval. A run ends just after a block, so the next one
/// would always begin there and last a whole number of blocks. One block is more than the bound allows.
#[derive(Default)]
struct StartDelay(Cell<Duration>);

impl StartDelay {
    async fn wait(&self) {
        let delay = self.0.get();
        self.0.set(delay + BLOCK_TIME.div_f64(RUNS as f64));
        tokio::time::sleep(delay).await;
    }
}

async fn time(command: Command, delay: &StartDelay) -> Result<f64> {
    delay.wait().await;
    let start = Instant::now();
    output(command).await?;
    Ok(seconds(start))
}
