//! One provider and one matchmaker on a market where others start 100,000 leases.

#![allow(clippy::print_stdout)]

use std::time::{Duration, Instant};

use iono_e2e::replay::{ReplayRpc, ReplayedLeases};
use iono_e2e::{Market, Network, ProviderPlan, http};
use iono_testkit::{Daemon, TEST_TIMEOUT, eventually};

const LEASES: u64 = 100_000;
/// With a block a second, this is a hundred times the load of a market with 100,000 orders a day.
const LEASES_PER_BLOCK: u64 = 100;
/// After so many blocks the replayed ones are final, and are no longer read again.
const SETTLING_BLOCKS: u64 = 128;
const IDLE_BLOCKS: u64 = 60;
/// A daemon that is further behind would miss the minute in which a lease has to be confirmed.
const MAX_BLOCKS_BEHIND: u64 = 60;

/// The daemons with the URLs of their metrics.
fn daemons(market: &mut Market) -> [(&'static str, &Daemon, String); 2] {
    let of_provider = format!("{}/metrics", market.provider.metrics);
    let of_matchmaker = format!("{}/metrics", market.matchmaker.metrics);
    [
        ("provider", market.provider.daemon().unwrap(), of_provider),
        ("matchmaker", &market.matchmaker.daemon, of_matchmaker),
    ]
}

fn processor_times(market: &mut Market) -> [Duration; 2] {
    daemons(market).map(|(_, daemon, _)| daemon.processor_time().unwrap())
}

/// Waits for a block, and prints what the daemons have needed until then.
async fn follow_until(market: &mut Market, last_block: u64, phase: &str) {
    let started = Instant::now();
    let times_before = processor_times(market);
    let mut max_behind = [0; 2];
    let mut max_memory_kib = [0; 2];
    loop {
        let head = market.network.anvil.head().await.unwrap();
        for (index, (name, daemon, metrics)) in daemons(market).into_iter().enumerate() {
            let read_cursor = || iono_testkit::http::metric(&metrics, "iono_chain_cursor");
            let cursor = eventually("a daemon's metrics", TEST_TIMEOUT, read_cursor).await.unwrap();
            let behind = head.saturating_sub(cursor);
            assert!(behind <= MAX_BLOCKS_BEHIND, "the {name} is {behind} blocks behind:\n{}", daemon.logs());
            max_behind[index] = behind.max(max_behind[index]);
            max_memory_kib[index] = daemon.memory_kib().unwrap().max(max_memory_kib[index]);
        }
        if head >= last_block {
            break;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let elapsed = started.elapsed();
    for (index, (name, daemon, _)) in daemons(market).into_iter().enumerate() {
        let time = daemon.processor_time().unwrap() - times_before[index];
        let share = 100.0 * time.div_duration_f64(elapsed);
        println!(
            "{name}, {phase} for {elapsed:.0?}: {time:.1?} of processor time ({share:.1}% of a core), at most {} MiB, \
             at most {} blocks behind",
            max_memory_kib[index] / 1_024,
            max_behind[index]
        );
    }
}

async fn idle(market: &mut Market, phase: &str) {
    let head = market.network.anvil.head().await.unwrap();
    follow_until(market, head + IDLE_BLOCKS, phase).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes many minutes; `make soak PARTS=large_market` runs it"]
async fn a_provider_and_a_matchmaker_keep_up_with_100_000_leases_of_others() {
    let mut network = Network::start().await.unwrap();
    let rpc = ReplayRpc::to(&network).await.unwrap();
    network.rpc = rpc.url();
    let mut market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    idle(&mut market, "idle on an empty market").await;

    let leases = ReplayedLeases::starting_soon(&market.network, LEASES, LEASES_PER_BLOCK).await.unwrap();
    let last_block = leases.last_block();
    rpc.replay(leases).await;
    follow_until(&mut market, last_block + SETTLING_BLOCKS, "following the leases").await;
    idle(&mut market, "idle while they run").await;

    let [_, (_, _, metrics)] = daemons(&mut market);
    let known = iono_testkit::http::metric(&metrics, "iono_matchmaker_open_leases").await;
    assert_eq!(known, Some(LEASES));
    let (lease, url) = market.deploy("after-the-replay").await.unwrap();
    assert_eq!(lease, LEASES + 1);
    assert!(http::answers(&url, "after-the-replay").await);
    market.close(lease).await.unwrap();
}
