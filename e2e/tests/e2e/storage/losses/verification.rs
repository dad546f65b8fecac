//! What the owner finds out from the holders when its indexer is dishonest. The test stops the real indexer, and puts
//! the holders into the state in which a dishonest one would leave them.

use iono_e2e::Network;
use iono_e2e::storage::StorageNetwork;
use iono_time::HOUR;
use serde_json::Value;

use crate::storage::accounts::*;

const ADD_EXTRA_COPIES: &str = "INSERT OR IGNORE INTO pieces (vault, root, size, is_committed, is_freed)
    SELECT vault, root, size, 1, 0 FROM named_pieces WHERE size < 5000";
/// The vault's own pieces are then spread over several pages of the list.
const LENGTHEN_LIST: &str = "INSERT INTO pieces (vault, root, size, is_committed, is_freed)
    WITH RECURSIVE numbers (number) AS (SELECT 1 UNION ALL SELECT number + 1 FROM numbers LIMIT 7000)
    SELECT vault, RANDOMBLOB(32), 1, 1, 0 FROM vaults, numbers";

/// Runs the check, which has to fail.
async fn checked_problem(storage: &StorageNetwork) -> String {
    let output = storage.owner.output(&["--json", "storage", "status", "--check"]).await.unwrap();
    assert_eq!(output.status.code(), Some(8), "{output:?}");
    let status: Value = serde_json::from_slice(&output.stdout).unwrap();
    status["problem"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_notices_a_deletion_behind_extra_copies() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 4, HOUR).await.unwrap();
    storage.create_vault().await.unwrap();
    put(&storage, "large", 10_000).await;
    for name in ["one", "two", "three"] {
        put(&storage, name, 100).await;
    }
    until(&storage, "a passed check", async || storage.storage(&["status", "--check"]).await.ok()).await;
    for holder in &storage.holders {
        let has_journal = async || (sql(holder, "SELECT 1 FROM named_pieces").len() == 4).then_some(());
        until(&storage, "the journal", has_journal).await;
    }
    storage.indexer.kill().await;
    for holder in &storage.holders {
        sql(holder, ADD_EXTRA_COPIES);
        sql(holder, LENGTHEN_LIST);
    }
    let problem = checked_problem(&storage).await;
    assert!(!problem.contains("of 4 slices"), "{problem}");

    // The four slices still have twelve copies.
    for holder in &storage.holders {
        sql(holder, "UPDATE pieces SET is_released = 1 WHERE size > 5000");
    }
    let problem = checked_problem(&storage).await;
    assert!(problem.contains("1 of 4 slices lack copies"), "{problem}");

    // Holders that say nothing cover for nothing, but are not said to have lost anything.
    for holder in &storage.holders {
        sql(holder, "UPDATE pieces SET is_released = 0");
    }
    storage.holders[0].kill().await;
    storage.holders[1].kill().await;
    let problem = checked_problem(&storage).await;
    assert!(problem.contains("4 of 4 slices have copies that no holder confirms"), "{problem}");
    assert!(problem.contains("provider 2 gives no list"), "{problem}");
}
