//! A provider that is stopped while its bid is open.

use iono_bindings::{ILeaseBook, IOrderBook, IStakingManager};
use iono_primitives::money::format_decimal;
use iono_primitives::{CloseReason, LeaseState};
use iono_provider_testkit::{PlacedOrder, Running};
use iono_testkit::{Devnet, events};
use nix::sys::signal::Signal;

use crate::common::{Market, TEST_TIMEOUT};

/// Blocks are mined only for transactions, so orders stay open however slow the machine is.
const BID_BLOCKS: u8 = 50;

/// A daemon that has got SIGTERM, and the order for whose result it waits.
async fn stopping_with_open_bid() -> (Market, Running, PlacedOrder) {
    let devnet = Devnet::start().await.unwrap();
    devnet.set_bid_blocks(BID_BLOCKS).await.unwrap();
    let market = Market::on(devnet, None).await;
    let daemon = market.start().await;
    let ordered = market.order("open", 1).await;
    assert!(market.has_bid_within(&ordered, TEST_TIMEOUT).await);
    daemon.signal(Signal::SIGTERM).unwrap();
    daemon.logged(&format!("the result of order {}", ordered.lease), TEST_TIMEOUT).await.unwrap();
    (market, daemon, ordered)
}

async fn resolve(market: &Market, ordered: &PlacedOrder) {
    market.devnet.anvil.mine(u64::from(BID_BLOCKS) + 2).await.unwrap();
    market.resolve(ordered).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopping_provider_bids_no_more_and_confirms_what_it_wins() {
    let (market, mut daemon, ordered) = stopping_with_open_bid().await;
    assert_eq!(market.command(&["status"]).await.1["bidding"], "no: the daemon is stopping");
    let later = market.order("later", 1).await;

    resolve(&market, &ordered).await;
    assert!(daemon.wait(TEST_TIMEOUT).await.unwrap().success());
    market.until_state(ordered.lease, LeaseState::Active).await;
    assert_eq!(market.count::<IOrderBook::BidPlaced>(market.devnet.book.order_book, later.lease).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_signal_ends_it_and_the_next_start_names_the_penalty() {
    let (mut market, mut daemon, ordered) = stopping_with_open_bid().await;
    assert_eq!(daemon.terminate(TEST_TIMEOUT).await.unwrap().code(), Some(130));

    resolve(&market, &ordered).await;
    // Without blocks, this time would count as an outage of the chain, which excuses a provider.
    let deadline = market.words(ordered.lease).await.end;
    let anvil = &market.devnet.anvil;
    while anvil.now().await.unwrap() <= deadline {
        anvil.advance(1).await.unwrap();
    }
    let (book, expire) = (&market.devnet.book, ILeaseBook::expireCall { lease: ordered.lease.into() });
    market.devnet.send(&market.key, book.lease_book, expire).await.unwrap();
    assert_eq!(market.reason(ordered.lease).await, Some(CloseReason::NotConfirmed));
    let slashes = events::all::<IStakingManager::StakeSlashed>(anvil.provider(), book.staking_manager).await;
    let penalty = format_decimal(slashes.unwrap()[0].event.tokens, 18);

    // The chain's clock is ahead now.
    market.set.push("bidding.max_clock_skew=1d".to_owned());
    let daemon = market.start().await;
    let notice = format!("missed the confirmation, which cost the provider {penalty} SPON");
    daemon.logged(&notice, TEST_TIMEOUT).await.unwrap();
    market.until_owner_is_told(ordered.lease, &notice).await;
}
