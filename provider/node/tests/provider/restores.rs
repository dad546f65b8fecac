//! A provider that is restored from a backup bills no lease that it cannot run.

use std::fs;

use iono_lease_api::PausedReason;
use iono_primitives::LeaseState;
use iono_provider_testkit::PlacedOrder;
use iono_testkit::eventually;

use crate::common::{Market, TEST_TIMEOUT};
use crate::own_files::copy;

/// Makes a backup with one lease and serves a second one. Returns both once the backup is back in its place.
async fn restore_backup_without_second_lease(market: &Market) -> [PlacedOrder; 2] {
    let [data, backup] = ["data", "backup"].map(|name| market.dir.join(name));
    let mut daemon = market.start().await;
    let older = market.served_lease("older").await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.succeeds(&["detach"]).await;
    copy(&data, &backup);

    let mut daemon = market.start().await;
    let newer = market.lease_with_file().await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.succeeds(&["detach"]).await;
    fs::remove_dir_all(&data).unwrap();
    copy(&backup, &data);
    [older, newer]
}

/// The daemon resumes its leases in the same passes, so the older one shows that it has decided about the newer.
async fn assert_waits_unbilled(market: &Market, [older, newer]: &[PlacedOrder; 2]) {
    market.until_served(older).await;
    market.until_state(older.lease, LeaseState::Active).await;
    let client = market.client().await;
    let reason = async || client.status(newer.lease).await.ok()?.paused_reason;
    assert_eq!(eventually("a reason", TEST_TIMEOUT, reason).await.unwrap(), PausedReason::AwaitingManifest);
    assert_eq!(market.restored_to(older).await, None, "it has no volume");
    market.close_and_wait(older.lease).await;
    let words = market.words(newer.lease).await;
    assert_eq!((words.lease_state(), words.unbilled), (Some(LeaseState::Paused), 0), "it was resumed");

    market.serve(newer).await;
    market.until_state(newer.lease, LeaseState::Active).await;
    market.close_and_wait(newer.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_that_the_backup_lacks_stays_paused_on_an_empty_machine() {
    let market = Market::open().await;
    let leases = restore_backup_without_second_lease(&market).await;
    market.wipe_engine().await;
    let _daemon = market.start().await;
    assert_waits_unbilled(&market, &leases).await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_that_the_backup_lacks_stays_paused_after_its_loss_is_accepted() {
        let market = Market::open().await;
        let leases = restore_backup_without_second_lease(&market).await;
        let mut daemon = market.launch();
        market.until_not_ready("accept-loss").await;
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
        market.succeeds(&["accept-loss"]).await;
        let _daemon = market.start().await;
        assert_waits_unbilled(&market, &leases).await;
    }
}
