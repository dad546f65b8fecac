use std::ops::Range;

use alloy_primitives::B256;
use iono_client::PrivateKeySigner;
use iono_time::DAY;
use iono_vault::{ObjectName, Part, UndoTime};
use tempfile::TempDir;

use super::*;
use crate::damage::Damage;
use crate::runs::record::tests::{begun, change_of, finished};

/// A journal whose commits are counted as they are made.
struct Journal {
    store: Store,
    keys: VaultKeys,
    /// The Unix time of the next commit.
    time: u64,
    _folder: TempDir,
}

impl Journal {
    async fn new() -> Self {
        let folder = TempDir::new().unwrap();
        let keys = VaultKeys::derive(&PrivateKeySigner::random(), Default::default(), B256::ZERO, B256::ZERO);
        let store = Store::open(&folder.path().join(FILE_NAME)).await.unwrap();
        Self { store, keys, time: now() - 100 * DAY, _folder: folder }
    }

    async fn commit(&self, mut changes: Vec<Change>) {
        changes.extend(clock::change(&changes, self.time));
        let commit = Commit::sign(&self.keys, self.store.head().await.unwrap(), Default::default(), &changes);
        assert_eq!(self.store.apply(&[commit], &self.keys).await.unwrap(), Progress::Advanced);
    }

    async fn put(&self, files: Range<u32>, content: &str, size: u64) {
        let mut object =
            Object::new(self.time, B256::ZERO, vec![Part { key: [0; 32], size, extents: Vec::new() }]);
        object.etag = content.to_owned();
        self.commit(files.map(|number| Change::Put(name(number), object.clone())).collect()).await;
    }

    async fn remove(&self, files: Range<u32>) {
        self.commit(files.map(|number| Change::Delete(name(number))).collect()).await;
    }

    async fn check(&self, undo_time: UndoTime) -> Vec<Damage> {
        self.store.change(|watch| watch.note_check(undo_time, self.time)).await.unwrap().damages()
    }

    /// The last good commit of each damage, with the numbers of removed and overwritten objects.
    async fn found(&self) -> Vec<(u64, u64, u64)> {
        let damages = self.check(UndoTime::default()).await;
        damages.iter().map(|damage| (damage.last_good_commit, damage.removed, damage.overwritten)).collect()
    }
}

fn name(number: u32) -> ObjectName {
    ObjectName::new("backup", &number.to_string()).unwrap()
}

#[tokio::test]
async fn the_usual_changes_of_a_backup_are_no_damage() {
    let mut journal = Journal::new().await;
    journal.put(0..100, "first", 1).await;
    for night in 1..6 {
        journal.time += DAY;
        journal.put(0..30, &format!("night {night}"), 1).await;
        // A snapshot states the others again.
        journal.put(30..100, "first", 1).await;
        journal.put(1_000 + night..1_001 + night, "dump", 1 << 30).await;
        journal.remove(999 + night..1_000 + night).await;
    }
    journal.time += DAY;
    for write in 0..50 {
        journal.put(0..1, &format!("busy {write}"), 1).await;
    }
    assert_eq!(journal.found().await, []);
}

#[tokio::test]
async fn an_overwrite_a_renaming_and_the_loss_of_most_bytes_are_found() {
    let mut journal = Journal::new().await;
    journal.put(0..90, "first", 1).await;
    journal.put(0..15, "encrypted", 1).await;
    journal.put(15..30, "encrypted", 1).await;
    journal.time += DAY;
    journal.put(100..190, "renamed", 1).await;
    journal.remove(0..90).await;
    journal.time += DAY;
    journal.put(500..501, "disk", 1 << 30).await;
    journal.remove(500..501).await;
    assert_eq!(journal.found().await, [(1, 0, 30), (4, 90, 0), (6, 1, 0)]);
}

#[tokio::test]
async fn an_emptied_vault_is_reported_until_its_undo_time_ends_or_for_as_long_as_it_is_locked() {
    let mut journal = Journal::new().await;
    let month = UndoTime { days: 30, ..UndoTime::default() };
    journal.put(0..2, "first", 1).await;
    journal.commit(vec![Change::DeletePrefix("backup/".parse().unwrap())]).await;
    let theft = journal.time;
    journal.time += 25 * DAY;
    assert_eq!(journal.check(month).await[0].undo_until, theft + 30 * DAY);
    let locked = UndoTime { is_locked: true, revision: journal.time, ..month };
    journal.time += 60 * DAY;
    assert_eq!(journal.check(locked).await.len(), 1);
    assert_eq!(journal.check(month).await, []);
}

#[tokio::test]
async fn a_large_neighbour_does_not_hide_the_loss_of_a_regular_backup() {
    let journal = Journal::new().await;
    let in_shop = |content: &str| {
        let object = Object { etag: content.to_owned(), ..Object::empty(journal.time) };
        let put = |number| Change::Put(format!("backup/shop/{number}").parse().unwrap(), object.clone());
        (0..20).map(put).collect()
    };
    let first = finished(begun("backup/shop/", None, 0, 1), 2);
    let second = begun("backup/shop/", Some(&first), 2, 2);
    journal.put(0..200, "neighbour", 1).await;
    journal.commit(in_shop("first")).await;
    journal.commit(vec![change_of(&second)]).await;
    journal.commit(in_shop("encrypted")).await;
    journal.commit(vec![change_of(&finished(second, 4))]).await;
    journal.commit(vec![Change::DeletePrefix("backup/shop/".parse().unwrap())]).await;
    assert_eq!(journal.found().await, [(3, 0, 20), (5, 20, 0)]);
}

#[tokio::test]
async fn the_removal_of_a_small_backups_last_file_is_found() {
    let journal = Journal::new().await;
    let in_shop = |key: &str| format!("backup/shop/{key}").parse::<ObjectName>().unwrap();
    let put = |key| Change::Put(in_shop(key), Object::empty(journal.time));
    let first = finished(begun("backup/shop/", None, 0, 1), 2);
    journal.put(0..5, "neighbour", 1).await;
    journal.commit(vec![put("dumps/"), put("dumps/monday"), put("dumps/tuesday")]).await;
    journal.commit(vec![change_of(&begun("backup/shop/", Some(&first), 2, 2))]).await;

    journal.commit(vec![Change::Delete(in_shop("dumps/monday"))]).await;
    assert_eq!(journal.found().await, []);
    journal.commit(vec![Change::Delete(in_shop("dumps/tuesday"))]).await;
    assert_eq!(journal.found().await, [(3, 2, 0)]);

    journal.store.change(Watch::dismiss).await.unwrap();
    journal.commit(vec![put("scratch")]).await;
    journal.commit(vec![Change::Delete(in_shop("scratch"))]).await;
    assert_eq!(journal.found().await, [], "the folder is no backup any more");
}

#[tokio::test]
async fn a_thief_cannot_date_a_removal_before_the_last_check() {
    let mut journal = Journal::new().await;
    journal.put(0..2, "first", 1).await;
    journal.time += 50 * DAY;
    assert_eq!(journal.found().await, []);
    journal.time -= 50 * DAY;
    journal.remove(0..2).await;
    journal.time += 51 * DAY;
    assert_eq!(journal.found().await, [(1, 2, 0)]);
}

#[tokio::test]
async fn a_dismissal_does_not_cover_what_follows_it() {
    let journal = Journal::new().await;
    journal.put(0..100, "first", 1).await;
    journal.remove(0..50).await;
    journal.store.change(Watch::dismiss).await.unwrap();
    assert_eq!(journal.found().await, []);
    journal.remove(50..100).await;
    assert_eq!(journal.found().await, [(2, 50, 0)]);
}
