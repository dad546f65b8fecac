//! A Slark node rents from a provider without notice, within its budget, and reports what it misses.

use alloy::primitives::{U256, hex};
use iono_bindings::IChallengeRules::ChallengeRequested;
use iono_client::{Client, Manifest, OrderOptions, PrivateKeySigner};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, examples};
use iono_primitives::LeaseState;
use iono_testkit::{docker, events, eventually};
use iono_time::DAY;
use nix::sys::signal::Signal;

#[tokio::test(flavor = "multi_thread")]
async fn a_node_checks_within_its_budget_and_closes_its_leases_also_after_a_kill() {
    let (market, key) = (Market::open().await.unwrap(), PrivateKeySigner::random());
    let network = &market.network;
    let client = Client::builder([network.rpc.parse().unwrap()], network.book.clone()).signer(key.clone());
    let client = client.public_only(true).connect().await.unwrap();
    client.faucet("1000", Some("SPON")).await.unwrap();
    network.sell_licenses(1).await.unwrap();
    let mut node = network.slark_node("slark").await.unwrap();
    network.anvil.advance(DAY).await.unwrap();
    let sizes = [("size: 64Mi", "size: 192Mi"), ("size: 128Mi", "size: 256Mi")];
    let manifest = examples::adapt(network.dir(), "hello", "checked", &sizes).unwrap();
    let (parsed, options) = (Manifest::from_file(&manifest).unwrap(), OrderOptions::default());
    let too_dear = client.place_order_within(&parsed, &options, U256::ONE).await.err().unwrap();
    assert!(too_dear.message.contains("lower its price"), "{too_dear}");
    let settings = format!("manifest = '{manifest}'\ntoken = 'SPON'\nper_day = 2\npercent = 90\n");
    node.configure_spot_checks(&key, &format!("{settings}daily_budget = '10'\n")).await.unwrap();

    node.run(network).await.unwrap();
    market.until_state(1, LeaseState::Active).await.unwrap_or_else(|error| panic!("{error}\n{}", node.log()));
    node.running().unwrap().kill().await.unwrap();
    let private = client.lease(1).services().await.unwrap_err();
    assert!(private.message.contains("is no public address"), "{private}");

    node.run(network).await.unwrap();
    market.until_state(1, LeaseState::Closed).await.unwrap();
    let has_manifest = async || market.provider.log().contains("manifest received lease=2").then_some(());
    let sent = eventually("the second manifest", TEST_TIMEOUT, has_manifest).await;
    sent.unwrap_or_else(|error| panic!("{}\n{error}", node.log()));
    // On a busy machine the check could be over before Docker has answered.
    node.running().unwrap().signal(Signal::SIGSTOP).unwrap();
    // Docker lists a container that it is creating before it accepts commands for it.
    let limit = async || {
        let second = market.containers(2).await.ok()?.pop()?;
        docker::run(&["update", "--cpus", "0.1", &second]).await.ok()
    };
    let limited = eventually("a limit for the second container", TEST_TIMEOUT, limit).await;
    limited.unwrap_or_else(|error| panic!("{}\n{}\n{error}", node.log(), market.provider.log()));
    node.running().unwrap().signal(Signal::SIGCONT).unwrap();
    node.running().unwrap().logged("asked for an early challenge", 3 * TEST_TIMEOUT).await.unwrap();
    let rules = network.book.challenge_rules.unwrap();
    let requested = events::all::<ChallengeRequested>(network.anvil.provider(), rules).await.unwrap();
    assert_eq!(requested[0].event.provider, U256::from(market.lease_words(2).await.unwrap().provider));
    assert_eq!(market.state(2).await.unwrap(), Some(LeaseState::Closed));
    assert!(node.log().contains("it lacks cpu") && !node.log().contains(&hex::encode(key.to_bytes())));
    node.running().unwrap().kill().await.unwrap();

    node.run(network).await.unwrap();
    node.running().unwrap().logged("budget for spot checks is used up", TEST_TIMEOUT).await.unwrap();
}
