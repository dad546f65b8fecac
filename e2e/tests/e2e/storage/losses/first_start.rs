//! What indexers and exits take for a first start, and what for a loss.

use std::time::Duration;

use iono_e2e::{Network, ServiceDaemon};
use iono_testkit::{Postgres, Program, binary, eventually, free_port};
use serde_json::json;

const WAIT: Duration = Duration::from_secs(120);

async fn init(network: &Network, program: Program, settings: &str) -> ServiceDaemon {
    let launcher = binary(program.name()).unwrap();
    ServiceDaemon::init(network, program, launcher, program.name(), settings).await.unwrap()
}

async fn init_indexer(network: &Network) -> ServiceDaemon {
    let address = format!("127.0.0.1:{}", free_port().unwrap());
    init(network, Program::Indexer, &format!("[indexer]\nlisten = '{address}'\nendpoint = '{address}'")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_before_the_first_start_leave_no_database() {
    let network = Network::start().await.unwrap();
    let indexer = init_indexer(&network).await;
    assert_eq!(indexer.json("status").await.unwrap()["vaults"], json!([]));
    indexer.json("check").await.unwrap();
    assert!(!indexer.data().join("index.db").exists());

    let exit = init(&network, Program::Exit, "exit.endpoint = '127.0.0.1:7420'").await;
    assert_eq!(exit.json("status").await.unwrap()["passes"], json!([]));
    assert_eq!(exit.json("earnings").await.unwrap()["transactions"], 0);
    assert!(!exit.data().join("passes.db").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_postgres_is_a_first_start_only_once() {
    let network = Network::start().await.unwrap();
    let postgres = Postgres::start().unwrap();
    let mut indexer = init_indexer(&network).await;
    indexer.set("store", &format!("'{}'", postgres.url())).unwrap();
    indexer.json("check").await.unwrap();
    indexer.start(None).await.unwrap();
    let refusal = indexer.json("accept-loss").await.unwrap_err().to_string();
    assert!(refusal.contains("no loss to accept"), "{refusal}");

    // The running daemon keeps its database, and notes its first start on the chain.
    indexer.set("store", &format!("'{}'", postgres.database("empty").unwrap())).unwrap();
    eventually("a missed index", WAIT, async || indexer.json("status").await.err()).await.unwrap();
    indexer.kill().await;
    for command in ["status", "check", "run"] {
        let outcome = tokio::time::timeout(WAIT, indexer.json(command)).await.unwrap();
        let refusal = outcome.unwrap_err().to_string();
        assert!(refusal.contains("`indexer accept-loss`"), "{refusal}");
    }

    indexer.json("accept-loss").await.unwrap();
    indexer.start(None).await.unwrap();
}
