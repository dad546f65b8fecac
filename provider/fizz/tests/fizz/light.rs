//! The life of a light node: its gateway bids for it, it serves through the tunnel only, its leases are paused
//! while it is away, and they continue under the same addresses.

use alloy::primitives::B256;
use alloy::providers::Provider as _;
use iono_bindings::{FizzOffer, IFizzRegistry, IStakingManager};
use iono_lease_api::{Client, LogQuery, PausedReason};
use iono_primitives::{CloseReason, LeaseState, Resources};
use iono_testkit::eventually;
use iono_time::unix_now;

use crate::common::{Subnet, TEST_TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_gateway_opens_the_same_addresses_again() {
    let subnet = Subnet::open().await;
    let (mut gateway, _light) = (subnet.gateway().await, subnet.light_node().await);
    let ordered = subnet.order("nonce-of-restart").await;
    subnet.activate(&ordered).await;
    subnet.serve(&ordered).await;
    let client = subnet.client().await;
    let before = client.status(ordered.lease).await.unwrap();

    gateway.kill().await.unwrap();
    let _gateway = subnet.gateway().await;
    subnet.until_served(&ordered).await;
    let after = eventually("the lease API through the new gateway", TEST_TIMEOUT, || async {
        client.status(ordered.lease).await.ok().filter(|status| !status.services[0].ports.is_empty())
    })
    .await
    .unwrap();
    assert_eq!(after.services[0].urls, before.services[0].urls);
    assert_eq!(after.services[0].ports[0].port, before.services[0].ports[0].port);
    // The lease was paused if the outage was longer than `pause_after`; it is active again.
    subnet.until_state(ordered.lease, LeaseState::Active).await;
    assert_eq!(subnet.containers(ordered.lease).await.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_ends_a_light_nodes_lease_for_abuse_and_keeps_its_tenant_out() {
    let subnet = Subnet::open().await;
    let (_gateway, _light) = (subnet.gateway().await, subnet.light_node().await);
    let ordered = subnet.order("nonce-of-abuse").await;
    subnet.activate(&ordered).await;
    subnet.serve(&ordered).await;
    let staking = IStakingManager::new(subnet.devnet.book.staking_manager, subnet.devnet.anvil.provider());
    let own_stake = async || staking.stakeOf(subnet.provider.into()).call().await.unwrap().own;
    let stake = own_stake().await;

    let lease = ordered.lease.to_string();
    subnet.gateway.json(&["close", &lease, "--abuse", "phishing"]).await.unwrap();
    let closed = subnet.until_state(ordered.lease, LeaseState::Closed).await;
    assert_eq!(closed.close_reason(), Some(CloseReason::PolicyViolation));
    assert!(!subnet.is_served(&ordered).await);
    assert_eq!(own_stake().await, stake);

    subnet.gateway.json(&["deny", "--lease", &lease]).await.unwrap();
    let again = subnet.order("nonce-of-return").await.lease.to_string();
    let is_refused = || async {
        let bids = subnet.gateway.json(&["bids", "--order", &again]).await.ok()?;
        bids[0]["reason"].as_str()?.contains("is not served here").then_some(())
    };
    eventually("the refusal", TEST_TIMEOUT, is_refused).await.unwrap();
}

/// The owner registers another key for the light node, and a re-org removes that transaction.
#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_a_reorg_brings_back_is_admitted_again() {
    let subnet = Subnet::open().await;
    let (_gateway, _light) = (subnet.gateway().await, subnet.light_node().await);
    let anvil = &subnet.devnet.anvil;
    let before = anvil.provider().get_block_number().await.unwrap();
    // The first call announces a key, the second removes the original one.
    for pin in [B256::repeat_byte(7), B256::repeat_byte(8)] {
        let call = IFizzRegistry::rotatePinCall { fizz: subnet.light_node_id.into(), next: pin };
        let registry = subnet.devnet.book.fizz_registry.unwrap();
        subnet.devnet.send(&anvil.key(4), registry, call).await.unwrap();
    }
    let away = || async { (!subnet.is_light_node_ready().await).then_some(()) };
    eventually("a light node that is turned away", TEST_TIMEOUT, away).await.unwrap();
    let head = anvil.provider().get_block_number().await.unwrap();
    anvil.reorg(head - before).await.unwrap();
    subnet.light_node_ready().await;
}

/// The registry has a provider's last two keys.
#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_whose_key_changed_twice_is_found_again() {
    let subnet = Subnet::open().await;
    let _gateway = subnet.gateway().await;
    let mut light = subnet.light_node().await;
    for _ in 0..2 {
        subnet.rotate_provider_pin().await;
    }
    light.kill().await.unwrap();
    let _light = subnet.light_node().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_light_node_that_claims_another_id_is_refused() {
    let subnet = Subnet::open().await;
    let other =
        subnet.devnet.light_node(&subnet.devnet.anvil.key(4), subnet.provider, B256::repeat_byte(9)).await;
    assert_eq!(other.unwrap().0, subnet.light_node_id.0 + 1);
    let _gateway = subnet.gateway().await;
    subnet.claim_id(subnet.light_node_id.0 + 1);
    let (_light, health) = subnet.launch_light_node();
    let refused = || async {
        let answer = iono_testkit::http::get(&health).await.ok()?.text().await.ok()?;
        answer.contains("has no light node 2 of provider 1 with this key").then_some(())
    };
    eventually("the refusal in the light node's health", TEST_TIMEOUT, refused).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_light_node_proves_what_it_offers() {
    let subnet = Subnet::open().await;
    subnet.check_often();
    let (gateway, _light) = (subnet.gateway().await, subnet.light_node().await);
    let passed = || async { (subnet.light_node_status().await?["passed"].as_u64()? > 0).then_some(()) };
    eventually("a passed check", TEST_TIMEOUT, passed).await.unwrap_or_else(|error| {
        panic!("{error}\n{}", gateway.logs());
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn announced_prices_apply_where_they_are_above_the_table() {
    let subnet = Subnet::open().await;
    subnet.adopt_announced_prices();
    let (_gateway, _light) = (subnet.gateway().await, subnet.light_node().await);
    let client = subnet.client().await;
    let (devnet, fizz) = (&subnet.devnet, subnet.light_node_id);
    for (announced, expected) in [(5_000_000, "0.05"), (100, "0.01")] {
        let capacity = Resources { cpu: 1_000, memory: 512, storage: 512, ..Resources::default() }.packed();
        let offer = FizzOffer { capacity, core: announced, gibMemory: 0, gibStorage: 0, gpu: 0 };
        let call = IFizzRegistry::announceCall { fizz: fizz.into(), offer };
        devnet.send(&devnet.anvil.key(4), devnet.book.fizz_registry.unwrap(), call).await.unwrap();
        let adopted = || async {
            let prices = client.provider().await.ok()?.prices?;
            (prices.core == expected && prices.memory_gib == "0.002").then_some(())
        };
        eventually("the announced price", TEST_TIMEOUT, adopted).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_of_a_task_is_a_failure() {
    let subnet = Subnet::open().await;
    let _gateway = subnet.gateway().await;
    // During the start, and after it.
    for task in ["telemetry", "vitals"] {
        let launch =
            iono_testkit::Daemon::launch(env!("CARGO_BIN_EXE_fizz")).arg("--config").arg(&subnet.fizz.config);
        let mut daemon = launch.arg("run").failpoint(&format!("panic:{task}")).start().unwrap();
        assert_eq!(daemon.wait(TEST_TIMEOUT).await.unwrap().code(), Some(1), "{}", daemon.logs());
        assert!(daemon.logs().contains(&format!("the task `{task}` panicked")), "{}", daemon.logs());
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn from_an_order_to_http_200_and_back_to_nothing() {
        let subnet = Subnet::open().await;
        let _gateway = subnet.gateway().await;
        let mut light = subnet.light_node().await;
        let ordered = subnet.order("nonce-of-light").await;
        let lease = ordered.lease;
        subnet.activate(&ordered).await;
        assert_eq!(subnet.devnet.lease(lease).await.unwrap().fizz, subnet.light_node_id.0);
        subnet.serve(&ordered).await;

        // The tenant sees the gateway's addresses, and what runs on the light node.
        let client = subnet.client().await;
        // The service may answer before its container is reported as ready.
        let status = eventually("a replica that is ready", TEST_TIMEOUT, || async {
            client.status(lease).await.ok().filter(|status| status.services[0].ready == 1)
        })
        .await
        .unwrap();
        let url = format!("http://web-{lease}.apps.localhost:{}/", subnet.http);
        assert_eq!(status.services[0].urls, std::slice::from_ref(&url));
        let port = &status.services[0].ports[0];
        let text = iono_testkit::http::get(format!("http://{}:{}/", port.host, port.port))
            .await
            .unwrap()
            .text()
            .await
            .unwrap();
        assert!(text.contains("nonce-of-light"), "{text}");
        drop(client.logs(lease, &LogQuery::default()).await.unwrap());
        let accesses = client.accesses(lease).await.unwrap().accesses;
        assert!(
            accesses.iter().any(|entry| entry.action == "logs" && entry.address.is_none()),
            "{accesses:#?}"
        );
        // The gateway's own lease API does not have the lease, and its key is not the light node's.
        let record = subnet.provider_pin().await;
        let of_gateway = Client::new(&subnet.endpoint, vec![record], Some(&subnet.identity().await)).unwrap();
        assert!(of_gateway.get_manifest(lease).await.is_err());
        let stated = || async {
            let features = of_gateway.provider().await.ok()?.hosting.light_node_features;
            features.into_iter().find(|feature| feature.starts_with("platform:arch="))
        };
        eventually("the light node's platform in the gateway's offer", TEST_TIMEOUT, stated).await.unwrap();
        let wrong =
            Client::for_light_node(&subnet.endpoint, subnet.light_node_id, vec![record], None).unwrap();
        assert!(wrong.provider().await.is_err());

        // The light node is lost: visitors are refused, and the tenant does not pay from then on.
        let lost = unix_now();
        light.kill().await.unwrap();
        let paused = subnet.until_state(lease, LeaseState::Paused).await;
        assert!(!subnet.is_served(&ordered).await);
        assert!((lost.saturating_sub(20)..=lost + 2).contains(&paused.stopped_at), "{lost}: {paused:?}");

        // The light node is back: same URL and port, billing continues, and no second was billed meanwhile.
        let back = unix_now();
        let light = subnet.light_node().await;
        subnet.until_served(&ordered).await;
        let active = subnet.until_state(lease, LeaseState::Active).await;
        assert!(u64::from(active.unbilled) + 3 >= back - lost, "{} s: {active:?}", back - lost);
        let again = eventually("the same addresses", TEST_TIMEOUT, || async {
            let status = client.status(lease).await.ok()?;
            let has_addresses = !status.services[0].ports.is_empty() && !status.services[0].urls.is_empty();
            // The light node sees the block that resumes the lease later than this test does.
            let is_resumed = status.paused_reason != Some(PausedReason::NodeLost);
            (has_addresses && is_resumed).then_some(status)
        })
        .await
        .unwrap();
        assert_eq!(
            (again.services[0].urls[0].as_str(), again.services[0].ports[0].port),
            (url.as_str(), port.port)
        );

        subnet.close(lease).await;
        subnet.until_state(lease, LeaseState::Closed).await;
        eventually("no answer", TEST_TIMEOUT, || async { (!subnet.is_served(&ordered).await).then_some(()) })
            .await
            .unwrap();
        eventually("an empty engine", TEST_TIMEOUT, || async {
            subnet.containers(lease).await.is_empty().then_some(())
        })
        .await
        .unwrap();
        drop(light);
    }
}
