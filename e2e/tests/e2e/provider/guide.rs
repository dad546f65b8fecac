//! Follows the provider's guide, from the setup to the removal.

use std::path::Path;

use alloy::primitives::U256;
use iono_bindings::IERC20;
use iono_e2e::cli::number;
use iono_e2e::guide_machine::GuideMachine;
use iono_e2e::{Network, hello, http};
use iono_time::DAY;

const SPON: u128 = 10_u128.pow(18);
/// Seconds that are longer than any lease's holdback.
const HOLDBACK: u64 = 2 * DAY;
/// Seconds that are longer than the unbonding time of stake.
const UNBONDING: u64 = 30 * DAY;

fn files_in(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { found.extend(files_in(&path)) } else { found.push(path.display().to_string()) }
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn the_providers_guide_leads_from_the_setup_to_the_removal() {
    let mut network = Network::start().await.unwrap();
    hello::build(network.engine).await.unwrap();
    let _matchmaker = network.matchmaker("matchmaker").await.unwrap();
    let tenant = network.tenant("tenant").await.unwrap();
    let mut machine = GuideMachine::provider(&network).await.unwrap();
    machine.guide.value("YOUR_TOKEN", "DUSD").unwrap();

    let manifest = hello::manifest(network.dir(), "life", 1).unwrap();
    let deployed = tenant.json(&["deploy", &manifest]).await.unwrap();
    assert_eq!(number(&deployed, "/lease").unwrap(), 1);
    assert!(http::answers(deployed["urls"][0].as_str().unwrap(), "life").await);
    machine.run_section("Watch it work").await.unwrap();

    // Enough time for a first payment, while the lease goes on.
    network.anvil.advance(5_400).await.unwrap();
    machine.run_section("Get paid").await.unwrap();
    let leases = machine.run_section("Stop taking leases").await.unwrap();
    assert!(leases.contains("active"), "{leases}");
    tenant.json(&["close", "1"]).await.unwrap();
    network.anvil.advance(HOLDBACK).await.unwrap();
    machine.run_section("Take out money and stake").await.unwrap();
    network.anvil.advance(UNBONDING).await.unwrap();
    machine.run_section("Remove the provider").await.unwrap();

    // All of the faucet's SPON, except for the part of the first stake that a pool keeps.
    let spon = IERC20::new(network.book.spon, network.anvil.provider());
    let held = spon.balanceOf(machine.owner().unwrap()).call().await.unwrap();
    assert_eq!(held, U256::from(100 * SPON - SPON / 1_000));

    // The page's last command would remove the programs of the machine that runs the tests.
    let root = machine.root().to_owned();
    machine.guide.check(&format!("provider uninstall --root {}", root.display())).await.unwrap();
    let etc = root.join("etc/ionosphere").display().to_string();
    let left = files_in(&root);
    assert!(!left.is_empty() && left.iter().all(|file| file.starts_with(&etc)), "{left:?}");
    let label = network.engine.owner_selector(&network.book, 1);
    assert_eq!(network.engine.containers(&label, 1).await.unwrap(), Vec::<String>::new());
}
