//! Launches a testnet by docs/deploy.md as written, and uses it.

use alloy::providers::ext::AnvilApi as _;
use iono_bindings::AddressBook;
use iono_e2e::{Network, ProviderPlan, hello, http};
use iono_identity::unix_now;
use iono_testkit::guide::Guide;
use iono_testkit::{Anvil, Devnet, binary, forge_environment, repo_root};

/// What the deployer changes in the plan: the chain, and a 24th of each delay.
const EDITS: &str =
    r#"/^chain_id/d; s/"1d"/"1h"/; s/"3h"/"450s"/; s/"7d"/"7h"/; s/"14d"/"14h"/; s/price = 10/price = 50/"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_testnet_is_launched_in_ten_commands_and_serves_a_url() {
    // Its blocks take two seconds, and do not reach the present during the launch.
    let anvil = Anvil::started_at(unix_now() - 600).await.unwrap();
    anvil.provider().anvil_set_block_timestamp_interval(2).await.unwrap();
    anvil.mine(20).await.unwrap();
    let root = repo_root().unwrap().display().to_string();
    let (rpc, in_repository) = (anvil.url(), format!("--repository {root} --out"));
    let replacements = [
        ("https://rpc.example.org", rpc.as_str()),
        ("deploy/network.toml", &format!("{root}/deploy/network.toml")),
        ("--out", &in_repository),
        ("admin verify", "admin verify escrow"),
    ];
    let guide = Guide::open("docs/deploy.md", &replacements).unwrap();
    let commands = guide.blocks.join("\n");
    assert!(commands.lines().count() <= 10, "{commands}");
    guide.program("iono", &binary("iono").unwrap()).unwrap();
    guide.script("npm", "[ $1 = ci ]").unwrap();
    guide.script("editor", &format!("sed -i '{EDITS}' \"$1\"")).unwrap();
    std::fs::write(guide.folder().join("deployer.key"), alloy::hex::encode(anvil.key(0).to_bytes())).unwrap();
    let environment = forge_environment(guide.folder()).await.unwrap();
    let exports: Vec<String> =
        environment.iter().map(|(name, value)| format!("export {name}='{value}'\n")).collect();
    guide.run(&[exports.concat(), commands].concat()).unwrap();

    let book = AddressBook::load(guide.folder().join("addresses.json")).unwrap();
    anvil.provider().anvil_remove_block_timestamp_interval().await.unwrap();
    anvil.set_time(unix_now()).await.unwrap();
    anvil.mine_every(1).await.unwrap();
    let mut network = Network::from_devnet(Devnet::with_book(anvil, book).await.unwrap()).unwrap();
    hello::build(network.engine).await.unwrap();
    let _matchmaker = network.matchmaker("matchmaker").await.unwrap();
    let mut provider = network.running_provider(ProviderPlan::new("first")).await.unwrap();
    network.slark_node("slark").await.unwrap().run(&network).await.unwrap();
    let (tenant, manifest) =
        (network.tenant("tenant").await.unwrap(), hello::manifest(network.dir(), "launched", 1).unwrap());
    let deployed = tenant.json(&["deploy", &manifest]).await.unwrap();
    assert!(http::answers(deployed["urls"][0].as_str().unwrap(), "launched").await);
    tenant.json(&["close", "1"]).await.unwrap();
    provider.daemon().unwrap().kill().await.unwrap();
}
