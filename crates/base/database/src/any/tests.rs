use std::assert_matches;

use super::*;
use crate::sqlite::{Durability, Options};

const OPTIONS: Options = Options {
    durability: Durability::SyncEveryCommit,
    busy_timeout: Duration::from_secs(30),
    max_connections: 1,
};
const TABLE: VersionTable = VersionTable { name: "index_version", postgres_lock: 1 };
const VERSION_1: Schema = Schema {
    first_version: 1,
    create: &["CREATE TABLE vaults (id BIGINT)", "INSERT INTO vaults VALUES (7)"],
    migrations: &[],
};
const ADD_COLUMN: &str = "ALTER TABLE vaults ADD COLUMN used BIGINT NOT NULL DEFAULT 5";
const VERSION_2: Schema = Schema { migrations: &[ADD_COLUMN], ..VERSION_1 };

async fn numbers(pool: &AnyPool, query: &'static str) -> Vec<i64> {
    sqlx::query_scalar(query).fetch_all(pool).await.unwrap()
}

#[tokio::test]
async fn version_1_is_migrated_once_and_then_refused_by_the_old_program() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("an index?.db");
    let pool = connect_sqlite(&path, OPTIONS).await.unwrap();
    migrate(&pool, TABLE, VERSION_1).await.unwrap();
    assert!(path.exists());
    assert_eq!(numbers(&pool, "SELECT version FROM index_version").await, [1]);

    for _ in 0..2 {
        migrate(&pool, TABLE, VERSION_2).await.unwrap();
        assert_eq!(numbers(&pool, "SELECT version FROM index_version").await, [2]);
        assert_eq!(numbers(&pool, "SELECT used FROM vaults WHERE id = 7").await, [5]);
    }

    let error = migrate(&pool, TABLE, VERSION_1).await.unwrap_err();
    assert_matches!(error, OpenError::Newer { found: 2, supported: 1 });
}
