//! Launches a testnet by docs/operating/deploy.md as written; the daemons join it by their pages. `tools/soak launch` runs it on
//! Hardhat, and goes on until an era is closed.

use std::time::Duration;

use iono_bindings::AddressBook;
use iono_bindings::IChallengeManager::SlotReported;
use iono_bindings::IEraManager::{EraClosed, LicenseEraApplied};
use iono_e2e::guide_machine::GuideMachine;
use iono_e2e::{Network, hello, http};
use iono_slots::Deployment;
use iono_testkit::guide::{Guide, StandIn};
use iono_testkit::{Anvil, Devnet, SlotClock, events, eventually};
use iono_time::unix_now;

use crate::market::any_wallet;

/// What the deployer changes in the plan if the test waits for an era's end: a 24th of each delay. Only `judge_delay`
/// stays, since it has to exceed `unbonding` by three days.
const SHORTER_DELAYS: &str = r#"sed -i 's/"1d"/"1h"/; s/"3h"/"450s"/; s/"7d"/"7h"/' "$1""#;
/// The Slark nodes that a quorum needs.
const QUORUM_NODES: u32 = 5;
const LICENSES_PER_NODE: u32 = 10;
/// Four slots.
const REPORT_TIMEOUT: Duration = Duration::from_secs(600);

/// `editor` is the script that edits the plan.
async fn launch(anvil: &Anvil, editor: &str) -> AddressBook {
    let mut guide = Guide::open("docs/operating/deploy.md").unwrap();
    guide.value("YOUR_RPC_URL", &anvil.url()).unwrap();
    guide.stand_in(StandIn::Editor, editor).unwrap();
    let key = alloy::hex::encode(anvil.key(0).to_bytes());
    std::fs::write(guide.folder().join("deployer.key"), key).unwrap();
    // The chain's blocks take two seconds, but those of the deployment's transactions are mined at once.
    anvil.mine_spaced(128, 2).await.unwrap();
    guide.run_section("The plan").await.unwrap();
    guide.run_section("Launch").await.unwrap();
    anvil.mine_spaced(128, 2).await.unwrap();
    guide.run_all().await.unwrap();
    AddressBook::load(guide.folder().join("addresses.json")).unwrap()
}

/// Lets the nodes report a slot of the next era, and then close that era. Returns its number.
pub(super) async fn close_an_era(network: &Network, clock: &SlotClock, nodes: &[GuideMachine]) -> u64 {
    let (chain, book) = (network.anvil.provider(), &network.book);
    let logs = || nodes.iter().map(GuideMachine::log).collect::<Vec<_>>().join("\n----\n");
    let (reports, eras) = (book.challenge_manager.unwrap(), book.era_manager.unwrap());
    clock.next_era(&network.anvil).await.unwrap();
    let report = || async { events::last::<SlotReported>(chain, reports, |_| true).await.ok() };
    let report =
        eventually("a report", REPORT_TIMEOUT, report).await.unwrap_or_else(|e| panic!("{e}\n{}", logs()));
    assert!(!report.event.results.is_empty(), "nobody checked the provider\n{}", logs());
    clock.next_era(&network.anvil).await.unwrap();
    clock.next_slot(&network.anvil).await.unwrap();
    let paid = || async {
        let applied = events::all::<LicenseEraApplied>(chain, eras).await.ok()?;
        let closed = events::last::<EraClosed>(chain, eras, |_| true).await.ok()?;
        (applied.iter().any(|license| !license.event.reward.is_zero())).then_some(closed.event.era)
    };
    let era =
        eventually("a closed era", REPORT_TIMEOUT, paid).await.unwrap_or_else(|e| panic!("{e}\n{}", logs()));
    era.to()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_testnet_is_launched_and_serves_a_url() {
    let is_long = Anvil::is_hardhat_chosen();
    // Its clock does not reach the present during the launch.
    let anvil = Anvil::chosen(unix_now() - 600).await.unwrap();
    let book = launch(&anvil, if is_long { SHORTER_DELAYS } else { "true" }).await;
    anvil.set_time(unix_now()).await.unwrap();
    let mut network = Network::from_devnet(Devnet::with_book(anvil, book).await.unwrap()).unwrap();
    hello::build(network.engine).await.unwrap();
    network.anvil.mine_every(1).await.unwrap();
    let slots = Deployment::read(network.book.clone(), network.anvil.provider()).await.unwrap().slots;
    // The daemons count slots by the chain's time, so that the test can skip to the next era.
    let clock = SlotClock::following(network.dir(), &network.anvil, slots).await.unwrap();
    network.slot_clock = Some(clock.file().to_owned());

    let _matchmaker = GuideMachine::matchmaker(&network).await.unwrap();
    let _provider = GuideMachine::provider(&network).await.unwrap();
    let mut nodes = Vec::new();
    for _ in 0..if is_long { QUORUM_NODES } else { 2 } {
        nodes.push(GuideMachine::slark_node(&network, LICENSES_PER_NODE).await.unwrap());
    }

    let key = network.fresh_key();
    let tenant = network.user("tenant", Some(&key)).await.unwrap();
    tenant.json(&["faucet"]).await.unwrap();
    let manifest = hello::manifest(network.dir(), "launched", 1).unwrap();
    let deployed = tenant.json(&["deploy", &manifest]).await.unwrap();
    assert!(http::answers(deployed["urls"][0].as_str().unwrap(), "launched").await);
    tenant.json(&["close", "1"]).await.unwrap();
    if is_long {
        assert_eq!(close_an_era(&network, &clock, &nodes).await, 2);
    } else {
        // A testnet's faucet is another contract than a devnet's.
        any_wallet::rent_with_cast_and_viem(&network, "TESTUSD").await;
    }
}
