//! The tutorials of a provider and of a launch, as written, and the `setup` commands that they are built on.

mod setups;

use std::time::Duration;

use iono_bindings::AddressBook;
use iono_e2e::engine::Engine;
use iono_e2e::guide_machine::ProviderObjects;
use iono_e2e::{examples, hello};
use iono_testkit::Anvil;
use iono_testkit::guide::Guide;
use iono_time::Backoff;

/// The most commands that may lie between a funded key and the first URL on a new testnet.
const MAX_COMMANDS: usize = 15;
/// The devnet has two providers of its own.
const READERS_PROVIDER: u32 = 3;
const EARNINGS_LOOKS: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(120);
/// Removes the provider's firewall rules. Below `--root` there are no programs that it could remove.
const UNINSTALL: &str = "wait; provider --config provider/provider.toml uninstall --force --root \"$PWD\"";

async fn open(page: &str) -> Guide {
    let mut guide = Guide::open(page).unwrap();
    let home = guide.folder().to_owned();
    guide.env("HOME", home);
    guide.hold_fixed_ports().await.unwrap();
    guide
}

async fn has_earned(guide: &mut Guide) -> bool {
    let earnings = guide.check("provider --config provider/provider.toml earnings --json").await.unwrap();
    let earnings: Vec<serde_json::Value> = serde_json::from_str(&earnings).unwrap();
    earnings.iter().any(|token| token["symbol"] == "DUSD" && token["net"] != "0")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_joins_the_devnet_and_earns_as_written() {
    let mut guide = open("docs/start/provider.md").await;
    guide.run_section("Start a devnet").await.unwrap();
    let book = AddressBook::load(guide.home().join("devnet/addresses.json")).unwrap();
    let _objects = ProviderObjects::of(&book, READERS_PROVIDER, guide.folder());

    let mut printed = String::new();
    for heading in ["Make the owner's key", "Set up the provider", "Start it", "Rent from it"] {
        printed += &guide.run_section(heading).await.unwrap();
    }
    assert!(printed.contains(&format!("lease 1 goes to provider {READERS_PROVIDER}")), "{printed}");

    // The first two seconds of this lease earn less than the dollar's smallest unit.
    let mut looks = EARNINGS_LOOKS.start();
    while !has_earned(&mut guide).await {
        assert!(looks.wait().await, "the running lease earns nothing");
    }
    guide.run_section("Count the money").await.unwrap();
    assert!(has_earned(&mut guide).await, "the earnings have vanished with the lease");
    guide.run_all().await.unwrap();
    guide.check(UNINSTALL).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_funded_key_leads_to_a_url_on_a_new_testnet_as_written() {
    hello::build(Engine::Docker).await.unwrap();
    let anvil = Anvil::with_block_time(Duration::from_secs(1)).await.unwrap();
    let mut guide = open("docs/start/launch.md").await;
    guide.serve_chain(&anvil).await.unwrap();
    let key_file = guide.folder().join("deployer.key");
    std::fs::write(&key_file, alloy::hex::encode(anvil.key(0).to_bytes())).unwrap();
    guide.value("YOUR_KEY_FILE", key_file.to_str().unwrap()).unwrap();
    guide.value("YOUR_IMAGE", examples::HELLO_IMAGE).unwrap();
    assert_is_short(&guide);

    guide.run_section("Bring in the key").await.unwrap();
    guide.run_section("Deploy the contracts").await.unwrap();
    let book = AddressBook::load(guide.folder().join("addresses.json")).unwrap();
    let _objects = ProviderObjects::of(&book, 1, guide.folder());
    let printed = guide.run_all().await.unwrap();
    assert!(printed.contains("hello from"), "{printed}");
    guide.check(UNINSTALL).await.unwrap();
}

/// Counts the page's commands and files. No command may hide a second one, or a setting that is not the default.
fn assert_is_short(guide: &Guide) {
    let commands = guide.commands();
    assert!(commands.len() <= MAX_COMMANDS, "{} commands: {commands:#?}", commands.len());
    for command in commands {
        let line = command.replace("\\\n", " ");
        assert!(!["\n", ";", "&&", "|", "--set"].iter().any(|part| line.contains(part)), "{command}");
    }
    let page =
        std::fs::read_to_string(iono_testkit::repo_root().unwrap().join("docs/start/launch.md")).unwrap();
    assert_eq!(page.matches(" file=").count(), 1, "the reader writes one file");
}
