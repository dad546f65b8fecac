//! An owner answers abuse: cuts a lease's network, ends the lease without a penalty, and keeps its tenant out.

use alloy::primitives::aliases::{U40, U80};
use alloy::primitives::{B256, U256};
use futures::TryStreamExt as _;
use iono_bindings::words::order_flags;
use iono_bindings::{
    IERC20, IEscrow, ILeaseBook, IOrderBook, ISpendingKey, ISpendingKeys, IStakingManager, KeyLimits, Terms,
};
use iono_lease_api::{FilePath, Problem, SaltedManifest};
use iono_primitives::money::format_decimal;
use iono_primitives::{CloseReason, LeaseId, LeaseState, Rate, WalletId};
use iono_provider_testkit::traffic::sh;
use iono_provider_testkit::{hello, spec};
use iono_testkit::lab::Outside;
use iono_testkit::{TENANT_DEPOSIT, docker, events, eventually};
use iono_time::{HOUR, unix_now};
use serde_json::json;

use crate::common::{Market, TEST_TIMEOUT};

const REASON: &str = "port scans were reported";

/// The archive of the file on the lease's volume, as its tenant gets it.
async fn fetch_file(market: &Market, lease: LeaseId) -> String {
    let file = FilePath { service: "web".to_owned(), replica: None, path: "/data/file".to_owned() };
    let archive = market.client().await.copy_out(lease, &file).await.unwrap();
    let pieces: Vec<_> = archive.try_collect().await.unwrap();
    String::from_utf8_lossy(&pieces.concat()).into_owned()
}

/// Whether the host reaches the lease's own container past the router.
async fn is_container_reachable(market: &Market, lease: LeaseId) -> bool {
    let container = &market.containers(lease).await[0];
    let format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
    let address = docker::run(&["inspect", "--format", format, container]).await.unwrap();
    let connection = tokio::net::TcpStream::connect((address.trim(), 8_080));
    matches!(tokio::time::timeout(std::time::Duration::from_secs(3), connection).await, Ok(Ok(_)))
}

