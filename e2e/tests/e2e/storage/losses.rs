//! Vaults whose indexer has an older database or none, and whose holders go back in time, are full or return.

mod absences;
mod first_start;
mod holders;
mod journal;
mod machine;
mod verification;

use std::path::{Path, PathBuf};

use iono_e2e::ServiceDaemon;
use iono_e2e::storage::{FREES_AT_ONCE, StorageNetwork};

use crate::storage::accounts::*;
use crate::storage::write;

fn copy(from: &Path, to: &Path) {
    assert!(std::process::Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

fn backup_of(daemon: &ServiceDaemon) -> PathBuf {
    daemon.data().with_extension("backup")
}

async fn back_up(daemon: &mut ServiceDaemon) {
    daemon.kill().await;
    copy(&daemon.data(), &backup_of(daemon));
    daemon.start(None).await.unwrap();
}

/// It stays stopped.
async fn restore(daemon: &mut ServiceDaemon) {
    daemon.kill().await;
    std::fs::remove_dir_all(daemon.data()).unwrap();
    copy(&backup_of(daemon), &daemon.data());
}

async fn lose_database(storage: &mut StorageNetwork) {
    storage.indexer.lose_data().await.unwrap();
    storage.indexer.start(None).await.unwrap();
}

/// Since `before`, each holder has been paid what it has counted.
async fn assert_paid_once_since(storage: &StorageNetwork, before: &[Account]) {
    let more =
        |place: usize, now: &Account| (now.paid - before[place].paid) - (now.owed - before[place].owed);
    until_each(storage, "the payment", |place, now| more(place, now) > -TOLERANCE).await;
    let all = until_paid(storage).await;
    assert!(all.iter().enumerate().all(|(place, now)| more(place, now) < TOLERANCE), "{before:?}\n{all:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_database_pays_neither_traffic_nor_a_part_of_the_rent_twice() {
    let mut storage = network(3, 3_600, &[("storage.traffic_price", PRICE)]).await;
    let fund = create_vault(&storage, "12", &["--max-traffic-price", PRICE]).await.to_string();
    put(&storage, "file", MEGABYTE).await;
    until_paid(&storage).await;
    assert_all_is_readable(&storage).await;
    let is_paid = async || {
        (accounts(&storage).await.iter().map(|account| account.paid).sum::<f64>() > 4.39).then_some(())
    };
    storage.owner.json(&["usage", "top-up", &fund, "5"]).await.unwrap();
    until(&storage, "the pay for traffic", is_paid).await;
    let before = until_paid(&storage).await;
    lose_database(&mut storage).await;
    storage.storage(&["recover"]).await.unwrap();
    assert_paid_once_since(&storage, &before).await;

    // The money pays a part of two months.
    pass_days(&storage, 60).await;
    until_each(&storage, "a part of the rent", |place, now| now.paid > before[place].paid + 0.5).await;
    lose_database(&mut storage).await;
    storage.owner.json(&["usage", "top-up", &fund, "60"]).await.unwrap();
    storage.storage(&["recover"]).await.unwrap();
    // Two months' rent is more than the default limit of one day.
    pass_days(&storage, 1).await;
    let all = until_paid(&storage).await;
    // Each has at most a tenth of the traffic on top of its own count.
    assert!(all.iter().all(|account| account.paid < account.owed + 0.21), "{all:?}");
    put(&storage, "later", 100).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_database_pays_no_rent_for_slices_that_were_freed_long_ago() {
    let mut storage = network(3, 3_600, &[]).await;
    create_vault(&storage, "100", FREES_AT_ONCE).await;
    put(&storage, "kept", MEGABYTE).await;
    put(&storage, "freed", 2 * MEGABYTE).await;
    remove(&storage, "freed").await;
    until_paid(&storage).await;
    pass_days(&storage, 8).await;
    until_each(&storage, "the expiry", |_, now| now.bytes < 2 * MEGABYTE as u64).await;
    until_each_has_files(&storage, 1).await;
    let before = until_paid(&storage).await;

    // Two holders bill the freed slice. One of them also fails the first audit.
    lose_database(&mut storage).await;
    for holder in &storage.holders[..2] {
        sql(holder, "UPDATE vaults SET piece_bytes = piece_bytes + 2000000");
    }
    std::fs::remove_file(&storage.holders[1].pieces().unwrap()[0]).unwrap();
    pass_days(&storage, 2).await;
    storage.storage(&["recover"]).await.unwrap();
    let all = until_each(&storage, "the rent", |place, now| now.paid > before[place].paid + 0.2).await;
    // Two days of a megabyte.
    assert!(
        all.iter().zip(&before).all(|(now, before)| now.paid < before.paid + 0.28),
        "{before:?}\n{all:?}"
    );
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_client_notices_a_rollback_by_the_indexer_and_all_holders() {
    let mut storage = network(3, 3_600, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put(&storage, "first", 1_000).await;
    for daemon in storage.holders.iter_mut().chain([&mut storage.indexer]) {
        back_up(daemon).await;
    }
    let other = iono_e2e::Iono::new(storage.network.dir().join("other")).unwrap();
    copy(storage.owner.home(), other.home());
    let lost = write(storage.network.dir(), "lost", 1_000);
    storage.storage(&["put", &lost, BUCKET]).await.unwrap();
    for daemon in storage.holders.iter_mut().chain([&mut storage.indexer]) {
        restore(daemon).await;
    }
    for daemon in storage.holders.iter_mut().chain([&mut storage.indexer]) {
        daemon.start(None).await.unwrap();
    }
    let assert_refused = async |command: &[&str]| {
        let (_, message) = storage.owner.expect_failure(&[&["storage"], command].concat()).await.unwrap();
        assert!(message.contains("iono storage recover --force"), "{command:?}: {message}");
    };
    assert_refused(&["ls", BUCKET]).await;
    assert_refused(&["put", &lost, BUCKET]).await;

    // A machine that has not seen the commit makes the journal longer than it was.
    for name in ["second", "third"] {
        let file = write(&storage.network.dir().join("files"), name, 1_000);
        other.json(&["storage", "put", &file, BUCKET]).await.unwrap();
    }
    for command in [&["ls", BUCKET][..], &["recover"], &["ls", BUCKET], &["recover"]] {
        assert_refused(command).await;
    }
    storage.storage(&["recover", "--force"]).await.unwrap();
    put(&storage, "fourth", 1_000).await;
    assert_all_is_readable(&storage).await;
    assert_eq!(storage.storage(&["status"]).await.unwrap()["objects"], 4);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn an_older_database_loses_no_write_and_pays_nothing_twice() {
        let mut storage = network(3, 3_600, &[]).await;
        create_vault(&storage, "100", FREES_AT_ONCE).await;
        put(&storage, "first", MEGABYTE).await;
        until_paid(&storage).await;
        back_up(&mut storage.indexer).await;

        // The vault has grown since the backup.
        pass_days(&storage, 10).await;
        until_paid(&storage).await;
        put(&storage, "second", 2 * MEGABYTE).await;
        let before = until_paid(&storage).await;
        restore(&mut storage.indexer).await;
        storage.indexer.start(None).await.unwrap();
        put(&storage, "third", MEGABYTE).await;
        assert_paid_once_since(&storage, &before).await;

        // It has grown, and shrunk again.
        pass_days(&storage, 10).await;
        until_paid(&storage).await;
        remove(&storage, "first").await;
        remove(&storage, "second").await;
        until_paid(&storage).await;
        pass_days(&storage, 8).await;
        until_each(&storage, "the expiry", |_, now| now.bytes < 2 * MEGABYTE as u64).await;
        let before = until_paid(&storage).await;
        restore(&mut storage.indexer).await;
        pass_days(&storage, 2).await;
        storage.indexer.start(None).await.unwrap();
        assert_paid_once_since(&storage, &before).await;

        put(&storage, "fourth", 100).await;
        std::fs::remove_dir_all(storage.owner.home().join("storage")).unwrap();
        assert_all_is_readable(&storage).await;
        let status = storage.storage(&["status"]).await.unwrap();
        assert!(status["objects"] == 2 && status["min_replicas"] == 3, "{status}");
    }
}
