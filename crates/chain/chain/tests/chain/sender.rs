//! The sender on a real Anvil: every intent takes effect once, also after crashes, dropped transactions and
//! re-orgs.

use std::assert_matches;
use std::time::Duration;

use alloy::network::TransactionBuilder;
use alloy::primitives::{Bytes, U256};
use alloy::providers::Provider;
use alloy::providers::ext::AnvilApi;
use alloy::rpc::types::TransactionRequest;
use iono_chain::{SendError, Sender};
use iono_database::IntentState;
use iono_testkit::{Anvil, Proxy, eventually};

use crate::support::Rig;

const TIMEOUT: Duration = Duration::from_secs(20);

fn text(text: &str) -> Bytes {
    Bytes::from(text.as_bytes().to_vec())
}

/// Submits in the background.
fn submit(
    rig: &Rig,
    sender: &Sender,
    key: &str,
) -> tokio::task::JoinHandle<Result<iono_chain::MinedTransaction, SendError>> {
    let (sender, echo, key) = (sender.clone(), rig.echo, key.to_owned());
    tokio::spawn(async move { sender.submit(&key, echo, text(&key)).await })
}

async fn state_is(sender: &Sender, key: &str, wanted: IntentState) {
    let what = format!("{key} {wanted:?}");
    eventually(&what, TIMEOUT, || async { (sender.state(key).await.unwrap() == Some(wanted)).then_some(()) })
        .await
        .unwrap();
}

async fn mempool_size(rig: &Rig) -> u64 {
    let key = rig.anvil.key(1).address();
    let provider = rig.anvil.provider();
    provider.get_transaction_count(key).pending().await.unwrap()
        - provider.get_transaction_count(key).await.unwrap()
}

async fn mempool_holds(rig: &Rig, count: u64) {
    eventually("mempool", TIMEOUT, || async { (mempool_size(rig).await == count).then_some(()) })
        .await
        .unwrap();
}

/// Sends a transaction with the sender's key from outside the sender. Its nonce is the next one after those that
/// are mined, and it pays enough to replace a pending one.
async fn send_stray_transaction(rig: &Rig) {
    let key = rig.anvil.key(1);
    // A pending transaction may be mined between the two requests.
    eventually("a stray transaction", TIMEOUT, || async {
        let nonce = rig.anvil.provider().get_transaction_count(key.address()).await.unwrap();
        let request =
            TransactionRequest::default().with_to(key.address()).with_value(U256::from(1)).with_nonce(nonce);
        let request = request.with_max_fee_per_gas(1 << 40).with_max_priority_fee_per_gas(1 << 40);
        rig.anvil.signing(&key).send_transaction(request).await.ok().map(drop)
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn a_key_is_sent_once() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let sender = rig.sender().await;
    let tasks: Vec<_> = (0..5).map(|_| submit(&rig, &sender, "once")).collect();
    let mut mined = Vec::new();
    for task in tasks {
        mined.push(task.await.unwrap().unwrap());
    }
    assert!(mined.iter().all(|m| *m == mined[0]));
    assert!(mined[0].gas_used > 21_000);
    assert_eq!(sender.submit("once", rig.echo, text("other data")).await.unwrap(), mined[0]);
    assert_eq!(rig.echoed().await, ["once"]);
    rig.anvil.mine(10).await.unwrap();
    state_is(&sender, "once", IntentState::Final).await;
    assert_eq!(sender.open_count(), 0);
    assert_eq!(sender.submit("once", rig.echo, text("later")).await.unwrap(), mined[0]);
    assert_eq!(rig.echoed().await, ["once"]);
}

#[tokio::test]
async fn a_guarded_call_that_fails_after_the_estimate_gets_its_gas() {
    // if (sload(0) && gas() < 2,000,000) revert Guarded_TooLittleGas(0)
    let code = alloy::primitives::bytes!("5f54621e84805a1016600d57005b635077250460e01b5f5260245ffd");
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let chain = rig.anvil.provider();
    chain.anvil_set_code(rig.echo, code).await.unwrap();
    chain.anvil_set_auto_mine(false).await.unwrap();
    let sender = rig.sender().await;
    let task = submit(&rig, &sender, "guarded");
    let is_pending = || async {
        let pool: serde_json::Value = chain.raw_request("txpool_status".into(), ()).await.ok()?;
        (pool["pending"] == "0x1").then_some(())
    };
    eventually("a transaction", TIMEOUT, is_pending).await.unwrap();
    chain
        .anvil_set_storage_at(rig.echo, Default::default(), alloy::primitives::B256::with_last_byte(1))
        .await
        .unwrap();
    rig.anvil.mine_every(1).await.unwrap();
    let mined =
        chain.get_transaction_by_hash(task.await.unwrap().unwrap().transaction).await.unwrap().unwrap();
    let gas = alloy::consensus::Transaction::gas_limit(&mined);
    assert!(gas > 2_000_000 + 2_900_000, "{gas}");
}

#[tokio::test]
async fn many_intents_share_the_nonces() {
    let rig = Rig::new(Anvil::with_block_time(Duration::from_millis(500)).await.unwrap()).await;
    let sender = rig.sender().await;
    let keys: Vec<_> = (0..30).map(|i| format!("k{i:02}")).collect();
    let tasks: Vec<_> = keys.iter().map(|key| submit(&rig, &sender, key)).collect();
    for task in tasks {
        task.await.unwrap().unwrap();
    }
    let mut echoed = rig.echoed().await;
    echoed.sort();
    assert_eq!(echoed, keys);
}

#[tokio::test]
async fn a_refused_call_costs_nothing_and_says_why() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let sender = rig.sender().await;
    let error = sender.submit("bad", rig.echo, Bytes::new()).await.unwrap_err();
    assert_matches!(error, SendError::Reverted(_));
    let address = sender.address();
    assert_eq!(rig.anvil.provider().get_transaction_count(address).await.unwrap(), 0);
    // Failed stays failed until it is forgotten.
    assert!(sender.submit("bad", rig.echo, text("good")).await.is_err());
    sender.forget("bad").await.unwrap();
    sender.submit("bad", rig.echo, text("good")).await.unwrap();
    assert_eq!(rig.echoed().await, ["good"]);
}

#[tokio::test]
async fn stray_transactions_do_not_block_the_nonces() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let sender = rig.sender().await;
    submit(&rig, &sender, "a").await.unwrap().unwrap();
    send_stray_transaction(&rig).await;
    send_stray_transaction(&rig).await;
    submit(&rig, &sender, "b").await.unwrap().unwrap();

    // The stray transaction uses the nonce of one that is in flight.
    rig.anvil.provider().anvil_set_auto_mine(false).await.unwrap();
    let task = submit(&rig, &sender, "c");
    mempool_holds(&rig, 1).await;
    rig.anvil.provider().anvil_drop_all_transactions().await.unwrap();
    send_stray_transaction(&rig).await;
    rig.anvil.mine(1).await.unwrap();
    rig.anvil.provider().anvil_set_auto_mine(true).await.unwrap();
    rig.anvil.mine(1).await.unwrap();
    tokio::time::timeout(TIMEOUT, task).await.unwrap().unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["a", "b", "c"]);
}

