//! Re-orgs that remove a confirmation, a match or an order. Workloads run on while the chain may restore them, no
//! action is repeated, and the accounts balance.

use std::time::Duration;

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use iono_bindings::{ILeaseBook, IOrderBook, LeaseWords};
use iono_e2e::http::answers;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, Network, ProviderPlan, bill};
use iono_primitives::LeaseState;
use iono_testkit::{events, eventually};

/// Removes `block` and all later blocks with a re-org; gives the lease's state in the empty blocks that replace them.
async fn revert_from(market: &Market, block: u64, lease: u64) -> Option<LeaseState> {
    let anvil = &market.network.anvil;
    anvil.mine_every(0).await.unwrap();
    // Anvil mines one block at a time, so after this one no other is under way.
    anvil.mine(1).await.unwrap();
    let head = anvil.provider().get_block_number().await.unwrap();
    anvil.reorg(head - block + 1).await.unwrap();
    // A deep re-org is followed by a block that restores the base fee, and a daemon may have sent again by then.
    let leases = ILeaseBook::new(market.network.book.lease_book, anvil.provider());
    let words = leases.leaseWords(U256::from(lease)).block(head.into()).call().await.unwrap();
    anvil.mine_every(1).await.unwrap();
    LeaseWords::read([words.word0, words.word1]).lease_state()
}

