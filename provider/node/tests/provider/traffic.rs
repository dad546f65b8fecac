//! Limits on the traffic of leases, and the record of their connections.

use iono_provider_testkit::traffic::{sh, until_told};
use iono_testkit::eventually;
use iono_testkit::lab::Outside;

use crate::common::{Market, TEST_TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_has_its_stated_limits_and_is_named_after_its_end() {
    let outside = Outside::start().unwrap();
    let market = Market::open().await;
    market.instance.configure(Outside::SETTINGS).unwrap();
    let mut daemon = market.start().await;
    let other = market.served_lease("other").await.lease;
    let lease = market.served_lease("limited").await.lease;
    let client = market.client().await;
    let hosting = client.provider().await.unwrap().hosting;
    assert!(hosting.has("closed-ports=25,465") && hosting.has("bandwidth-mbit=8"), "{hosting:?}");

    let container = market.containers(lease).await.remove(0);
    let visit = outside.check_limits(&async |line| sh(&container, line).await).await.unwrap();
    until_told(&client, lease, &["closes the ports 25,465", "may open 2 a second", "has 8 Mbit/s"]).await;

    market.close_and_wait(lease).await;
    market.close_and_wait(other).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.assert_named_after_restart(&market.instance, lease, visit).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_limits_hold_for_new_leases_only() {
    let outside = Outside::start().unwrap();
    let market = Market::open().await;
    market.instance.configure("traffic.closed_ports = []").unwrap();
    let mut daemon = market.start().await;
    let old = market.served_lease("old").await.lease;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.instance.configure("traffic = { closed_ports = [25], monthly = '2Mi' }").unwrap();
    let _daemon = market.start().await;
    let new = market.served_lease("new").await;

    let containers = [market.containers(old).await.remove(0), market.containers(new.lease).await.remove(0)];
    let in_old = async |line| sh(&containers[0], line).await;
    let in_new = async |line| sh(&containers[1], line).await;
    let is_open = || async { outside.takes_mail(&in_old).await.then_some(()) };
    eventually("mail from the old lease", TEST_TIMEOUT, is_open).await.unwrap();
    assert!(!outside.takes_mail(&in_new).await);

    // Beyond its monthly traffic a lease is slow, and still answers.
    in_old(outside.download(3)).await;
    in_new(outside.download(3)).await;
    until_told(&market.client().await, new.lease, &["the monthly traffic of 2 MiB is used up"]).await;
    let within_ten_seconds = format!("timeout 10 sh -c '{} && echo done'", outside.download(1));
    let is_slow = || async { (!in_new(within_ten_seconds.clone()).await.contains("done")).then_some(()) };
    eventually("a slow download", TEST_TIMEOUT, is_slow).await.unwrap();
    assert!(in_old(within_ten_seconds.clone()).await.contains("done"));
    market.until_served(&new).await;
    market.close_and_wait(old).await;
    market.close_and_wait(new.lease).await;
}
