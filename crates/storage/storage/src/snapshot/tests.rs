use std::sync::Arc;

use alloy_primitives::{Address, B256};
use iono_client::PrivateKeySigner;
use iono_storage_api::{Code, ServiceError};
use iono_vault::{Change, Commit, Extent, Move, Object, ObjectName, Part, Piece, Slice, VaultKeys, encode};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::commit::prepare::prepare;
use crate::index::Download;
use crate::write::Write;

const OBJECT_BYTES: u32 = 100;

/// A machine's index, with the commits that it has written.
struct Machine {
    index: Index,
    journal: Vec<Signed<Commit>>,
    _folder: tempfile::TempDir,
}

fn any_name(random: &mut StdRng) -> ObjectName {
    format!("bucket/{}/{}", random.random_range(0..6), random.random_range(0..3)).parse().unwrap()
}

impl Machine {
    async fn new() -> Self {
        let wallet = PrivateKeySigner::from_bytes(&B256::repeat_byte(1)).unwrap();
        let keys = VaultKeys::derive(&wallet, (1, Address::ZERO), B256::ZERO, B256::ZERO);
        let folder = tempfile::tempdir().unwrap();
        let index = Index::open(folder.path(), Arc::new(keys)).await.unwrap();
        Self { index, journal: Vec::new(), _folder: folder }
    }

    /// Puts, copies, moves or removes an object, or removes a folder.
    async fn write_at_random(&mut self, random: &mut StdRng) {
        let name = any_name(random);
        let root = B256::new(random.random());
        let range = 0..OBJECT_BYTES;
        let change = match (self.index.object(&name).await.unwrap(), random.random_range(0..8)) {
            (Some(object), 0..3) => Change::Put(any_name(random), object),
            (Some(object), 3..5) => {
                let from = object.roots().next().unwrap();
                Change::Move(Move { from, to: root, ranges: vec![(range, 0)] })
            }
            (Some(_), 5) => Change::Delete(name),
            (Some(_), 6) => Change::DeletePrefix(ObjectName::new("bucket", &name.key()[..2]).unwrap()),
            _ => {
                let part = Part { key: [0; 32], size: 1, extents: vec![Extent { root, range }] };
                Change::Put(name, Object::new(self.journal.len() as u64, root, vec![part]))
            }
        };
        let piece = Piece { root, size: OBJECT_BYTES };
        let slice = Slice { piece, shards: Vec::new(), holders: vec![1, 2, 3], is_temporary: false };
        let write = Write { changes: vec![change], added: vec![slice], ..Write::default() };
        let prepared = prepare(&self.index, &[write]).await.unwrap();
        self.index.apply_draft(prepared.draft).await.unwrap();
        self.journal.push(prepared.commit.unwrap());
    }

    /// Writes a history, and then a snapshot with other writes between its pages.
    async fn write_snapshot(&mut self, seed: u64) -> Snapshot {
        let mut random = StdRng::seed_from_u64(seed);
        for _ in 0..25 {
            self.write_at_random(&mut random).await;
        }
        let mut progress = Progress::begin(self.index.head().await.unwrap());
        while progress.next != Position::End {
            self.write_at_random(&mut random).await;
            self.write_at_random(&mut random).await;
            let before = self.content().await;
            let page = page::prepare(&self.index, &progress, 3).await.unwrap();
            self.index.apply_draft(page.draft).await.unwrap();
            self.journal.push(page.commit);
            assert_eq!(self.content().await, before, "a page changes nothing; seed {seed}");
            notes::keep_progress(&self.index, &page.progress).await.unwrap();
            progress = notes::progress(&self.index).await.unwrap().unwrap();
        }
        Snapshot { base: progress.base, end: progress.reached, may_trim: true, signed_at: 0 }
    }

    async fn install(&self, snapshot: Snapshot, journal: &[Signed<Commit>]) -> Result<(), ServiceError> {
        let mut download = Download::begin(&self.index, snapshot)?;
        while let Some(after) = download.missing_after() {
            let page: Vec<_> = journal.iter().skip(after as usize).take(4).cloned().collect();
            download.add(&page)?;
        }
        download.install().await
    }

