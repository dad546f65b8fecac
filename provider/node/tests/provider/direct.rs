//! Direct orders: the provider accepts them in one transaction, or bids if they do not pay for that.

use std::time::Duration;

use alloy::primitives::aliases::U80;
use alloy::primitives::{B256, U256};
use alloy::providers::ext::AnvilApi as _;
use iono_bindings::{ILeaseBook, IOrderBook, Spec, Terms, order_flags};
use iono_lease_api::SaltedManifest;
use iono_primitives::LeaseState;
use iono_provider_testkit::{PlacedOrder, hello, spec};
use iono_testkit::{Devnet, docker, eventually, http};

use crate::common::{Market, TEST_TIMEOUT};

const DIRECT: u8 = order_flags::PROVIDER | order_flags::ALLOW_LIST;

async fn order_directly(market: &Market, nonce: &str, terms: Terms) -> PlacedOrder {
    let manifest = SaltedManifest::new(B256::random(), hello(nonce, 1, docker::HELLO));
    let spec = Spec { providers: U256::from(market.me.0), ..spec(&manifest) };
    let order = market.devnet.place_order(&market.key, terms, spec).await.unwrap();
    PlacedOrder { lease: order.into(), manifest, nonce: nonce.to_owned() }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_direct_order_is_accepted_once_across_a_kill_and_a_cheaper_one_gets_a_bid() {
    let market = Market::open().await;
    let book = &market.devnet.book;
    let set_block_time = |seconds| market.devnet.anvil.provider().anvil_set_interval_mining(seconds);
    for point in ["provider.bid.before_send", "chain.after_send"] {
        let mut daemon = market.start_with_failpoint(point).await;
        // Slow blocks, so that the order is still open after the restart.
        set_block_time(6).await.unwrap();
        let accepted = order_directly(&market, point, market.terms(DIRECT)).await;
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start().await;
        // Nobody resolves the order.
        market.until_state(accepted.lease, LeaseState::Active).await;
        set_block_time(1).await.unwrap();
        market.serve(&accepted).await;
        assert_eq!(market.count::<IOrderBook::BidPlaced>(book.order_book, accepted.lease).await, 0);
        assert_eq!(market.count::<ILeaseBook::LeaseConfirmed>(book.lease_book, accepted.lease).await, 1);
        market.close_and_wait(accepted.lease).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }

    // A daemon reads the price of gas when it starts, and the tip depends on the last ten blocks. So the rate to
    // undercut has to come from this daemon, and not from an earlier one.
    let _daemon = market.start().await;
    let accepted = order_directly(&market, "priced", market.terms(DIRECT)).await;
    let accepted_rate = market.until_state(accepted.lease, LeaseState::Active).await.rate;
    // Nearly all of this price is gas, of which a bid needs four fifths.
    let terms = Terms { maxRate: U80::from(accepted_rate * 9 / 10), ..market.terms(DIRECT) };
    let auctioned = order_directly(&market, "auctioned", terms).await;
    market.activate(&auctioned).await;
    market.assert_once(auctioned.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_is_kept_if_it_arrives_before_the_block_of_its_lease_is_followed() {
    let mut market = Market::on(Devnet::start().await.unwrap(), None).await;
    // A first start waits for a transaction that announces the TLS key, and so needs to poll.
    market.start().await.terminate(TEST_TIMEOUT).await.unwrap();
    market.devnet.anvil.mine(1).await.unwrap();
    // The follower stays at this block, and block 0 is final by then, as on any real chain.
    market.set = vec!["chain.poll_ms=600000".to_owned(), "chain.finality_depth=4".to_owned()];
    let mut daemon = market.start().await;
    let ordered = order_directly(&market, "early", market.terms(DIRECT)).await;
    let placed_in = market.devnet.anvil.head().await.unwrap();
    let order = market.devnet.order_words(ordered.lease.into()).await.unwrap();
    let [word0, _] = order.packed();
    let accept = IOrderBook::acceptCall {
        order: ordered.lease.into(),
        word0,
        rate: U80::from(order.max_rate),
        fizz: 0,
    };
    // The daemon may take the same nonce, to announce its version.
    let send =
        async || market.devnet.send(&market.hot, market.devnet.book.order_book, accept.clone()).await.ok();
    eventually("the order to be accepted", TEST_TIMEOUT, send).await.unwrap();

    market.client().await.put_manifest(ordered.lease, &ordered.manifest).await.unwrap();
    // Meanwhile the reconciler reads the lease at the followed block, and does not find it.
    tokio::time::sleep(Duration::from_secs(5)).await;
    let followed = http::metric(&market.instance.metrics_url(), "iono_host_head_block").await.unwrap();
    assert!(followed < placed_in, "the follower has reached block {followed}");
    daemon.terminate(TEST_TIMEOUT).await.unwrap();

    market.set.clear();
    market.devnet.start_mining().await.unwrap();
    let _daemon = market.start().await;
    let kept = market.client().await.get_manifest(ordered.lease).await.unwrap();
    assert_eq!(kept.hash(), ordered.manifest.hash());
    market.until_served(&ordered).await;
    market.close_and_wait(ordered.lease).await;
}
