use alloy::primitives::Address;
use alloy::signers::local::PrivateKeySigner;
use iono_time::Timestamp;
use iono_vault::{Rollback, Snapshot, VaultKeys};

use super::*;
use crate::vault::open_database;

const VAULT: B256 = B256::ZERO;

/// A holder's database with one vault. A piece is named by its size.
struct Fixture {
    database: SqlitePool,
    keys: VaultKeys,
    _folder: tempfile::TempDir,
}

fn piece(size: u32) -> Piece {
    Piece { root: B256::left_padding_from(&size.to_be_bytes()), size }
}

impl Fixture {
    /// The pieces are uploaded, and a round has seen them.
    async fn with_pieces(sizes: &[u32]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let database = open_database(folder.path()).await.unwrap();
        let vault = "INSERT INTO vaults (vault, descriptor, revision, prices, manager, account)
                     VALUES (zeroblob(32), x'', 0, x'', x'', x'')";
        sqlx::query(vault).execute(&database).await.unwrap();
        for size in sizes {
            let insert = "INSERT INTO pieces (vault, root, size, is_committed, is_freed, unused_since)
                          VALUES (zeroblob(32), ?, ?, 0, 0, 1)";
            sqlx::query(insert)
                .bind(piece(*size).root.to_vec())
                .bind(*size)
                .execute(&database)
                .await
                .unwrap();
        }
        let keys = VaultKeys::derive(&PrivateKeySigner::random(), (1, Address::ZERO), VAULT, B256::ZERO);
        Self { database, keys, _folder: folder }
    }

    fn sign(&self, previous: Head, added: &[u32], freed: &[u32]) -> CheckedCommit {
        let slice = |size: &u32| Slice {
            piece: piece(*size),
            shards: Vec::new(),
            holders: Vec::new(),
            is_temporary: false,
        };
        let added = added.iter().map(slice).collect();
        let freed = freed.iter().map(|size| piece(*size).root).collect();
        CheckedCommit::new(
            Commit::sign(&self.keys, previous, (added, freed), &[]),
            &self.keys.signing.public(),
        )
        .unwrap()
    }

    async fn store(&self, commit: CheckedCommit) -> Head {
        let head = commit.head;
        store(&mut self.database.acquire().await.unwrap(), VAULT, &[commit]).await.unwrap();
        head
    }

    async fn promise(&self, commit: u64, sizes: &[u32]) -> Result<Vec<Piece>, ServiceError> {
        self.promise_to(Asker::Vault, commit, sizes).await
    }

    async fn promise_to(&self, asker: Asker, commit: u64, sizes: &[u32]) -> Result<Vec<Piece>, ServiceError> {
        let promise = Promise { commit, pieces: sizes.iter().copied().map(piece).collect() };
        promises::make(&mut self.database.acquire().await.unwrap(), VAULT, asker, &promise).await
    }

    async fn begin_at(&self, origin: Signed<Snapshot>) -> Result<(), ServiceError> {
        self.take(Snapshots { origin: Some(origin), ..Snapshots::default() }).await
    }

    async fn take(&self, offered: Snapshots) -> Result<(), ServiceError> {
        let mut connection = self.database.acquire().await.unwrap();
        snapshots::adopt_and_trim(&mut connection, VAULT, &self.keys.signing.public(), offered).await
    }

    async fn pin(&self, freed_after: u64) {
        let freed_after = Timestamp::from_secs(freed_after);
        pins::pin(&mut self.database.acquire().await.unwrap(), VAULT, freed_after).await.unwrap();
    }

    async fn execute(&self, statement: &'static str) {
        sqlx::query(statement).execute(&self.database).await.unwrap();
    }

    fn snapshot(&self, base: Head, end: Head) -> Signed<Snapshot> {
        Signed::new(&Snapshot { base, end, may_trim: true, signed_at: 0 }, &self.keys.signing)
    }

    async fn pieces_where(&self, condition: &str) -> Vec<u32> {
        let select = sqlx::AssertSqlSafe(format!("SELECT size FROM pieces WHERE {condition} ORDER BY size"));
        sqlx::query_scalar(select).fetch_all(&self.database).await.unwrap()
    }
}

