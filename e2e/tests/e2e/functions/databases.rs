//! Replicated databases under writes, lost nodes and re-orgs.

use alloy::primitives::B256;
use alloy::providers::Provider as _;
use iono_bindings::IFunctionBook::{self, CallEnded};
use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, scenario};
use iono_e2e::market::TEST_TIMEOUT;
use serde_json::json;

const BATCH: usize = 10;
/// Just more than the 256 writes after which nodes make their first checkpoint.
const WRITES_BEFORE_THE_LOSS: usize = 260;

/// Writes from a key of its own, so that the owner can repair meanwhile.
async fn write(
    net: &FunctionNetwork,
    database: B256,
    key: &alloy::signers::local::PrivateKeySigner,
    count: usize,
) {
    let book = IFunctionBook::new(net.network.book.function_book.unwrap(), net.network.anvil.signing(key));
    for _ in 0..count / BATCH {
        let mut sent = Vec::new();
        for _ in 0..BATCH {
            let sql = "INSERT INTO t (noise, at) VALUES (random(), datetime('now'))";
            let request = book.request(database, net.key.address(), B256::ZERO, sql.into()).gas(200_000);
            sent.push(request.send().await.unwrap());
        }
        let receipt = sent.pop().unwrap().get_receipt().await.unwrap();
        let call = receipt.decoded_log::<IFunctionBook::Requested>().unwrap().call;
        // The nodes set the pace.
        net.ended(call).await.unwrap();
    }
}

/// A thousand writes with `REPLAY_ALL`.
#[tokio::test(flavor = "multi_thread")]
async fn writes_while_a_node_is_replaced_leave_equal_content() {
    let writes = if std::env::var_os("REPLAY_ALL").is_some() { 1_000 } else { 290 };
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 5).await.unwrap();
    let writer = net.network.fresh_key();
    let settings = format!(
        "database: true\nmemory: 16\ncallback_gas: 0\ncallers: ['{}']\ntriggers: [{{random: 40}}]\n",
        writer.address()
    );
    let database = net.deploy(&net.project("notes", &settings, &[]).unwrap()).await.unwrap();
    net.run(&["faucet", "--amount", "1000"]).await.unwrap();
    net.run(&["fn", "budget", "notes", "1500", "--chain", "--caller", &writer.address().to_string()])
        .await
        .unwrap();
    net.run(&["db", "exec", "notes", "CREATE TABLE t (id INTEGER PRIMARY KEY, noise, at)"]).await.unwrap();
    write(&net, database, &writer, WRITES_BEFORE_THE_LOSS).await;
    net.providers[1].daemon().unwrap().kill().await.unwrap();
    let further_writes = write(&net, database, &writer, writes - WRITES_BEFORE_THE_LOSS);
    let (repaired, ()) = tokio::join!(net.run(&["fn", "repair", "notes"]), further_writes);
    assert_eq!(repaired.unwrap()["number"], 2);
    assert!(net.providers[4].log().contains("restored from a checkpoint"), "{}", net.logs());

    let count = async || {
        net.run(&["db", "query", "notes", "SELECT count(*) FROM t"]).await.unwrap()["rows"][0][0].clone()
    };
    let holders = async || net.run(&["db", "audit", "notes", "--all"]).await.unwrap()["paid"].clone();
    assert_eq!((count().await, holders().await), (json!(writes), json!([1, 3, 4, 5])));
    assert_eq!(net.run(&["db", "log", "notes"]).await.unwrap().as_array().unwrap().len(), writes + 1);
    net.until(TEST_TIMEOUT, |audit: &CallEnded| audit.report.output.len() == 32).await.unwrap();

    let before = net.network.anvil.provider().get_block_number().await.unwrap();
    assert_eq!(net.run(&["db", "exec", "notes", "DELETE FROM t"]).await.unwrap()["changes"], writes);
    let head = net.network.anvil.provider().get_block_number().await.unwrap();
    net.network.anvil.reorg(head + 1 - before).await.unwrap();
    assert_eq!(net.run(&["db", "exec", "notes", "DELETE FROM t WHERE id = 1"]).await.unwrap()["changes"], 1);
    assert_eq!((count().await, holders().await), (json!(writes - 1), json!([1, 3, 4, 5])));
    assert_eq!(scenario::unaccounted(&net, database).await.unwrap(), 0);
}
