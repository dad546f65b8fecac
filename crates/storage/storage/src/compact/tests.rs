use std::sync::atomic::{AtomicU32, Ordering};

use alloy_primitives::{Address, B256};
use iono_client::PrivateKeySigner;
use iono_vault::{Object, VaultKeys};

use super::*;
use crate::commit::prepare::prepare;
use crate::index::Index;
use crate::limit::billed_bytes;

/// An index of so many commits, each with an object in a full slice.
async fn filled_index(folder: &std::path::Path, commits: u32) -> Index {
    let keys = VaultKeys::derive(&PrivateKeySigner::random(), (1, Address::ZERO), B256::ZERO, B256::ZERO);
    let index = Index::open(folder, Arc::new(keys)).await.unwrap();
    let fill = "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?)
                INSERT INTO commits SELECT n, RANDOMBLOB(32) FROM numbers;
                INSERT INTO replayed SELECT number, 0 FROM commits;
                INSERT INTO slices SELECT hash, 1 << 20, 1 << 20, 0, x'' FROM commits;
                INSERT INTO objects SELECT NULL, CAST('bucket/' || number AS BLOB), 1, 0, hash, x'', x'' FROM commits";
    sqlx::query(fill).bind(commits).execute(&index.pool).await.unwrap();
    index
}

/// Counts the instructions that SQLite runs from now on. Unlike time, they do not depend on the machine's load.
async fn count_instructions(index: &Index) -> Arc<AtomicU32> {
    let instructions = Arc::new(AtomicU32::new(0));
    let mut connections = Vec::new();
    for _ in 0..index.pool.options().get_max_connections() {
        let mut connection = index.pool.acquire().await.unwrap();
        let instructions = Arc::clone(&instructions);
        connection.lock_handle().await.unwrap().set_progress_handler(1, move || {
            instructions.fetch_add(1, Ordering::Relaxed);
            true
        });
        connections.push(connection);
    }
    instructions
}

#[tokio::test]
async fn a_put_and_its_upkeep_read_no_whole_table() {
    const ROWS: u32 = 10_000;
    let folder = tempfile::tempdir().unwrap();
    let index = filled_index(folder.path(), ROWS).await;
    let instructions = count_instructions(&index).await;

    let mut write = Write::default();
    write.change(Change::Put("bucket/new".parse().unwrap(), Object::empty(0)));
    let prepared = prepare(&index, &[write]).await.unwrap();
    index.apply_draft(prepared.draft).await.unwrap();
    assert!(candidates::next_short_step(&index).await.unwrap().is_none());
    assert!(!snapshot::is_due(&index).await.unwrap());
    assert_eq!(billed_bytes(&index.pool, 0).await.unwrap(), u64::from(ROWS) << 20);
    assert_eq!(index.totals().await.unwrap().objects, u64::from(ROWS) + 1);
    assert_eq!(index.live_slices().await.unwrap(), u64::from(ROWS));

    let instructions = instructions.load(Ordering::Relaxed);
    assert!((1..ROWS).contains(&instructions), "{instructions} instructions for tables of {ROWS} rows");
}
