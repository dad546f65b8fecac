//! Commits that take effect late or never, quorums, and journals that begin at a snapshot.

use std::fs;
use std::time::Duration;

use iono_e2e::storage::{FREES_AT_ONCE, StorageNetwork};
use iono_e2e::{Network, ServiceDaemon};
use iono_testkit::Postgres;
use iono_time::{DAY, HOUR};

use crate::storage::accounts::*;
use crate::storage::{losses, write};

const WAIT: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread")]
async fn no_commit_reaches_the_indexer_before_its_pieces_are_promised() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, HOUR).await.unwrap();
    storage.create_vault_with(FREES_AT_ONCE).await.unwrap();
    put(&storage, "db.sql", 600).await;
    overwrite_until_the_indexer_dies(&mut storage, "indexer.before_promises", 1_200).await;
    for holder in &storage.holders {
        assert_eq!(sql(holder, "SELECT promised_commit FROM pieces WHERE NOT is_committed"), [2]);
    }

    // Failed writes have filled a holder's limit of 16 GiB, so an empty commit has to take their place.
    let fill = "INSERT INTO pieces (vault, root, size, is_committed, is_freed, promised_commit)
                SELECT vault, randomblob(32), 4000000000, 0, 0, 2 FROM vaults, (VALUES (1), (2), (3), (4), (5))";
    sql(&storage.holders[0], fill);
    storage.indexer.start(None).await.unwrap();
    put(&storage, "later", 100).await;
    assert_eq!(sql(&storage.holders[0], "SELECT COUNT(*) FROM commits"), [3]);
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn three_of_six_holders_acknowledge_no_write_and_four_of_seven_do() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 7, 5).await.unwrap();
    for stand_in in &storage.holders[5..] {
        stand_in.json("drain on").await.unwrap();
    }
    storage.create_vault().await.unwrap();
    for holder in &mut storage.holders[..3] {
        holder.kill().await;
    }
    storage.holders[5].json("drain off").await.unwrap();
    storage.until_indexed("a stand-in", |vault| vault["holders"]["6"] == "healthy").await.unwrap();
    let file = write(storage.network.dir(), "file", 100);
    let (_, message) = storage.owner.expect_failure(&["storage", "put", &file, BUCKET]).await.unwrap();
    assert!(message.contains("3 of 6 holders have signed"), "{message}");

    storage.holders[6].json("drain off").await.unwrap();
    storage.until_indexed("a second stand-in", |vault| vault["holders"]["7"] == "healthy").await.unwrap();
    put(&storage, "file", 200).await;
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_a_wiped_nor_a_released_holder_misleads_a_client() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 4, HOUR).await.unwrap();
    storage.create_vault_with(FREES_AT_ONCE).await.unwrap();
    put(&storage, "db.sql", 600).await;
    until_all(&storage, "SELECT COUNT(*) FROM commits").await;
    an_empty_journal_confirms_no_cache(&mut storage).await;
    an_abandoned_commit_blocks_no_write(&mut storage).await;

    storage.storage(&["recover", "--force"]).await.unwrap();
    for holder in &storage.holders[1..] {
        assert_eq!(sql(holder, "SELECT LENGTH(snapshots) > 64 FROM vaults"), [1], "it has the rollback");
    }
    sql(&storage.holders[1], "UPDATE vaults SET snapshots = NULL");
    let is_told =
        async || sql(&storage.holders[1], "SELECT 1 FROM vaults WHERE LENGTH(snapshots) > 64").pop();
    until(&storage, "the rollback from the other holders", is_told).await;
}

/// Two of the four holders are a read quorum, unless one of them has lost its journal.
async fn an_empty_journal_confirms_no_cache(storage: &mut StorageNetwork) {
    const NOT_FOUND: i32 = 7;
    const NO_ANSWER: i32 = 8;

    storage.indexer.kill().await;
    for holder in &mut storage.holders[2..] {
        holder.kill().await;
    }
    let target = storage.network.dir().join("missing");
    let get = ["storage", "get", "bucket/missing", target.to_str().unwrap()];
    let (code, message) = storage.owner.expect_failure(&get).await.unwrap();
    assert_eq!(code, NOT_FOUND, "{message}");
    sql(&storage.holders[1], "DELETE FROM commits");
    sql(&storage.holders[1], "UPDATE vaults SET journal_bytes = 0");
    let (code, message) = storage.owner.expect_failure(&get).await.unwrap();
    assert_eq!(code, NO_ANSWER, "{message}");

    for daemon in storage.holders[2..].iter_mut().chain([&mut storage.indexer]) {
        daemon.start(None).await.unwrap();
    }
    until_all(storage, "SELECT COUNT(*) FROM commits").await;
}

