//! A market that takes its seeds from drand: an operator submits the one that a slot needs.

#[path = "../../../../operator/matchmaker/tests/matchmaker/support/drand.rs"]
#[expect(dead_code, reason = "the matchmaker's tests use the rest")]
mod relay;

use iono_bindings::{IDrandRandomness, IRandomness};
use iono_slots::read_seed;
use iono_testkit::events;
use relay::{Relay, RelayMode};

use crate::support::{Market, logs};

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_submits_the_seed_of_a_slot_once() {
    let market = Market::on(relay::devnet().await).await;
    let relay = Relay::start(RelayMode::Honest).await;
    let node = market.node_with(1, &format!("[challenges]\ndrand = '{}'\n", relay.url)).await;
    market.next_era().await;

    let daemons = [node.start(None)];
    let (chain, randomness) = (market.net.anvil.provider(), market.deployment.randomness);
    let seeds = || async { events::all::<IDrandRandomness::SeedStored>(chain, randomness).await.ok() };
    let stored = market.until("the seed", &daemons, async || seeds().await?.pop()).await.event;
    let seed = IRandomness::new(randomness, chain).seedOf(stored.blockNumber).call().await.unwrap();
    assert_eq!(seed, stored.seed);
    let has_begun = async || logs(&daemons).contains("nobody is challenged").then_some(());
    market.until("the node goes on with the slot", &daemons, has_begun).await;
    assert_eq!(seeds().await.unwrap().len(), 1, "{}", logs(&daemons));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_seed_is_not_replaced_by_one_from_the_blocks_hash() {
    let market = Market::on(relay::devnet().await).await;
    let block = market.net.anvil.head().await.unwrap();
    market.forget_block_hashes().await;

    let seed = read_seed(market.net.anvil.provider(), market.deployment.randomness, block).await;

    assert_eq!(seed.unwrap_err().to_string(), format!("the chain no longer has the seed of block {block}"));
}