    /// Whether the running totals equal those that are counted anew, as for a cache of 0.3.0.
    async fn has_true_totals(&self) -> bool {
        let mut connection = self.index.pool.acquire().await.unwrap();
        let set_aside = "CREATE TABLE running AS SELECT * FROM totals; DROP TABLE totals";
        for script in [set_aside, include_str!("../index/additions.sql")] {
            sqlx::raw_sql(script).execute(&mut *connection).await.unwrap();
        }
        let common = sqlx::query("SELECT * FROM running INTERSECT SELECT * FROM totals");
        common.fetch_optional(&mut *connection).await.unwrap().is_some()
    }

    /// A line for each live slice with its use, and for each object with its record.
    async fn content(&self) -> Vec<String> {
        let lines_of =
            |select: &'static str| sqlx::query_scalar::<_, String>(select).fetch_all(&self.index.pool);
        let mut lines =
            lines_of("SELECT HEX(record) || ' ' || used FROM slices WHERE is_freed = 0").await.unwrap();
        for name in lines_of("SELECT CAST(name AS TEXT) FROM objects").await.unwrap() {
            let name = ObjectName::try_from(name).unwrap();
            let object = self.index.object(&name).await.unwrap();
            lines.push(format!("{name} {}", alloy_primitives::hex::encode(encode(&object))));
        }
        lines.sort();
        lines
    }
}

#[tokio::test]
async fn a_snapshot_among_other_writes_gives_what_the_whole_journal_gives() {
    for seed in 0..10 {
        let mut writer = Machine::new().await;
        let snapshot = writer.write_snapshot(seed).await;
        let expected = writer.content().await;
        for known_commits in [0, 10, writer.journal.len()] {
            let reader = Machine::new().await;
            reader.index.apply(&writer.journal[..known_commits]).await.unwrap();
            reader.install(snapshot, &writer.journal).await.unwrap();
            assert_eq!(reader.content().await, expected, "seed {seed}, after {known_commits} commits");
            assert_eq!(reader.index.head().await.unwrap(), snapshot.end);
            assert!(reader.has_true_totals().await, "seed {seed}, after {known_commits} commits");
        }
    }
}

#[tokio::test]
async fn a_part_of_a_snapshot_changes_nothing() {
    let mut writer = Machine::new().await;
    let snapshot = writer.write_snapshot(0).await;
    let reader = Machine::new().await;
    for missing in snapshot.base.number..snapshot.end.number {
        let mut journal = writer.journal.clone();
        journal.remove(missing as usize);
        assert!(reader.install(snapshot, &journal).await.is_err(), "without commit {missing}");
    }
    assert!(reader.content().await.is_empty());
}

#[tokio::test]
async fn all_machines_count_the_same_replay_since_a_snapshot() {
    let mut writer = Machine::new().await;
    let snapshot = writer.write_snapshot(0).await;
    let reader = Machine::new().await;
    reader.index.apply(&writer.journal).await.unwrap();
    let whole = notes::replay(&reader.index).await.unwrap();
    let mut records = Vec::new();
    for index in [&writer.index, &reader.index] {
        notes::note_snapshot(index, snapshot.base).await.unwrap();
        assert!(notes::progress(index).await.unwrap().is_none());
        let replay = notes::replay(index).await.unwrap();
        assert_eq!(replay.commits, snapshot.end.number - snapshot.base.number);
        let live = notes::count_live_records(index).await.unwrap();
        assert!((live..whole.records).contains(&replay.records));
        records.push(replay.records);
    }
    assert_eq!(records[0], records[1]);
}

#[tokio::test]
async fn true_commits_in_a_wrong_order_prove_no_fork() {
    let mut random = StdRng::seed_from_u64(0);
    let mut writer = Machine::new().await;
    let mut forked = Machine::new().await;
    for _ in 0..3 {
        writer.write_at_random(&mut random).await;
    }
    for numbers in [[1, 2], [0, 2], [0, 0], [1, 0]] {
        let page = numbers.map(|number: usize| writer.journal[number].clone());
        assert_eq!(forked.index.apply(&page).await.unwrap_err().code, Code::Invalid, "{numbers:?}");
    }
    forked.write_at_random(&mut random).await;
    assert_eq!(forked.index.apply(&writer.journal).await.unwrap_err().code, Code::Conflict);
}
