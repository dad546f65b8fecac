//! Follows the provider's guide as written, from installation to removal.

use std::path::Path;

use alloy::primitives::{Address, U256};
use iono_bindings::IERC20;
use iono_e2e::cli::number;
use iono_e2e::guide_machine::GuideMachine;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Network, ProviderPlan, hello, http};
use iono_identity::keystore;
use iono_testkit::eventually;
use iono_time::DAY;

const SPON: u64 = 10_u64.pow(18);
/// Seconds that are longer than any lease's holdback, and than the unbonding time of stake.
const HOLDBACK: u64 = 2 * DAY;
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
async fn the_providers_guide_works_as_written() {
    let mut network = Network::start().await.unwrap();
    hello::build(network.engine).await.unwrap();
    let _matchmaker = network.matchmaker("matchmaker").await.unwrap();
    let tenant = network.tenant("tenant").await.unwrap();
    let mut provider = network.prepare_provider(ProviderPlan::new("guide")).await.unwrap();
    let replacements = [
        ("USDC", "DUSD"),
        ("provider show 3", "provider show 1"),
        ("sweep 3", "sweep 1"),
        ("undelegate 3", "undelegate 1"),
    ];
    let machine =
        GuideMachine::new(&network, "provider", "docs/operating/provider.md", &replacements).unwrap();
    machine.configure_as(&provider).unwrap();
    let (guide, etc) = (&machine.guide, machine.root().join("etc/ionosphere").display().to_string());
    std::fs::copy(&network.book_path, guide.folder().join("addresses.json")).unwrap();

    let admin = network.anvil.signing(&network.anvil.key(0));
    let spon = IERC20::new(network.book.spon, &admin);
    let address = |name: &str| keystore::address(&guide.folder().join(name)).unwrap().unwrap();
    let bidding = || async { (machine.status()?["bidding"] == "yes").then_some(()) };
    let mut owner = Address::ZERO;
    for block in &guide.blocks {
        let output = machine.run(block).unwrap();
        if block.contains("wallet new owner") {
            owner = address("owner.json");
            for key in [owner, address("hot-key.json")] {
                network.anvil.fund(key, u128::from(10 * SPON)).await.unwrap();
            }
            spon.transfer(owner, U256::from(50 * u128::from(SPON)))
                .send()
                .await
                .unwrap()
                .get_receipt()
                .await
                .unwrap();
        } else if block.contains("enable --now") {
            provider.id = 1;
            provider.label = network.engine.owner_selector(&network.book, provider.id);
            eventually("a provider that bids", TEST_TIMEOUT, bidding)
                .await
                .unwrap_or_else(|e| panic!("{e}\n{}", machine.log()));
        } else if block.contains("provider bids") {
            let manifest = hello::manifest(network.dir(), "life", 1).unwrap();
            let deployed = tenant.json(&["deploy", &manifest, "--token", "1"]).await.unwrap();
            assert_eq!(number(&deployed, "/lease").unwrap(), 1);
            let url = deployed["urls"][0].as_str().unwrap().to_owned();
            assert!(http::answers(&url, "life").await);
            // Enough time for a first payment, while the lease goes on.
            network.anvil.advance(1_200).await.unwrap();
        } else if block.contains("drain on") {
            assert!(output.contains("active"), "{output}");
            tenant.json(&["close", "1"]).await.unwrap();
            network.anvil.advance(HOLDBACK).await.unwrap();
        } else if block.contains("undelegate") {
            network.anvil.advance(UNBONDING).await.unwrap();
        }
    }
    // All of the SPON, except for the part of the first stake that a pool keeps.
    let back = U256::from(50 * u128::from(SPON) - u128::from(SPON) / 1_000);
    assert_eq!(spon.balanceOf(owner).call().await.unwrap(), back);
    let left = files_in(machine.root());
    assert!(!left.is_empty() && left.iter().all(|file| file.starts_with(&etc)), "{left:?}");
    assert!(!provider.dir().join("data").exists());
    assert_eq!(network.engine.containers(&provider.label, 1).await.unwrap(), Vec::<String>::new());
}