#[tokio::test]
async fn a_released_piece_that_is_freed_gets_its_seven_days() {
    let holder = Fixture::with_pieces(&[1, 2]).await;
    let first = holder.store(holder.sign(Head::default(), &[1, 2], &[])).await;
    sqlx::query("UPDATE pieces SET is_released = 1, unused_since = 1")
        .execute(&holder.database)
        .await
        .unwrap();
    holder.store(holder.sign(first, &[], &[1])).await;
    assert_eq!(holder.pieces_where("unused_since IS NULL").await, [1]);
}

#[tokio::test]
async fn a_lock_pins_recently_freed_pieces_and_its_end_frees_them_anew() {
    let holder = Fixture::with_pieces(&[1, 2, 3, 4, 5]).await;
    let first = holder.store(holder.sign(Head::default(), &[1, 2, 3, 4, 5], &[])).await;
    holder.store(holder.sign(first, &[], &[1, 2, 3, 4])).await;
    holder.execute("UPDATE pieces SET unused_since = 100, is_expired = 1 WHERE size = 1").await;
    holder
        .execute("UPDATE pieces SET unused_since = 101, is_expired = 1, is_released = 1 WHERE size = 2")
        .await;
    holder.execute("UPDATE named_pieces SET is_temporary = 1 WHERE size = 4").await;

    holder.pin(100).await;
    assert_eq!(holder.pieces_where("is_live AND billed_bytes > 0 AND unused_since IS NULL").await, [2, 3, 5]);
    let live_pieces = sqlx::query_scalar::<_, u64>("SELECT live_pieces FROM vaults");
    assert_eq!(live_pieces.fetch_one(&holder.database).await.unwrap(), 3);

    pins::unpin(&mut holder.database.acquire().await.unwrap(), VAULT).await.unwrap();
    assert_eq!(holder.pieces_where("is_live").await, [5]);
    assert_eq!(holder.pieces_where("unused_since IS NOT NULL").await, [1]);
}

#[tokio::test]
async fn a_piece_whose_commits_are_trimmed_is_not_pinned() {
    let holder = Fixture::with_pieces(&[1, 2]).await;
    let base = holder.store(holder.sign(Head::default(), &[1, 2], &[])).await;
    let end = holder.store(holder.sign(base, &[2], &[1])).await;
    holder.store(holder.sign(end, &[], &[2])).await;
    holder.pin(0).await;
    assert_eq!(holder.pieces_where("is_live").await, [1, 2]);

    holder.begin_at(holder.snapshot(base, end)).await.unwrap();
    holder.pin(0).await;
    assert_eq!(holder.pieces_where("is_live").await, [2]);
}

#[tokio::test]
async fn a_piece_that_a_skipped_commit_has_freed_is_not_pinned() {
    let holder = Fixture::with_pieces(&[1, 2]).await;
    let first = holder.store(holder.sign(Head::default(), &[1, 2], &[])).await;
    let skipped = holder.sign(first, &[], &[1]).head;
    let restating = holder.sign(skipped, &[2], &[]);
    holder.begin_at(holder.snapshot(skipped, restating.head)).await.unwrap();
    let end = holder.store(restating).await;
    holder.store(holder.sign(end, &[], &[2])).await;

    holder.pin(0).await;
    assert_eq!(holder.pieces_where("is_live").await, [2]);
}

#[tokio::test]
async fn a_promise_lasts_until_the_journal_reaches_its_commit() {
    let holder = Fixture::with_pieces(&[1, 2]).await;
    assert_eq!(holder.promise(2, &[1, 3]).await.unwrap(), [piece(1)]);
    let first = holder.store(holder.sign(Head::default(), &[], &[])).await;
    assert_eq!(holder.pieces_where("promised_commit = 2").await, [1]);
    assert_eq!(holder.promise(1, &[2]).await.unwrap_err().code, Code::Conflict);
    holder.store(holder.sign(first, &[], &[])).await;
    assert_eq!(holder.pieces_where("promised_commit IS NULL AND unused_since IS NULL").await, [1]);
}

