//! A provider that is restored from a backup bills no lease that it cannot run, and tells the tenants.

use std::fs;
use std::path::Path;

use alloy::primitives::B256;
use iono_bindings::ILeaseBook;
use iono_lease_api::PausedReason;
use iono_primitives::LeaseState;
use iono_provider_testkit::{PlacedOrder, Running};
use iono_testkit::eventually;
use iono_time::HOUR;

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

/// Stops the daemon and its containers, so that the folder can be copied or replaced.
async fn detach(market: &Market, mut daemon: Running) {
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.succeeds(&["detach"]).await;
}

/// Replaces the files and folders in `data` whose names begin with `prefix` with those of the backup.
fn replace_entries(backup: &Path, data: &Path, prefix: &str) {
    let entries = |folder: &Path| {
        let all = fs::read_dir(folder).unwrap().map(Result::unwrap);
        all.filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix)).collect::<Vec<_>>()
    };
    for entry in entries(data) {
        fs::remove_file(entry.path()).or_else(|_| fs::remove_dir_all(entry.path())).unwrap();
    }
    for entry in entries(backup) {
        copy(&entry.path(), &data.join(entry.file_name()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_without_the_note_of_detach_is_recognised_too() {
    for (restored, is_told) in [("", true), ("engine", true), ("provider.db", false)] {
        let market = Market::open().await;
        let [data, backup] = ["data", "backup"].map(|name| market.dir.join(name));
        let daemon = market.start().await;
        let ordered = market.lease_with_file().await;
        detach(&market, daemon).await;
        copy(&data, &backup);
        let is_note = |entry: &fs::DirEntry| entry.file_name().to_string_lossy().contains("detached");
        let note = fs::read_dir(backup.join("engine")).unwrap().map(Result::unwrap).find(is_note);
        fs::remove_file(note.unwrap().path()).unwrap();

        let daemon = market.start().await;
        market.read_file(&ordered).await;
        let later = market.active_lease("later").await.lease;
        market.close_and_wait(later).await;
        detach(&market, daemon).await;
        replace_entries(&backup, &data, restored);

        let _daemon = market.start().await;
        assert_eq!(market.read_file(&ordered).await, "precious");
        assert_eq!(market.restored_to(&ordered).await.is_some(), is_told, "`{restored}` was restored");
        market.close_and_wait(ordered.lease).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_whose_manifest_is_outdated_by_a_restore_is_not_billed_and_keeps_its_volume_at_its_end() {
    let market = Market::open().await;
    let [data, backup] = ["data", "backup"].map(|name| market.dir.join(name));
    let daemon = market.start().await;
    let ordered = market.lease_with_file().await;
    let lease = ordered.lease;
    detach(&market, daemon).await;
    copy(&data, &backup);

    let daemon = market.start().await;
    market.read_file(&ordered).await;
    let change = ILeaseBook::setManifestHashCall { lease: lease.into(), manifestHash: B256::repeat_byte(7) };
    market.devnet.send(&market.key, market.devnet.book.lease_book, change).await.unwrap();
    detach(&market, daemon).await;
    fs::remove_dir_all(&data).unwrap();
    copy(&backup, &data);
    let paused = market.words(lease).await;

    let _daemon = market.start().await;
    let client = market.client().await;
    let is_awaited = async || {
        client
            .status(lease)
            .await
            .ok()?
            .paused_reason
            .filter(|reason| *reason == PausedReason::AwaitingManifest)
    };
    eventually("the manifest to count as lost", TEST_TIMEOUT, is_awaited).await.unwrap();
    market.devnet.anvil.advance(2 * HOUR).await.unwrap();
    let closed = market.until_state(lease, LeaseState::Closed).await;
    assert!(closed.stopped_at <= paused.stopped_at, "it was billed again: {closed:?}");
    let kept = async || client.status(lease).await.ok().filter(|status| status.volumes_kept_until.is_some());
    let status = eventually("the volume to be kept", TEST_TIMEOUT, kept).await.unwrap();
    assert!(status.services.iter().any(|service| service.volumes_restored_to.is_some()), "{status:?}");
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
