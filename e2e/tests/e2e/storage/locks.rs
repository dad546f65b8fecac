//! A lock keeps what a thief has freed, for as long as the vault pays.

use std::path::PathBuf;

use iono_e2e::Iono;
use iono_e2e::storage::StorageNetwork;
use iono_testkit::Postgres;
use iono_time::HOUR;

use crate::storage::accounts::{
    BUCKET, MEGABYTE, assert_paid_once, create_vault, network, pass_days, until_each, until_each_has_files,
    until_paid,
};
use crate::storage::write;

const BACKUP: &str = "bucket/dump";
const FAILED_AUDIT: &str = "an audit failed";

/// A vault with the shortest undo time and one backup, whose rent is large enough to be missed.
struct Scene {
    storage: StorageNetwork,
    /// A machine that has only the vault's credential.
    thief: Iono,
    credential: PathBuf,
    file: String,
    backup_commit: u64,
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_thief_has_freed_is_paid_for_and_repaired_until_the_lock_ends() {
    let mut scene = Scene::start().await;
    scene.as_thief(&["storage", "rm", BACKUP]).await;
    scene.storage.storage(&["lock"]).await.unwrap();
    scene.pass_paid_days(8).await;
    until_each_has_files(&scene.storage, 1).await;
    assert!(!scene.indexers_log().contains(FAILED_AUDIT), "{}", scene.indexers_log());

    let postgres = Postgres::start().unwrap();
    scene.move_the_index_to(&postgres).await;
    scene.pass_paid_days(40).await;
    assert!(!scene.indexers_log().contains(FAILED_AUDIT), "{}", scene.indexers_log());

    scene.storage.holders[0].lose_data().await.unwrap();
    scene.storage.holders[0].start(None).await.unwrap();
    until_each_has_files(&scene.storage, 1).await;
    until_each(&scene.storage, "the rent of the backup", |_, account| account.bytes > MEGABYTE as u64).await;
    scene.pass_paid_days(8).await;
    scene.assert_restored().await;

    scene.storage.storage(&["unlock"]).await.unwrap();
    scene.pass_paid_days(6).await;
    until_each_has_files(&scene.storage, 1).await;
    pass_days(&scene.storage, 2).await;
    until_each_has_files(&scene.storage, 0).await;
    until_each(&scene.storage, "the end of the rent", |_, account| account.bytes < MEGABYTE as u64).await;
    scene.assert_no_other_failed_an_audit();
}

impl Scene {
    async fn start() -> Self {
        let storage = network(3, HOUR, &[]).await;
        create_vault(&storage, "80", &["--undo-days", "7", "--daily-limit", "80"]).await;
        let network = &storage.network;
        let file = write(network.dir(), "dump", MEGABYTE);
        storage.storage(&["put", &file, BUCKET]).await.unwrap();
        let backup_commit = storage.storage(&["log"]).await.unwrap()[0]["commit"].as_u64().unwrap();

        let credential = network.dir().join("credential");
        storage.storage(&["credential", credential.to_str().unwrap()]).await.unwrap();
        let thief = Iono::new(network.dir().join("thief")).unwrap();
        let address_book = network.book_path.to_str().unwrap();
        thief.json(&["init", "--rpc", &network.anvil.url(), "--address-book", address_book]).await.unwrap();
        Self { storage, thief, credential, file, backup_commit }
    }

    async fn as_thief(&self, words: &[&str]) {
        let mut command = self.thief.command(words);
        let output = command.env("IONO_VAULT_CREDENTIAL_FILE", &self.credential).output().await.unwrap();
        assert!(output.status.success(), "{words:?}: {output:?}");
    }

    async fn pass_paid_days(&self, days: u64) {
        pass_days(&self.storage, days).await;
        until_paid(&self.storage).await;
    }

    /// The new index has to find the lock and the pinned copies at the holders.
    async fn move_the_index_to(&mut self, postgres: &Postgres) {
        let indexer = &mut self.storage.indexer;
        indexer.kill().await;
        indexer.set("store", &format!("'{}'", postgres.url())).unwrap();
        indexer.json("accept-loss").await.unwrap();
        indexer.start(None).await.unwrap();
        self.storage.storage(&["recover"]).await.unwrap();
        assert_paid_once(&self.storage).await;
    }

    async fn assert_restored(&self) {
        let get = ["storage", "get", "--at", &self.backup_commit.to_string(), BACKUP, "-"];
        let output = self.storage.owner.output(&get).await.unwrap();
        let is_restored = output.stdout == std::fs::read(&self.file).unwrap();
        assert!(is_restored, "{}", String::from_utf8_lossy(&output.stderr));
    }

    fn indexers_log(&self) -> String {
        self.storage.indexer.daemon.as_ref().unwrap().logs()
    }

    /// Only the holder that has lost its disk may have failed.
    fn assert_no_other_failed_an_audit(&self) {
        let log = self.indexers_log();
        let mut failures = log.lines().filter(|line| line.contains(FAILED_AUDIT));
        assert!(failures.all(|line| line.contains("provider=1")), "{log}");
    }
}
