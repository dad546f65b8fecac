//! Vaults with real holders and a real indexer.

use std::time::Duration;

use iono_e2e::Network;
use iono_e2e::storage::{PRICE, StorageNetwork, files_in};
use iono_e2e::storage_recovery::{SECRET, bytes_lost, run_scenario};
use iono_testkit::eventually;
use iono_testkit::guide::Guide;
use iono_time::DAY;
use serde_json::Value;

use crate::storage::{amount, write};

const WAIT: Duration = Duration::from_secs(120);

async fn network(holders: u32, silence: u64) -> StorageNetwork {
    StorageNetwork::start(Network::start().await.unwrap(), holders, silence).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_key_restores_a_vault_that_its_daemons_cannot_read() {
    let mut storage = network(5, 5).await;
    let figures = run_scenario(&mut storage, &mut |_, _, _| {}).await.unwrap();
    assert_eq!(
        (figures.storage_bytes_lost, figures.storage_min_replicas, figures.storage_wei_unaccounted),
        (0, 3, 0)
    );

    let folders = storage.holders.iter().chain([&storage.indexer]).map(|daemon| daemon.data());
    let mut search = std::process::Command::new("grep");
    let found = search.args(["-rlaF", "-e", SECRET, "-e", "backup/"]).args(folders).output().unwrap();
    assert!(found.status.code() == Some(1) && found.stdout.is_empty(), "{found:?}");
    // The rebuilt indexer continues the journal.
    let file = write(storage.network.dir(), "later", 100);
    storage.storage(&["put", &file, "backup"]).await.unwrap();
    assert_eq!(storage.storage(&["status"]).await.unwrap()["objects"], 17);
}

#[tokio::test(flavor = "multi_thread")]
async fn rent_follows_the_bytes_and_a_closed_vault_is_kept_for_a_while() {
    let storage = network(3, 3_600).await;
    let dir = storage.network.dir();
    let anvil = &storage.network.anvil;
    let (_, message) = storage.owner.expect_failure(&["storage", "ls"]).await.unwrap();
    assert!(message.contains("iono storage init"), "{message}");
    let mut guide = Guide::open("docs/guides/storage.md").unwrap();
    guide.use_home(storage.owner.home());
    guide.value("YOUR_INDEXER", &storage.indexer.endpoint).unwrap();
    guide.value("YOUR_MAX_PRICE", PRICE).unwrap();
    guide.run_all().await.unwrap();
    for daemon in [&storage.holders[0], &storage.indexer] {
        daemon.json("check").await.unwrap();
    }

    // From here on, removed data has only the holders' week.
    storage.storage(&["init", "--undo-days", "7", "--forget-older"]).await.unwrap();

    // A key is text, and no path.
    let file = write(dir, "file", 1_000_000);
    storage.storage(&["put", &file, "keys/../escaped"]).await.unwrap();
    let fetched = storage.storage(&["get", "keys", dir.join("out").to_str().unwrap()]).await.unwrap();
    assert!(fetched["skipped"][0].is_string() && !dir.join("escaped").exists(), "{fetched}");

    let status_when = async |what, is_it: &dyn Fn(&Value) -> bool| {
        let all = async || {
            storage
                .storage(&["status"])
                .await
                .ok()
                .filter(|status| status["holders"].as_array().unwrap().iter().all(is_it))
        };
        eventually(what, WAIT, all).await.unwrap()
    };
    status_when("the billing", &|holder| holder["bytes"].as_u64() > Some(1_000_000)).await;
    anvil.advance(30 * DAY).await.unwrap();
    let status = status_when("the rent", &|holder| amount(&holder["earned"]) > 0.01).await;
    // A megabyte at 40,000 dollars a terabyte, and the manual's files.
    let earned = amount(&status["holders"][0]["earned"]);
    assert!((0.040..0.041).contains(&earned), "{status}");

    let pieces = || storage.holders[0].pieces().unwrap().len();
    let before = pieces();
    storage.storage(&["rm", "keys/../escaped"]).await.unwrap();
    storage.owner.json(&["usage", "close", status["fund"].as_str().unwrap()]).await.unwrap();
    let paid = async || {
        storage
            .owner
            .json(&["usage", "list"])
            .await
            .ok()
            .filter(|funds| amount(&funds[0]["paid"]) >= 3.0 * earned - 1e-4)
    };
    eventually("the redemption on notice", WAIT, paid).await.unwrap();
    assert_eq!(pieces(), before, "a freed piece stays for a week");
    anvil.advance(8 * DAY).await.unwrap();
    let closed = storage.owner.json(&["usage", "close", status["fund"].as_str().unwrap()]).await.unwrap();
    assert_eq!(closed["reserved"], "0");
    let unmanaged = storage.storage(&["status"]).await.unwrap();
    assert!(unmanaged["holders"][0].is_null(), "no holder is called unreachable: {unmanaged}");
    let expired = async || {
        anvil.advance(DAY).await.unwrap();
        let expired =
            crate::storage::accounts::sql(&storage.holders[0], "SELECT 1 FROM pieces WHERE is_expired");
        (!expired.is_empty()).then_some(())
    };
    eventually("the expiry", WAIT, expired).await.unwrap();

    // The owner changes its mind.
    storage.owner.json(&["usage", "top-up", status["fund"].as_str().unwrap(), "10"]).await.unwrap();
    storage.storage(&["init"]).await.unwrap();
    let deleted = async || (pieces() < before).then_some(());
    eventually("the deletion, once the rent is paid", WAIT, deleted).await.unwrap();
    let again = async || storage.storage(&["put", &file, "keys"]).await.ok();
    eventually("a put", WAIT, again).await.unwrap();
    assert_eq!(storage.storage(&["ls", "backup"]).await.unwrap()[1]["name"], "backup/notes/monday.txt");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn no_acknowledged_object_is_lost_to_kills_or_to_a_second_client() {
        let mut storage = network(4, 3_600).await;
        storage.create_vault().await.unwrap();
        let files = storage.network.dir().join("files");
        let restored = storage.network.dir().join("restored");
        for point in [
            "storage.after_file",
            "storage.after_piece",
            "storage.before_promise",
            "storage.before_commit",
            "storage.after_commit",
        ] {
            // The indexer sends it the commits that it has missed, so it may reach the point before it is seen to be ready.
            if let Err(error) = storage.holders[0].start(Some(point)).await {
                let killed = storage.holders[0].daemon.as_mut().unwrap().wait_killed(WAIT).await;
                assert!(killed.is_ok(), "{error:#}");
            }
            // Until the holder is among those of a slice.
            for round in 0.. {
                storage
                    .storage(&["put", &write(&files, &format!("{point}-{round}"), 70_000), "kills"])
                    .await
                    .unwrap();
                if storage.holders[0]
                    .daemon
                    .as_mut()
                    .unwrap()
                    .wait_killed(Duration::from_millis(300))
                    .await
                    .is_ok()
                {
                    break;
                }
                assert!(round < 30, "the holder does not reach {point}");
            }
        }
        storage.holders[0].start(None).await.unwrap();
        assert_eq!(files_in(&storage.holders[0].data().join("incoming")).unwrap().len(), 0);

        for point in ["indexer.after_commit", "indexer.after_push"] {
            storage.indexer.start(Some(point)).await.unwrap();
            let (file, StorageNetwork { indexer, owner, .. }) = (write(&files, point, 70_000), &mut storage);
            let arguments = ["storage", "put", &file, "kills"];
            let restart = async {
                indexer.daemon.as_mut().unwrap().wait_killed(WAIT).await.unwrap();
                indexer.start(None).await.unwrap();
            };
            tokio::join!(owner.json(&arguments), restart).0.unwrap();
        }

        // The same key on another machine, at the same time.
        let second = iono_e2e::Iono::new(storage.network.dir().join("second")).unwrap();
        let copied =
            std::process::Command::new("cp").arg("-a").args([storage.owner.home(), second.home()]).status();
        assert!(copied.unwrap().success());
        let puts = (0..6).map(async |number| {
            let client = [&storage.owner, &second][number % 2];
            let file = write(&files, &format!("race-{number}"), 1_000);
            client.json(&["storage", "put", &file, "kills"]).await.unwrap()
        });
        futures::future::join_all(puts).await;

        // Any two holders have everything.
        storage.holders[1].kill().await;
        storage.holders[2].kill().await;
        storage.indexer.kill().await;
        let recovered = storage.storage(&["recover"]).await.unwrap();
        assert!(recovered["problem"].to_string().contains("the indexer at"), "{recovered}");
        storage.storage(&["get", "kills", restored.to_str().unwrap()]).await.unwrap();
        assert_eq!(bytes_lost(&files, &restored).unwrap(), 0);
        storage.indexer.start(None).await.unwrap();
        let (code, message) = storage
            .owner
            .expect_failure(&["storage", "put", &write(&files, "late", 9), "kills"])
            .await
            .unwrap();
        assert!(code == 8 && message.contains("2 of 3 holders took a slice"), "{message}");
    }
}
