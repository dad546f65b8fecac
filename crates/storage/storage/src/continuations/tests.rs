use std::assert_matches;
use std::path::Path;

use alloy_primitives::{Address, U256};
use iono_client::PrivateKeySigner;
use iono_vault::{BLOCK_BYTES, Change, Commit, Piece, SEALED_BLOCK_BYTES, SHARDS, Slice, VaultKeys};

use super::*;
use crate::checkpoints::{self, Run};
use crate::commit::prepare::prepare;
use crate::write::{Write, WriteError};
use crate::writer::MAX_UNCOMMITTED_SLICES;

const BLOCKS_IN_SLICE: u64 = 255;
const SLICE_BYTES: u32 = BLOCKS_IN_SLICE as u32 * SEALED_BLOCK_BYTES as u32;

/// An object whose parts have so many full slices.
fn object_of(slices_by_part: &[usize]) -> Object {
    let extent = |number: u64| Extent { root: U256::from(number).into(), range: 0..SLICE_BYTES };
    let mut extents = (1..).map(extent);
    let part = |slices: &usize| Part {
        key: [7; 32],
        size: *slices as u64 * BLOCKS_IN_SLICE * BLOCK_BYTES as u64,
        extents: extents.by_ref().take(*slices).collect(),
    };
    Object::new(0, B256::repeat_byte(9), slices_by_part.iter().map(part).collect())
}

fn extents_in(continuations: &[Continuation]) -> Vec<Extent> {
    continuations.iter().flat_map(|continuation| continuation.record.extents()).cloned().collect()
}

/// Whether a commit has room for the record, and for the most slices that the writer adds with one.
fn fits_commit(record: &Object) -> bool {
    let piece = Piece { root: B256::ZERO, size: SLICE_BYTES };
    let holders = vec![u32::MAX; SHARDS];
    let coded = Slice { piece, shards: vec![piece; SHARDS], holders, is_temporary: false };
    let name = ObjectName::new("bucket", &"x".repeat(1_024)).unwrap();
    let changes = vec![Change::Put(name, record.clone())];
    Write { changes, added: vec![coded; MAX_UNCOMMITTED_SLICES], ..Write::default() }.checked_size().is_ok()
}

#[test]
fn each_record_of_an_object_of_five_tebibytes_fits_a_commit() {
    let slices = 330_000;
    let whole = object_of(&[slices]);
    assert!(whole.size() > 5 << 40);
    assert!(!fits_commit(&whole));
    assert!(fits_commit(&object_of(&[MAX_RECORD_SLICES])));

    let mut record = whole.clone();
    let continuations = split_off(&mut record, slices - MAX_UNCOMMITTED_SLICES, MAX_RECORD_SLICES);
    assert!(fits_commit(&record));
    assert!(continuations.iter().all(|continuation| fits_commit(&continuation.record)));
    assert!(
        MAX_RECORD_SLICES * (B256::len_bytes() + 1) < Commit::MAX_BYTES,
        "one commit frees a continuation"
    );
    assert_eq!(record.size(), whole.size());
    assert!(put_back(record, extents_in(&continuations)) == Some(whole));
}

#[test]
fn the_parts_of_a_resumed_upload_get_their_own_extents_back() {
    let whole = object_of(&[1, 4, 2, 3]);
    assert!(is_whole(&whole));
    for committed_slices in 2..=10 {
        let mut record = whole.clone();
        let moved = extents_in(&split_off(&mut record, committed_slices, 3));
        assert_eq!(moved.len(), committed_slices - 1);
        assert!(!is_whole(&record));
        assert!(put_back(record.clone(), moved[1..].to_vec()).is_none(), "an extent is missing");
        assert!(put_back(record.clone(), [&moved[..], &moved[..1]].concat()).is_none(), "one is too many");
        assert!(put_back(record, moved) == Some(whole.clone()), "{committed_slices} are committed");
    }
}

