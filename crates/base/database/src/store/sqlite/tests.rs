use std::assert_matches;

use super::*;

#[tokio::test]
async fn on_a_full_disk_nothing_is_written_and_the_error_says_so() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("full.db");
    let store = SqliteStore::open(path.to_str().unwrap()).await.unwrap();
    store.change(&[Change::put("n", "before", &1).unwrap()]).await.unwrap();
    // The database may not grow: the next page is refused with SQLITE_FULL, as on a full disk.
    let pages: i64 = sqlx::query_scalar("PRAGMA page_count").fetch_one(&store.pool).await.unwrap();
    let options = SqliteConnectOptions::new().filename(&path).pragma("max_page_count", pages.to_string());
    let pool = UNSYNCED.pool().connect_with(options).await.unwrap();
    let small = SqliteStore { unsynced: pool.clone(), pool, lock: None, claim: Mutex::default() };

    let big = "x".repeat(100_000);
    let changes = [Change::put("n", "small", &2).unwrap(), Change::put("n", "big", &big).unwrap()];
    let error = small.change(&changes).await.unwrap_err();
    assert_matches!(error, StoreError::DiskFull(_));
    assert!(error.to_string().contains("disk is full"), "{error}");

    // A change that needs no space can still be written, over the same connections.
    small.change(&[Change::put("n", "before", &3).unwrap()]).await.unwrap();
    let keys: Vec<_> = store.documents("n").await.unwrap().into_iter().map(|d| d.key).collect();
    assert_eq!(keys, ["before"]);
    // With free space the same store works again.
    store.change(&changes).await.unwrap();
}

#[tokio::test]
async fn a_newer_schema_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("newer.db");
    let store = SqliteStore::open(path.to_str().unwrap()).await.unwrap();
    sqlx::query(
        "INSERT INTO _sqlx_migrations (version, description, success, checksum, execution_time) \
         VALUES (9999, 'from the future', TRUE, x'00', 0)",
    )
    .execute(&store.pool)
    .await
    .unwrap();
    let error = SqliteStore::open(path.to_str().unwrap()).await.err().unwrap();
    assert_matches!(error, StoreError::NewerSchema(9999));
    assert!(error.to_string().contains("newer than this program"), "{error}");
}
