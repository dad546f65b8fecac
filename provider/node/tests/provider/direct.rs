//! Direct orders: the provider accepts them in one transaction, or bids if they do not pay for that.

use alloy::primitives::aliases::U80;
use alloy::primitives::{B256, U256};
use alloy::providers::ext::AnvilApi as _;
use iono_bindings::{ILeaseBook, IOrderBook, Spec, Terms, order_flags};
use iono_lease_api::SaltedManifest;
use iono_primitives::LeaseState;
use iono_provider_testkit::{PlacedOrder, hello, spec};
use iono_testkit::docker;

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
    let mut accepted_rate = 0;
    for point in ["provider.bid.before_send", "chain.after_send"] {
        let mut daemon = market.start_with_failpoint(point).await;
        // Slow blocks, so that the order is still open after the restart.
        set_block_time(6).await.unwrap();
        let accepted = order_directly(&market, point, market.terms(DIRECT)).await;
        daemon.wait_killed(TEST_TIMEOUT).await.unwrap();
        let mut daemon = market.start().await;
        // Nobody resolves the order.
        accepted_rate = market.until_state(accepted.lease, LeaseState::Active).await.rate;
        set_block_time(1).await.unwrap();
        market.serve(&accepted).await;
        assert_eq!(market.count::<IOrderBook::BidPlaced>(book.order_book, accepted.lease).await, 0);
        assert_eq!(market.count::<ILeaseBook::LeaseConfirmed>(book.lease_book, accepted.lease).await, 1);
        market.close_and_wait(accepted.lease).await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
    }

    let _daemon = market.start().await;
    // Nearly all of this price is gas, of which a bid needs four fifths.
    let terms = Terms { maxRate: U80::from(accepted_rate * 9 / 10), ..market.terms(DIRECT) };
    let auctioned = order_directly(&market, "auctioned", terms).await;
    market.activate(&auctioned).await;
    market.assert_once(auctioned.lease).await;
}