/// These are the commands of docs/operating/abuse.md.
#[tokio::test(flavor = "multi_thread")]
async fn five_commands_answer_a_letter_and_cost_no_stake() {
    let outside = Outside::start().unwrap();
    let market = Market::open().await;
    let _daemon = market.start().await;
    let stake = market.own_stake().await;
    let lease = market.served_lease("letter").await.lease;
    let container = market.containers(lease).await.remove(0);
    let in_lease = async |line| sh(&container, line).await;
    let visit = eventually("a connection", TEST_TIMEOUT, || outside.visit(&in_lease)).await.unwrap();

    let (at, port) = (visit.time(), visit.from.port().to_string());
    let who = async || market.command(&["who", "--at", &at, "--port", &port]).await.1[0]["lease"].as_u64();
    let found = eventually("the lease in the record", TEST_TIMEOUT, who).await.unwrap().to_string();
    market.succeeds(&["cut", &found, "--reason", REASON]).await;
    assert!(outside.visit(&in_lease).await.is_none());
    market.succeeds(&["close", &found, "--abuse", REASON]).await;
    market.succeeds(&["deny", "--lease", &found]).await;
    let state = async || market.succeeds(&["leases", "--all"]).await[0]["state"].to_string();
    market.until_says("closed", state).await;

    assert_eq!(market.reason(lease).await, Some(CloseReason::PolicyViolation));
    assert_eq!(market.own_stake().await, stake);
    market.assert_declined("is not served here").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cut_stops_the_bill_outlives_a_restart_and_can_be_undone() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let ordered = market.lease_with_file().await;
    let (lease, number) = (ordered.lease, ordered.lease.to_string());
    let containers = market.containers(lease).await;
    assert!(is_container_reachable(&market, lease).await);
    market.fails_with(&["cut", "99", "--reason", REASON], "has no lease 99").await;
    market.fails_with(&["cut", &number, "--reason", " "], "the reason is empty").await;

    assert_eq!(market.succeeds(&["cut", &number, "--reason", REASON]).await["network"], "cut");
    let cut_by = market.devnet.anvil.now().await.unwrap();
    assert!(!is_container_reachable(&market, lease).await);
    let paused = market.until_state(lease, LeaseState::Paused).await;
    assert!(paused.stopped_at <= cut_by + 1, "cut by {cut_by}: {paused:?}");

    daemon.kill().await.unwrap();
    let _daemon = market.start().await;
    let client = market.client().await;
    market.until_status_says(&client, lease, REASON).await;
    let refusal = client.restart(lease, None).await.unwrap_err().to_string();
    assert!(refusal.contains(REASON), "{refusal}");
    assert!(fetch_file(&market, lease).await.contains("precious"));
    assert!(!is_container_reachable(&market, lease).await);
    assert_eq!(market.count::<ILeaseBook::LeaseResumed>(market.devnet.book.lease_book, lease).await, 0);

    market.succeeds(&["cut", &number, "--undo"]).await;
    assert!(market.read_file(&ordered).await.contains("precious"));
    assert_eq!(market.containers(lease).await, containers);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_end_for_abuse_costs_no_stake_and_leaves_the_tenant_its_reason_and_its_volume() {
    let market = Market::open().await;
    let _daemon = market.start().await;
    let stake = market.own_stake().await;
    let lease = market.lease_with_file().await.lease;
    // Its tenant has sent no manifest, and it has earned next to nothing.
    let young = market.active_lease("young").await.lease;

    for lease in [young, lease] {
        market.succeeds(&["close", &lease.to_string(), "--abuse", REASON]).await;
        let closed = market.until_state(lease, LeaseState::Closed).await;
        assert_eq!(closed.close_reason(), Some(CloseReason::PolicyViolation));
    }
    assert_eq!(market.own_stake().await, stake);
    let client = market.client().await;
    let kept = async || client.status(lease).await.ok().filter(|status| status.volumes_kept_until.is_some());
    let status = eventually("the volume to be kept", TEST_TIMEOUT, kept).await.unwrap();
    assert!(status.volumes_kept_until.unwrap() > unix_now() + 23 * HOUR);
    let problem = status.services[0].problem.as_ref().unwrap();
    assert!(problem.code == Problem::ABUSE && problem.message.contains(REASON), "{problem:?}");
    assert!(fetch_file(&market, lease).await.contains("precious"));
    market.fails_with(&["cut", &lease.to_string(), "--undo"], "has ended").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cut_lease_that_was_settled_meanwhile_ends_without_a_penalty_too() {
    let market = Market::open().await;
    let _daemon = market.start().await;
    let stake = market.own_stake().await;
    let lease = market.active_lease("unpaid").await.lease;
    market.succeeds(&["cut", &lease.to_string(), "--reason", REASON]).await;
    market.until_state(lease, LeaseState::Paused).await;
    // A settlement hides from the lease's words what it has earned.
    let book = market.devnet.book.lease_book;
    market.devnet.anvil.advance(HOUR - 60).await.unwrap();
    let extend = ILeaseBook::extendCall { lease: lease.into(), secs: 2 * 3_600 };
    market.devnet.send(&market.key, book, extend).await.unwrap();
    market.devnet.anvil.advance(HOUR).await.unwrap();
    let settle = ILeaseBook::settleManyCall { leases: vec![lease.into()] };
    market.devnet.send(&market.key, book, settle).await.unwrap();
    let settled = market.words(lease).await;
    assert_eq!(settled.settled_to, settled.stopped_at);
    // To answer this, the daemon reads the lease at the newest block.
    market.client().await.status(lease).await.unwrap();

    market.succeeds(&["close", &lease.to_string(), "--abuse", REASON]).await;
    let closed = market.until_state(lease, LeaseState::Closed).await;
    assert_eq!(closed.close_reason(), Some(CloseReason::PolicyViolation));
    assert_eq!(market.count::<ILeaseBook::LeaseResumed>(book, lease).await, 1);
    assert_eq!(market.own_stake().await, stake);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_close_says_what_it_costs() {
    let market = Market::open().await;
    let _daemon = market.start().await;
    let lease = market.active_lease("plain").await.lease;
    let (is_done, _, said) = market.command(&["close", &lease.to_string(), "--yes"]).await;
    let (chain, staking) = (market.devnet.anvil.provider(), market.devnet.book.staking_manager);
    let slashes = events::all::<IStakingManager::StakeSlashed>(chain, staking).await.unwrap();
    let penalty = format_decimal(slashes[0].event.tokens, 18);
    assert!(is_done && said.contains(&format!("costs up to {penalty} of your")), "{said}");
}

/// Orders through a new spending key of the tenant.
async fn order_with_spending_key(market: &Market) -> LeaseId {
    let (devnet, owner) = (&market.devnet, &market.key);
    let limits = KeyLimits { dailyLimit: TENANT_DEPOSIT, maxRate: U80::MAX, expiresAt: U40::MAX };
    let signer = devnet.anvil.key(6).address();
    let create = ISpendingKeys::createCall { name: B256::repeat_byte(b'a'), token: 1, signer, limits };
    let receipt = devnet.send(owner, devnet.book.spending_keys().unwrap(), create).await.unwrap();
    let created = receipt.decoded_log::<ISpendingKeys::KeyCreated>().unwrap().data;

    let (escrow, amount) = (devnet.book.escrow, U256::from(TENANT_DEPOSIT));
    devnet.mint(owner.address(), TENANT_DEPOSIT).await.unwrap();
    let approve = IERC20::approveCall { spender: escrow, amount };
    devnet.send(owner, devnet.dollar().await.unwrap(), approve).await.unwrap();
    let deposit = IEscrow::depositCall { wallet: created.wallet, token: U256::ONE, amount };
    devnet.send(owner, escrow, deposit).await.unwrap();

    let manifest = SaltedManifest::new(B256::random(), hello("key", 1, docker::HELLO));
    let terms = terms_of(market, WalletId(created.wallet.to()));
    let order = ISpendingKey::createOrderCall { terms, spec: spec(&manifest) };
    let receipt = devnet.send(owner, created.key, order).await.unwrap();
    LeaseId(receipt.decoded_log::<IOrderBook::OrderCreated>().unwrap().order.to())
}

fn terms_of(market: &Market, wallet: WalletId) -> Terms {
    Terms { flags: order_flags::PROVIDER, ..market.devnet.terms(wallet, Rate::from_hourly("1").unwrap()) }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_denied_owner_gets_no_lease_through_another_account_and_no_more_time() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let stake = market.own_stake().await;
    let (devnet, tenant) = (&market.devnet, &market.key);
    let ordered = market.served_lease("denied").await;
    let lease = ordered.lease;
    let former_end = market.words(lease).await.end;

    let denied = market.succeeds(&["deny", "--lease", &lease.to_string()]).await;
    assert_eq!(denied, json!({ "denied": tenant.address(), "open_leases": [lease] }));
    daemon.kill().await.unwrap();
    let extend = ILeaseBook::extendCall { lease: lease.into(), secs: 10 * 3_600 };
    devnet.send(tenant, devnet.book.lease_book, extend).await.unwrap();
    let _daemon = market.start().await;
    market.until_status_says(&market.client().await, lease, "no longer serves").await;
    market.until_served(&ordered).await;

    let manifest = || hello("again", 1, docker::HELLO);
    let second_wallet = devnet.wallet(tenant, TENANT_DEPOSIT).await.unwrap();
    let again = market.place_order("again", manifest(), terms_of(&market, second_wallet)).await;
    market.until_owner_is_told(again.lease, "is not served here").await;
    market.until_owner_is_told(order_with_spending_key(&market).await, "is not served here").await;

    let stranger = devnet.anvil.key(5);
    let terms = terms_of(&market, devnet.wallet(&stranger, TENANT_DEPOSIT).await.unwrap());
    let welcome = spec(&SaltedManifest::new(B256::random(), manifest()));
    let order = devnet.place_order(&stranger, terms, welcome).await.unwrap();
    let has_bid = async || {
        let bids = market.count::<IOrderBook::BidPlaced>(devnet.book.order_book, order).await;
        (bids == 1).then_some(())
    };
    eventually("a bid for another owner", TEST_TIMEOUT, has_bid).await.unwrap();

    devnet.anvil.advance(HOUR).await.unwrap();
    let closed = market.until_state(lease, LeaseState::Closed).await;
    assert_eq!(closed.close_reason(), Some(CloseReason::PolicyViolation));
    assert!(closed.stopped_at < former_end + HOUR, "{closed:?}");
    assert_eq!(market.own_stake().await, stake);

    market.succeeds(&["deny", &tenant.address().to_string(), "--undo"]).await;
    assert_eq!(market.succeeds(&["deny"]).await, json!({ "denied": [] }));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_cannot_pass_the_blame_on_with_its_account() {
    let mut market = Market::open().await;
    market.set.push("public.abuse_contact=abuse@example.org".to_owned());
    let _daemon = market.start().await;
    let policy = market.client().await.provider().await.unwrap().hosting.abuse_policy();
    assert_eq!(policy.abuse_contact.as_deref(), Some("abuse@example.org"));

    let lease = market.served_lease("framing").await.lease;
    let is_recorded = async || {
        let owner = market.key.address().to_string();
        let open_leases = market.succeeds(&["deny", &owner, "--undo"]).await["open_leases"].clone();
        (open_leases == json!([lease])).then_some(())
    };
    eventually("the lease's owner to be recorded", TEST_TIMEOUT, is_recorded).await.unwrap();
    let stranger = market.devnet.anvil.key(5).address();
    let transfer = IEscrow::transferWalletCall { wallet: market.wallet.into(), to: stranger };
    market.devnet.send(&market.key, market.devnet.book.escrow, transfer).await.unwrap();
    let denied = market.succeeds(&["deny", "--lease", &lease.to_string()]).await;
    assert_eq!(denied["denied"], json!(market.key.address()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_outlives_the_daemons_folder() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    market.succeeds(&["deny", &market.key.address().to_string()]).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.wipe_disk().await;
    let _daemon = market.start().await;
    market.assert_declined("is not served here").await;
}
