//! The tutorials of a provider and of a launch, as written, and the `setup` commands that they are built on.

mod setups;

use std::time::Duration;

use iono_bindings::AddressBook;
use iono_e2e::engine::Engine;
use iono_e2e::guide_machine::ProviderObjects;
use iono_e2e::{examples, hello};
use iono_tasks::Backoff;
use iono_testkit::guide::Guide;
use iono_testkit::{Anvil, free_port};

/// The most commands that may lie between a funded key and the first URL on a new testnet.
const MAX_COMMANDS: usize = 15;
/// The devnet has two providers of its own.
const READERS_PROVIDER: u32 = 3;
const EARNINGS_LOOKS: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(120);
/// Removes the provider's firewall rules. Below `--root` there are no programs that it could remove.
const UNINSTALL: &str = "wait; provider --config provider/provider.toml uninstall --force --root \"$PWD\"";
/// The ports at which the pages reach the reader's provider.
const HTTP_PORT: u16 = 8080;
const TELEMETRY_PORT: u16 = 9464;

/// Opens a page whose daemons have free ports in place of the shipped ones. Without a chain, they use the page's devnet.
pub(super) fn open(page: &str, chain: Option<&Anvil>) -> Guide {
    let mut guide = Guide::open(page).unwrap();
    let home = guide.folder().to_owned();
    guide.env("HOME", home);
    if let Some(anvil) = chain {
        guide.use_chain(anvil);
    }
    let rpc = format!("['{}']", guide.chain_url());
    guide.env("IONO_PROVIDER__CHAIN__RPC", &rpc);
    guide.env("IONO_MATCHMAKER__CHAIN__RPC", &rpc);
    let listeners = [
        ("IONO_PROVIDER__LISTEN__HTTP", guide.move_port(HTTP_PORT)),
        ("IONO_PROVIDER__TELEMETRY__LISTEN", guide.move_port(TELEMETRY_PORT)),
        ("IONO_PROVIDER__LISTEN__LEASE_API", free_port()),
        ("IONO_MATCHMAKER__TELEMETRY__LISTEN", free_port()),
    ];
    for (variable, port) in listeners {
        guide.env(variable, format!("127.0.0.1:{}", port.unwrap()));
    }
    guide
}

async fn has_earned(guide: &mut Guide) -> bool {
    let earnings = guide.check("provider --config provider/provider.toml earnings --json").await.unwrap();
    let earnings: Vec<serde_json::Value> = serde_json::from_str(&earnings).unwrap();
    earnings.iter().any(|token| token["symbol"] == "DUSD" && token["net"] != "0")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_joins_the_devnet_and_earns_as_written() {
    follow_provider(open("docs/start/provider.md", None)).await;
}

pub(super) async fn follow_provider(mut guide: Guide) {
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
    let mut guide = open("docs/start/launch.md", Some(&anvil));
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
