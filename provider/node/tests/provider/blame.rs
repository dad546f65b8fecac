//! Who pays when a workload does not run: for a broken card, a wrong command, a busy registry, and for an outage that
//! the chain did not hear of in time.

use std::time::Duration;

use axum::http::StatusCode;
use iono_bindings::ILeaseBook;
use iono_manifest::{LeaseManifest, ServiceGpu};
use iono_primitives::{CloseReason, LeaseState, Resources};
use iono_provider_testkit::{PlacedOrder, hello};
use iono_testkit::nvml::{MockCard, MockNvml};
use iono_testkit::{Devnet, DockerFault, DockerProxy, Proxy, docker, eventually};

use crate::common::{Market, TEST_TIMEOUT};

/// Length of the outages that are given back afterwards.
const OUTAGE: Duration = Duration::from_secs(8);
/// Time between two passes of a daemon that waits for the chain, with a margin.
const LONGEST_PASS: Duration = Duration::from_secs(5);

/// A lease whose manifest was sent. It may be closed as completed.
async fn deploy(market: &Market, manifest: LeaseManifest) -> PlacedOrder {
    let ordered = market.order_manifest("blame", manifest).await;
    market.activate(&ordered).await;
    let allow = ILeaseBook::allowCompletionCall { lease: ordered.lease.into() };
    market.devnet.send(&market.key, market.devnet.book.lease_book, allow).await.unwrap();
    market.client().await.put_manifest(ordered.lease, &ordered.manifest).await.unwrap();
    ordered
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_that_kills_a_job_and_the_database_is_neither_billed_nor_a_completion() {
    let mut market = Market::open().await;
    market.set.push("leases.pause_after=2s".to_owned());
    let mut daemon = market.start().await;
    let stake = market.own_stake().await;
    let mut job = hello("blame", 1, docker::HELLO);
    job.version = 3;
    job.services[0].run_once = true;
    let ordered = deploy(&market, job).await;
    market.until_served(&ordered).await;

    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    docker::run(&["kill", &market.containers(ordered.lease).await[0]]).await.unwrap();
    std::fs::remove_file(market.dir.join("data/provider.db")).unwrap();
    for journal in ["data/provider.db-wal", "data/provider.db-shm"] {
        std::fs::remove_file(market.dir.join(journal)).ok();
    }
    tokio::time::sleep(OUTAGE).await;
    let repaired_at = market.devnet.anvil.now().await.unwrap();

    let _daemon = market.start().await;
    let closed = market.until_state(ordered.lease, LeaseState::Closed).await;
    assert_eq!(closed.close_reason(), Some(CloseReason::CrashLoop));
    let free_seconds = repaired_at.saturating_sub(closed.stopped_at) + u64::from(closed.unbilled);
    assert!(free_seconds >= OUTAGE.as_secs() / 2, "repaired at {repaired_at}: {closed:?}");
    assert_eq!(market.own_stake().await, stake);
}

#[tokio::test(flavor = "multi_thread")]
async fn outages_that_could_not_be_reported_are_given_back_afterwards() {
    let devnet = Devnet::mining().await.unwrap();
    let rpc = Proxy::to(devnet.anvil.port()).await.unwrap();
    let engine = DockerProxy::start().unwrap();
    let mut market = Market::on(devnet, Some(rpc.url())).await;
    market.set =
        vec!["leases.pause_after=4s".to_owned(), format!("runtime.docker={}", engine.socket().display())];
    let mut daemon = market.start().await;
    let ordered = market.served_lease("afterwards").await;
    let lease = ordered.lease;
    let mut unbilled = 0;
    let mut until_given_back = async |what: &str| {
        let expected = unbilled + OUTAGE.as_secs() - 1;
        let given_back =
            || async { Some(u64::from(market.words(lease).await.unbilled)).filter(|now| *now >= expected) };
        unbilled = eventually(what, TEST_TIMEOUT, given_back).await.unwrap();
        market.until_ready().await;
        market.until_served(&ordered).await;
    };
    let engine_outage = async || {
        engine.fail(DockerFault::Down);
        market.until_not_ready("engine cannot be reached").await;
        tokio::time::sleep(OUTAGE).await;
        // The daemon knows of an outage only up to its last look at the engine.
        tokio::time::sleep(LONGEST_PASS).await;
        engine.repair();
    };

    daemon.kill().await.unwrap();
    tokio::time::sleep(OUTAGE).await;
    let mut daemon = market.start().await;
    until_given_back("the time without a daemon").await;

    rpc.cut();
    engine_outage().await;
    rpc.restore();
    until_given_back("the outage without a chain").await;

    market.devnet.anvil.fund(market.hot.address(), 0).await.unwrap();
    engine_outage().await;
    assert_eq!(market.words(lease).await.lease_state(), Some(LeaseState::Active));
    market.devnet.anvil.fund(market.hot.address(), 10_u128.pow(18)).await.unwrap();
    until_given_back("the outage without gas").await;

    // The tenant gives up on a provider that is away, so that no pause is possible any more.
    market.until_state(lease, LeaseState::Active).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    tokio::time::sleep(OUTAGE + LONGEST_PASS).await;
    market.close(lease).await;
    let closed = market.words(lease).await;
    let daemon = market.start().await;
    daemon.logged("downtime refunded", TEST_TIMEOUT).await.unwrap();
    let refunded_seconds = closed.payable_seconds() - market.words(lease).await.payable_seconds();
    assert!(refunded_seconds >= OUTAGE.as_secs(), "{refunded_seconds} s of {closed:?}\n{}", daemon.logs());
    market.until_removed(lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_lease_shows_nothing_ready_and_does_not_outlive_its_daemon() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let lease = market.served_lease("closed").await.lease;
    let client = market.client().await;
    market.close(lease).await;
    let status = client.status(lease).await.unwrap();
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    assert!(status.services.iter().all(|service| service.ready == 0), "{status:?}");
    assert_eq!(market.containers(lease).await, Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_card_on_which_no_container_starts_is_not_billed_and_withdrawn_until_one_does() {
    let card = MockCard { name: "NVIDIA H100 80GB HBM3", memory_mib: 81_559, ..MockCard::default() };
    let driver = MockNvml::build(&[card]).unwrap();
    let engine = DockerProxy::start().unwrap();
    engine.add_nvidia_runtime();
    let machine = Resources { cpu: 16_000, memory: 65_536, storage: 1 << 20, ..Resources::default() };
    let capacity = Resources { gpus: 1, gpu_model: "h100-80gi".parse().unwrap(), ..machine };
    let mut market = Market::with_capacity(Devnet::mining().await.unwrap(), None, Some(capacity)).await;
    market.wrapper = Some(format!("LD_LIBRARY_PATH={} exec \"$@\"", driver.folder().display()));
    market.set = vec!["leases.pause_after=2s".to_owned(), "prices.gpu.h100=0.1".to_owned()];
    market.set.push(format!("runtime.docker={}", engine.socket().display()));
    let mut daemon = market.start().await;
    let mut manifest = hello("blame", 1, docker::HELLO);
    manifest.services[0].resources.gpu =
        Some(ServiceGpu { count: 1, vendor: String::new(), model: String::new() });

    engine.fail(DockerFault::DriverMismatch);
    let lease = deploy(&market, manifest.clone()).await.lease;
    assert_eq!(market.until_state(lease, LeaseState::Paused).await.unbilled, 0);
    market.until_status_says(&market.client().await, lease, "version mismatch").await;
    market.close_and_wait(lease).await;
    assert_eq!(market.words(lease).await.payable_seconds(), 0);

    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    let _daemon = market.launch();
    market.until_not_ready("card GPU-0 is withdrawn").await;
    market.until_says("\"yes\"", async || market.command(&["status"]).await.1["bidding"].to_string()).await;
    let waiting = market.order_manifest("blame", manifest).await;
    let client = market.client().await;
    market
        .until_says("trial container", async || {
            format!("{:?}", client.why_no_bid(waiting.lease.into()).await)
        })
        .await;

    engine.repair();
    market.until_ready().await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_wrong_command_and_a_busy_registry_end_their_leases_without_a_penalty() {
        let registry = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let image = format!("{}/busy:1", registry.local_addr().unwrap());
        let busy = axum::Router::new().fallback(async || StatusCode::TOO_MANY_REQUESTS);
        tokio::spawn(axum::serve(registry, busy).into_future());
        let mut market = Market::open().await;
        let limits = ["leases.pause_after=2s", "leases.image_timeout=20s", "leases.crash_limit=3"];
        market.set = limits.map(str::to_owned).to_vec();
        market.set.push(r#"runtime.private_registries=["127.0.0.1"]"#.to_owned());
        let _daemon = market.start().await;
        let stake = market.own_stake().await;

        let waiting = deploy(&market, hello("blame", 1, &image)).await.lease;
        market.until_status_says(&market.client().await, waiting, "registry_unavailable").await;
        let paused = market.until_state(waiting, LeaseState::Paused).await;

        // The provider bids all the same. The command's name is meant to look like a fault of the machine.
        let mut job = hello("blame", 1, docker::HELLO);
        job.version = 3;
        job.services[0].run_once = true;
        job.services[0].command = vec!["/no space left on device".to_owned()];
        let wrong = deploy(&market, job).await.lease;
        let closed = market.until_state(wrong, LeaseState::Closed).await;
        assert_eq!(closed.close_reason(), Some(CloseReason::CrashLoop));
        assert_eq!(market.count::<ILeaseBook::LeasePaused>(market.devnet.book.lease_book, wrong).await, 0);

        let closed = market.until_state(waiting, LeaseState::Closed).await;
        assert_eq!(closed.close_reason(), Some(CloseReason::ImageUnavailable));
        assert!(closed.stopped_at == paused.stopped_at || closed.unbilled >= 20, "{paused:?} {closed:?}");
        assert_eq!(market.own_stake().await, stake);
        market.until_ready().await;
        market.until_removed(wrong).await;
    }
}
