//! Kills the daemon with SIGKILL at every fail-point and starts it again. Afterwards there are one bid, one
//! confirmation and one workload, and money has moved once.

use alloy::primitives::{B256, U256};
use alloy::providers::ext::AnvilApi as _;
use iono_bindings::{IEscrow, ILeaseBook, IProviderRegistry};
use iono_lease_api::{FilePath, SaltedManifest};
use iono_primitives::{CloseReason, LeaseState};
use iono_provider_testkit::{PlacedOrder, hello, hello_with_volume};
use iono_testkit::{docker, eventually};

use crate::common::{Market, TEST_TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn around_the_bid() {
    let market = Market::open().await;
    let set_block_time = |seconds| market.devnet.anvil.provider().anvil_set_interval_mining(seconds);
    for point in [
        "provider.bid.reserved",
        "provider.bid.before_send",
        "chain.after_journal",
        "chain.after_send",
        "provider.bid.after_send",
    ] {
        let mut daemon = market.start_with_failpoint(point).await;
        // Slow blocks, so that the order still takes bids after the restart.
        set_block_time(6).await.unwrap();
        let ordered = market.order(point, 1).await;
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start().await;
        market.until_bid(&ordered).await;
        set_block_time(1).await.unwrap();
        market.resolve(&ordered).await;
        market.until_state(ordered.lease, LeaseState::Active).await;
        market.record_survival(point, ordered.lease, 0).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn between_the_manifest_and_the_first_answer() {
    let market = Market::open().await;
    for point in [
        "docker.after_manifest",
        "host.manifest.stored",
        "host.apply.routed",
        "docker.after_network",
        "docker.after_volume",
        "docker.after_create",
        "docker.after_start",
        "host.apply.done",
    ] {
        let mut daemon = market.start().await;
        let manifest = match point {
            "docker.after_volume" => hello_with_volume(point),
            _ => hello(point, 1, docker::HELLO),
        };
        let ordered = market.order_manifest(point, manifest).await;
        market.activate(&ordered).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();

        let mut daemon = market.start_with_failpoint(point).await;
        // The answer may be lost with the daemon.
        let _ = market.client().await.put_manifest(ordered.lease, &ordered.manifest).await;
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start().await;
        market.until_served(&ordered).await;
        market.record_survival(point, ordered.lease, 1).await;
        market.close(ordered.lease).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }
    market.wipe_engine().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn in_an_update() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let ordered = market.served_lease("before").await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();

    let manifest = SaltedManifest::new(B256::random(), hello("after", 1, docker::HELLO));
    let call = ILeaseBook::setManifestHashCall { lease: ordered.lease.into(), manifestHash: manifest.hash() };
    market.devnet.send(&market.key, market.devnet.book.lease_book, call).await.unwrap();
    let updated = PlacedOrder { manifest, nonce: "after".to_owned(), ..ordered };
    let mut daemon = market.start_with_failpoint("docker.mid_update").await;
    let _ = market.client().await.put_manifest(updated.lease, &updated.manifest).await;
    daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
    let _daemon = market.start().await;
    market.until_served(&updated).await;
    market.until_containers(updated.lease, 1).await;
    market.record_survival("docker.mid_update", updated.lease, 1).await;
    market.close_and_wait(updated.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn while_a_workload_is_removed() {
    let market = Market::open().await;
    for point in ["host.remove.before", "host.remove.unrouted", "docker.mid_remove", "host.remove.done"] {
        let mut daemon = market.start().await;
        let ordered = market.served_lease(point).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start_with_failpoint(point).await;
        market.close(ordered.lease).await;
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start().await;
        market.until_removed(ordered.lease).await;
        market.record_survival(point, ordered.lease, 0).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn while_volumes_are_kept() {
    let (mut market, point) = (Market::open().await, "host.remove.kept");
    market.set.push("bidding.max_clock_skew=1d".to_owned());
    let mut daemon = market.start_with_failpoint(point).await;
    let ordered = market.order_manifest(point, hello_with_volume(point)).await;
    market.activate(&ordered).await;
    market.client().await.put_manifest(ordered.lease, &ordered.manifest).await.unwrap();
    market.until_served(&ordered).await;
    market.devnet.anvil.advance(7_200).await.unwrap();
    daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
    let _daemon = market.start().await;
    market.record_survival(point, ordered.lease, 0).await;
    let client = market.client().await;
    let volume = FilePath { service: "web".into(), replica: None, path: "/data".into() };
    let read = || async { client.copy_out(ordered.lease, &volume).await.ok().map(drop) };
    eventually("the kept volume", TEST_TIMEOUT, read).await.unwrap();
    client.delete_kept_volumes(ordered.lease).await.unwrap();
    market.until_removed(ordered.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn while_a_lost_workload_is_paused() {
    let market = Market::open().await;
    for point in ["provider.pause.before_send", "provider.pause.after_send"] {
        let mut daemon = market.start().await;
        let ordered = market.served_lease(point).await;
        daemon.kill().await.unwrap();
        market.wipe_disk().await;
        market.wipe_engine().await;
        let mut daemon = market.launch_with_failpoint(point);
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start().await;
        market.until_state(ordered.lease, LeaseState::Paused).await;
        // The RPC may have a block's state before it has its logs.
        let count = || market.count::<ILeaseBook::LeasePaused>(market.devnet.book.lease_book, ordered.lease);
        let found = async || (count().await > 0).then_some(());
        eventually("the pause's event", TEST_TIMEOUT, found).await.unwrap();
        assert_eq!(count().await, 1);
        market.record_survival(point, ordered.lease, 0).await;
        market.close(ordered.lease).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn while_a_lease_is_resumed() {
    let market = Market::open().await;
    let point = "provider.resume.before_send";
    let mut daemon = market.start().await;
    let ordered = market.served_lease(point).await;
    daemon.kill().await.unwrap();
    market.wipe_disk().await;
    market.wipe_engine().await;
    let mut daemon = market.start_with_failpoint(point).await;
    market.until_state(ordered.lease, LeaseState::Paused).await;
    // The answer may be lost with the daemon.
    let _ = market.client().await.put_manifest(ordered.lease, &ordered.manifest).await;
    daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
    assert_eq!(market.words(ordered.lease).await.lease_state(), Some(LeaseState::Paused));

    let _daemon = market.start().await;
    market.until_state(ordered.lease, LeaseState::Active).await;
    market.until_served(&ordered).await;
    let book = market.devnet.book.lease_book;
    assert_eq!(market.count::<ILeaseBook::LeasePaused>(book, ordered.lease).await, 1);
    assert_eq!(market.count::<ILeaseBook::LeaseResumed>(book, ordered.lease).await, 1);
    market.record_survival(point, ordered.lease, 1).await;
    market.close_and_wait(ordered.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn while_an_ended_lease_is_expired() {
    let mut market = Market::open().await;
    let point = "provider.expire.before_send";
    // The chain's clock is moved past the lease's end, this machine's is not.
    market.set.push("bidding.max_clock_skew=2h".to_owned());
    let mut daemon = market.start().await;
    let ordered = market.served_lease(point).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.devnet.anvil.advance(3_700).await.unwrap();
    let mut daemon = market.launch_with_failpoint(point);
    daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
    assert_eq!(market.words(ordered.lease).await.lease_state(), Some(LeaseState::Active));
    // The lease has ended neither on chain nor by this machine's clock.
    assert_eq!(market.containers(ordered.lease).await.len(), 1);

    let _daemon = market.start().await;
    market.until_state(ordered.lease, LeaseState::Closed).await;
    assert_eq!(market.reason(ordered.lease).await, Some(CloseReason::Expired));
    market.until_removed(ordered.lease).await;
    let closed = market.count::<ILeaseBook::LeaseClosed>(market.devnet.book.lease_book, ordered.lease).await;
    assert_eq!(closed, 1);
    market.record_survival(point, ordered.lease, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn while_the_tls_key_is_replaced() {
    let market = Market::open().await;
    let registry = market.devnet.book.provider_registry;
    let pins = || IProviderRegistry::new(registry, market.devnet.anvil.provider());
    let next = || async { pins().nextPin(market.me.into()).call().await.unwrap() };
    let rotations = || market.count::<IProviderRegistry::PinRotated>(registry, market.me);
    // The client accepts registered keys only.
    let ready = async |lease| market.client().await.status(lease).await.unwrap().services[0].ready;
    let mut daemon = market.start().await;
    let ordered = market.served_lease("pin").await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    for (point, announced) in [("provider.pin.written", 0), ("provider.pin.announced", 1)] {
        let (before, pin) = (rotations().await, next().await);
        let mut daemon = market.start_with_failpoint(point).await;
        let (done, _, _) = market.command(&["rotate-pin"]).await;
        assert!(!done, "{point}");
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        assert_eq!(rotations().await, before + announced, "{point}");
        let mut daemon = market.start().await;
        assert_eq!(ready(ordered.lease).await, 1, "{point}");
        if announced == 0 {
            // A repeated command continues with the key that was written.
            let (done, answer, error) = market.command(&["rotate-pin"]).await;
            assert!(done, "{point}: {answer} {error}");
        }
        assert_eq!(rotations().await, before + 1, "{point}");
        assert_ne!(next().await, pin, "{point}");
        assert!(!market.dir.join("data/tls-next.pem").exists(), "{point}");
        assert_eq!(ready(ordered.lease).await, 1, "{point}");
        market.record_survival(point, ordered.lease, 1).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }
    market.wipe_engine().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn while_a_lease_is_closed_early() {
    let mut market = Market::open().await;
    market.set.push("leases.manifest_timeout=5s".to_owned());
    for point in ["provider.close.before_send", "provider.close.after_send"] {
        let mut daemon = market.start_with_failpoint(point).await;
        // The lease is active so briefly that a busy test could wait for that state in vain.
        let ordered = market.order(point, 1).await;
        market.until_bid(&ordered).await;
        market.resolve(&ordered).await;
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start().await;
        market.until_state(ordered.lease, LeaseState::Closed).await;
        assert_eq!(market.reason(ordered.lease).await, Some(CloseReason::ManifestMissing));
        market.record_survival(point, ordered.lease, 0).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_of_a_task_is_a_failure() {
    let market = Market::open().await;
    let mut daemon = market.launch_with_failpoint("panic:vitals");
    assert_eq!(daemon.wait(TEST_TIMEOUT).await.unwrap().code(), Some(1), "{}", daemon.logs());
    assert!(daemon.logs().contains("the task `vitals` panicked"), "{}", daemon.logs());
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn around_the_confirmation() {
        let market = Market::open().await;
        for point in ["provider.confirm.before_send", "provider.confirm.after_send"] {
            let mut daemon = market.start_with_failpoint(point).await;
            let ordered = market.order(point, 1).await;
            market.until_bid(&ordered).await;
            market.resolve(&ordered).await;
            daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
            let mut daemon = market.start().await;
            market.until_state(ordered.lease, LeaseState::Active).await;
            market.record_survival(point, ordered.lease, 0).await;
            daemon.terminate(TEST_TIMEOUT).await.unwrap();
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn while_settling_and_cashing_out() {
        let market = Market::open().await;
        let mut daemon = market.start().await;
        let ordered = market.active_lease("money").await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
        market.devnet.anvil.advance(30 * 24 * 3_600).await.unwrap();
        let escrow = IEscrow::new(market.devnet.book.escrow, market.devnet.anvil.provider());
        let ledger = || async {
            let token = U256::from(market.devnet.dollar_id().0);
            escrow.ledgerOf(U256::from(market.me.0), token).call().await.unwrap().net
        };
        assert!(market.command_dies("provider.settle.before_send", &["cash-out"]).await);
        assert!(ledger().await.is_zero());
        assert!(market.command_dies("provider.settle.after_send", &["cash-out"]).await);
        let earned = ledger().await;
        assert!(!earned.is_zero());
        assert!(market.command_dies("provider.cash_out.before_send", &["cash-out"]).await);
        assert_eq!(ledger().await, earned);
        assert!(market.command_dies("provider.cash_out.after_send", &["cash-out"]).await);
        assert!(ledger().await.is_zero());
        let (done, again, error) = market.command(&["cash-out"]).await;
        assert!(done, "{error}");
        assert_eq!(again, serde_json::json!([]));
        let cashed = market.cash_outs().await;
        assert_eq!(cashed, vec![earned]);
        for point in
            ["settle.before_send", "settle.after_send", "cash_out.before_send", "cash_out.after_send"]
        {
            market.record_survival(&format!("provider.{point}"), ordered.lease, 0).await;
        }
        market.wipe_engine().await;
    }

    #[test]
    fn every_fail_point_is_in_one_of_these_tests() {
        let tests = concat!(include_str!("kills.rs"), include_str!("challenge.rs"));
        for point in
            [iono_provider::FAIL_POINTS, iono_host::FAIL_POINTS, iono_runtime_docker::FAIL_POINTS].concat()
        {
            assert!(tests.contains(&format!("\"{point}\"")), "nothing is killed at {point}");
        }
    }
}
