//! A provider breaks in many ways under one running lease. Each time the tenant stops paying, the provider stops
//! bidding, both are told the cause, and after the repair the lease goes on with its data.

mod machine;

use iono_bindings::IOrderBook;
use iono_primitives::{LeaseState, OrderId};
use iono_testkit::DockerFault;
use iono_time::unix_now;

use machine::{Breakage, Machine};

const PAUSE_AFTER_SECONDS: u64 = 5;

/// Each breakage, with words that name its cause.
const TABLE: [(Breakage, &str); 13] = [
    (Breakage::Engine(DockerFault::Down), "engine cannot be reached"),
    (Breakage::Engine(DockerFault::Hangs), "no answer within"),
    (Breakage::NewContainers(DockerFault::CannotStart), "OCI runtime create failed"),
    (Breakage::NewContainers(DockerFault::DiskFull), "no space left"),
    (Breakage::OtherEndpointRegistered, "registered: 127.0.0.1:1;"),
    (Breakage::OtherPinRegistered, "is not the registered"),
    (Breakage::VolumeDeleted, "data.img is gone"),
    (Breakage::DiskReadOnly, "Read-only file system"),
    (Breakage::DiskNotMounted, "/big-disk"),
    (Breakage::FolderMovedWithoutFiles, "/new-disk"),
    (Breakage::VolumeDamaged, "superblock"),
    (Breakage::FirewallBroken, "iptables is broken"),
    (Breakage::EngineMissingAtBoot, "missing.sock"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_broken_provider_neither_bills_nor_bids_and_says_why() {
    let mut machine = Machine::with_lease().await;
    let lease = machine.ordered.lease;
    machine.inside("echo precious > /data/file; sync").await;
    for (breakage, cause) in TABLE {
        let unbilled_before = machine.market.words(lease).await.unbilled;
        machine.break_by(breakage).await;
        let broken_at = unix_now();
        let market = &machine.market;

        market.until_not_ready(cause).await;
        market.until_status_says(&machine.client, lease, cause).await;
        let paused = market.until_state(lease, LeaseState::Paused).await;
        let billed_seconds = paused.stopped_at.saturating_sub(broken_at);
        assert!(billed_seconds <= PAUSE_AFTER_SECONDS, "{breakage:?} was billed for {billed_seconds} s");
        assert_no_bid(&machine, cause).await;
        assert_eq!(market.words(lease).await, paused, "{breakage:?} did not stay paused");

        let outage_seconds = market.devnet.anvil.now().await.unwrap() - paused.stopped_at;
        machine.repair(breakage).await;
        let market = &machine.market;
        market.until_served(&machine.ordered).await;
        market.until_ready().await;
        let given_back = market.until_state(lease, LeaseState::Active).await.unbilled - unbilled_before;
        assert!(u64::from(given_back) >= outage_seconds, "{breakage:?}: {given_back} of {outage_seconds} s");
        assert_eq!(machine.inside("cat /data/file").await, "precious", "{breakage:?}");
    }
    machine.market.until_bid(&machine.market.order("repaired", 1).await).await;
    machine.market.close_and_wait(lease).await;
}

/// A new order is declined for this cause, and `provider status` names it too.
async fn assert_no_bid(machine: &Machine, cause: &str) {
    let market = &machine.market;
    let order = OrderId::from(market.order("declined", 1).await.lease);
    market.until_owner_is_told(order.into(), cause).await;
    let order_book = market.devnet.book.order_book;
    assert_eq!(market.count::<IOrderBook::BidPlaced>(order_book, order).await, 0, "{cause}");
    // The repaired provider would bid on it. This fails once its bidding is over, which does as well.
    market.devnet.send(&market.key, order_book, IOrderBook::cancelCall { order: order.into() }).await.ok();
    market.until_says(cause, async || market.command(&["status"]).await.1["bidding"].to_string()).await;
}
