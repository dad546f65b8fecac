//! Time to the first bid of a new provider on a long chain, over an RPC endpoint with a free plan's limits. It is
//! measured from the daemon's start with an empty store to its first bid in the order book.

use std::time::{Duration, Instant};

use alloy::primitives::U256;
use anyhow::Result;
use iono_bindings::IOrderBook;
use iono_e2e::{Network, ProviderPlan};
use iono_testkit::{Devnet, Fault, PublicRpc};

use crate::figure::Figure;
use crate::stats::{median, seconds};
use crate::tenant::Tenant;

const BLOCKS: u64 = 100_000;
/// Limits of such an endpoint: 10 blocks and 5 requests a second.
const FREE_PLAN: [Fault; 2] = [Fault::ShortRanges(10), Fault::RateLimit(5)];
/// Seconds between blocks, as on Base and Optimism. An order takes bids for two blocks.
const BLOCK_SECONDS: u64 = 2;
/// Time between two orders.
const ORDER_INTERVAL: Duration = Duration::from_secs(5);
/// Time between two reads of the bids, and so the precision of the result.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The newest orders, of which one may have got a bid since the last read.
const OPEN_ORDERS: usize = 3;
const RUNS: usize = 3;

/// Starts providers one after the other, and measures each.
pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let mut network = Network::from_devnet(Devnet::with_empty_blocks(BLOCKS).await?)?;
    network.anvil.mine_every(BLOCK_SECONDS).await?;
    let mut tenant = Tenant::new(&mut network).await?;
    let mut runs = Vec::new();
    for run in 0..RUNS {
        let endpoint = PublicRpc::to(&network.anvil.url()).await?;
        network.rpc = endpoint.url();
        let mut provider = network.provider(ProviderPlan::new(&format!("provider-{run}"))).await?;
        endpoint.misbehave(&FREE_PLAN);

        let start = Instant::now();
        provider.start()?;
        let mut next_order = start;
        while !has_bid(&network, tenant.leases, provider.id).await? {
            if Instant::now() >= next_order {
                tenant.order().await?;
                next_order = Instant::now() + ORDER_INTERVAL;
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
            anyhow::ensure!(start.elapsed() < Duration::from_secs(600), "no bid within ten minutes");
        }
        runs.push(seconds(start));
        drop(provider);
    }
    let what = format!("first bid of a new provider: {BLOCKS} blocks, 10 blocks and 5 requests a second");
    Ok(vec![Figure::new("first_bid_seconds", what, median(&runs), "s").at_most(60.0).runs(&runs)])
}

/// Whether one of the newest orders has a bid of a provider.
async fn has_bid(network: &Network, newest: u64, provider: u32) -> Result<bool> {
    let orders = IOrderBook::new(network.book.order_book, network.anvil.provider());
    for order in (1..=newest).rev().take(OPEN_ORDERS) {
        let bids = orders.bidsOf(U256::from(order)).call().await?;
        if bids.iter().any(|bid| iono_bindings::BidWord::read([*bid]).provider == provider) {
            return Ok(true);
        }
    }
    Ok(false)
}
