//! `make devnet`: a chain with the contracts, a matchmaker, a provider and a tenant with test dollars, until Ctrl-C.

use std::time::Duration;

use anyhow::Result;
use iono_e2e::engine::Engine;
use iono_e2e::{Network, ProviderPlan, hello};
use tokio::signal::unix::{SignalKind, signal};

/// For each daemon.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::main]
async fn main() -> Result<()> {
    let engine = Engine::from_environment()?;
    hello::build(engine).await?;
    let mut network = Network::with_default_terms().await?;
    network.engine = engine;
    let mut matchmaker = network.matchmaker("matchmaker").await?;
    let mut provider = network.running_provider(ProviderPlan::new("provider")).await?;
    let tenant = network.tenant("tenant").await?;
    network.print_usage(&tenant, std::slice::from_ref(&provider))?;
    let mut terminated = signal(SignalKind::terminate())?;
    tokio::select! {
        interrupted = tokio::signal::ctrl_c() => interrupted?,
        _ = terminated.recv() => {}
    }
    provider.daemon()?.terminate(STOP_TIMEOUT).await?;
    matchmaker.daemon.terminate(STOP_TIMEOUT).await?;
    Ok(())
}
