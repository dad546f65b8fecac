//! The tutorials on a devnet with a paymaster, whose tenant has no ether, and the guide to that.

use iono_testkit::guide::Guide;
use iono_testkit::paths;
use serde_json::Value;

use crate::market::tutorials::{follow_service, follow_training_job, follow_web_service};
use crate::storage::tutorials::follow_vault;

fn open_with_paymaster(page: &str) -> Guide {
    let mut guide = Guide::open(page).unwrap();
    let wrapper = paths::repo_root().unwrap().join("e2e/tests/e2e/market/without_ether/with_paymaster.sh");
    guide.program("iono", &wrapper).unwrap();
    guide.env("REAL_IONO", paths::binary("iono").unwrap());
    // The pages show what a key with ether sees.
    guide.accept_any_output();
    guide
}

async fn assert_never_had_ether(guide: &mut Guide) {
    guide.check("iono devnet").await.unwrap();
    let account: Value = serde_json::from_str(&guide.check("iono account --json").await.unwrap()).unwrap();
    assert_eq!(account["wei"], "0");
    // Only its delegation has used a nonce, so it has sent no transaction.
    let count = format!("cast nonce {} --rpc-url http://127.0.0.1:8545", account["address"]);
    assert_eq!(guide.check(&count).await.unwrap().trim(), "1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_web_service() {
    let mut guide = open_with_paymaster("docs/start/web-service.md");
    follow_web_service(&mut guide).await;
    assert_never_had_ether(&mut guide).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job() {
    let mut guide = open_with_paymaster("docs/start/training-job.md");
    follow_training_job(&mut guide).await;
    assert_never_had_ether(&mut guide).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service() {
    let mut guide = open_with_paymaster("docs/start/service.md");
    follow_service(&mut guide).await;
    assert_never_had_ether(&mut guide).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vault() {
    let mut guide = open_with_paymaster("docs/start/vault.md");
    follow_vault(&mut guide).await;
    assert_never_had_ether(&mut guide).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_works_as_written() {
    Guide::open("docs/guides/without-ether.md").unwrap().run_all().await.unwrap();
}
