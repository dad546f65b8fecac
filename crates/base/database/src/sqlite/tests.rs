use std::assert_matches;

use super::*;

const OPTIONS: Options = Options {
    durability: Durability::SyncEveryCommit,
    busy_timeout: Duration::from_secs(30),
    max_connections: 2,
};
const VERSION_1: Schema = Schema {
    first_version: 1,
    create: &["CREATE TABLE passes (id BIGINT); INSERT INTO passes VALUES (7)"],
    migrations: &[],
};
const ADD_COLUMN: &str = "ALTER TABLE passes ADD COLUMN used BIGINT NOT NULL DEFAULT 5";
const VERSION_2: Schema = Schema { migrations: &[ADD_COLUMN], ..VERSION_1 };

async fn number(pool: &SqlitePool, query: &'static str) -> i64 {
    sqlx::query_scalar(query).fetch_one(pool).await.unwrap()
}

#[tokio::test]
async fn version_1_is_migrated_once_and_then_refused_by_the_old_program() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("passes.db");
    let old = open(&path, OPTIONS, VERSION_1).await.unwrap();
    assert_eq!(number(&old, "PRAGMA user_version").await, 1);
    old.close().await;

    for _ in 0..2 {
        let new = open(&path, OPTIONS, VERSION_2).await.unwrap();
        assert_eq!(number(&new, "PRAGMA user_version").await, 2);
        assert_eq!(number(&new, "SELECT used FROM passes WHERE id = 7").await, 5);
        new.close().await;
    }

    let error = open(&path, OPTIONS, VERSION_1).await.unwrap_err();
    assert_matches!(error, OpenError::Newer { found: 2, supported: 1 });
}

#[tokio::test]
async fn a_failed_migration_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("passes.db");
    open(&path, OPTIONS, VERSION_1).await.unwrap().close().await;
    let broken = Schema { migrations: &["DELETE FROM passes", "no SQL"], ..VERSION_1 };
    assert_matches!(open(&path, OPTIONS, broken).await, Err(OpenError::Database(_)));

    let pool = open(&path, OPTIONS, VERSION_1).await.unwrap();
    assert_eq!(number(&pool, "SELECT count(*) FROM passes").await, 1);
}

#[tokio::test]
async fn the_options_reach_the_connection() {
    let folder = tempfile::tempdir().unwrap();
    // SQLite numbers NORMAL as 1 and FULL as 2.
    for (durability, synchronous) in [(Durability::SyncAtCheckpoints, 1), (Durability::SyncEveryCommit, 2)] {
        let options = Options { durability, ..OPTIONS };
        let pool = open(&folder.path().join("passes.db"), options, VERSION_1).await.unwrap();
        assert_eq!(number(&pool, "PRAGMA synchronous").await, synchronous);
        assert_eq!(number(&pool, "PRAGMA busy_timeout").await, 30_000);
        pool.close().await;
    }
}

#[tokio::test]
async fn damage_is_found_and_its_file_is_named() {
    const PAGE_BYTES: usize = 4_096;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("passes.db");
    verify(&path).await.unwrap();
    assert!(!path.exists());
    let pool = open(&path, OPTIONS, VERSION_1).await.unwrap();
    sqlx::query("PRAGMA wal_checkpoint(TRUNCATE)").execute(&pool).await.unwrap();
    pool.close().await;
    verify(&path).await.unwrap();

    for intact_bytes in [PAGE_BYTES, 0] {
        let mut content = std::fs::read(&path).unwrap();
        content[intact_bytes..].fill(0xff);
        std::fs::write(&path, content).unwrap();
        let error = verify(&path).await.unwrap_err();
        assert_matches!(error, FileError::Damaged { .. });
    }
    let error = crate::connect(&format!("sqlite:{}", path.display()), "exit").await.err().unwrap();
    assert!(error.to_string().starts_with(&format!("{} is damaged", path.display())), "{error}");
}

#[tokio::test]
async fn an_open_database_is_not_created_anew_when_its_disk_is_gone() {
    let root = tempfile::tempdir().unwrap();
    let folder = root.path().join("data");
    std::fs::create_dir(&folder).unwrap();
    let pool = open(&folder.join("passes.db"), OPTIONS, VERSION_1).await.unwrap();
    std::fs::rename(&folder, root.path().join("unmounted")).unwrap();
    std::fs::create_dir(&folder).unwrap();
    assert!(SqliteConnection::connect_with(&pool.connect_options()).await.is_err());
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 0);
}
