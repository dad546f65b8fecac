//! Vaults whose holders or indexer are lost, or lie.

use std::time::Duration;

use iono_e2e::Network;
use iono_e2e::storage::{PRICE, StorageNetwork};
use iono_e2e::storage_recovery::bytes_lost;
use iono_testkit::{Postgres, eventually};
use iono_time::DAY;
use serde_json::Value;

use crate::storage::{amount, write};

const WAIT: Duration = Duration::from_secs(120);

async fn status_when(storage: &StorageNetwork, what: &str, is_it: impl Fn(&Value) -> bool) -> Value {
    let found = eventually(what, WAIT, async || storage.storage(&["status"]).await.ok().filter(&is_it)).await;
    match found {
        Ok(status) => status,
        Err(error) => panic!("{error}: {:?}", storage.storage(&["status"]).await),
    }
}

fn sum(status: &Value, field: &str) -> f64 {
    status["holders"].as_array().unwrap().iter().map(|holder| amount(&holder[field])).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_coded_vault_survives_the_loss_of_four_holders() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 11, 5).await.unwrap();
    let (files, restored) = (storage.network.dir().join("files"), storage.network.dir().join("restored"));
    let init = [
        "init",
        "--indexer",
        &storage.indexer.endpoint,
        "--deposit",
        "50",
        "--max-price",
        PRICE,
        "--code",
        "6+4",
    ];
    storage.storage(&init).await.unwrap();
    storage.storage(&["put", &write(&files, "large", 3_000_000), "coded"]).await.unwrap();
    let with_shard: Vec<usize> =
        (0..11).filter(|holder| storage.holders[*holder].pieces().unwrap().len() == 1).collect();
    assert_eq!(with_shard.len(), 10);

    // The spare holder gets the lost shard.
    storage.holders[with_shard[0]].kill().await;
    let killed = (with_shard[0] + 1).to_string();
    storage
        .until_indexed("the repair", |vault| {
            vault["holders"][&killed] == "silent" && vault["min_shards"] == 10
        })
        .await
        .unwrap();
    storage.storage(&["put", &write(&files, "small", 100), "coded"]).await.unwrap();
    for holder in &with_shard[1..5] {
        storage.holders[*holder].kill().await;
    }
    storage.indexer.kill().await;
    storage.storage(&["recover"]).await.unwrap();
    storage.storage(&["get", "coded", restored.to_str().unwrap()]).await.unwrap();
    assert_eq!(bytes_lost(&files, &restored).unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn traffic_is_paid_by_receipts_and_a_standby_takes_over() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    let (files, restored) = (storage.network.dir().join("files"), storage.network.dir().join("restored"));
    let (postgres, standby) = (Postgres::start().unwrap(), storage.standby().await.unwrap());
    storage.indexer.set("store", &format!("'{}'", postgres.url())).unwrap();
    storage.indexer.json("accept-loss").await.unwrap();
    storage.indexer.set("indexer.fee", "{ setup_cents = 100, percent = 10 }").unwrap();
    storage.indexer.start(None).await.unwrap();
    for holder in &mut storage.holders {
        holder.set("storage.traffic_price", PRICE).unwrap();
        holder.start(None).await.unwrap();
    }
    let init =
        ["init", "--indexer", &storage.indexer.endpoint, "--standby", &standby.endpoint, "--deposit", "50"];
    storage
        .storage(&[&init[..], &["--max-price", PRICE, "--max-traffic-price", PRICE]].concat())
        .await
        .unwrap();
    storage.storage(&["put", &write(&files, "file", 1_000_000), "paid"]).await.unwrap();
    storage.storage(&["get", "paid", restored.to_str().unwrap()]).await.unwrap();
    // A megabyte at 40,000 dollars a terabyte, and a tenth for the other holders.
    let status =
        status_when(&storage, "the traffic's pay", |status| sum(status, "earned_by_traffic") > 0.0439).await;
    assert!(sum(&status, "earned_by_traffic") < 0.0441 && amount(&status["money_left"]) < 49.0, "{status}");

    // A ceiling that was set too low loses no holder.
    assert!(storage.owner.json(&["storage", "init", "--max-price", "1"]).await.is_err());
    storage.storage(&["init", "--max-price", PRICE]).await.unwrap();

    // Each replica is damaged in another block, and all are needed.
    storage.indexer.kill().await;
    for (number, holder) in storage.holders.iter().enumerate() {
        let piece = std::fs::OpenOptions::new().write(true).open(&holder.pieces().unwrap()[0]).unwrap();
        std::os::unix::fs::FileExt::write_all_at(&piece, &[0; 64], number as u64 * 300_000).unwrap();
    }
    storage.storage(&["get", "paid", restored.to_str().unwrap()]).await.unwrap();
    assert_eq!(bytes_lost(&files, &restored).unwrap(), 0);

    storage.network.anvil.advance(4 * DAY).await.unwrap();
    let is_taken_over = |status: &Value| {
        status["indexer"] == standby.endpoint && status["min_replicas"] == 3 && sum(status, "earned") > 0.0
    };
    let taken_over = status_when(&storage, "the takeover, and the repair", is_taken_over).await;
    storage.storage(&["put", &write(&files, "later", 100), "paid"]).await.unwrap();

    // A new indexer cannot check a holder's first report, so the liar is one that the standby has paid. That need not be
    // all of them: a holder that misses the standby's first round is paid only when its old channel has ended.
    let holders = taken_over["holders"].as_array().unwrap();
    let liar = holders.iter().position(|holder| amount(&holder["earned"]) > 0.0).unwrap();

    // It adds a terabyte to its count.
    let edit = "import sqlite3, sys\nwith sqlite3.connect(sys.argv[1], 30) as db: db.execute('UPDATE vaults SET sent = sent + 1e12')";
    let edited = std::process::Command::new("python3")
        .args(["-c", edit])
        .arg(storage.holders[liar].data().join("vaults.db"))
        .status();
    assert!(edited.unwrap().success());
    let status =
        status_when(&storage, "the exclusion", |status| status["holders"][liar]["health"] == "failed").await;
    assert!(sum(&status, "earned") < 1.0, "{status}");
}
