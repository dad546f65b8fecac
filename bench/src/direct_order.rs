//! The blocks from a direct order until its provider has accepted it, and until its URL answers. An order with
//! bidding is measured beside it. The chain makes five blocks a second, and tenant, provider and matchmaker are each 80 ms
//! from their endpoint. The daemons have a WebSocket, and the provider has the image.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_client::order::ProviderFilter;
use iono_client::{Client, Event, Manifest, OrderOptions, PrivateKeySigner};
use iono_e2e::network::DOLLAR;
use iono_e2e::{Network, ProviderPlan, hello};
use iono_primitives::OrderId;
use iono_testkit::{Anvil, Devnet, Fault, PublicRpc, TENANT_DEPOSIT};
use tokio::sync::mpsc;

use crate::figure::Figure;
use crate::stats::median;

const RUNS: usize = 7;
const ROUND_TRIP: Duration = Duration::from_millis(80);
/// The bid window that a deployment chooses for blocks of 200 ms.
const BID_BLOCKS: u8 = 20;
/// What a daemon logs when it has recognised a fast chain.
const FAST_CHAIN: &str = "the chain is fast";
/// A daemon needs a hundred regular blocks to recognise a fast chain.
const RECOGNITION_TIMEOUT: Duration = Duration::from_secs(240);
/// After this pause the provider has removed the last lease and rests again, as it does before most orders.
const PAUSE: Duration = Duration::from_secs(5);

/// The blocks from an order to its two steps.
struct Run {
    leased: u64,
    answered: u64,
}

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    // Anvil would otherwise write the state of each of these many blocks to disk.
    let devnet = Devnet::start_on(Anvil::without_archive().await?).await?;
    devnet.set_bid_blocks(BID_BLOCKS).await?;
    let mut network = Network::from_devnet(devnet)?;
    hello::build(network.engine).await?;
    let key = network.fresh_key();
    network.wallet(&key, TENANT_DEPOSIT).await?;
    let mut provider = network.provider(ProviderPlan::new("fair")).await?;

    let endpoint = PublicRpc::to(&network.anvil.url()).await?;
    endpoint.misbehave(&[Fault::Latency(ROUND_TRIP)]);
    let socket = endpoint.socket_to(network.anvil.ws_url()).await?;
    let distant = format!("chain.rpc = ['{}']\nchain.ws = '{}'", endpoint.url(), socket.url());
    provider.reconfigure(&distant)?;
    let matchmaker_key = network.fresh_key();
    let rent_repeatedly = async |providers: ProviderFilter| {
        let mut runs = Vec::new();
        for _ in 0..RUNS {
            tokio::time::sleep(PAUSE).await;
            runs.push(Box::pin(rent(&network, &endpoint, &key, providers.clone())).await?);
        }
        anyhow::Ok(runs)
    };
    let rent_both_ways = async {
        provider.run().await?;
        let matchmaker = network.matchmaker_with("matchmaker", matchmaker_key, &distant).await?;
        provider.daemon()?.logged(FAST_CHAIN, RECOGNITION_TIMEOUT).await?;
        matchmaker.daemon.logged(FAST_CHAIN, RECOGNITION_TIMEOUT).await?;
        let direct = rent_repeatedly(ProviderFilter::Allowed(vec![provider.id])).await?;
        let with_bidding = rent_repeatedly(ProviderFilter::default()).await?;
        anyhow::Ok((direct, with_bidding))
    };
    let (direct, with_bidding) = network.anvil.with_fast_blocks(Box::pin(rent_both_ways)).await??;

    let accept =
        figure("direct_accept_blocks", "from a direct order to its lease", &direct, |run| run.leased);
    let answer = figure("direct_url_blocks", "from a direct order to HTTP 200", &direct, |run| run.answered);
    let what = "from an order with bidding to HTTP 200";
    let answer_with_bidding = figure("bidding_url_blocks", what, &with_bidding, |run| run.answered);
    Ok(vec![accept.at_most(5.0), answer.at_most(20.0), answer_with_bidding])
}

fn figure(name: &'static str, what: &'static str, runs: &[Run], blocks: fn(&Run) -> u64) -> Figure {
    #[allow(clippy::cast_precision_loss)] // far below 2^52
    let blocks: Vec<f64> = runs.iter().map(|run| blocks(run) as f64).collect();
    Figure::new(name, what, median(&blocks), "blocks").runs(&blocks)
}

/// Rents, and closes the lease. An order that allows only one provider is direct.
async fn rent(
    network: &Network,
    endpoint: &PublicRpc,
    key: &PrivateKeySigner,
    providers: ProviderFilter,
) -> Result<Run> {
    let (sender, mut events) = mpsc::unbounded_channel();
    let builder = Client::builder([endpoint.url().parse()?], network.book.clone()).signer(key.clone());
    let client =
        builder.token(DOLLAR.to_string()).on_event(move |event| _ = sender.send(event)).connect().await?;
    let manifest = Manifest::from_file(hello::manifest(network.dir(), "direct", 1)?)?;
    let is_direct = matches!(providers, ProviderFilter::Allowed(_));
    let options = OrderOptions { providers, ..OrderOptions::default() };
    let deploy = async { anyhow::Ok(client.place_order(&manifest, &options).await?.wait().await?) };
    let block_of_answer = async {
        while !matches!(events.recv().await, Some(Event::Ready { .. }) | None) {}
        network.anvil.head().await
    };
    let (deployed, answered_in) = tokio::try_join!(deploy, block_of_answer)?;
    client.lease(deployed.lease).close().await?;

    let is_accepted = network.order_words(OrderId(deployed.order)).await?.is_accepted();
    ensure!(is_accepted || !is_direct, "the provider has bid instead");
    let leased_in = deployed.blocks.confirm.context("the lease has no log of its confirmation")?;
    Ok(Run { leased: leased_in - deployed.blocks.order, answered: answered_in - deployed.blocks.order })
}
