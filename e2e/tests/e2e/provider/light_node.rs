//! A light node behind a NAT router: the bill for an outage, checked with Foundry's `cast`, and leases that
//! survive a new address, a restarted engine and a lost network.

use alloy::primitives::U256;
use iono_bindings::ILeaseBook;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, Network, ProviderPlan, cast, light_node};
use iono_primitives::LeaseState;
use iono_testkit::eventually;
use light_node::LightNodeLease;

#[tokio::test(flavor = "multi_thread")]
async fn a_light_node_behind_nat_is_not_paid_while_its_cable_is_out() {
    let tunnel = iono_testkit::free_port().unwrap();
    let plan = ProviderPlan { extra: light_node::gateway_config(tunnel), ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let mut steps = Vec::new();
    let mut report = |who: &str, what: &str, _: Option<(u64, u64)>, note: &str| {
        steps.push(format!("{who} {what}: {note}"))
    };
    let outcome =
        light_node::run_scenario(&market.network, &market.provider, tunnel, &market.tenant, &mut report)
            .await
            .unwrap();
    assert_eq!(outcome.http_status, 200);

    // Data of `LeasePaused(lease, since)` and `LeaseResumed(lease, unbilledSeconds, refund)`.
    let (rpc, book) = (market.network.anvil.url(), market.network.book.lease_book.to_string());
    let numbers = |data: &str| -> Vec<u64> {
        let words = data.trim_start_matches("0x").as_bytes().chunks(64);
        words.map(|word| u64::from_str_radix(&String::from_utf8_lossy(&word[48..]), 16).unwrap()).collect()
    };
    let paused = cast::logs(&rpc, &book, "LeasePaused(uint256 indexed,uint256)").await.unwrap();
    let resumed = cast::logs(&rpc, &book, "LeaseResumed(uint256 indexed,uint256,uint256)").await.unwrap();
    let (since, unbilled) = (numbers(paused.last().unwrap())[0], numbers(resumed.last().unwrap())[0]);
    let (pulled, plugged) = outcome.down;
    assert!(since <= pulled, "billed from {pulled} to {since}");
    assert!(
        since + unbilled >= plugged,
        "billed again from {} on, the cable came back at {plugged}",
        since + unbilled
    );
    // Half a minute, less the age of the last block, which may be late on a busy machine.
    assert!(plugged - pulled >= 25, "{outcome:?}");
    assert_eq!(outcome.billed_while_down, 0);

    // An hour later the lease is settled: four fifths go to the light node, the rest to the provider.
    let network = &market.network;
    network.anvil.advance(4_000).await.unwrap();
    let signing = network.anvil.signing(&network.anvil.key(0));
    let leases = ILeaseBook::new(network.book.lease_book, &signing);
    let settle = leases.settle(U256::from(outcome.lease)).send().await.unwrap();
    assert!(settle.get_receipt().await.unwrap().status());
    let settled = "LeaseSettled(uint256 indexed,uint256 indexed,uint256,uint256,uint256,uint256)";
    let settled = cast::logs(&rpc, &book, settled).await.unwrap();
    let [_, net, _, share] = numbers(settled.last().unwrap())[..] else { panic!("{settled:?}") };
    assert!(share > 0 && share.abs_diff((net + share) * 4 / 5) <= 1, "{share} beside {net}");
    market.check_accounts().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_light_node_serves_on_after_another_address_a_restarted_engine_and_a_lost_network() {
    let tunnel = iono_testkit::free_port().unwrap();
    let plan = ProviderPlan { extra: light_node::gateway_config(tunnel), ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let mut ignore = |_: &str, _: &str, _: Option<(u64, u64)>, _: &str| {};
    let start = LightNodeLease::start(&market.network, &market.provider, tunnel, &market.tenant, &mut ignore);
    let mut leased = start.await.unwrap();

    // The router's public address changes, then the machine's address behind it. `tools/bench tunnel-outages`
    // measures the time to reconnect.
    leased.node.lab.rebind().unwrap();
    leased.until_served().await.unwrap();
    leased.node.lab.move_client().unwrap();
    leased.until_served().await.unwrap();

    // Containers end with their engine and are started again. The time without service is not billed.
    leased.node.restart_engine().await.unwrap();
    leased.until_served().await.unwrap();
    leased.until_state(&market.network, LeaseState::Active).await.unwrap();

    // The light node loses its network, until both sides have given up the tunnel and it has failed to connect again.
    let failures = || leased.node.logs().matches("no tunnel to the gateway").count();
    let before = failures();
    leased.node.lab.disconnect();
    leased.until_state(&market.network, LeaseState::Paused).await.unwrap();
    let failed_again = || async { (failures() >= before + 2).then_some(()) };
    eventually("a failed attempt to connect", TEST_TIMEOUT, failed_again).await.unwrap();
    leased.node.lab.reconnect();
    leased.until_served().await.unwrap();
    leased.until_state(&market.network, LeaseState::Active).await.unwrap();
    leased.close(&market.tenant).await.unwrap();
    market.check_accounts().await.unwrap();
}
