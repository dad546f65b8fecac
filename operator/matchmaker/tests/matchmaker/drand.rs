//! A market that takes its seeds from drand: matchmakers submit them, orders wait for them, and false ones are
//! refused.

use alloy::primitives::U256;
use iono_bindings::{IDrandRandomness, IRandomness};
use iono_primitives::OrderState;
use iono_testkit::{Devnet, events};
use serde_json::json;

use crate::support::drand::{self, Relay, RelayMode};
use crate::support::quorum::{LONG_QUORUM_WAIT, Quorum};
use crate::support::{FAST_BLOCKS, KeeperMarket, TEST_TIMEOUT};

async fn seeds(net: &Devnet) -> Vec<events::MinedEvent<IDrandRandomness::SeedStored>> {
    events::all(net.anvil.provider(), net.book.randomness).await.unwrap()
}

#[tokio::test]
async fn a_keeper_submits_the_seed_once_despite_a_faulty_relay_and_crashes() {
    let market = KeeperMarket::on(drand::devnet().await).await;
    let relay = Relay::start(RelayMode::Unavailable).await;

    // A configuration without a relay is refused in this market.
    let wrong = market.keeper(12, None, "").await;
    let findings = wrong.json("check").await;
    let seeds_finding = findings.as_array().unwrap().iter().find(|f| f["name"] == "seeds").unwrap();
    assert!(
        seeds_finding["ok"] == false && seeds_finding["detail"].as_str().unwrap().contains("keeper.drand")
    );
    let mut refused = wrong.start(None);
    assert!(!refused.wait(TEST_TIMEOUT).await.unwrap().success());

    let keeper = market.keeper(10, None, &format!("[keeper]\ndrand = '{}'", relay.url)).await;
    let order = market.order().await;
    let mut daemon = keeper.run().await;
    // While the relay has no round, or returns a wrong signature, the order stays open and no seed is stored.
    let is_repeated = async || relay.requested_rounds().len() > 1;
    market.mine_until("the round is asked for again", FAST_BLOCKS, is_repeated).await;
    relay.set_mode(RelayMode::WrongSignature);
    let is_refused = async || daemon.logs().contains("not possible now");
    market.mine_until("the contract refuses the signature", FAST_BLOCKS, is_refused).await;
    assert_eq!(market.order_state(order).await, OrderState::Open);
    assert!(seeds(&market.net).await.is_empty(), "{}", daemon.logs());
    daemon.terminate(TEST_TIMEOUT).await.unwrap();

    // Killed at either fail-point, the keeper submits the seed once.
    relay.set_mode(RelayMode::Honest);
    for point in ["matchmaker.before_seed", "matchmaker.after_seed"] {
        market.mine_until_killed(&keeper, point).await;
        iono_testkit::faults::record("matchmaker", point, &json!({"seeds": seeds(&market.net).await.len()}))
            .unwrap();
    }
    let daemon = keeper.run().await;
    market.mine_until_resolved(order).await;
    assert_eq!(market.order_state(order).await, OrderState::Matched, "{}", daemon.logs());
    let seeds = seeds(&market.net).await;
    assert_eq!(seeds.len(), 1);
    assert_eq!(market.matches(order).await, (1, 1));
    let (stored, randomness) =
        (&seeds[0].event, IRandomness::new(market.net.book.randomness, market.net.anvil.provider()));
    assert_eq!(randomness.seedOf(U256::from(stored.blockNumber)).call().await.unwrap(), stored.seed);
}

#[tokio::test]
async fn operators_wait_for_the_seed_and_match_by_quorum() {
    let relay = Relay::start(RelayMode::Unavailable).await;
    let settings = format!("grace_ms = 60000\n{LONG_QUORUM_WAIT}drand = '{}'\n", relay.url);
    let quorum = Quorum::on(KeeperMarket::on(drand::devnet().await).await, 4, &settings).await;
    let order = quorum.order().await;
    let daemons = quorum.run().await;
    let is_asked = async || !relay.requested_rounds().is_empty();
    quorum.market.mine_until("the round is asked for", FAST_BLOCKS, is_asked).await;
    assert!(quorum.operators[0].tasks().await.is_empty(), "nothing is signed without a seed");
    relay.set_mode(RelayMode::Honest);
    quorum.market.mine_until("the seed", FAST_BLOCKS, async || !seeds(quorum.net()).await.is_empty()).await;
    quorum.mine_until_matched(order).await;
    let batches = quorum.batches().await;
    let logs = || daemons.iter().map(iono_testkit::Daemon::logs).collect::<Vec<_>>().join("\n----\n");
    // On a busy machine two operators may submit the batch, and the later one matches nothing.
    let matching = batches.iter().find(|batch| batch.matched.to::<u64>() == 1);
    let matching = matching.unwrap_or_else(|| panic!("no batch matched the order: {}", logs()));
    let set = quorum.roster().await.set_at(matching.setEra.to()).unwrap();
    assert_eq!(matching.signed.to::<u128>(), set.weight(), "everybody signed");
    assert_eq!(seeds(quorum.net()).await.len(), 1);
    assert_eq!(quorum.market.matches(order).await, (1, 1));
}
