//! Subnets are added under a running provider, and a light node then serves a lease.

use iono_bindings::AddressBook;
use iono_e2e::light_node::{self, LightNodeLease};
use iono_e2e::{Market, Network, ProviderPlan, http};
use iono_testkit::guide::Guide;
use iono_testkit::{Anvil, Devnet, free_port};
use iono_time::{DAY, unix_now};

/// The default unbonding time and three days.
const NOTICE: u64 = 10 * DAY;

/// Launches the first stage, and announces subnets. Returns the administrator's shell.
async fn launch(anvil: &Anvil) -> Guide {
    let mut admin = Guide::open("docs/operating/deploy.md").unwrap();
    admin.use_chain(anvil);
    std::fs::write(admin.folder().join("deployer.key"), alloy::hex::encode(anvil.key(0).to_bytes())).unwrap();
    std::fs::write(admin.folder().join("network.toml"), "stages = ['leases']").unwrap();
    let commands = "iono wallet import --private-key-file deployer.key
        iono admin deploy --dev --rpc http://127.0.0.1:8545 --plan network.toml --out addresses.json
        iono init --rpc http://127.0.0.1:8545 --address-book addresses.json
        iono admin stage announce subnets --plan network.toml";
    admin.check(commands).await.unwrap();
    admin
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a further launch; tools/soak stages"]
async fn added_subnets_let_a_light_node_serve() {
    // The notice is over when the chain's clock reaches the present.
    let anvil = Anvil::chosen(unix_now() - NOTICE - DAY).await.unwrap();
    let mut admin = launch(&anvil).await;
    let book = AddressBook::load(admin.folder().join("addresses.json")).unwrap();
    anvil.set_time(unix_now()).await.unwrap();
    let network = Network::from_devnet(Devnet::with_book(anvil, book).await.unwrap()).unwrap();
    let mut market = Market::open_on(network, ProviderPlan::new("first")).await.unwrap();
    let (_, earlier_url) = market.deploy("before").await.unwrap();

    admin.check("iono admin stage install subnets").await.unwrap();
    let network = &mut market.network;
    network.devnet.book.add_installed_stages(network.devnet.anvil.provider()).await.unwrap();
    let tunnel = free_port().unwrap();
    let plan = ProviderPlan { extra: light_node::gateway_config(tunnel), ..ProviderPlan::new("gateway") };
    let gateway = network.running_provider(plan).await.unwrap();

    let mut ignore_step = |_: &str, _: &str, _: Option<(u64, u64)>, _: &str| {};
    let leased = LightNodeLease::start(network, &gateway, tunnel, &market.tenant, &mut ignore_step).await;
    let leased = leased.unwrap();
    assert_eq!(leased.http_status, 200);
    assert!(http::answers(&earlier_url, "before").await);
    leased.close(&market.tenant).await.unwrap();
}
