//! Launches a testnet by docs/operating/deploy.md as written; the daemons join it by their pages. `tools/soak launch` runs it on
//! Hardhat, and goes on until an era is closed.

use std::path::Path;
use std::time::Duration;

use alloy::primitives::Address;
use iono_bindings::AddressBook;
use iono_bindings::IChallengeManager::SlotReported;
use iono_bindings::IEraManager::{EraClosed, LicenseEraApplied};
use iono_e2e::guide_machine::GuideMachine;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Network, ProviderPlan, TestProvider, hello, http};
use iono_identity::keystore;
use iono_slots::Deployment;
use iono_testkit::guide::Guide;
use iono_testkit::{
    Anvil, Devnet, SlotClock, binary, events, eventually, forge_environment, free_port, repo_root,
};
use iono_time::unix_now;

/// What the deployer changes in the plan: the chain, and a 24th of each delay.
const EDITS: &str = r#"/^chain_id/d; s/"1d"/"1h"/; s/"3h"/"450s"/; s/"7d"/"7h"/; s/"14d"/"14h"/"#;
/// Slark nodes, and licenses of each, that a quorum needs.
const QUORUM: (u32, u32) = (5, 10);
/// Four slots.
const REPORT_TIMEOUT: Duration = Duration::from_secs(600);

async fn launch(anvil: &Anvil) -> AddressBook {
    let root = repo_root().unwrap().display().to_string();
    let (rpc, in_repository) = (anvil.url(), format!("--repository {root} --out"));
    let replacements = [
        ("https://rpc.example.org", rpc.as_str()),
        ("deploy/network.toml", &format!("{root}/deploy/network.toml")),
        ("--out", &in_repository),
        ("admin verify", "admin verify escrow"),
    ];
    let guide = Guide::open("docs/operating/deploy.md", &replacements).unwrap();
    let commands = guide.blocks.join("\n");
    assert!(commands.lines().count() <= 10, "{commands}");
    guide.program("iono", &binary("iono").unwrap()).unwrap();
    guide.script("npm", "[ $1 = ci ]").unwrap();
    guide.script("editor", &format!("sed -i '{EDITS}' \"$1\"")).unwrap();
    std::fs::write(guide.folder().join("deployer.key"), alloy::hex::encode(anvil.key(0).to_bytes())).unwrap();
    let environment = forge_environment(guide.folder()).await.unwrap();
    let exports: Vec<String> =
        environment.iter().map(|(name, value)| format!("export {name}='{value}'\n")).collect();
    // The chain's blocks take two seconds, but those of the deployment's transactions are mined at once.
    let parts = commands.split_at(commands.find("iono init").unwrap());
    for part in [parts.0, parts.1] {
        anvil.mine_spaced(128, 2).await.unwrap();
        guide.run(&(exports.concat() + part)).unwrap();
    }
    AddressBook::load(guide.folder().join("addresses.json")).unwrap()
}

/// The command by which a user finds the market.
fn init(network: &Network) -> String {
    let deployer = network.anvil.key(0).address();
    format!("init --rpc {} --address-book {deployer} --out addresses.json", network.rpc)
}

async fn fund(network: &Network, key_file: &Path) {
    let address: Address = keystore::address(key_file).unwrap().unwrap();
    network.anvil.fund(address, 10_u128.pow(20)).await.unwrap();
}

async fn matchmaker(network: &Network) -> GuideMachine {
    let machine = GuideMachine::new(network, "matchmaker", "docs/operating/matchmaker.md", &[]).unwrap();
    machine.configure(&network.rpc, "").unwrap();
    machine.run(&format!("iono {}", init(network))).unwrap();
    let [key, set_up] = machine.guide.blocks.as_slice() else { panic!("the page has other blocks") };
    machine.run(key).unwrap();
    fund(network, &machine.file("keeper/keystore/keeper.json")).await;
    machine.run(set_up).unwrap();
    machine
}

async fn provider(network: &Network, provider: &mut TestProvider) -> GuideMachine {
    let machine = GuideMachine::new(network, "provider", "docs/operating/provider.md", &[]).unwrap();
    machine.configure_as(provider).unwrap();
    let [keys, set_up, status, ..] = machine.guide.blocks.as_slice() else {
        panic!("the page has other blocks")
    };
    machine.run(keys).unwrap();
    for key in ["owner.json", "hot-key.json"] {
        fund(network, &machine.file(key)).await;
    }
    machine
        .run(&format!("iono --home owner {}\niono --home owner faucet --token SPON", init(network)))
        .unwrap();
    provider.id = 1;
    provider.label = network.engine.owner_selector(&network.book, provider.id);
    machine.run(set_up).unwrap();
    let bidding = || async { (machine.status()?["bidding"] == "yes").then_some(()) };
    eventually("a provider that bids", TEST_TIMEOUT, bidding)
        .await
        .unwrap_or_else(|e| panic!("{e}\n{}", machine.log()));
    machine.run(status).unwrap();
    machine
}