#[tokio::test]
async fn an_indexer_gets_new_promises_only_for_the_next_commit() {
    let holder = Fixture::with_pieces(&[1]).await;
    assert_eq!(holder.promise_to(Asker::Indexer, 1, &[1]).await.unwrap(), [piece(1)]);
    assert_eq!(holder.promise_to(Asker::Indexer, 2, &[1]).await.unwrap_err().code, Code::Behind);
    holder.promise(2, &[1]).await.unwrap();
    assert_eq!(holder.promise_to(Asker::Indexer, 2, &[1]).await.unwrap(), [piece(1)]);
}

#[tokio::test]
async fn promises_give_no_free_room_without_a_limit() {
    // Five of these exceed 16 GiB.
    let sizes: Vec<u32> = (0..7).map(|number| 4_000_000_000 + number).collect();
    let holder = Fixture::with_pieces(&sizes).await;
    assert_eq!(holder.promise(1, &sizes).await.unwrap().len(), 5);
    assert_eq!(holder.promise(2, &sizes[6..]).await.unwrap_err().code, Code::Full);
    // A promise can be repeated, and only a commit in its place ends it.
    assert_eq!(holder.promise(1, &sizes[6..]).await.unwrap_err().code, Code::Full);
    assert_eq!(holder.promise(1, &sizes[..5]).await.unwrap().len(), 5);
    holder.store(holder.sign(Head::default(), &[], &[])).await;
    holder.promise(2, &sizes[6..]).await.unwrap();
    assert_eq!(holder.pieces_where("promised_commit").await, sizes[6..]);
}

#[tokio::test]
async fn a_holder_that_skips_commits_frees_only_what_the_whole_snapshot_lacks() {
    let holder = Fixture::with_pieces(&[1, 2, 3, 4]).await;
    let first = holder.store(holder.sign(Head::default(), &[1, 2, 3], &[])).await;
    holder.promise(2, &[4]).await.unwrap();
    let base = holder.sign(first, &[4], &[1]).head;
    let first_page = holder.sign(base, &[2], &[]);
    let last_page = holder.sign(first_page.head, &[3, 4], &[]);
    let snapshot = Snapshot { base, end: last_page.head, may_trim: true, signed_at: 0 };

    let stranger = iono_vault::SigningKey::from_seed([9; 32].into());
    assert!(holder.begin_at(Signed::new(&snapshot, &stranger)).await.is_err());
    holder.begin_at(Signed::new(&snapshot, &holder.keys.signing)).await.unwrap();
    holder.store(first_page).await;
    assert_eq!(holder.pieces_where("is_live OR promised_commit").await, [1, 2, 3, 4]);
    holder.store(last_page).await;
    assert_eq!(holder.pieces_where("is_live").await, [2, 3, 4]);

    assert_eq!(page(&holder.database, VAULT, base.number, 9).await.unwrap().len(), 2);
    let error = page(&holder.database, VAULT, 0, 9).await.unwrap_err();
    assert!(error.code == Code::Behind && error.message.contains("0.4.0"), "{error}");
}

#[tokio::test]
async fn a_snapshot_of_an_abandoned_journal_drops_no_later_write() {
    let holder = Fixture::with_pieces(&[1, 2]).await;
    let key = &holder.keys.signing;
    let first = holder.store(holder.sign(Head::default(), &[1], &[])).await;
    let rollback = Rollback { last_kept: first.number, accepted_at: 200 };
    let signed_by = |signer: &iono_vault::SigningKey| Snapshots {
        rollbacks: vec![Signed::new(&rollback, signer)],
        ..Snapshots::default()
    };
    let stranger = iono_vault::SigningKey::from_seed([9; 32].into());
    assert!(holder.take(signed_by(&stranger)).await.is_err());
    holder.take(signed_by(key)).await.unwrap();
    holder.store(holder.sign(first, &[2], &[])).await;

    let base = Head { number: 9, hash: B256::ZERO };
    let abandoned = Snapshot { base, end: holder.sign(base, &[], &[]).head, may_trim: true, signed_at: 100 };
    holder.begin_at(Signed::new(&abandoned, key)).await.unwrap();
    assert_eq!(page(&holder.database, VAULT, 0, 9).await.unwrap().len(), 2);

    let later = Snapshot { signed_at: 300, ..abandoned };
    holder.begin_at(Signed::new(&later, key)).await.unwrap();
    assert_eq!(page(&holder.database, VAULT, 0, 9).await.unwrap_err().code, Code::Behind);
}