async fn commit(index: &Index, change: Change, added: Vec<Slice>) -> Result<(), WriteError> {
    let write = Write { changes: vec![change], added, ..Write::default() };
    let mut prepared = prepare(index, &[write]).await.unwrap();
    prepared.outcomes.remove(0)?;
    Ok(index.apply_draft(prepared.draft).await?)
}

async fn empty_index(folder: &Path) -> Index {
    let keys = VaultKeys::derive(&PrivateKeySigner::random(), (1, Address::ZERO), B256::ZERO, B256::ZERO);
    Index::open(folder, Arc::new(keys)).await.unwrap()
}

fn name(key: &str) -> ObjectName {
    ObjectName::new("bucket", key).unwrap()
}

async fn orphans_of(index: &Index) -> Vec<ObjectName> {
    orphans(index, &checkpoints::prefix()).await.unwrap()
}

/// Commits the slices of an object with a checkpoint, and then its continuations. Returns the checkpoint and the record.
async fn upload_all_but_the_record(index: &Index, whole: &Object) -> (ObjectName, Object) {
    let slice = |root| {
        let piece = Piece { root, size: SLICE_BYTES };
        Slice { piece, shards: Vec::new(), holders: vec![1, 2, 3], is_temporary: false }
    };
    let checkpoint_name = Run::new(&name("large"), 0).name_after(whole.size());
    let checkpoint = Object { hash: B256::repeat_byte(1), ..whole.clone() };
    let slices = whole.roots().map(slice).collect();
    commit(index, Change::Put(checkpoint_name.clone(), checkpoint), slices).await.unwrap();

    let mut record = whole.clone();
    for continuation in split_off(&mut record, 6, 2) {
        commit(index, Change::Put(continuation.name, continuation.record), Vec::new()).await.unwrap();
    }
    (checkpoint_name, record)
}

#[tokio::test]
async fn continuations_stay_while_an_upload_or_any_copy_of_their_object_needs_them() {
    let folder = tempfile::tempdir().unwrap();
    let index = empty_index(folder.path()).await;
    let change = async |change| commit(&index, change, Vec::new()).await;
    let whole = object_of(&[6]);
    let (checkpoint, record) = upload_all_but_the_record(&index, &whole).await;
    for step in [
        Change::Put(name("large"), record.clone()),
        Change::Delete(checkpoint),
        Change::Put(name("copy"), record.clone()),
        Change::Delete(name("large")),
        Change::Delete(name("copy")),
    ] {
        assert_eq!(orphans_of(&index).await, []);
        assert!(complete(&index, record.clone()).await.unwrap() == whole);
        change(step).await.unwrap();
    }

    let late_copy = change(Change::Put(name("late"), record.clone())).await;
    assert_matches!(late_copy, Err(WriteError::Freed), "nothing may need an orphan again");
    for orphan in orphans_of(&index).await {
        change(Change::Delete(orphan)).await.unwrap();
    }
    assert_eq!(index.live_slices().await.unwrap(), 0);
    assert!(complete(&index, record).await.is_err());
}

#[tokio::test]
async fn what_a_killed_upload_has_left_is_freed_when_a_changed_file_continues_it() {
    let folder = tempfile::tempdir().unwrap();
    let index = empty_index(folder.path()).await;
    let change = async |change| commit(&index, change, Vec::new()).await.unwrap();
    let (checkpoint, _) = upload_all_but_the_record(&index, &object_of(&[6])).await;

    // The changed file still has the first two slices.
    let changed = Object { hash: B256::repeat_byte(2), ..object_of(&[2]) };
    change(Change::Put(name("large"), changed)).await;
    assert_eq!(orphans_of(&index).await, [], "the first upload could still be running");
    change(Change::Delete(checkpoint)).await;
    for orphan in orphans_of(&index).await {
        change(Change::Delete(orphan)).await;
    }
    assert_eq!(index.live_slices().await.unwrap(), 2);
}