/// Number of events on the canonical chain that match.
async fn count_events<E: alloy::sol_types::SolEvent>(
    market: &Market,
    contract: Address,
    wanted: impl Fn(&E) -> bool,
) -> usize {
    let found = events::all::<E>(market.network.anvil.provider(), contract).await.unwrap();
    found.iter().filter(|found| wanted(&found.event)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reverted_confirmation_is_sent_again_while_the_workload_runs_on() {
    let market = Market::open().await.unwrap();
    let (lease, url) = market.deploy("confirmed").await.unwrap();
    let before = market.containers(lease).await.unwrap();
    assert_eq!(before.len(), 1);
    let chain = market.network.anvil.provider();
    let book = market.network.book.lease_book;
    let id = U256::from(lease);
    let created = events::last::<ILeaseBook::LeaseCreated>(chain, book, |e| e.lease == id).await.unwrap();
    let confirmed = events::last::<ILeaseBook::LeaseConfirmed>(chain, book, |e| e.lease == id).await.unwrap();
    assert!(confirmed.block > created.block);
    let state = revert_from(&market, confirmed.block, lease).await;
    assert_eq!(state, Some(LeaseState::Pending), "only the confirmation went");

    market.until_state(lease, LeaseState::Active).await.unwrap();
    assert!(answers(&url, "nonce confirmed").await);
    assert_eq!(market.containers(lease).await.unwrap(), before);
    let again = events::last::<ILeaseBook::LeaseConfirmed>(chain, book, |e| e.lease == id).await.unwrap();
    assert!(again.block > confirmed.block, "{} after {}", again.block, confirmed.block);
    assert_eq!(count_events::<ILeaseBook::LeaseConfirmed>(&market, book, |e| e.lease == id).await, 1);

    // The bill starts at the second confirmation.
    market.network.anvil.advance(2_000).await.unwrap();
    assert!(answers(&url, "nonce confirmed").await);
    assert_eq!(market.containers(lease).await.unwrap(), before);
    market.close(lease).await.unwrap();
    bill::settle_and_check(&market, lease).await.unwrap();
}

/// Finality depth of the next test's daemons: longer than a deployment takes on a busy machine.
const FINALITY_DEPTH: u64 = 120;

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_order_ends_the_workload_once_no_reorg_can_restore_it() {
    let mut network = Network::start().await.unwrap();
    network.chain_settings = format!("finality_depth = {FINALITY_DEPTH}");
    // Room for one lease: a reservation that is not freed would keep the next order from getting a bid.
    let plan = ProviderPlan { cpu: "0.3".to_owned(), ..ProviderPlan::new("narrow") };
    let market = Market::open_on(network, plan).await.unwrap();
    let (lease, url) = market.deploy("taken").await.unwrap();
    let before = market.containers(lease).await.unwrap();
    assert_eq!(before.len(), 1);
    let (chain, book, id) = (market.network.anvil.provider(), &market.network.book, U256::from(lease));
    let order_created =
        events::last::<IOrderBook::OrderCreated>(chain, book.order_book, |e| e.order == id).await.unwrap();
    let created =
        events::last::<ILeaseBook::LeaseCreated>(chain, book.lease_book, |e| e.lease == id).await.unwrap();
    assert_eq!(revert_from(&market, order_created.block, lease).await, Some(LeaseState::None));
    let orders = IOrderBook::new(book.order_book, chain);
    assert_eq!(orders.orderCount().call().await.unwrap(), U256::ZERO);

    // The workload stays as long as another re-org may restore the lease, and ends soon after.
    let last = created.block + FINALITY_DEPTH;
    let anvil = &market.network.anvil;
    anvil.mine_every(0).await.unwrap();
    let mut head = chain.get_block_number().await.unwrap();
    assert!(head + 10 < last, "the re-org came too late to see anything: in block {head}");
    while head + 2 < last {
        assert_eq!(market.containers(lease).await.unwrap(), before);
        assert!(answers(&url, "nonce taken").await, "the workload is down in block {head}");
        anvil.mine((last - 2 - head).div_ceil(4)).await.unwrap();
        tokio::time::sleep(Duration::from_millis(500)).await;
        head = chain.get_block_number().await.unwrap();
    }
    anvil.mine_every(1).await.unwrap();
    loop {
        let now = market.containers(lease).await.unwrap();
        let head = chain.get_block_number().await.unwrap();
        if now.is_empty() {
            assert!(head >= last, "removed in block {head}, before block {last}");
            break;
        }
        assert_eq!(now, before);
        assert!(head < last + 30, "the workload is still there in block {head}");
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    market.until_removed(lease).await.unwrap();
    assert!(!answers(&url, "").await, "the URL still answers");

    // The next order gets a bid, a match and a workload.
    let (lease, url) = market.deploy("next").await.unwrap();
    assert!(answers(&url, "nonce next").await);
    let next = U256::from(lease);
    assert_eq!(count_events::<IOrderBook::BidPlaced>(&market, book.order_book, |e| e.order == next).await, 1);
    let matched =
        events::last::<IOrderBook::OrderMatched>(chain, book.order_book, |e| e.order == next).await.unwrap();
    assert_eq!(matched.event.keeper, market.matchmaker.key.address());
    market.close(lease).await.unwrap();
    market.check_accounts().await.unwrap();
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_reverted_match_is_made_again_while_the_workload_runs_on() {
        let market = Market::open().await.unwrap();
        let (lease, url) = market.deploy("matched").await.unwrap();
        let before = market.containers(lease).await.unwrap();
        assert_eq!(before.len(), 1);
        let chain = market.network.anvil.provider();
        let book = market.network.book.lease_book;
        let id = U256::from(lease);
        let created = events::last::<ILeaseBook::LeaseCreated>(chain, book, |e| e.lease == id).await.unwrap();
        let state = revert_from(&market, created.block, lease).await;
        assert_eq!(state, Some(LeaseState::None), "the re-org took the lease");

        market.until_state(lease, LeaseState::Active).await.unwrap();
        let served = || async { answers(&url, "nonce matched").await.then_some(()) };
        eventually("the workload", TEST_TIMEOUT, served).await.unwrap();
        assert_eq!(market.containers(lease).await.unwrap(), before);
        assert_eq!(count_events::<ILeaseBook::LeaseConfirmed>(&market, book, |e| e.lease == id).await, 1);
        market.close(lease).await.unwrap();
        market.check_accounts().await.unwrap();
    }
}