/// The only copy of a commit is at a released holder, which a new machine asks.
async fn an_abandoned_commit_blocks_no_write(storage: &mut StorageNetwork) {
    storage.holders[0].json("drain on").await.unwrap();
    storage.until_indexed("the release", |vault| vault["holders"]["1"].is_null()).await.unwrap();
    overwrite_until_the_indexer_dies(storage, "indexer.after_commit", 1_200).await;
    let select = "SELECT QUOTE(hash) || ', ' || QUOTE(body) FROM index_commits WHERE number = 2";
    let columns = sql_in(&storage.indexer.data().join("index.db"), select).remove(0);
    let insert = format!("INSERT INTO commits SELECT vault, 2, {} FROM vaults", columns.as_str().unwrap());
    sql(&storage.holders[0], &insert);
    losses::lose_database(storage).await;

    fs::remove_dir_all(storage.owner.home().join("storage")).unwrap();
    storage.storage(&["recover"]).await.unwrap();
    put(storage, "later", 100).await;
    assert_all_is_readable(storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_hears_of_each_vault_that_the_indexer_has_lost() {
    let mut storage = network(3, HOUR, &[]).await;
    create_vault(&storage, "20", &[]).await;
    let init = [
        "--vault",
        "photos",
        "init",
        "--deposit",
        "20",
        "--indexer",
        &storage.indexer.endpoint,
        "--max-price",
        PRICE,
    ];
    let created = storage.storage(&init).await.unwrap();
    let fund = created["fund"].as_str().unwrap();
    losses::lose_database(&mut storage).await;

    let remedy = format!("`iono storage --vault {fund} recover`");
    for command in
        [&["storage", "recover"][..], &["storage", "vaults"], &["storage", "--vault", "photos", "status"]]
    {
        let output = storage.owner.output(command).await.unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(printed.contains(&remedy), "{command:?}: {printed}");
    }
    storage.storage(&["--vault", fund, "recover"]).await.unwrap();
    let vaults = storage.storage(&["vaults"]).await.unwrap();
    assert!(vaults[1]["problem"].is_null(), "{vaults}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plain_init_lets_no_new_index_drop_an_acknowledged_write() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 5, 3).await.unwrap();
    storage.create_vault_with(FREES_AT_ONCE).await.unwrap();
    put(&storage, "first", 100).await;
    until_all(&storage, "SELECT COUNT(*) FROM commits").await;
    for holder in &mut storage.holders[3..] {
        holder.kill().await;
    }
    put(&storage, "second", 100).await;

    // Only the two holders that lack the write are left, and nobody else remembers it.
    losses::lose_database(&mut storage).await;
    for holder in &mut storage.holders[..3] {
        holder.kill().await;
    }
    for holder in &mut storage.holders[3..] {
        holder.start(None).await.unwrap();
    }
    fs::remove_dir_all(storage.owner.home().join("storage")).unwrap();
    storage.storage(&["recover"]).await.unwrap();
    let (_, message) = storage.owner.expect_failure(&["storage", "init"]).await.unwrap();
    assert!(message.contains("the vault is not ready"), "{message}");
    let index = storage.indexer.data().join("index.db");
    assert_eq!(sql_in(&index, "SELECT may_skip_silent FROM index_vaults"), [0]);
    assert_eq!(sql_in(&index, "SELECT COUNT(*) FROM index_commits"), [0]);

    for holder in &mut storage.holders[..3] {
        holder.start(None).await.unwrap();
    }
    until_all(&storage, "SELECT COUNT(*) = 2 FROM commits").await;
    assert_all_is_readable(&storage).await;
}

/// Returns the path of the new content.
async fn overwrite_until_the_indexer_dies(storage: &mut StorageNetwork, point: &str, size: usize) -> String {
    storage.indexer.start(Some(point)).await.unwrap();
    let second = write(&storage.network.dir().join("second"), "db.sql", size);
    let mut overwrite = storage.owner.command(&["storage", "put", &second, BUCKET]).spawn().unwrap();
    storage.indexer.daemon.as_mut().unwrap().wait_killed(WAIT).await.unwrap();
    overwrite.kill().await.unwrap();
    second
}

/// Stores and removes many empty files. Returns the base of the snapshot that this causes.
async fn write_until_a_snapshot_is_due(storage: &StorageNetwork) -> u64 {
    let folder = storage.network.dir().join("many");
    for number in 0..1_100 {
        write(&folder, &number.to_string(), 0);
    }
    storage.storage(&["put", folder.to_str().unwrap(), "many/files"]).await.unwrap();
    storage.storage(&["rm", "--recursive", "many/files"]).await.unwrap();
    let bases = sql_in(&storage.indexer.data().join("index.db"), "SELECT base FROM index_snapshots");
    assert_eq!(bases.len(), 1, "{bases:?}");
    bases[0].as_u64().unwrap()
}

/// Waits until a statement gives 1 at each holder.
async fn until_all(storage: &StorageNetwork, statement: &str) {
    let is_true = |holder: &ServiceDaemon| sql(holder, statement) == [1];
    until(storage, statement, async || storage.holders.iter().all(is_true).then_some(())).await;
}

async fn assert_is_whole(storage: &StorageNetwork) {
    storage.until_indexed("three replicas", |vault| vault["min_replicas"] == 3).await.unwrap();
    let log = storage.indexer.daemon.as_ref().unwrap().logs();
    assert!(!log.contains("an audit failed"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trimmed_journal_serves_old_and_new_machines_holders_and_indexers() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 4, HOUR).await.unwrap();
    storage.create_vault_with(FREES_AT_ONCE).await.unwrap();
    put(&storage, "kept", 1_000).await;
    put(&storage, "removed", 1_000).await;
    let caches = storage.owner.home().join("storage");
    let old_caches = storage.network.dir().join("old-caches");
    losses::copy(&caches, &old_caches);
    losses::back_up(&mut storage.holders[0]).await;
    remove(&storage, "removed").await;
    let base = write_until_a_snapshot_is_due(&storage).await;

    fs::remove_dir_all(&caches).unwrap();
    assert_all_is_readable(&storage).await;
    let files = iono_e2e::storage::files_in(&caches).unwrap();
    let cache = files.iter().find(|file| file.ends_with("index.db")).unwrap();
    assert_eq!(
        sql_in(cache, "SELECT MIN(number) FROM commits"),
        [base],
        "a new machine begins at the snapshot"
    );
    assert_eq!(
        sql(&storage.holders[0], "SELECT MIN(number) FROM commits"),
        [1],
        "commits stay for seven days"
    );

    let index = storage.indexer.data().join("index.db");
    let has_begun = async || sql_in(&index, "SELECT 1 FROM index_snapshots WHERE seen_at > 0").pop();
    until(&storage, "the beginning of the delay", has_begun).await;
    storage.network.anvil.advance(8 * DAY).await.unwrap();
    let is_trimmed = format!("SELECT MIN(number) = {base} AND COUNT(*) > 1 FROM commits");
    until_all(&storage, &is_trimmed).await;
    let billed = sql_in(&index, "SELECT journal_bytes FROM index_vaults");
    assert!(billed[0].as_u64().unwrap() < 2_000, "{billed:?}");

    // A holder and a machine return whose next commits are gone.
    losses::restore(&mut storage.holders[0]).await;
    storage.holders[0].start(None).await.unwrap();
    until_all(&storage, &format!("SELECT journal_bytes = {} FROM vaults", billed[0])).await;
    until_all(&storage, "SELECT COUNT(*) = 1 FROM named_pieces WHERE NOT is_freed").await;
    fs::remove_dir_all(&caches).unwrap();
    fs::rename(old_caches, &caches).unwrap();
    assert_eq!(storage.storage(&["status"]).await.unwrap()["objects"], 1);
    assert_is_whole(&storage).await;

    // A new index finds no first commit either.
    let postgres = Postgres::start().unwrap();
    let mut successor = storage.standby().await.unwrap();
    successor.set("store", &format!("'{}'", postgres.url())).unwrap();
    successor.json("accept-loss").await.unwrap();
    successor.start(None).await.unwrap();
    storage.storage(&["init", "--indexer", &successor.endpoint]).await.unwrap();
    storage.indexer = successor;
    put(&storage, "later", 1_000).await;
    assert_eq!(storage.storage(&["snapshot", "--trim"]).await.unwrap()["may_trim"], true);
    fs::remove_dir_all(&caches).unwrap();
    assert_all_is_readable(&storage).await;
    assert_is_whole(&storage).await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn an_overwrite_that_waits_eight_days_in_a_dead_indexer_loses_nothing() {
        let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, HOUR).await.unwrap();
        storage.create_vault_with(FREES_AT_ONCE).await.unwrap();
        put(&storage, "db.sql", 600).await;
        // The end of this piece shows that a holder has deleted what it may.
        put(&storage, "removed", 100).await;
        remove(&storage, "removed").await;

        let second = overwrite_until_the_indexer_dies(&mut storage, "indexer.after_commit", 1_200).await;
        until_all(&storage, "SELECT COUNT(unused_since) = 2 FROM pieces").await;
        storage.network.anvil.advance(8 * DAY).await.unwrap();
        until_all(&storage, "SELECT SUM(is_freed AND NOT is_expired) = 0 FROM pieces").await;
        assert_all_is_readable(&storage).await;

        storage.indexer.start(None).await.unwrap();
        until_all(&storage, "SELECT SUM(is_freed AND NOT is_expired) = 1 FROM pieces").await;
        fs::copy(second, storage.network.dir().join("files/db.sql")).unwrap();
        assert_all_is_readable(&storage).await;
        assert_is_whole(&storage).await;

        // Programs of 0.3.0 make no promise. The new pieces then expire, and the commit must not take effect.
        overwrite_until_the_indexer_dies(&mut storage, "indexer.after_commit", 1_800).await;
        for holder in &storage.holders {
            sql(holder, "UPDATE pieces SET promised_commit = NULL, unused_since = 1 WHERE NOT is_committed");
        }
        until_all(&storage, "SELECT MIN(is_committed) FROM pieces").await;
        storage.indexer.start(None).await.unwrap();
        put(&storage, "later", 100).await;
        assert_all_is_readable(&storage).await;
        assert_is_whole(&storage).await;
    }
}
