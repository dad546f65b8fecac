//! Outages that a provider survives: its disk lost with and without its containers, the chain or the engine out of
//! reach, a second daemon with its key, a foreign transaction, tenants without a manifest or an image.

use std::time::Duration;

use iono_bindings::{ILeaseBook, IProviderRegistry};
use iono_primitives::{CloseReason, LeaseState};
use iono_provider_testkit::hello;
use iono_testkit::{Devnet, Proxy, docker, eventually};

use crate::common::{Market, TEST_TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn workloads_survive_an_rpc_outage_and_health_reports_it() {
    let devnet = Devnet::mining().await.unwrap();
    let proxy = Proxy::to(devnet.anvil.port()).await.unwrap();
    let market = Market::on(devnet, Some(proxy.url())).await;
    let _daemon = market.start().await;
    let ordered = market.served_lease("rpc").await;
    let before = market.containers(ordered.lease).await;

    proxy.cut();
    market.until_not_ready("").await;
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(market.is_served(&ordered).await);
    assert_eq!(market.containers(ordered.lease).await, before);
    // A container that has stopped, as after a reboot, is started again without the chain.
    docker::run(&["stop", "-t", "0", &before[0]]).await.unwrap();
    market.until_served(&ordered).await;
    assert_eq!(market.containers(ordered.lease).await, before);
    // The tenant closes the lease, which the provider cannot see.
    market.close(ordered.lease).await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(market.containers(ordered.lease).await, before);

    proxy.restore();
    market.until_ready().await;
    market.until_removed(ordered.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_its_engine_it_does_not_bid_and_keeps_its_leases() {
    let mut market = Market::open().await;
    let socket = market.dir.join("docker.sock");
    let link = || std::os::unix::fs::symlink("/var/run/docker.sock", &socket).unwrap();
    link();
    market.set.push(format!("runtime.docker={}", socket.display()));
    let _daemon = market.start().await;
    let ordered = market.served_lease("engine").await;

    std::fs::remove_file(&socket).unwrap();
    market.until_not_ready("").await;
    market.assert_declined("engine").await;
    assert_eq!(market.words(ordered.lease).await.lease_state(), Some(LeaseState::Active));
    assert!(market.is_served(&ordered).await);

    link();
    market.until_ready().await;
    market.until_served(&ordered).await;
    market.close_and_wait(ordered.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_daemon_is_refused_and_a_foreign_transaction_does_no_harm() {
    let market = Market::open().await;
    let daemon = market.start().await;
    let mut second = market.launch();
    let status = second.wait(TEST_TIMEOUT).await.unwrap();
    assert!(!status.success());
    assert!(second.logs().contains("another process already sends"), "{}", second.logs());

    // Another program sends a transaction with the hot key.
    let call = IProviderRegistry::setDrainingCall { provider: market.me.into(), draining: true };
    market.devnet.send(&market.hot, market.devnet.book.provider_registry, call).await.unwrap();
    // A command goes through the running daemon.
    let (done, answer, error) = market.command(&["drain", "off"]).await;
    assert!(done, "{answer} {error}\n{}", daemon.logs());
    let ordered = market.active_lease("stray").await;
    market.assert_once(ordered.lease).await;
    let (done, status, error) = market.command(&["status"]).await;
    assert!(done && status["provider"] == market.me.0, "{status} {error}");
    let (_, checks, _) = market.command(&["check"]).await;
    let failed: Vec<_> = checks.as_array().unwrap().iter().filter(|check| check["ok"] == false).collect();
    // The devnet registered all token ids and another capacity than the configuration's.
    assert!(
        failed.iter().all(|check| ["record: tokens", "record: tiers", "record: capacity", "gas"]
            .contains(&check["name"].as_str().unwrap())
            || check["name"].as_str().unwrap().starts_with("limit")),
        "{failed:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn without_gas_or_disk_it_does_not_bid_and_says_so() {
    let mut market = Market::open().await;
    let mut daemon = market.start().await;
    market.devnet.anvil.fund(market.hot.address(), 1_000).await.unwrap();
    eventually("the gas to be missed", TEST_TIMEOUT, || async {
        let (_, status, _) = market.command(&["status"]).await;
        status["bidding"].as_str()?.contains("wei of gas").then_some(())
    })
    .await
    .unwrap();
    market.assert_declined("wei of gas").await;
    market.devnet.anvil.fund(market.hot.address(), 10_u128.pow(18)).await.unwrap();
    eventually("bidding again", TEST_TIMEOUT, || async {
        let (_, status, _) = market.command(&["status"]).await;
        (status["bidding"] == "yes").then_some(())
    })
    .await
    .unwrap();
    let ordered = market.active_lease("gas again").await;
    market.assert_once(ordered.lease).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();

    market.set.push("runtime.disk_floor=1000Ti".to_owned());
    // The daemon never gets ready, so the test does not wait for that.
    let _daemon = market.launch();
    market.until_not_ready("disk full").await;
    market.assert_declined("disk full").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_price_holds_from_the_next_bid_on_and_a_wrong_one_changes_nothing() {
    let mut market = Market::open().await;
    market.set.push(iono_testkit::deviations::PRICES_WITHOUT_GAS.to_owned());
    let daemon = market.start().await;
    let first = market.active_lease("cheap").await;
    let text = std::fs::read_to_string(&market.instance.config).unwrap();
    std::fs::write(&market.instance.config, text.replace("cpu = 0.01", "cpu = 0.02")).unwrap();
    daemon.logged("prices, shares and rules were read again", TEST_TIMEOUT).await.unwrap();
    let second = market.active_lease("dear").await;
    let (cheap, dear) = (market.words(first.lease).await.rate, market.words(second.lease).await.rate);
    assert!(dear > cheap, "{dear} {cheap}");
    std::fs::write(&market.instance.config, text.replace("cpu = 0.01", "cpu = 0.03\nsped = 1")).unwrap();
    market.until_not_ready("sped").await;
    let third = market.active_lease("still dear").await;
    assert_eq!(market.words(third.lease).await.rate, dear);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_daemon_finds_a_name_that_does_not_resolve_and_a_replaced_hot_key() {
    let mut market = Market::open().await;
    // The label is longer than the DNS allows, so no name server is asked.
    let endpoint = format!("{}.invalid:8443", "a".repeat(64));
    market.set.push(format!("public.endpoint={endpoint}"));
    market.set_record(|record| record.endpoint = endpoint).await;
    let _daemon = market.launch();
    market.until_not_ready("does not resolve").await;
    let bidding = async || market.command(&["status"]).await.1["bidding"].to_string();
    market.until_says("does not resolve", &bidding).await;

    market.set_record(|record| record.hotKey = market.devnet.anvil.key(6).address()).await;
    market.until_not_ready("replace-hot-key").await;
    market.until_says("replace-hot-key", &bidding).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn status_names_an_outdated_record_and_counts_only_open_leases() {
    let market = Market::open().await;
    let _daemon = market.start().await;
    let status = async |field: &str| market.command(&["status"]).await.1[field].to_string();
    // The devnet has registered other tokens, tiers and capacity already.
    market.set_record(|record| record.region = 0x0200).await;
    for name in ["record: region", "record: tokens", "record: tiers", "record: capacity"] {
        market.until_says(name, async || status("record_differences").await).await;
    }
    let ordered = market.active_lease("counted").await;
    market.until_says("1", async || status("leases").await).await;
    market.close_and_wait(ordered.lease).await;
    market.until_says("0", async || status("leases").await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_does_what_sqlite_does() {
    let postgres = tokio::task::spawn_blocking(|| iono_testkit::Postgres::start().unwrap()).await.unwrap();
    let mut market = Market::open().await;
    market.set.push(format!("store.url={}", postgres.database("provider").unwrap()));
    let mut daemon = market.start().await;
    let ordered = market.served_lease("postgres").await;
    daemon.kill().await.unwrap();
    let _daemon = market.start().await;
    market.until_served(&ordered).await;
    market.assert_once(ordered.lease).await;
    market.close_and_wait(ordered.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_without_a_manifest_or_an_image_is_given_up_with_the_reason() {
    let mut market = Market::open().await;
    market.set.extend(["leases.manifest_timeout=15s".to_owned(), "leases.image_timeout=3s".to_owned()]);
    let _daemon = market.start().await;
    let silent = market.active_lease("silent").await;
    let mut image = hello("missing", 1, "no.such.registry.invalid/none:1");
    image.services[0].pull_policy = iono_manifest::PullPolicy::Never;
    let missing = market.order_manifest("missing", image).await;
    market.activate(&missing).await;
    market.client().await.put_manifest(missing.lease, &missing.manifest).await.unwrap();
    for (lease, reason) in
        [(missing.lease, CloseReason::ImageUnavailable), (silent.lease, CloseReason::ManifestMissing)]
    {
        market.until_state(lease, LeaseState::Closed).await;
        assert_eq!(market.reason(lease).await, Some(reason));
    }
    let answer = market.client().await.status(missing.lease).await;
    assert!(answer.is_ok_and(|status| status.close_reason == Some(CloseReason::ImageUnavailable)));
    assert_eq!(market.words(silent.lease).await.unbilled, 0);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn containers_are_adopted_after_the_disk_is_lost() {
        let market = Market::open().await;
        let mut daemon = market.start().await;
        let ordered = market.served_lease("adopted").await;
        let before = market.containers(ordered.lease).await;
        daemon.kill().await.unwrap();
        market.wipe_disk().await;

        let _daemon = market.start().await;
        market.until_served(&ordered).await;
        assert_eq!(market.containers(ordered.lease).await, before);
        market.assert_once(ordered.lease).await;
        let paused =
            market.count::<ILeaseBook::LeasePaused>(market.devnet.book.lease_book, ordered.lease).await;
        assert_eq!(paused, 0);
        // Its TLS key is a new one that the registry knows.
        let client = market.client().await;
        // The service may answer before its container is reported as ready.
        let is_ready =
            async || (client.status(ordered.lease).await.unwrap().services[0].ready == 1).then_some(());
        eventually("a replica that is ready", TEST_TIMEOUT, is_ready).await.unwrap();
        market.close_and_wait(ordered.lease).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lost_machine_is_not_billed_until_the_manifest_comes_again() {
        let market = Market::open().await;
        let mut daemon = market.start().await;
        let ordered = market.served_lease("lost").await;
        daemon.kill().await.unwrap();
        market.wipe_disk().await;
        market.wipe_engine().await;
        let settled = market.words(ordered.lease).await.settled_to;

        let _daemon = market.start().await;
        let words = market.until_state(ordered.lease, LeaseState::Paused).await;
        // There is no proof that it ran after the last settlement.
        assert_eq!(words.stopped_at, settled);
        let status = market.client().await.status(ordered.lease).await.unwrap();
        assert_eq!(status.paused_reason, Some(iono_lease_api::PausedReason::AwaitingManifest));

        market.serve(&ordered).await;
        let words = market.until_state(ordered.lease, LeaseState::Active).await;
        assert!(words.unbilled > 0);
        market.close_and_wait(ordered.lease).await;
    }
}
