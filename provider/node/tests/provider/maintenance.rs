//! Announced maintenance with an expected end.

use std::time::Duration;

use iono_bindings::ILeaseBook::{LeasePaused, LeaseRefunded};
use iono_testkit::eventually;

use crate::common::{Market, TEST_TIMEOUT};

/// How long the daemon is away. It is longer than the test's `pause_after`.
const REBOOT: Duration = Duration::from_secs(4);

#[tokio::test(flavor = "multi_thread")]
async fn announced_reboots_of_a_small_lease_cost_one_refund_after_its_end() {
    let mut market = Market::open().await;
    market.set.push("leases.pause_after=2s".to_owned());
    let mut daemon = market.start().await;
    let ordered = market.served_lease("reboots").await;
    market.succeeds(&["drain", "on", "--at", "1m", "--for", "10m"]).await;
    for _ in 0..2 {
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
        tokio::time::sleep(REBOOT).await;
        daemon = market.start().await;
        market.until_served(&ordered).await;
    }
    let client = market.client().await;
    let stated = async || client.provider().await.ok()?.hosting.notice();
    let notice = eventually("the notice", TEST_TIMEOUT, stated).await.unwrap();
    assert_eq!(notice.maintenance_until, notice.maintenance_at.map(|start| start + 600));

    market.close_and_wait(ordered.lease).await;
    let refunded = async || Some(market.words(ordered.lease).await.unbilled).filter(|seconds| *seconds > 0);
    let seconds = eventually("the refund", TEST_TIMEOUT, refunded).await.unwrap();
    assert!(u64::from(seconds) >= 2 * REBOOT.as_secs(), "{seconds} s");
    let lease_book = market.devnet.book.lease_book;
    assert_eq!(market.count::<LeasePaused>(lease_book, ordered.lease).await, 0);
    assert!(market.count::<LeaseRefunded>(lease_book, ordered.lease).await <= 1);
}
