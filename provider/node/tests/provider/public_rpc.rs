//! The provider over an RPC endpoint with the faults of public ones: no lease is lost, nothing is sent twice, and
//! faults that remain are reported.

use std::convert::Infallible;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use alloy::primitives::{B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::sol_types::SolCall as _;
use futures::StreamExt as _;
use iono_bindings::words::{order_flags, profile_flags};
use iono_bindings::{
    IERC20, ILeaseBook, IOrderBook, IProviderRegistry, IStakingManager, ProfileWord, ProviderRecord,
};
use iono_lease_api::SaltedManifest;
use iono_primitives::{LeaseId, LeaseState, OrderState, Resources};
use iono_provider_testkit::{PlacedOrder, hello, spec};
use iono_testkit::{Daemon, Devnet, Fault, Program, PublicRpc, Setup, balances, docker, eventually, http};
use tokio::sync::Mutex;
use tokio::time::MissedTickBehavior;

use crate::common::{Market, TEST_TIMEOUT};

/// A market whose provider uses such an endpoint, with a timeout of one second.
async fn market() -> (Market, PublicRpc) {
    let devnet = Devnet::mining().await.unwrap();
    let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    let mut market = Market::on(devnet, Some(endpoint.url())).await;
    market.set.push("chain.timeout_ms=1000".to_owned());
    (market, endpoint)
}

/// Registers room for a hundred leases: the chain counts whole cores, and each of these takes a hundredth.
pub(crate) async fn register_room(market: &Market) {
    let (book, id) = (&market.devnet.book, U256::from(market.me.0));
    let registry = IProviderRegistry::new(book.provider_registry, market.devnet.anvil.provider());
    let capacity = Resources { cpu: 1_000_000, memory: 1 << 20, storage: 1 << 24, ..Resources::default() };
    let record = ProviderRecord { capacity: capacity.packed(), ..registry.record(id).call().await.unwrap() };
    let call = IProviderRegistry::setRecordCall { provider: id, record };
    market.devnet.send(&market.owner, book.provider_registry, call).await.unwrap();
}

/// The registry's profile of the provider.
async fn profile(market: &Market) -> ProfileWord {
    let registry =
        IProviderRegistry::new(market.devnet.book.provider_registry, market.devnet.anvil.provider());
    ProfileWord::read([registry.profileOf(market.hot.address()).call().await.unwrap()])
}

/// Asserts that the provider was neither slashed nor barred from bidding.
async fn assert_unpunished(market: &Market) {
    let profile = profile(market).await;
    assert_eq!((profile.slashes, profile.flags & profile_flags::BARRED), (0, 0));
}

/// An order with the provider's bid. It may miss one: on a busy machine four blocks are over soon, and each
/// refused request takes one of them.
async fn bid_for(market: &Market, nonce: &str, daemon: &Daemon) -> PlacedOrder {
    for _ in 0..3 {
        let ordered = market.order(nonce, 1).await;
        if market.has_bid_within(&ordered, Duration::from_secs(10)).await {
            return ordered;
        }
    }
    panic!("no bid for any of three orders\n{}", daemon.logs());
}

#[tokio::test(flavor = "multi_thread")]
async fn no_fault_of_an_endpoint_costs_a_lease() {
    let (market, endpoint) = market().await;
    // Refused requests are repeated, which takes some blocks.
    market.devnet.set_bid_blocks(6).await.unwrap();
    let daemon = market.start().await;
    for fault in [
        Fault::OldState,
        Fault::LateLogs,
        Fault::ShortRanges(5),
        Fault::ShortRanges(1),
        Fault::LostBlock,
        Fault::OneRefusal,
        Fault::RateLimit(20),
        Fault::LostAnswer,
    ] {
        let before = endpoint.fault_count();
        endpoint.misbehave(&[fault]);
        let ordered = bid_for(&market, &format!("{fault:?}"), &daemon).await;
        market.resolve(&ordered).await;
        market.until_state(ordered.lease, LeaseState::Active).await;
        market.assert_once(ordered.lease).await;
        market.close(ordered.lease).await;
        // The daemon avoids these faults: it names the block of each state that it reads, reads few blocks at a
        // time, and limits its requests.
        let is_avoided =
            matches!(fault, Fault::OldState | Fault::LostBlock | Fault::ShortRanges(_) | Fault::RateLimit(_));
        assert!(is_avoided || endpoint.fault_count() > before, "{fault:?} did not happen\n{}", daemon.logs());
    }
    assert_unpunished(&market).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_is_served_though_its_events_never_come() {
    let (mut market, endpoint) = market().await;
    // The repeated read of old blocks also happens while their logs are missing.
    market.set.push("chain.finality_depth=4".to_owned());
    let daemon = market.start().await;
    let ordered = market.order("hidden", 1).await;
    market.until_bid(&ordered).await;
    endpoint.misbehave(&[Fault::NoLogs]);
    market.resolve(&ordered).await;
    market.until_state(ordered.lease, LeaseState::Active).await;
    market.serve(&ordered).await;
    endpoint.misbehave(&[]);
    market.close(ordered.lease).await;
    let freed = eventually("nothing is reserved", TEST_TIMEOUT, || async {
        let (_, status, _) = market.command(&["status"]).await;
        (status["reserved_orders"] == 0).then_some(())
    });
    freed.await.unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
    market.assert_once(ordered.lease).await;
    assert_unpunished(&market).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_used_up_quota_is_reported_and_the_next_endpoint_is_used() {
    let (mut market, endpoint) = market().await;
    let daemon = market.start().await;
    market.served_lease("before").await;
    endpoint.misbehave(&[Fault::QuotaUsedUp]);
    let said = eventually("a red check and the reason", Duration::from_secs(30), || async {
        let (_, status, _) = market.command(&["status"]).await;
        let reason = status["checks"]["rpc"]["reason"].as_str()?.to_owned();
        status["bidding"].as_str()?.starts_with("no: ").then_some(reason)
    });
    let said = said.await.unwrap();
    assert!(said.contains("daily request count exceeded"), "{said}");
    assert!(market.failed_checks().await.is_some());
    drop(daemon);

    market.set.push(format!("chain.rpc=[\"{}\",\"{}\"]", endpoint.url(), market.devnet.anvil.url()));
    let _daemon = market.start().await;
    let ordered = market.active_lease("after").await;
    market.assert_once(ordered.lease).await;
    assert_unpunished(&market).await;
}

/// The endpoint takes the command's first transaction and does not answer.
#[tokio::test(flavor = "multi_thread")]
async fn a_stake_whose_answer_is_lost_is_staked_once() {
    let (market, endpoint) = market().await;
    let book = &market.devnet.book;
    let stakes = IStakingManager::new(book.staking_manager, market.devnet.anvil.provider());
    let own = async || stakes.stakeOf(market.me.into()).call().await.unwrap().own;
    let spon = |whole: u64| U256::from(whole) * U256::from(10u64.pow(18));
    let give = IERC20::transferCall { to: market.owner.address(), amount: spon(1_000) };
    market.devnet.send(&market.devnet.admin(), book.spon, give).await.unwrap();

    let before = own().await;
    endpoint.misbehave(&[Fault::LostAnswer]);
    let [key, passphrase] = market.owner_options().await;
    let args = ["stake", "100", &key, &passphrase];
    let (done, answer, error) = market.command(&args).await;
    assert!(done, "{answer} {error}");
    assert!(endpoint.fault_count() > 0);
    assert_eq!(own().await - before, spon(100));
}

/// A matchmaker on the same market, which reaches the chain by `rpc`.
async fn matchmaker(market: &Market, rpc: &str) -> Daemon {
    let instance = market.devnet.instance(Program::Matchmaker, Setup::Network, "matchmaker").unwrap();
    instance.write_hot_key(&market.devnet.anvil.key(5)).await.unwrap();
    instance.use_rpc(rpc).unwrap();
    instance.configure("chain = { poll_ms = 100, timeout_ms = 1000 }").unwrap();
    instance.run().await.unwrap()
}

/// Waits until a lease is confirmed; false when its order is void.
async fn is_leased(market: &Market, lease: LeaseId) -> bool {
    eventually(&format!("lease {lease}"), TEST_TIMEOUT, || async {
        let order = market.devnet.order_words(lease.into()).await.ok()?;
        if order.order_state() == Some(OrderState::Void) {
            return Some(false);
        }
        let state = market.words(lease).await.lease_state();
        (state == Some(LeaseState::Active)).then_some(true)
    })
    .await
    .unwrap()
}

/// Mines a block each second, but waits while the provider is more than a block behind. On a busy machine it would
/// otherwise see each order after its close of bidding.
async fn mine_at_providers_pace(market: &Market) -> Infallible {
    let anvil = &market.devnet.anvil;
    let metrics = market.instance.metrics_url();
    anvil.mine_every(0).await.unwrap();
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let head = anvil.provider().get_block_number().await.unwrap();
        if http::metric(&metrics, "iono_chain_cursor").await >= Some(head - 1) {
            anvil.mine(1).await.unwrap();
        }
    }
}

/// A hundred orders with `REPLAY_ALL`.
#[tokio::test(flavor = "multi_thread")]
async fn many_orders_over_an_endpoint_with_every_fault() {
    let orders = if std::env::var_os("REPLAY_ALL").is_some() { 100 } else { 16 };
    let (mut market, endpoint) = market().await;
    // One account stands for all tenants here, and closes each lease before it has paid the provider's gas.
    market.set.push(format!("bidding.max_unpaid_gas={}", 25 * orders));
    market.devnet.set_bid_blocks(8).await.unwrap();
    register_room(&market).await;
    let provider = market.start().await;
    let _matchmaker = matchmaker(&market, &endpoint.url()).await;
    let faults = [
        Fault::OldState,
        Fault::QuotaUsedUp,
        Fault::LateLogs,
        Fault::ShortRanges(3),
        Fault::OneRefusal,
        Fault::LostBlock,
        Fault::LostAnswer,
    ];
    endpoint.misbehave_at_random(&faults, 0.03, 17);

    // The tenant sends without waiting, several transactions in a block.
    let (tenant, client) = (market.devnet.anvil.signing(&market.key), market.client().await);
    let nonce = AtomicU64::new(tenant.get_transaction_count(market.key.address()).await.unwrap());
    let send = async |to, call: Vec<u8>| {
        let nonce = nonce.fetch_add(1, Ordering::Relaxed);
        let request = TransactionRequest::default().to(to).input(call.into()).gas_limit(500_000).nonce(nonce);
        let _sent = tenant.send_transaction(request).await.unwrap();
    };
    let ordered = Mutex::new(0);
    let order = async |nonce: &str| {
        let mut manifest = hello(nonce, 1, docker::HELLO);
        (manifest.services[0].resources.cpu, manifest.services[0].resources.memory) = (10, 16);
        let manifest = SaltedManifest::new(B256::random(), manifest);
        let call =
            IOrderBook::createOrderCall { terms: market.terms(order_flags::PROVIDER), spec: spec(&manifest) };
        // Orders are numbered in the sequence of their transactions.
        let mut count = ordered.lock().await;
        send(market.devnet.book.order_book, call.abi_encode()).await;
        *count += 1;
        assert!(*count <= 10 * orders as u64, "the provider takes no orders\n{}", provider.logs());
        PlacedOrder { lease: LeaseId(*count), manifest, nonce: nonce.to_owned() }
    };
    let rent_all = futures::stream::iter(1..=orders).for_each_concurrent(12, async |number| {
        let nonce = format!("order {number}");
        // An order that got no bid in time is refunded; the tenant places another one.
        let mut ordered = order(&nonce).await;
        while !is_leased(&market, ordered.lease).await {
            ordered = order(&nonce).await;
        }
        market.send_manifest(&client, &ordered).await;
        let close = ILeaseBook::closeCall { lease: ordered.lease.into() };
        send(market.devnet.book.lease_book, close.abi_encode()).await;
        market.until_state(ordered.lease, LeaseState::Closed).await;
        market.assert_once(ordered.lease).await;
    });
    tokio::select! {
        () = rent_all => market.devnet.anvil.mine_every(1).await.unwrap(),
        never = mine_at_providers_pace(&market) => match never {},
    }
    assert!(
        endpoint.fault_count() > orders / 2,
        "only {} of {} requests",
        endpoint.fault_count(),
        endpoint.request_count()
    );
    assert_unpunished(&market).await;
    for account in balances::all(market.devnet.anvil.provider(), &market.devnet.book).await.unwrap() {
        assert_eq!(account.unaccounted(), 0, "{account:?}");
    }
    endpoint.misbehave(&[]);
    // Transactions are pending until their blocks are final.
    market.devnet.anvil.mine(64).await.unwrap();
    eventually("everything is gone", TEST_TIMEOUT, || async {
        let (_, status, _) = market.command(&["status"]).await;
        (status["reserved_orders"] == 0 && status["pending_transactions"] == 0).then_some(())
    })
    .await
    .unwrap_or_else(|error| panic!("{error}\n{}", provider.logs()));
}
