//! A provider with room for one lease, and several orders.

use iono_bindings::IOrderBook;
use iono_primitives::OrderId;
use iono_provider_testkit::PlacedOrder;
use iono_testkit::{Devnet, eventually};

use crate::common::{Market, TEST_TIMEOUT};

/// Blocks are mined only for transactions, so orders stay open however slow the machine is.
const BID_BLOCKS: u8 = 50;

async fn market_for_one_lease() -> Market {
    let devnet = Devnet::start().await.unwrap();
    devnet.set_bid_blocks(BID_BLOCKS).await.unwrap();
    let mut market = Market::on(devnet, None).await;
    market.set.push("bidding.max_leases=1".to_owned());
    market
}

async fn until_refusal(market: &Market, ordered: &PlacedOrder, dimension: &str) {
    let client = market.client().await;
    let has_reason = || async {
        let answer = client.why_no_bid(OrderId::from(ordered.lease)).await.ok()?;
        answer.reasons.iter().any(|reason| reason.dimension == dimension).then_some(())
    };
    eventually(&format!("the reason `{dimension}`"), TEST_TIMEOUT, has_reason).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_provider_bids_once_its_lease_is_closed() {
    let market = market_for_one_lease().await;
    let _daemon = market.start().await;
    let first = market.order("first", 1).await;
    assert!(market.has_bid_within(&first, TEST_TIMEOUT).await);
    market.devnet.anvil.mine(u64::from(BID_BLOCKS) + 2).await.unwrap();
    market.activate(&first).await;
    let second = market.order("second", 1).await;
    until_refusal(&market, &second, "leases").await;

    market.close(first.lease).await;
    assert!(market.has_bid_within(&second, TEST_TIMEOUT).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_learns_that_lost_bids_throttle_the_provider() {
    let mut market = market_for_one_lease().await;
    market.set.push("bidding.max_lost_bids=1".to_owned());
    let daemon = market.start().await;
    for nonce in ["first", "second"] {
        let ordered = market.order(nonce, 1).await;
        assert!(market.has_bid_within(&ordered, TEST_TIMEOUT).await);
        let cancel = IOrderBook::cancelCall { order: OrderId::from(ordered.lease).into() };
        market.devnet.send(&market.key, market.devnet.book.order_book, cancel).await.unwrap();
    }

    let notice = "at most 50% of the orders that are open to all, after 2 lost bids";
    daemon.logged(notice, TEST_TIMEOUT).await.unwrap();
    for command in ["status", "check"] {
        let shown = market.command(&[command]).await.1.to_string();
        assert!(shown.contains(notice), "{shown}");
    }
    assert_eq!(daemon.logs().matches(notice).count(), 1);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_busy_provider_bids_once_the_order_that_held_it_is_cancelled() {
        let market = market_for_one_lease().await;
        let _daemon = market.start().await;
        let first = market.order("first", 1).await;
        assert!(market.has_bid_within(&first, TEST_TIMEOUT).await);
        let second = market.order("second", 1).await;
        until_refusal(&market, &second, "busy").await;

        let cancel = IOrderBook::cancelCall { order: OrderId::from(first.lease).into() };
        market.devnet.send(&market.key, market.devnet.book.order_book, cancel).await.unwrap();
        assert!(market.has_bid_within(&second, TEST_TIMEOUT).await);
    }
}
