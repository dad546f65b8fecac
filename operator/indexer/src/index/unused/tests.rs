use sqlx::any::AnyPoolOptions;

use super::*;

const PROVIDER: ProviderId = ProviderId(1);

#[tokio::test]
async fn retention_waits_for_a_commit_that_the_holder_was_not_offered() {
    sqlx::any::install_default_drivers();
    let database = AnyPoolOptions::new().max_connections(1).connect("sqlite::memory:").await.unwrap();
    sqlx::raw_sql(include_str!("../../schema.sql")).execute(&database).await.unwrap();
    let unused = UnusedCopies::new(B256::ZERO, database);
    for commit in [2, 3] {
        let piece = Piece { root: B256::repeat_byte(commit), size: 1 };
        unused.add(PROVIDER, &[UnusedCopy { piece, number: -i64::from(commit) }]).await.unwrap();
    }

    let now = Timestamp::from_secs(1_000);
    unused.begin_retention(PROVIDER, 2, now).await.unwrap();
    unused.forget_expired(now + RETENTION).await.unwrap();

    let first_kept = unused.first_freed(PROVIDER, B256::ZERO, 0).await.unwrap();
    assert_eq!(first_kept.map(|copy| copy.piece.root), Some(B256::repeat_byte(3)));
}