async fn slark_node(network: &Network, operator: u32) -> GuideMachine {
    let (listen, last) = (format!("127.0.0.1:{}", free_port().unwrap()), operator * QUORUM.1);
    let replaced = [
        ("slark.example:7400", listen.as_str()),
        ("--count 3", &format!("--count {}", QUORUM.1)),
        ("1-3 --to 2", &format!("{}-{last} --to {operator}", last + 1 - QUORUM.1)),
        ("enter 2", &format!("enter {operator}")),
        ("anchor 2", &format!("anchor {operator}")),
    ];
    let machine = GuideMachine::new(network, "slark", "docs/operating/slark-node.md", &replaced).unwrap();
    let edits = format!(
        r#"s/^# listen = .*/listen = "{listen}"/; s/^# private_addresses/private_addresses/; s/^# transfer_mib.*/transfer_mib = 16/"#
    );
    machine.configure(&network.rpc, &edits).unwrap();
    machine.run(&format!("iono {}\niono wallet new owner", init(network))).unwrap();
    let [install, register, start, anchor] = machine.guide.blocks.as_slice() else {
        panic!("the page has other blocks")
    };
    machine.run(install).unwrap();
    for key in
        [machine.file("home/keystore/owner.json"), machine.root().join("etc/ionosphere/slark-key.json")]
    {
        fund(network, &key).await;
    }
    machine.run("iono faucet\ncp /etc/ionosphere/slark-bls.* .").unwrap();
    machine.run(&format!("{register}\n{start}")).unwrap();
    let tip = || async { Some(machine.status()?["operator"]["tip_to_set"].as_str()?.to_owned()) };
    let tip =
        eventually("a tip", TEST_TIMEOUT, tip).await.unwrap_or_else(|e| panic!("{e}\n{}", machine.log()));
    machine.run(&anchor.replace("TIP", &tip)).unwrap();
    let secrets = || async { machine.status()?["operator"]["secrets_until"].as_u64() };
    eventually("secrets", TEST_TIMEOUT, secrets).await.unwrap_or_else(|e| panic!("{e}\n{}", machine.log()));
    machine
}

/// Lets the nodes report a slot of the next era, and then close that era.
async fn close_an_era(network: &Network, clock: &SlotClock, nodes: &[GuideMachine]) {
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
    assert_eq!(era.to::<u64>(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_testnet_is_launched_in_ten_commands_and_serves_a_url() {
    // Its clock does not reach the present during the launch.
    let anvil = Anvil::chosen(unix_now() - 600).await.unwrap();
    let book = launch(&anvil).await;
    anvil.set_time(unix_now()).await.unwrap();
    let mut network = Network::from_devnet(Devnet::with_book(anvil, book).await.unwrap()).unwrap();
    hello::build(network.engine).await.unwrap();
    network.anvil.mine_every(1).await.unwrap();
    let slots = Deployment::read(network.book.clone(), network.anvil.provider()).await.unwrap().slots;
    let is_long = Anvil::is_hardhat_chosen();
    // The daemons count slots by the chain's time, so that the test can skip to the next era.
    let clock = SlotClock::following(network.dir(), &network.anvil, slots).await.unwrap();
    network.slot_clock = Some(clock.file().to_owned());

    let _matchmaker = matchmaker(&network).await;
    let mut settings = network.prepare_provider(ProviderPlan::new("first")).await.unwrap();
    let _provider = provider(&network, &mut settings).await;
    let mut nodes = Vec::new();
    for operator in 1..=if is_long { QUORUM.0 } else { 2 } {
        nodes.push(slark_node(&network, operator).await);
    }

    let key = network.fresh_key();
    let tenant = network.user("tenant", Some(&key)).await.unwrap();
    tenant.json(&["faucet"]).await.unwrap();
    let deployed =
        tenant.json(&["deploy", &hello::manifest(network.dir(), "launched", 1).unwrap()]).await.unwrap();
    assert!(http::answers(deployed["urls"][0].as_str().unwrap(), "launched").await);
    tenant.json(&["close", "1"]).await.unwrap();
    if is_long {
        close_an_era(&network, &clock, &nodes).await;
    }
}
