//! Holders and indexers that go away and come back.

use std::time::Duration;

use iono_e2e::storage::StorageNetwork;
use iono_time::DAY;
use nix::sys::signal::Signal;
use serde_json::Value;

use crate::storage::accounts::*;

async fn restart_indexer(storage: &mut StorageNetwork, audit_seconds: u64) {
    storage.indexer.set("indexer.audit_seconds", &audit_seconds.to_string()).unwrap();
    storage.indexer.start(None).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn holders_that_return_from_an_outage_agree_on_their_rent() {
    let mut storage = network(3, 3_600, &[]).await;
    create_vault(&storage, "50", &[]).await;
    // Three days cost two dollars at each holder, which is more than its credit.
    put(&storage, "file", 5 * MEGABYTE).await;
    until_paid(&storage).await;

    // Only the chain's clock jumps, so the second holder does not notice its outage, as with a cut link.
    storage.indexer.kill().await;
    storage.holders[1].daemon.as_ref().unwrap().signal(Signal::SIGSTOP).unwrap();
    storage.holders[2].kill().await;
    storage.network.anvil.advance(3 * DAY).await.unwrap();
    until_first_has(&storage, "owed").await;
    // One missed audit stands for all those of the three days.
    restart_indexer(&mut storage, 3 * DAY).await;
    until_first_has(&storage, "paid").await;

    storage.holders[1].daemon.as_ref().unwrap().signal(Signal::SIGCONT).unwrap();
    storage.holders[2].start(None).await.unwrap();
    until_each(&storage, "the second holder's count", |place, now| place != 1 || now.owed > 2.0).await;
    restart_indexer(&mut storage, 3).await;
    assert_paid_once(&storage).await;
    let all = accounts(&storage).await;
    assert!(all[1].paid > 2.0 && all[2].paid < TOLERANCE, "{all:?}");
    let log = storage.indexer.daemon.as_ref().unwrap().logs();
    assert!(!log.contains("asks for more than it has earned"), "{log}");
    put(&storage, "later", 100).await;
    storage.holders[0].kill().await;
    storage.holders[2].kill().await;
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_holder_that_falls_silent_after_a_removal_is_paid_only_for_what_it_shows() {
    let mut storage = network(3, 3, &[]).await;
    create_vault(&storage, "50", &[]).await;
    put(&storage, "kept", MEGABYTE).await;
    put(&storage, "removed", 4 * MEGABYTE).await;
    until_paid(&storage).await;
    // The removal comes between two audits.
    storage.indexer.kill().await;
    pass_days(&storage, 1).await;
    restart_indexer(&mut storage, DAY).await;
    until_each(&storage, "the first day's rent", |_, now| now.paid > 0.66).await;
    remove(&storage, "removed").await;

    // Two holders fall silent, and the last one deletes the removed data.
    storage.holders[1].kill().await;
    storage.holders[2].kill().await;
    let files = storage.holders[2].pieces().unwrap();
    std::fs::remove_file(files.iter().max_by_key(|file| file.metadata().unwrap().len()).unwrap()).unwrap();
    storage.network.anvil.advance(2 * DAY).await.unwrap();
    restart_indexer(&mut storage, 3).await;
    until_first_has(&storage, "paid").await;
    let are_silent = |vault: &Value| vault["holders"]["2"] == "silent" && vault["holders"]["3"] == "silent";
    storage.until_indexed("the silence", are_silent).await.unwrap();

    // With such long rounds, they bill their absence.
    for holder in &mut storage.holders[1..] {
        holder.set("storage.round_seconds", &(2 * DAY).to_string()).unwrap();
        holder.start(None).await.unwrap();
    }
    let all = until_each(&storage, "the rent of the absence", |_, now| now.paid > 0.9).await;
    // A megabyte costs 13.3 cents a day.
    assert!(all[1].paid > 2.0 && all[2].paid < 0.96, "{all:?}");
}

/// Waits for two dollars in a field of the first holder's account. A frozen holder may have its database locked.
async fn until_first_has(storage: &StorageNetwork, field: &str) {
    let has_it = async || {
        let status = storage.holders[0].json("status").await.ok()?;
        (crate::storage::amount(&status["vaults"][0][field]) > 2.0).then_some(())
    };
    until(storage, field, has_it).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_after_opening_its_channel_costs_the_indexer_no_fee() {
    // The fee is reserved before any holder is chosen, so the vault needs none.
    let mut storage = network(0, 3_600, &[]).await;
    storage.indexer.set("indexer.fee", "{ setup_cents = 100 }").unwrap();
    storage.indexer.start(Some("indexer.after_open")).await.unwrap();
    let init = ["storage", "init", "--deposit", "20", "--indexer", &storage.indexer.endpoint];
    storage.owner.expect_failure(&init).await.unwrap();
    storage.indexer.daemon.as_mut().unwrap().wait_killed(Duration::from_secs(120)).await.unwrap();

    storage.indexer.start(None).await.unwrap();
    let is_paid =
        async || (storage.owner.json(&["usage", "list"]).await.ok()?[0]["paid"] == "1").then_some(());
    until(&storage, "the fee for the setup", is_paid).await;
}
