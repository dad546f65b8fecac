use std::time::Duration;

use iono_storage_rules::holders::AuditResult;
use iono_storage_rules::holders::questions::{OpenAudit, Questions};
use iono_time::Timestamp;
use iono_vault::SigningKey;

use super::*;
use crate::database::fixtures::{add_piece, in_memory, root};

async fn load(database: &AnyPool) -> Members {
    let dialer = Dialer::new(&SigningKey::random(), false).unwrap();
    Members::load(B256::ZERO, database.clone(), dialer).await.unwrap()
}

#[tokio::test]
async fn a_restart_keeps_the_questions_of_an_open_audit() {
    let database = in_memory().await;
    let attempt = OpenAudit::after_attempt(
        Questions::from_seed(root(7), 9),
        Duration::from_secs(1),
        Timestamp::from_secs(1),
    );
    let members = load(&database).await;
    members
        .update(ProviderId(1), |member| member.note_audit_result(AuditResult::Unanswered, attempt))
        .await
        .unwrap();
    assert_eq!(load(&database).await.get(ProviderId(1)).unwrap().notes.open_audit, Some(attempt));
}

#[tokio::test]
async fn a_removal_that_fails_halfway_keeps_the_holders_copies() {
    let database = in_memory().await;
    let members = load(&database).await;
    add_piece(&database, root(1), &[1]).await;
    let failure =
        "CREATE TRIGGER failure BEFORE DELETE ON index_holders BEGIN SELECT RAISE(ABORT, 'full'); END";
    sqlx::raw_sql(failure).execute(&database).await.unwrap();

    members.remove(ProviderId(1)).await.unwrap_err();
    let copies = sqlx::query("SELECT 1 FROM index_copies").fetch_all(&database).await.unwrap();
    assert_eq!(copies.len(), 1);
}
