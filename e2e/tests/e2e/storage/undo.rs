//! A vault's undo time, and the credential that cannot shorten it.

use std::path::PathBuf;
use std::time::Duration;

use alloy::primitives::B256;
use alloy::signers::local::PrivateKeySigner;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network};
use iono_storage_api::{Code, Dialer, Holder, Indexer, NoticeChange, Snapshots};
use iono_testkit::Postgres;
use iono_time::{DAY, HOUR, Timestamp};
use iono_vault::{Commit, Head, Piece, Receipt, Session, Signed, SigningKey, Snapshot, UndoTime, VaultKeys};
use nix::sys::signal::Signal;
use serde_json::Value;

use crate::storage::accounts::{book_address, fund_of, sql, until, until_each_has_files};
use crate::storage::write;

const WAIT: Duration = Duration::from_secs(120);

/// A vault with an undo time of 30 days and one object, which a server has stored with the vault's credential.
struct Scene {
    storage: StorageNetwork,
    fund: B256,
    /// A machine without a key.
    server: Iono,
    credential: PathBuf,
    file: String,
    /// The number of the commit that has stored the file.
    backup_commit: u64,
    /// The keys in the credential, for requests that `iono` would never send.
    keys: VaultKeys,
}

#[tokio::test(flavor = "multi_thread")]
async fn the_state_before_an_unreadable_commit_is_restored() {
    let mut scene = Scene::start().await;
    let mut wrong_keys =
        VaultKeys::derive(&PrivateKeySigner::random(), Default::default(), scene.fund, B256::ZERO);
    wrong_keys.signing = SigningKey::from_seed((*scene.keys.signing.seed()).into());
    let unreadable = Commit::sign(&wrong_keys, scene.head().await, Default::default(), &[]);
    scene.indexer().append(&unreadable).await.unwrap();

    let failure = scene.on_server(&["storage", "ls"], 8).await;
    assert!(failure.to_string().contains("`iono storage log`"), "{failure}");
    assert_eq!(scene.on_server(&["storage", "log"], 0).await[1]["is_unreadable"], true);
    scene.assert_restored(&["--at", &scene.backup_commit.to_string()]).await;
    scene.assert_restored(&["--at", "0s"]).await;

    let storage = &scene.storage;
    assert_eq!(storage.storage(&["pay"]).await.unwrap(), serde_json::json!([]));
    storage.storage(&["lock"]).await.unwrap();
    scene.on_server(&["storage", "unlock"], 2).await;
    let piece = Piece { root: scene.slices().await[0], size: 1 };
    let further = Commit::sign(&scene.keys, scene.head().await, Default::default(), &[]);
    for refusal in [
        scene.holder().read(piece, 0..1).await.unwrap_err(),
        scene.holder().store(&[], Piece::of(b"new"), "new".into()).await.unwrap_err(),
        scene.indexer().append(&further).await.unwrap_err(),
    ] {
        assert!(refusal.message.contains("the vault is locked"), "{refusal}");
    }
    let rescued = storage.owner.output(&["storage", "get", "--at", "0s", "backup/dump", "-"]).await.unwrap();
    assert!(
        rescued.stdout == std::fs::read(&scene.file).unwrap(),
        "{}",
        String::from_utf8_lossy(&rescued.stderr)
    );

    storage.storage(&["unlock"]).await.unwrap();
    scene.assert_restored(&["--at", "0s"]).await;
    scene.holders_take_a_lock_while_the_indexer_is_down().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_data_is_repaired_within_the_undo_time_and_deleted_after_it() {
    let mut scene = Scene::start().await;
    let postgres = Postgres::start().unwrap();
    scene.move_to_a_new_indexer(&postgres).await;
    scene.the_indexer_frees_nothing_early().await;
    let backup_commit = scene.backup_commit.to_string();
    scene.on_server(&["storage", "rm", "backup/dump"], 0).await;
    scene.on_server(&["storage", "snapshot"], 0).await;

    scene.pass_days(22).await;
    assert!(scene.kept_bytes_after_a_write().await > 0);
    scene.storage.holders[0].lose_data().await.unwrap();
    scene.storage.holders[0].start(None).await.unwrap();
    until_each_has_files(&scene.storage, 1).await;
    scene.assert_restored(&["--at", &backup_commit]).await;

    scene.pass_days(2).await;
    assert_eq!(scene.kept_bytes_after_a_write().await, 0);
    scene.pass_days(5).await;
    scene.assert_restored(&["--at", &backup_commit]).await;
    scene.pass_days(3).await;
    until_each_has_files(&scene.storage, 0).await;

    // A shorter undo time ends the rent of what has waited.
    scene.on_server(&["storage", "put", &scene.file, "backup"], 0).await;
    scene.on_server(&["storage", "rm", "backup/dump"], 0).await;
    scene.storage.storage(&["init", "--undo-days", "7"]).await.unwrap_err();
    let shortened = scene.storage.storage(&["init", "--undo-days", "7", "--forget-older"]).await.unwrap();
    assert_eq!(shortened["undo"]["days"], 7);
    assert_eq!(shortened["undo"]["kept_bytes"], 0);
}

impl Scene {
    async fn start() -> Self {
        let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, HOUR).await.unwrap();
        let wallet = storage.network.fresh_key();
        storage.owner = storage.network.user("admin", Some(&wallet)).await.unwrap();
        storage.owner.json(&["faucet", "--amount", "100"]).await.unwrap();
        storage.indexer.set("indexer.accepts_anyone", "true").unwrap();
        storage.indexer.start(None).await.unwrap();
        storage.create_vault().await.unwrap();
        let status = storage.storage(&["status"]).await.unwrap();
        assert_eq!(status["undo"]["days"], 30, "that is the default");
        let fund = status["fund"].as_str().unwrap().parse().unwrap();

        let network = &storage.network;
        let credential = network.dir().join("credential");
        storage.storage(&["credential", credential.to_str().unwrap()]).await.unwrap();
        let server = Iono::new(network.dir().join("server")).unwrap();
        let address_book = network.book_path.to_str().unwrap();
        server.json(&["init", "--rpc", &network.anvil.url(), "--address-book", address_book]).await.unwrap();
        let book = (network.book.chain_id, book_address(&storage));
        let keys = VaultKeys::derive(&wallet, book, fund, fund_of(&storage, fund).await.salt);
        let file = write(network.dir(), "dump", 50_000);

        let mut scene = Self { storage, fund, server, credential, file, backup_commit: 0, keys };
        scene.on_server(&["storage", "put", &scene.file, "backup"], 0).await;
        scene.backup_commit = scene.on_server(&["storage", "log"], 0).await[0]["commit"].as_u64().unwrap();
        scene
    }

    /// Runs a command with the credential, which has to end with this status.
    async fn on_server(&self, words: &[&str], status: i32) -> Value {
        let mut command = self.server.command(&[&["--json"], words].concat());
        let output = command.env("IONO_VAULT_CREDENTIAL_FILE", &self.credential).output().await.unwrap();
        assert_eq!(output.status.code(), Some(status), "{words:?}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    async fn assert_restored(&self, options: &[&str]) {
        let folder = tempfile::tempdir().unwrap();
        let get = ["storage", "get", "backup/dump", folder.path().to_str().unwrap()];
        self.on_server(&[&get, options].concat(), 0).await;
        assert!(std::fs::read(folder.path().join("dump")).unwrap() == std::fs::read(&self.file).unwrap());
    }

    fn dialer(&self) -> Dialer {
        Dialer::new(&self.keys.signing, true).unwrap()
    }

    fn indexer(&self) -> Indexer {
        Indexer::new(&self.dialer(), &self.storage.indexer.endpoint.parse().unwrap(), self.fund).unwrap()
    }

    fn holder(&self) -> Holder {
        Holder::new(&self.dialer(), self.storage.holders[0].endpoint.parse().unwrap(), self.fund).unwrap()
    }

    async fn head(&self) -> Head {
        self.indexer().state().await.unwrap().head
    }

    async fn slices(&self) -> Vec<B256> {
        self.holder().roots(B256::ZERO, false).await.unwrap()
    }

    async fn commit_that_frees_all(&self) -> Signed<Commit> {
        Commit::sign(&self.keys, self.head().await, (Vec::new(), self.slices().await), &[])
    }

    /// `init` returns after an audit round, so the indexer sees the time before and after.
    async fn pass_days(&self, days: u64) {
        self.storage.storage(&["init"]).await.unwrap();
        self.storage.network.anvil.advance(days * DAY).await.unwrap();
        self.storage.storage(&["init"]).await.unwrap();
    }

    async fn kept_bytes_after_a_write(&self) -> u64 {
        let empty = write(self.storage.network.dir(), "empty", 0);
        self.on_server(&["storage", "put", &empty, "backup"], 0).await;
        self.on_server(&["storage", "status"], 0).await["undo"]["kept_bytes"].as_u64().unwrap()
    }

    async fn move_to_a_new_indexer(&mut self, postgres: &Postgres) {
        self.storage.indexer.kill().await;
        self.storage.indexer.set("store", &format!("'{}'", postgres.url())).unwrap();
        self.storage.indexer.json("accept-loss").await.unwrap();
        self.storage.indexer.start(None).await.unwrap();
        self.on_server(&["storage", "recover"], 0).await;
    }

    /// A lock needs all three holders, so it waits for one that reads would have given up on.
    async fn lock_while_a_holder_is_slow(&self) {
        let holder = self.storage.holders[0].daemon.as_ref().unwrap();
        holder.signal(Signal::SIGSTOP).unwrap();
        let resume = async {
            tokio::time::sleep(Duration::from_secs(4)).await;
            holder.signal(Signal::SIGCONT).unwrap();
        };
        let (locked, ()) = tokio::join!(self.storage.storage(&["lock"]), resume);
        locked.unwrap();
    }

    async fn a_lock_names_its_remedy(&self) {
        self.lock_while_a_holder_is_slow().await;
        let copy = format!("{}.copy", self.file);
        for words in [
            &["storage", "get", "backup/dump", &copy][..],
            &["storage", "get", "--at", "0s", "backup/dump", &copy],
            &["storage", "put", &self.file, "backup/other"],
            &["storage", "rm", "backup/dump"],
            &["storage", "snapshot"],
        ] {
            let failure = self.on_server(words, 8).await.to_string();
            assert!(failure.contains("only the owner's key reads a locked vault"), "{words:?}: {failure}");
        }
        self.storage.storage(&["unlock"]).await.unwrap();
    }

    async fn a_time_before_the_raise_is_read(&self) {
        let output = self.storage.owner.output(&["storage", "ls", "--at", "20d"]).await.unwrap();
        let warning = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && warning.contains("no longer be there"), "{warning}");
        self.on_server(&["storage", "ls", "--at", "31d"], 2).await;
    }

    async fn the_server_has_no_say_over_money_or_settings(&self) {
        let settings = fund_of(&self.storage, self.fund).await.settings;
        let fund = self.fund.to_string();
        self.on_server(&["storage", "init", "--undo-days", "7"], 2).await;
        self.on_server(&["storage", "init", "--daily-limit", "50"], 2).await;
        self.on_server(&["storage", "pay", "5"], 2).await;
        self.on_server(&["storage", "--vault", "other", "ls"], 2).await;
        self.on_server(&["usage", "close", &fund], 3).await;
        assert_eq!(fund_of(&self.storage, self.fund).await.settings, settings);

        let own_signer = PrivateKeySigner::from_slice(self.keys.signing.seed()).unwrap();
        let book = (self.storage.network.book.chain_id, book_address(&self.storage));
        let shorter = UndoTime { revision: u64::from(u32::MAX), ..UndoTime::default() };
        let forged = shorter.sign(&own_signer, self.fund, book).unwrap();
        assert_eq!(self.indexer().give_undo_time(&forged).await.unwrap_err().code, Code::Invalid);
        assert_eq!(self.holder().give_undo_time(&forged).await.unwrap_err().code, Code::Invalid);
    }

    async fn the_indexer_frees_nothing_early(&self) {
        let refusal = self.indexer().append(&self.commit_that_frees_all().await).await.unwrap_err();
        assert!(refusal.message.contains("within the undo time"), "{refusal}");
    }

    async fn holders_take_nothing_that_goes_around_the_indexer(&self) {
        let holder = self.holder();
        let freeing = self.commit_that_frees_all().await;
        assert_eq!(holder.append(&[freeing]).await.unwrap_err().code, Code::Forbidden);
        assert_eq!(holder.release(&self.slices().await).await.unwrap_err().code, Code::Forbidden);

        let head = self.head().await;
        let snapshot = Snapshot { base: head, end: head, may_trim: true, signed_at: 0 };
        let trimming =
            Snapshots { origin: Some(Signed::new(&snapshot, &self.keys.signing)), ..Snapshots::default() };
        assert_eq!(holder.give_snapshots(&trimming).await.unwrap_err().code, Code::Forbidden);

        let session = Session::begin(Timestamp::now());
        let receipt = Receipt { vault: self.fund, holder: holder.endpoint.key, session, bytes: 1 << 32 };
        let signed = Signed::new(&receipt, &self.keys.signing);
        let peer = self.dialer().peer(&holder.endpoint).unwrap();
        let taken: Result<(), _> = peer.post(&format!("vaults/{}/receipts", self.fund), &signed, WAIT).await;
        assert!(taken.unwrap_err().message.contains("more than the holder has sent"));
    }

    async fn a_notice_for_data_in_use_is_reported_and_withdrawn(&self) {
        self.indexer().change_notices(&NoticeChange::Give(self.slices().await)).await.unwrap();
        self.the_indexer_frees_nothing_early().await;
        let status = self.on_server(&["storage", "status", "--check"], 8).await;
        assert!(status["problem"].as_str().unwrap().contains("for deletion"), "{status:#}");
        assert_eq!(self.kept_bytes_after_a_write().await, 0);
        assert_eq!(self.indexer().notices(B256::ZERO).await.unwrap(), []);
    }

    async fn holders_take_a_lock_while_the_indexer_is_down(&mut self) {
        let piece = Piece { root: self.slices().await[0], size: 1 };
        self.storage.indexer.kill().await;
        let failure = self.storage.storage(&["lock"]).await.unwrap_err();
        assert!(format!("{failure:#}").contains("only the holders have locked"), "{failure:#}");
        let refusal = self.holder().read(piece, 0..1).await.unwrap_err();
        assert!(refusal.message.contains("the vault is locked"), "{refusal}");

        self.storage.indexer.start(None).await.unwrap();
        let learnt_lock = async || {
            let known = self.indexer().undo_time().await.ok().flatten();
            known.and_then(|known| known.signed).filter(|signed| signed.time.is_locked)
        };
        until(&self.storage, "the lock at the indexer", learnt_lock).await;
    }

    /// Without its record, a holder takes commits from the vault as one of 0.3.0 does.
    async fn a_commit_that_one_holder_takes_does_not_spread(&mut self) {
        let head = self.head().await;
        let freeing = self.commit_that_frees_all().await;
        self.storage.indexer.kill().await;
        sql(&self.storage.holders[0], "UPDATE vaults SET undo_time = NULL");
        self.holder().append(&[freeing]).await.unwrap();

        self.storage.indexer.start(None).await.unwrap();
        let settled = async || self.indexer().state().await.ok().filter(|state| state.is_settled);
        assert_eq!(until(&self.storage, "an audit round", settled).await.head, head);
        assert_eq!(sql(&self.storage.holders[1], "SELECT SUM(is_freed) FROM pieces"), [0]);
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_credential_backs_up_and_restores_and_can_neither_withdraw_nor_shorten_the_undo_time() {
        let mut scene = Scene::start().await;
        scene.on_server(&["storage", "recover"], 0).await;
        scene.assert_restored(&[]).await;
        scene.a_lock_names_its_remedy().await;
        scene.a_time_before_the_raise_is_read().await;
        scene.the_server_has_no_say_over_money_or_settings().await;
        scene.the_indexer_frees_nothing_early().await;
        scene.holders_take_nothing_that_goes_around_the_indexer().await;
        scene.a_notice_for_data_in_use_is_reported_and_withdrawn().await;
        scene.a_commit_that_one_holder_takes_does_not_spread().await;
    }
}
