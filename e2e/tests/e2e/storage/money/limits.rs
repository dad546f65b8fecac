//! The daily limit, and what an owner is told before a vault is deleted.

use alloy::primitives::{B256, U256};
use iono_bindings::IUsageBook;
use iono_e2e::storage::StorageNetwork;
use iono_time::{DAY, unix_now};
use serde_json::Value;

use crate::storage::accounts::*;
use crate::storage::write;

async fn daily_limit(storage: &StorageNetwork, fund: B256) -> f64 {
    dollars(U256::from(fund_of(storage, fund).await.settings.dailyLimit))
}

/// The days from this machine's time to the date of deletion in a command's document.
fn days_to_deletion(document: &Value) -> u64 {
    let deletes_at = document["alarm"]["deletes_at"].as_u64().unwrap_or_else(|| panic!("{document}"));
    (deletes_at - unix_now() + DAY / 2) / DAY
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_or_empty_vault_names_the_date_of_its_deletion() {
    let storage = network(3, 3_600, &[]).await;
    let fund = create_vault(&storage, "2", &[]).await;
    let id = format!("{fund:x}")[..8].to_owned();
    put(&storage, "file", MEGABYTE).await;
    until_paid(&storage).await;
    // The money lasts for five days.
    assert_eq!(days_to_deletion(&storage.storage(&["status"]).await.unwrap()), 5 + 30);

    pass_days(&storage, 20).await;
    pass_days(&storage, 1).await;
    let (code, message) = storage.owner.expect_failure(&["storage", "status", "--check"]).await.unwrap();
    assert!(code == 6 && message.contains("money has run out"), "{code}: {message}");
    let listed = storage.owner.output(&["storage", "ls"]).await.unwrap();
    let warning = String::from_utf8_lossy(&listed.stderr);
    assert!(listed.status.success() && warning.contains("may delete the vault's data from 20"), "{warning}");

    // The holders have counted since day 20, and closing does not put their date off.
    let closed = storage.owner.json(&["usage", "close", &id]).await.unwrap();
    assert_eq!(days_to_deletion(&closed), 20 + 30, "{closed}");
    let closed = storage.owner.output(&["usage", "close", &id]).await.unwrap();
    let text = String::from_utf8_lossy(&closed.stdout);
    assert!(
        text.contains("may delete") && text.contains(&format!("`iono storage --vault {id} init`")),
        "{text}"
    );

    let topped_up = storage.owner.output(&["usage", "top-up", &id, "40"]).await.unwrap();
    let warning = String::from_utf8_lossy(&topped_up.stderr);
    assert!(topped_up.status.success() && warning.contains("the fund is closed"), "{warning}");
    storage.storage(&["--vault", &id, "init"]).await.unwrap();
    assert_paid_once(&storage).await;
    assert_eq!(storage.storage(&["status"]).await.unwrap()["alarm"], Value::Null);
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_default_limit_follows_the_rent_and_an_explicit_one_is_shared() {
    let storage = network(3, 3_600, &[]).await;
    // Any deposit up to 20 dollars begins with the same limit.
    let fund = create_vault(&storage, "2", &[]).await;
    let first = fund_of(&storage, fund).await;
    storage.owner.json(&["faucet", "--amount", "1000"]).await.unwrap();
    top_up(&storage, fund, 900.0).await;
    // They stand for 10 TB and cost four dollars a day, which is twice the first limit.
    put(&storage, "file", 10 * MEGABYTE).await;
    assert_eq!(daily_limit(&storage, fund).await.round(), 150.0);
    until_paid(&storage).await;

    // A top-up raises a limit that has fallen behind, too.
    send(&storage, first.owner, IUsageBook::configureCall { fund, settings: first.settings }).await;
    assert_eq!(daily_limit(&storage, fund).await.round(), 2.0);
    top_up(&storage, fund, 1.0).await;
    assert_eq!(daily_limit(&storage, fund).await.round(), 150.0);
    pass_days(&storage, 8).await;
    assert_paid_once(&storage).await;
    put(&storage, "later", 100).await;
    storage.storage(&["status", "--check"]).await.unwrap();

    storage.storage(&["init", "--daily-limit", "1.5"]).await.unwrap();
    put(&storage, "last", 100).await;
    top_up(&storage, fund, 100.0).await;
    assert_eq!(daily_limit(&storage, fund).await, 1.5);
    let before = channels(&storage, fund).await;
    pass_days(&storage, 30).await;
    let are_all_raised = async || {
        let mut pairs = channels(&storage, fund).await.into_iter().zip(&before);
        pairs.all(|(now, before)| dollars(now.limit - before.limit) > 0.4).then_some(())
    };
    until(&storage, "a third of the limit for each holder", are_all_raised).await;
    let refused = write(storage.network.dir(), "refused", 100);
    let (code, message) = storage.owner.expect_failure(&["storage", "put", &refused, BUCKET]).await.unwrap();
    assert!(code == 6 && message.contains("--daily-limit auto") && !message.contains("top-up"), "{message}");

    storage.storage(&["init", "--daily-limit", "auto"]).await.unwrap();
    assert_paid_once(&storage).await;
    assert_all_is_readable(&storage).await;
}
