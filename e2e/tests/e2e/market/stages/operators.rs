//! Slark and the quorum are added under a running provider, and their operators join by their pages.

use std::time::Duration;

use iono_bindings::IMatchTaskManager::BatchResponded;
use iono_bindings::{AddressBook, IEraClock};
use iono_challenge::Slots;
use iono_e2e::guide_machine::GuideMachine;
use iono_e2e::{Network, hello, http};
use iono_testkit::guide::Guide;
use iono_testkit::{Anvil, Devnet, SlotClock, events, eventually, free_port};
use iono_time::{DAY, HOUR, unix_now};

use crate::market::deploy_guide::close_an_era;

/// Eras of an hour, and a quorum of one Slark node.
const PLAN: &str = "stages = ['leases']
    roles.foundation = 'deployer'
    balances.deployer = 10_000_000
    faucet = { spon = 2000, dollars = 100, accounts_per_day = 100, days = 1 }
    delays = { era_length = '1h', holdback = '450s', challenge_window = '1h' }
    parameters = { slark_min_operators = 1, slark_min_weight = 10 }";
/// The default `judge_delay`.
const NOTICE: u64 = 14 * DAY;
const RESTART_TIMEOUT: Duration = Duration::from_secs(120);
/// "An operator of the quorum" in docs/operating/matchmaker.md, for a keeper whose owner is the deployer. The first `setup`
/// asks for the two settings.
const BECOME_OPERATOR: &str = "sudo systemctl disable --now matchmaker
    set_up() {
      sudo matchmaker setup --host 127.0.0.1 --stake 10000 \\
        --owner-key $admin_home/keystore/main.json --owner-passphrase-file $admin_home/passphrase
    }
    set_up || true
    export IONO_MATCHMAKER__OPERATOR__KEY=${IONO_MATCHMAKER_CONFIG%/*}/operator-bls.json
    export IONO_MATCHMAKER__OPERATOR__PASSPHRASE_FILE=${IONO_MATCHMAKER_CONFIG%/*}/operator-bls.passphrase
    set_up
    sudo systemctl enable --now matchmaker";

/// Launches the first stage, and announces two more. Returns the administrator's shell.
async fn launch(anvil: &Anvil) -> Guide {
    let mut admin = Guide::open("docs/operating/deploy.md").unwrap();
    admin.use_chain(anvil);
    std::fs::write(admin.folder().join("deployer.key"), alloy::hex::encode(anvil.key(0).to_bytes())).unwrap();
    std::fs::write(admin.folder().join("network.toml"), PLAN).unwrap();
    anvil.mine_spaced(128, 2).await.unwrap();
    let commands = "iono wallet import --private-key-file deployer.key
        iono admin deploy --rpc http://127.0.0.1:8545 --plan network.toml --out addresses.json
        iono init --rpc http://127.0.0.1:8545 --address-book addresses.json
        iono admin stage announce slark --plan network.toml
        iono admin stage announce quorum --plan network.toml";
    admin.check(commands).await.unwrap();
    admin
}

async fn rent(network: &mut Network, name: &str) {
    let key = network.fresh_key();
    let tenant = network.user(name, Some(&key)).await.unwrap();
    tenant.json(&["faucet"]).await.unwrap();
    let manifest = hello::manifest(network.dir(), name, 1).unwrap();
    let deployed = tenant.json(&["deploy", &manifest]).await.unwrap();
    assert!(http::answers(deployed["urls"][0].as_str().unwrap(), name).await);
    tenant.json(&["close", &deployed["lease"].to_string()]).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it waits for slots of challenges; tools/soak stages"]
async fn added_slark_checks_a_running_provider_and_an_added_quorum_matches() {
    // The notice is over when the chain's clock reaches the present.
    let anvil = Anvil::chosen(unix_now() - NOTICE - DAY).await.unwrap();
    let mut admin = launch(&anvil).await;
    let book_file = admin.folder().join("addresses.json");
    anvil.set_time(unix_now()).await.unwrap();
    let devnet = Devnet::with_book(anvil, AddressBook::load(&book_file).unwrap()).await.unwrap();
    let mut network = Network::from_devnet(devnet).unwrap();
    hello::build(network.engine).await.unwrap();
    network.anvil.mine_every(1).await.unwrap();
    let genesis = IEraClock::new(network.book.era_clock, network.anvil.provider()).GENESIS().call().await;
    let slots = Slots::new(HOUR, genesis.unwrap().to()).unwrap();
    let clock = SlotClock::following(network.dir(), &network.anvil, slots).await.unwrap();
    network.slot_clock = Some(clock.file().to_owned());
    let mut matchmaker = GuideMachine::matchmaker(&network).await.unwrap();
    let provider = GuideMachine::provider(&network).await.unwrap();
    rent(&mut network, "before").await;
    assert!(provider.log().contains("governance has announced"), "{}", provider.log());

    let install = "iono admin stage install slark
        iono admin stage install quorum
        iono admin slark sale 1 --count 5 --price 1 --token TESTUSD";
    admin.check(install).await.unwrap();
    network.devnet.book.add_installed_stages(network.devnet.anvil.provider()).await.unwrap();
    clock.next_era(&network.anvil).await.unwrap();
    clock.next_era(&network.anvil).await.unwrap();
    let has_restarted = || async { (provider.log().matches("provider running").count() == 2).then_some(()) };
    let restarted = eventually("the provider's second start", RESTART_TIMEOUT, has_restarted).await;
    restarted.unwrap_or_else(|error| panic!("{error}\n{}", provider.log()));

    let (port, home) = (free_port().unwrap(), admin.home().display());
    let machine = format!("export IONO_MATCHMAKER__OPERATOR__LISTEN=127.0.0.1:{port}; admin_home={home}");
    matchmaker.guide.check(&machine).await.unwrap();
    matchmaker.guide.check(BECOME_OPERATOR).await.unwrap();
    let nodes = [GuideMachine::slark_node(&network, 2).await.unwrap()];
    close_an_era(&network, &clock, &nodes).await;

    rent(&mut network, "after").await;
    let batches =
        events::all::<BatchResponded>(network.anvil.provider(), network.book.match_task_manager).await;
    assert!(!batches.unwrap().is_empty(), "no quorum has matched\n{}", matchmaker.log());
}