#[tokio::test]
async fn a_nonce_that_nothing_uses_is_filled() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    rig.anvil.provider().anvil_set_auto_mine(false).await.unwrap();
    send_stray_transaction(&rig).await;
    mempool_holds(&rig, 1).await;
    let sender = rig.sender().await;
    let task = submit(&rig, &sender, "behind");
    mempool_holds(&rig, 2).await;
    // The stray transaction is dropped, and ours waits for its nonce to be used.
    rig.anvil.provider().anvil_drop_all_transactions().await.unwrap();
    mempool_holds(&rig, 2).await;
    rig.anvil.mine(1).await.unwrap();
    tokio::time::timeout(TIMEOUT, task).await.unwrap().unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["behind"]);
}

#[tokio::test]
async fn a_dropped_transaction_is_sent_again() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let sender = rig.sender().await;
    rig.anvil.provider().anvil_set_auto_mine(false).await.unwrap();
    let task = submit(&rig, &sender, "dropped");
    mempool_holds(&rig, 1).await;
    rig.anvil.provider().anvil_drop_all_transactions().await.unwrap();
    mempool_holds(&rig, 1).await;
    rig.anvil.mine(1).await.unwrap();
    task.await.unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["dropped"]);
}

#[tokio::test]
async fn a_call_that_became_dearer_than_its_margin_is_estimated_again() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let (sender, provider) = (rig.sender().await, rig.anvil.provider());
    provider.anvil_set_auto_mine(false).await.unwrap();
    let task = submit(&rig, &sender, "dearer");
    mempool_holds(&rig, 1).await;
    // Writes a new storage slot.
    provider.anvil_set_code(rig.echo, alloy::primitives::bytes!("60015f5500")).await.unwrap();
    rig.anvil.mine(1).await.unwrap();
    mempool_holds(&rig, 1).await;
    rig.anvil.mine(1).await.unwrap();
    tokio::time::timeout(TIMEOUT, task).await.unwrap().unwrap().unwrap();
    assert_eq!(provider.get_transaction_count(sender.address()).await.unwrap(), 2);
}

