//! A holder whose machine changes, and that leaves in the end. The steps share one network, since that is most of the cost.

use std::fs;
use std::time::Duration;

use iono_e2e::Network;
use iono_e2e::storage::StorageNetwork;
use iono_testkit::{free_port, http};
use iono_time::DAY;
use serde_json::Value;

use crate::storage::accounts::*;

/// The place of the holder that the test is about. Its provider has the id 1.
const LEAVER: usize = 0;
/// The place of the holder that takes no vault at first.
const REPLACEMENT: usize = 3;

async fn waits_for_its_disk(storage: &StorageNetwork) {
    let holder = &storage.holders[LEAVER];
    let disk = holder.unmount().await.unwrap();
    for command in ["check", "status", "drain on"] {
        let refusal = holder.json(command).await.unwrap_err().to_string();
        assert!(refusal.contains(&format!("{} lacks the data", holder.data().display())), "{refusal}");
    }
    until_health(storage, "unreachable").await;
    // This fails if anything was written to the mount point.
    fs::rename(disk, holder.data()).unwrap();
    until_health(storage, "healthy").await;
    assert_eq!(sql(holder, "SELECT is_live FROM pieces"), [1]);
}

async fn moves_to_another_folder_and_address(storage: &mut StorageNetwork) {
    let holder = &mut storage.holders[LEAVER];
    holder.kill().await;
    let moved = holder.data().with_extension("moved");
    super::copy(&holder.data(), &moved);
    fs::remove_dir_all(holder.data()).unwrap();
    holder.set("data_dir", &format!("'{}'", moved.display())).unwrap();
    // It listens where it did, so the later steps reach it.
    holder.set("storage.endpoint", &format!("'127.0.0.1:{}'", free_port().unwrap())).unwrap();
    holder.start(None).await.unwrap();
    http::until_check_fails(&holder.ready_url(), "endpoint", "names another key or address").await.unwrap();
}

async fn stays_and_is_paid_without_a_replacement(storage: &mut StorageNetwork) {
    storage.holders[LEAVER].json("drain on").await.unwrap();
    let indexer = storage.indexer.daemon.as_ref().unwrap();
    indexer.logged("a holder wants to leave", Duration::from_secs(120)).await.unwrap();
    let before = accounts(storage).await[LEAVER];
    storage.network.anvil.advance(DAY).await.unwrap();
    until_each(storage, "more rent", |place, now| place != LEAVER || now.paid > before.paid).await;
    until_stage(storage, "no_replacement").await;
    put(storage, "meanwhile", MEGABYTE).await;

    storage.providers[LEAVER].daemon().unwrap().kill().await.unwrap();
    let refusal = uninstall_refusal(storage).await;
    assert!(refusal.contains("storage-node drain on"), "{refusal}");
}

/// The text is empty if the provider was uninstalled.
async fn uninstall_refusal(storage: &StorageNetwork) -> String {
    let root = storage.network.dir().join("root");
    let outcome = storage.providers[LEAVER].json(&["uninstall", "--root", root.to_str().unwrap()]).await;
    outcome.err().map(|error| error.to_string()).unwrap_or_default()
}

async fn until_health(storage: &StorageNetwork, health: &str) {
    storage.until_indexed(health, |vault| vault["holders"]["1"] == health).await.unwrap();
}

async fn until_stage(storage: &StorageNetwork, stage: &str) {
    let has_stage = |progress: &Value| progress["vaults"][0]["stage"] == stage;
    let read = async || storage.holders[LEAVER].json("drain").await.ok().filter(has_stage);
    let progress = until(storage, stage, read).await;
    assert_eq!(progress["is_finished"], stage == "released", "{progress}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_holder_waits_for_its_disk_moves_and_leaves_after_its_pieces() {
    let mut storage =
        StorageNetwork::with_providers(Network::start().await.unwrap(), 4, 3_600).await.unwrap();
    assert_eq!(storage.holders[REPLACEMENT].json("drain on").await.unwrap()["is_finished"], true);
    let fund = storage.create_vault().await.unwrap()["fund"].as_str().unwrap().parse().unwrap();
    put(&storage, "file", MEGABYTE).await;

    waits_for_its_disk(&storage).await;
    moves_to_another_folder_and_address(&mut storage).await;
    stays_and_is_paid_without_a_replacement(&mut storage).await;

    storage.holders[REPLACEMENT].json("drain off").await.unwrap();
    until_stage(&storage, "released").await;
    assert_eq!(storage.holders[REPLACEMENT].pieces().unwrap().len(), 2);
    let channels = channels(&storage, fund).await;
    let own = channels.iter().find(|channel| channel.key.payee.to::<u64>() == 1).unwrap();
    assert!(!own.paid.is_zero(), "the last rent is redeemed: {own:?}");
    let log = storage.indexer.daemon.as_ref().unwrap().logs();
    assert!(!log.contains("an audit failed"), "{log}");
    let is_free = async || (!uninstall_refusal(&storage).await.contains("storage-node drain")).then_some(());
    until(&storage, "the holder's consent to uninstall", is_free).await;

    storage.holders[LEAVER].kill().await;
    put(&storage, "later", 100).await;
    assert_all_is_readable(&storage).await;
}
