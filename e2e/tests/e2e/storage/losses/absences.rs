//! A holder that crashes, has a bad sector and then lies, in a vault that has nobody to replace it. The steps share one
//! network, since that is most of the cost.

use std::os::unix::fs::FileExt as _;

use iono_e2e::storage::StorageNetwork;
use iono_time::HOUR;
use serde_json::Value;

use crate::storage::accounts::*;

/// Three failed audits would be too many.
async fn misses_audits_without_a_penalty(storage: &mut StorageNetwork, place: usize) {
    for _ in 0..3 {
        storage.holders[place].kill().await;
        until_complete_with(storage, place, "unreachable").await;
        until_next_audit_round(storage).await;
        storage.holders[place].start(None).await.unwrap();
        until_complete_with(storage, place, "healthy").await;
    }
    let log = storage.indexer.daemon.as_ref().unwrap().logs();
    assert!(!log.contains("an audit failed"), "{log}");
}

/// No audit can find it, since the indexer is stopped meanwhile.
async fn finds_a_bad_sector_by_itself(storage: &mut StorageNetwork, place: usize) {
    storage.indexer.kill().await;
    let holder = &mut storage.holders[place];
    let piece = std::fs::File::options().write(true).open(&holder.pieces().unwrap()[0]).unwrap();
    piece.write_all_at(&[0; 64], 900_000).unwrap();
    holder.set("storage.scrub_seconds", "2").unwrap();
    holder.start(None).await.unwrap();
    let is_marked = async || sql(&storage.holders[place], "SELECT 1 FROM pieces WHERE is_damaged").pop();
    until(storage, "the scrub", is_marked).await;

    storage.indexer.start(None).await.unwrap();
    let is_repaired = async || {
        let intact =
            storage.holders.iter().flat_map(|holder| sql(holder, "SELECT 1 FROM pieces WHERE is_live"));
        (intact.count() == 3).then_some(())
    };
    until(storage, "the repair", is_repaired).await;
    let log = storage.indexer.daemon.as_ref().unwrap().logs();
    assert!(log.contains("an audit failed"), "a restart of the indexer forgives no loss: {log}");
}

/// Waits until the holder has this health, and the vault all its copies.
async fn until_complete_with(storage: &StorageNetwork, place: usize, health: &str) {
    let provider = (place + 1).to_string();
    let is_it = |vault: &Value| vault["holders"][&provider] == health && vault["min_replicas"] == 3;
    storage.until_indexed(health, is_it).await.unwrap();
}

/// Each audit round pays rent.
async fn until_next_audit_round(storage: &StorageNetwork) {
    let paid = async || accounts(storage).await.iter().map(|account| account.paid).sum::<f64>();
    let before = paid().await;
    until(storage, "more rent", async || (paid().await > before).then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_living_holder_is_not_expelled_without_a_replacement() {
    let mut storage = network(4, HOUR, &[]).await;
    let fund = create_vault(&storage, "50", &[]).await;
    put(&storage, "file", MEGABYTE).await;
    let place = storage.holders.iter().position(|holder| !holder.pieces().unwrap().is_empty()).unwrap();

    misses_audits_without_a_penalty(&mut storage, place).await;
    finds_a_bad_sector_by_itself(&mut storage, place).await;

    // The three others could keep all copies, but the vault would have no spare holder for two months.
    sql(&storage.holders[place], "UPDATE vaults SET sent = sent + 1000000000000");
    until_complete_with(&storage, place, "failed").await;
    until_next_audit_round(&storage).await;
    until_next_audit_round(&storage).await;
    let channels = channels(&storage, fund).await;
    assert!(channels.iter().all(|channel| channel.closesAt.is_zero()), "{channels:?}");
    assert_all_is_readable(&storage).await;
}