#[tokio::test]
async fn a_cheap_transaction_is_replaced() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    rig.config.sender.bump_after_s = 1;
    let sender = rig.sender().await;
    let provider = rig.anvil.provider();
    provider.anvil_set_auto_mine(false).await.unwrap();
    let task = submit(&rig, &sender, "cheap");
    mempool_holds(&rig, 1).await;
    // The base fee jumps above what was offered, and stays there.
    let mining = async {
        while !task.is_finished() {
            provider.anvil_set_next_block_base_fee_per_gas(50_000_000_000).await.unwrap();
            rig.anvil.mine(1).await.unwrap();
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, mining).await.expect("it is never mined");
    task.await.unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["cheap"]);
    assert_eq!(provider.get_transaction_count(sender.address()).await.unwrap(), 1);
}

#[tokio::test]
async fn a_transaction_that_a_reorg_removed_is_sent_again() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let sender = rig.sender().await;
    submit(&rig, &sender, "again").await.unwrap().unwrap();
    rig.anvil.mine(1).await.unwrap();
    rig.anvil.reorg(3).await.unwrap();
    rig.anvil.mine(1).await.unwrap();
    eventually("the transaction is back", TIMEOUT, || async {
        (rig.echoed().await == ["again"]).then_some(())
    })
    .await
    .unwrap();
    rig.anvil.mine(12).await.unwrap();
    state_is(&sender, "again", IntentState::Final).await;
    assert_eq!(rig.echoed().await, ["again"]);
}

#[tokio::test]
async fn a_second_daemon_with_the_same_key_is_refused() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let first = rig.sender().await;
    let second = Sender::start(
        &rig.rpc(),
        iono_database::connect("sqlite::memory:", "matchmaker").await.unwrap(),
        rig.anvil.key(1),
        &rig.config.sender,
        &rig.health,
        &rig.shutdown,
    )
    .await;
    let error = second.err().unwrap().to_string();
    assert!(
        error.contains("another process already sends with") && error.contains("held by process"),
        "{error}"
    );
    submit(&rig, &first, "still fine").await.unwrap().unwrap();
}

#[tokio::test]
async fn a_restart_continues_with_the_same_transaction() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    let sender = rig.sender().await;
    rig.anvil.provider().anvil_set_auto_mine(false).await.unwrap();
    let task = submit(&rig, &sender, "kept");
    mempool_holds(&rig, 1).await;
    rig.shutdown.begin();
    assert_matches!(task.await.unwrap(), Err(SendError::ShuttingDown));
    assert!(rig.shutdown.drain(TIMEOUT).await);
    drop(sender);

    rig.shutdown = iono_telemetry::Shutdown::new();
    let sender = rig.sender().await;
    let task = submit(&rig, &sender, "kept");
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(mempool_size(&rig).await, 1);
    rig.anvil.mine(1).await.unwrap();
    task.await.unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["kept"]);
}

#[tokio::test]
async fn a_transaction_is_sent_after_an_outage() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    let proxy = Proxy::to(rig.anvil.port()).await.unwrap();
    rig.config.rpc = vec![proxy.url().parse().unwrap()];
    let sender = rig.sender().await;
    proxy.cut();
    let task = submit(&rig, &sender, "patient");
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert!(!task.is_finished());
    proxy.restore();
    tokio::time::timeout(TIMEOUT, task).await.unwrap().unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["patient"]);
}

#[tokio::test]
async fn a_sender_without_gas_money_reports_it_and_waits() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    rig.anvil.fund(rig.anvil.key(1).address(), 1_000).await.unwrap();
    let sender = rig.sender().await;
    let task = submit(&rig, &sender, "broke");
    let gas_check = || async { rig.health.report()["gas"].reason.clone() };
    let reason = eventually("a red gas check", TIMEOUT, gas_check).await.unwrap();
    assert!(reason.contains("top it up"), "{reason}");
    assert!(!task.is_finished());
    rig.anvil.fund(sender.address(), 10_u128.pow(18)).await.unwrap();
    tokio::time::timeout(TIMEOUT, task).await.unwrap().unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["broke"]);
    eventually("a green gas check", Duration::from_secs(40), || async {
        rig.health.report()["gas"].ok.then_some(())
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn a_command_without_gas_money_fails_and_is_not_sent_later() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let address = rig.anvil.key(1).address();
    rig.anvil.fund(address, 1_000).await.unwrap();
    let sender = rig.sender().await;
    let of_daemon = submit(&rig, &sender, "daemon");
    let error = submit(&rig, &sender.for_command(), "command").await.unwrap().unwrap_err();
    assert_matches!(error, SendError::NoEther(named) if named == address);

    rig.anvil.fund(address, 10_u128.pow(18)).await.unwrap();
    of_daemon.await.unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["daemon"]);
    submit(&rig, &sender.for_command(), "command").await.unwrap().unwrap();
    assert_eq!(rig.echoed().await, ["daemon", "command"]);
}
