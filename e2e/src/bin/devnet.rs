//! `make devnet`: a chain with the contracts, a matchmaker, a provider and a tenant with test dollars, until Ctrl-C.

use std::time::Duration;

use anyhow::Result;
use iono_e2e::engine::Engine;
use iono_e2e::functions::FunctionNetwork;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::timeline::print;
use iono_e2e::vpn::{SITE_NAME, VpnNetwork};
use iono_e2e::{Iono, Network, ProviderPlan, TestProvider, economy, hello};
use iono_testkit::{Devnet, binary, deviations};
use tokio::signal::unix::{SignalKind, signal};

const HELP: &str = "\
Starts a chain with the contracts, a matchmaker, a provider and a tenant with test dollars, prints the commands to use
them, and runs until Ctrl-C. `make devnet` builds what it needs.

Usage: [SERVICES=storage|functions|vpn|economy] devnet

  SERVICES=storage    starts five providers with a holder each, and an indexer
  SERVICES=functions  starts five providers that run functions
  SERVICES=vpn        starts a provider with an exit, in an internet of network namespaces
  SERVICES=economy    is `functions` with the exchange, committees and council";
/// For each daemon.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(argument) = std::env::args_os().nth(1) {
        anyhow::ensure!(argument == "--help" || argument == "-h", "it takes no arguments; see --help");
        print(HELP);
        print(
            "\nLike the demo and the tests, it has the shipped settings and a base fee of 1 gwei. They differ in:",
        );
        deviations::all().iter().for_each(|deviation| print(&format!("  {deviation}")));
        return Ok(());
    }
    let services = std::env::var("SERVICES").unwrap_or_default();
    anyhow::ensure!(
        ["", "storage", "functions", "vpn", "economy"].contains(&&*services),
        "SERVICES is `{services}`; it can be storage, functions, vpn, economy, or empty"
    );
    let engine = Engine::from_environment()?;
    hello::build(engine).await?;
    let mut network = match &*services {
        "economy" => economy::network(Devnet::start().await?).await?,
        _ => Network::with_default_terms().await?,
    };
    network.engine = engine;
    if services == "functions" || services == "economy" {
        let mut net = FunctionNetwork::start(network, 5).await?;
        print_function_usage(&net.owner)?;
        if services == "economy" {
            print(
                "Then `iono swap show` and `iono gov committee list` show the exchange and the committees.",
            );
        }
        serve(&net.network, &net.owner, &mut net.providers).await?;
        return net.matchmaker.daemon.terminate(STOP_TIMEOUT).await.map(drop);
    }
    let mut matchmaker = network.matchmaker("matchmaker").await?;
    if services == "storage" {
        let mut storage =
            StorageNetwork::with_usual_prices(network, deviations::DEVNET_STORAGE_SECONDS).await?;
        print_storage_usage(&storage)?;
        serve(&storage.network, &storage.owner, &mut storage.providers).await?;
        matchmaker.daemon.terminate(STOP_TIMEOUT).await?;
    } else if services == "vpn" {
        let mut net = VpnNetwork::start(network, "0.02").await?;
        print_vpn_usage(&net)?;
        serve(&net.network, &net.user, std::slice::from_mut(&mut net.provider)).await?;
        matchmaker.daemon.terminate(STOP_TIMEOUT).await?;
    } else {
        let provider = network.running_provider(ProviderPlan::new("provider")).await?;
        serve(&network, &network.tenant("tenant").await?, &mut [provider]).await?;
        matchmaker.daemon.terminate(STOP_TIMEOUT).await?;
    }
    Ok(())
}

/// Prints how to rent, waits for Ctrl-C or SIGTERM, and stops the providers.
async fn serve(network: &Network, tenant: &Iono, providers: &mut [TestProvider]) -> Result<()> {
    network.print_usage(tenant, &providers[..1])?;
    let mut terminated = signal(SignalKind::terminate())?;
    tokio::select! {
        interrupted = tokio::signal::ctrl_c() => interrupted?,
        _ = terminated.recv() => {}
    }
    for provider in providers {
        provider.daemon()?.terminate(STOP_TIMEOUT).await?;
    }
    Ok(())
}

fn print_storage_usage(storage: &StorageNetwork) -> Result<()> {
    print("\nFive holders and an indexer are running. To make a vault:");
    print(&format!("  export IONO_HOME={}", storage.owner.home().display()));
    let init = format!("init --deposit 20 --indexer {}", storage.indexer.endpoint);
    for command in [&init, "put README.md notes", "status", "serve"] {
        print(&format!("  {} storage {command}", binary("iono")?.display()));
    }
    Ok(())
}

fn print_function_usage(owner: &Iono) -> Result<()> {
    print("\nFive providers run functions. To deploy one:");
    print(&format!("  export IONO_HOME={}", owner.home().display()));
    for command in ["new hello --lang js", "deploy --dir hello --budget 20", "call hello Ada", "show hello"] {
        print(&format!("  {} fn {command}", binary("iono")?.display()));
    }
    Ok(())
}

fn print_vpn_usage(net: &VpnNetwork) -> Result<()> {
    print("\nAn exit runs in a small internet of its own. To use it from a machine there:");
    print(&format!("  IONO_HOME={} {} bash", net.user.home().display(), net.user_host.enter().display()));
    for command in ["exits", &format!("buy {} --limit 2", net.provider.id), "device add laptop --wireguard"] {
        print(&format!("  {} vpn {command}", binary("iono")?.display()));
    }
    print(&format!("  wg-quick up ./laptop.conf && curl {SITE_NAME}"));
    Ok(())
}
