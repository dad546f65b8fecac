//! Faults: an unreachable chain, a paused provider, lost disks and machines. Each time workloads run on, no action
//! is repeated, and the accounts balance.

use std::time::{Duration, Instant};

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use alloy::sol_types::SolCall as _;
use iono_bindings::{AddressBook, IEscrow, ILeaseBook, IOrderBook, IStakingManager, OrderWords};
use iono_e2e::cli::text;
use iono_e2e::http::answers;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Iono, Market, Network, ProviderPlan, hello, network};
use iono_primitives::{CloseReason, LeaseState};
use iono_testkit::{Proxy, events, eventually};
use nix::sys::signal::Signal;

/// A network whose daemons reach the chain through a proxy that can be cut.
async fn network_behind_proxy() -> (Network, Proxy) {
    let mut network = Network::start().await.unwrap();
    let proxy = Proxy::to(network.anvil.port()).await.unwrap();
    network.rpc = proxy.url();
    (network, proxy)
}

/// Waits until a daemon's `/readyz` succeeds, or fails.
async fn until_ready_is(metrics: &str, expected: bool) {
    let ready = format!("{metrics}/readyz");
    let matches = || async {
        (iono_testkit::http::get(&ready).await.ok()?.status().is_success() == expected).then_some(())
    };
    eventually(&format!("{ready} to be successful: {expected}"), TEST_TIMEOUT, matches).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workload_runs_on_for_a_minute_without_the_rpc_while_daemons_are_not_ready() {
    let (network, proxy) = network_behind_proxy().await;
    let market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    let (lease, url) = market.deploy("outlives").await.unwrap();
    let containers = market.containers(lease).await.unwrap();
    assert_eq!(containers.len(), 1);

    proxy.cut();
    let since = Instant::now();
    for metrics in [&market.provider.metrics, &market.matchmaker.metrics] {
        until_ready_is(metrics, false).await;
    }
    while since.elapsed() < Duration::from_secs(60) {
        assert!(answers(&url, "nonce outlives").await, "the workload is down while the chain is away");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    assert_eq!(market.containers(lease).await.unwrap(), containers);

    proxy.restore();
    for metrics in [&market.provider.metrics, &market.matchmaker.metrics] {
        until_ready_is(metrics, true).await;
    }
    assert_eq!(market.state(lease).await.unwrap(), Some(LeaseState::Active));
    // A second lease works: the provider bids and the matchmaker resolves again.
    let (second, url) = market.deploy("again").await.unwrap();
    assert_ne!(second, lease);
    assert!(answers(&url, "nonce again").await);
    let (chain, book, id) =
        (market.network.anvil.provider(), market.network.book.order_book, U256::from(second));
    let matched = events::last::<IOrderBook::OrderMatched>(chain, book, |e| e.order == id).await.unwrap();
    assert_eq!(matched.event.keeper, market.matchmaker.key.address());
    assert_eq!(market.containers(lease).await.unwrap(), containers);
    market.close(lease).await.unwrap();
    market.close(second).await.unwrap();
    market.check_accounts().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_disk_lost_while_the_chain_is_unreachable_stops_no_workload() {
    let (network, proxy) = network_behind_proxy().await;
    let mut market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    let (lease, url) = market.deploy("kept").await.unwrap();
    let containers = market.containers(lease).await.unwrap();
    assert_eq!(containers.len(), 1);
    let assert_unchanged_for = async |market: &Market, seconds| {
        let since = Instant::now();
        while since.elapsed() < Duration::from_secs(seconds) {
            assert_eq!(market.containers(lease).await.unwrap(), containers);
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    };

    // Without a chain, the daemon cannot even read its own registration.
    market.provider.daemon().unwrap().kill().await.unwrap();
    std::fs::remove_dir_all(market.provider.dir().join("data")).unwrap();
    proxy.cut();
    market.provider.start().unwrap();
    assert_unchanged_for(&market, 10).await;

    // The chain is reachable, but the lease began before the first block that is read, and queries about it fail.
    // A failed query is no reason to remove a workload.
    market.provider.daemon().unwrap().kill().await.unwrap();
    let book = std::fs::read_to_string(&market.network.book_path).unwrap();
    let head = market.network.anvil.provider().get_block_number().await.unwrap();
    let later = AddressBook { start_block: head, ..market.network.book.clone() };
    std::fs::write(&market.network.book_path, serde_json::to_string(&later).unwrap()).unwrap();
    let call = format!("0x{}", alloy::hex::encode(ILeaseBook::leaseWordsCall::SELECTOR));
    proxy.restore();
    proxy.refuse(Some(&call));
    market.provider.start().unwrap();
    market.provider.daemon().unwrap().logged("provider running", TEST_TIMEOUT).await.unwrap();
    let refused = || async { (proxy.refused() >= 5).then_some(()) };
    eventually("questions about the lease", TEST_TIMEOUT, refused).await.unwrap();
    assert_unchanged_for(&market, 10).await;
    proxy.restore();
    assert_unchanged_for(&market, 2).await;

    // With the whole chain read again, the lease continues with the same workload.
    std::fs::write(&market.network.book_path, book).unwrap();
    market.provider.daemon().unwrap().kill().await.unwrap();
    market.provider.json(&["accept-loss"]).await.unwrap();
    market.provider.run().await.unwrap();
    let served = || async { answers(&url, "nonce kept").await.then_some(()) };
    eventually("the workload", TEST_TIMEOUT, served).await.unwrap();
    let shell = ["shell", &lease.to_string(), "--no-tty", "--", "/bin/sh", "-c", "echo $NONCE"];
    let shell_works =
        || async { (market.tenant.output(&shell).await.ok()?.stdout == b"kept\n").then_some(()) };
    eventually("the tenant's shell", TEST_TIMEOUT, shell_works).await.unwrap();
    assert_eq!(market.containers(lease).await.unwrap(), containers);
    assert_eq!(market.state(lease).await.unwrap(), Some(LeaseState::Active));
    market.close(lease).await.unwrap();
    market.check_accounts().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_on_a_new_machine_finds_its_lease_by_its_key() {
    let market = Market::open().await.unwrap();
    let (lease, url) = market.deploy("lost").await.unwrap();

    // The new machine has only the key.
    let keystore = text(&market.tenant.json(&["wallet", "show"]).await.unwrap(), "/file").unwrap();
    let passphrase = market.tenant.home().join("passphrase").to_str().unwrap().to_owned();
    let new_machine = Iono::new(market.network.dir().join("new-machine")).unwrap();
    let book = market.network.book_path.to_str().unwrap();
    new_machine
        .json(&["init", "--rpc", &market.network.anvil.url(), "--address-book", book, "--token", "1"])
        .await
        .unwrap();
    let import =
        ["wallet", "import", "main", "--keystore-file", &keystore, "--keystore-passphrase-file", &passphrase];
    new_machine.json(&import).await.unwrap();

    let listed = new_machine.json(&["ps"]).await.unwrap();
    assert!(listed.to_string().contains(&lease.to_string()), "{listed:#}");
    let command = ["shell", &lease.to_string(), "--no-tty", "--", "/bin/sh", "-c", "echo $NONCE"];
    let shell = new_machine.output(&command).await.unwrap();
    assert_eq!(String::from_utf8_lossy(&shell.stdout).trim(), "lost");
    assert!(answers(&url, "nonce lost").await);
    new_machine.json(&["close", &lease.to_string()]).await.unwrap();
    market.until_removed(lease).await.unwrap();
    market.check_accounts().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_on_postgres_serves_a_lease() {
    let postgres = iono_testkit::Postgres::start().unwrap();
    let extra = format!("[store]\nurl = \"{}\"\n", postgres.url());
    let network = Network::start().await.unwrap();
    let market = Market::open_on(network, ProviderPlan { extra, ..ProviderPlan::new("fair") }).await.unwrap();
    let (lease, url) = market.deploy("postgres").await.unwrap();
    assert!(answers(&url, "nonce postgres").await);
    market.close(lease).await.unwrap();
    market.check_accounts().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_that_misses_the_confirmation_window_is_slashed() {
    let mut market = Market::open().await.unwrap();
    let chain = market.network.anvil.provider().clone();
    let book = market.network.book.clone();
    let stakes = IStakingManager::new(book.staking_manager, chain.clone());
    let provider = U256::from(market.provider.id);
    let staked = stakes.stakeOf(provider).call().await.unwrap().counted;

    // The tenant's `iono` stops right after the order.
    let manifest = hello::manifest(market.network.dir(), "asleep", 1).unwrap();
    let tenant = market.tenant.stream(&["deploy", &manifest, "--token", "1"]).unwrap();
    let bid = || async {
        let bids = events::all::<IOrderBook::BidPlaced>(&chain, book.order_book).await.ok()?;
        (!bids.is_empty()).then_some(())
    };
    eventually("the bid", TEST_TIMEOUT, bid).await.unwrap();
    market.provider.daemon().unwrap().signal(Signal::SIGSTOP).unwrap();
    market.until_state(1, LeaseState::Pending).await.unwrap();
    drop(tenant);
    let nonce = chain.get_transaction_count(market.provider.hot_key.address()).await.unwrap();

    let leases = ILeaseBook::new(book.lease_book, chain.clone());
    let window = leases.confirmWindow().call().await.unwrap();
    market.network.anvil.advance(window.to::<u64>() + 1).await.unwrap();
    market.provider.daemon().unwrap().signal(Signal::SIGCONT).unwrap();
    market.until_state(1, LeaseState::Closed).await.unwrap();
    assert_eq!(market.lease_words(1).await.unwrap().close_reason(), Some(CloseReason::NotConfirmed));
    // The provider sends one transaction, which reports its late confirmation, and no other.
    let sent = chain.get_transaction_count(market.provider.hot_key.address()).await.unwrap() - nonce;
    assert_eq!(sent, 1);
    let confirmed = events::all::<ILeaseBook::LeaseConfirmed>(&chain, book.lease_book).await.unwrap();
    assert!(confirmed.is_empty(), "{confirmed:?}");
    market.until_removed(1).await.unwrap();

    // The tenant gets all but the match fee back, and the provider loses stake.
    let words = IOrderBook::new(book.order_book, &chain).orderWords(U256::ONE).call().await.unwrap();
    let words = OrderWords::read([words.word0, words.word1]);
    let deposits = events::all::<IEscrow::Deposited>(&chain, book.escrow).await.unwrap();
    let deposited: U256 = deposits.iter().map(|found| found.event.amount).sum();
    let escrow = IEscrow::new(book.escrow, &chain);
    let token = U256::from(network::DOLLAR);
    let free = escrow.balanceOf(U256::from(words.wallet), token).call().await.unwrap();
    assert_eq!(free, deposited - U256::from(words.match_fee));
    let slashed = events::all::<IStakingManager::StakeSlashed>(&chain, book.staking_manager).await.unwrap();
    assert_eq!(slashed.len(), 1);
    assert!(slashed[0].event.tokens > U256::ZERO);
    assert_eq!(stakes.stakeOf(provider).call().await.unwrap().counted, staked - slashed[0].event.tokens);
    market.check_accounts().await.unwrap();
}
