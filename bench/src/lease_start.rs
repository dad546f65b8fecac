//! The time from a manifest to the first answer of its container, against `docker run` with the same limits.

use anyhow::{Context as _, Result};
use iono_e2e::cli::{field, number};
use iono_e2e::{Market, Network, ProviderPlan, hello};

use crate::figure::Figure;
use crate::stats::{median, run_alternating};

const RUNS: usize = 7;

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let network = Network::with_default_terms().await?;
    let market = Market::open_on(network, ProviderPlan::new("fair")).await?;
    let in_lease = async || start_lease(&market).await;
    let by_hand = async || Ok(market.network.engine.run_manually().await?.seconds);
    let (lease_runs, docker_runs) = run_alternating(RUNS, in_lease, by_hand).await?;

    let lease_seconds = median(&lease_runs);
    let docker_seconds = median(&docker_runs);
    Ok(vec![
        Figure::new("lease_start_seconds", "from the manifest to HTTP 200", lease_seconds, "s")
            .runs(&lease_runs),
        Figure::new("lease_start_docker_seconds", "the same with Docker alone", docker_seconds, "s")
            .runs(&docker_runs),
        Figure::new("lease_start_ratio", "a lease ÷ Docker alone", lease_seconds / docker_seconds, "times")
            .at_most(1.5),
    ])
}

/// Returns the seconds after the match, since those before it depend on the chain.
async fn start_lease(market: &Market) -> Result<f64> {
    let manifest = hello::manifest(market.network.dir(), "in-a-lease", 1)?;
    let deployed = market.tenant.json(&["deploy", &manifest]).await?;
    market.close(number(&deployed, "/lease")?).await?;
    let seconds = field(&deployed, "/seconds/manifest_to_http")?;
    seconds.as_f64().context("manifest_to_http is no number")
}
