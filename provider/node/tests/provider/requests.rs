//! The provider's use of its RPC endpoint: few requests while it is idle, bids in time over a slow one, and a reason when
//! a bid is late.

use std::time::Duration;

use alloy::providers::Provider as _;
use iono_bindings::IOrderBook::{BidPlaced, OrderCreated};
use iono_bindings::words::order_flags;
use iono_lease_api::BidDecision;
use iono_provider_testkit::{PlacedOrder, hello};
use iono_testkit::{Daemon, Devnet, Fault, PublicRpc, docker, events, eventually, http, idle};

use crate::common::{Market, TEST_TIMEOUT};
use crate::public_rpc::register_room;

/// The window that a deployment chooses for blocks of two seconds.
const BID_BLOCKS: u8 = 5;

/// A market whose provider polls as by default, over an endpoint of the test.
async fn market() -> (Market, PublicRpc) {
    let devnet = Devnet::start().await.unwrap();
    devnet.set_bid_blocks(BID_BLOCKS).await.unwrap();
    let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    let mut market = Market::on(devnet, Some(endpoint.url())).await;
    market.set.extend(["chain.poll_ms=500".to_owned(), "bidding.max_leases=100".to_owned()]);
    (market, endpoint)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_provider_makes_few_requests() {
    let (market, endpoint) = market().await;
    let _daemon = market.start().await;
    idle::check_requests("provider", &market.devnet.anvil, &endpoint).await.unwrap();
}

/// Places an order in each block. Returns the blocks from each order to its bid, for those that got one.
async fn blocks_to_bids(market: &Market, orders: usize) -> Vec<u64> {
    let (chain, book) = (market.devnet.anvil.provider(), market.devnet.book.order_book);
    for _ in 0..orders {
        let mut manifest = hello("slow", 1, docker::HELLO);
        (manifest.services[0].resources.cpu, manifest.services[0].resources.memory) = (10, 16);
        market.place_order("slow", manifest, market.terms(order_flags::PROVIDER)).await;
    }
    let created = events::all::<OrderCreated>(chain, book).await.unwrap();
    let created = &created[created.len() - orders..];
    eventually("the bids, or the end of bidding", TEST_TIMEOUT, || async {
        let is_closed = chain.get_block_number().await.ok()? > created.last()?.block + u64::from(BID_BLOCKS);
        let bids = events::all::<BidPlaced>(chain, book).await.ok()?;
        let delays = created.iter().filter_map(|order| {
            Some(bids.iter().find(|bid| bid.event.order == order.event.order)?.block - order.block)
        });
        Some(delays.collect::<Vec<_>>()).filter(|delays| is_closed || delays.len() == orders)
    })
    .await
    .unwrap()
}

/// Fifty orders with `REPLAY_ALL`. Otherwise three, and more if a busy machine stops the daemon for a whole window.
#[tokio::test(flavor = "multi_thread")]
async fn every_order_gets_its_bid_over_a_slow_endpoint() {
    let (orders, rounds) = if std::env::var_os("REPLAY_ALL").is_some() { (50, 1) } else { (3, 5) };
    let (market, endpoint) = market().await;
    register_room(&market).await;
    let daemon = market.start().await;
    endpoint.misbehave(&[Fault::Latency(Duration::from_millis(400))]);
    market.devnet.anvil.mine_every(2).await.unwrap();
    for _ in 0..rounds {
        let delays = blocks_to_bids(&market, orders).await;
        #[allow(clippy::print_stdout)]
        {
            println!("{} of {orders} orders got a bid, after so many blocks: {delays:?}", delays.len());
        }
        if delays.len() == orders {
            return;
        }
    }
    panic!("orders were missed\n{}", daemon.logs());
}

/// Ends the bidding for an order and has it refunded.
async fn let_pass(market: &Market, ordered: &PlacedOrder) {
    market.devnet.anvil.mine(u64::from(BID_BLOCKS) + 2).await.unwrap();
    market.resolve(ordered).await;
}

/// Asserts that the tenant, the log and the metrics learn of a late bid.
async fn assert_late(market: &Market, daemon: &Daemon, ordered: &PlacedOrder, stage: &str) {
    let client = market.client().await;
    let answer = eventually("the reason", TEST_TIMEOUT, || async {
        let answer = client.why_no_bid(ordered.lease.into()).await.ok()?;
        (answer.decision == BidDecision::NoBid).then_some(answer)
    });
    let reason = &answer.await.unwrap().reasons[0];
    assert!(reason.dimension == "time" && reason.message.starts_with("too late: "), "{reason:?}");
    daemon.logged(&reason.message, TEST_TIMEOUT).await.unwrap();
    let name = format!("iono_provider_late_bids_total{{stage=\"{stage}\"}}");
    assert_eq!(http::metric(&market.instance.metrics_url(), &name).await, Some(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn late_bids_are_logged_counted_and_told_to_the_tenant() {
    let (market, endpoint) = market().await;
    let mut daemon = market.start_with_failpoint("provider.bid.before_send").await;
    let unsent = market.order("unsent", 1).await;
    daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
    let_pass(&market, &unsent).await;
    let daemon = market.start().await;
    assert_late(&market, &daemon, &unsent, "transaction").await;

    endpoint.misbehave(&[Fault::RateLimit(0)]);
    let refused = || async { (endpoint.fault_count() > 0).then_some(()) };
    eventually("HTTP 429", TEST_TIMEOUT, refused).await.unwrap();
    let unseen = market.order("unseen", 1).await;
    let_pass(&market, &unseen).await;
    endpoint.misbehave(&[]);
    assert_late(&market, &daemon, &unseen, "decision").await;
}
