use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use alloy_primitives::{Address, B256};
use iono_client::PrivateKeySigner;
use iono_vault::{Change, Commit, Extent, Part, Piece, Slice, VaultKeys};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::commit::prepare::prepare;
use crate::index::Index;
use crate::listing::Listing;
use crate::write::Write;

const KEYS: [&str; 6] = ["a", "a\0", "a\0\0f", "a/1", "a/2", "b"];

/// The bucket `bkt` in an index.
struct Bucket {
    index: Index,
    _folder: tempfile::TempDir,
}

fn name(key: &str) -> ObjectName {
    ObjectName::new("bkt", key).unwrap()
}

/// Puts an object that has a slice of its own. `content` is each byte of its hash; a marker has zeros there.
fn put(key: &str, content: u8) -> Write {
    let root = B256::repeat_byte(content);
    let part = Part { key: [0; 32], size: 1, extents: vec![Extent { root, range: 0..17 }] };
    let slice = Slice {
        piece: Piece { root, size: 17 },
        shards: Vec::new(),
        holders: vec![1, 2, 3],
        is_temporary: false,
    };
    // The clock runs backwards, which must not change the order.
    let change = Change::Put(name(key), Object::new(1_000 - u64::from(content), root, vec![part]));
    Write { changes: vec![change], added: vec![slice], ..Write::default() }
}

fn remove(key: &str, version: Option<VersionId>, expected: Option<Expected>) -> Write {
    let mut write = Write::default();
    write.remove(name(key), version, expected);
    write
}

fn set_versioning(status: &str) -> Write {
    let mut record = Object::empty(0);
    record.headers.insert(Versioning::HEADER.to_owned(), status.to_owned());
    Write { changes: vec![Change::Put(name("").bucket_record().unwrap(), record)], ..Write::default() }
}

impl Bucket {
    async fn new() -> Self {
        let keys = VaultKeys::derive(&PrivateKeySigner::random(), (1, Address::ZERO), B256::ZERO, B256::ZERO);
        let folder = tempfile::tempdir().unwrap();
        Self { index: Index::open(folder.path(), Arc::new(keys)).await.unwrap(), _folder: folder }
    }

    async fn commit(&self, writes: &[Write]) -> Vec<Effect> {
        let prepared = prepare(&self.index, writes).await.unwrap();
        self.index.apply_draft(prepared.draft).await.unwrap();
        prepared.outcomes.into_iter().flat_map(Result::unwrap).collect()
    }

    /// Makes a change as a program does that knows no versions.
    async fn commit_plainly(&self, change: Change) {
        let head = self.index.head().await.unwrap();
        let commit = Commit::sign(&self.index.keys, head, (Vec::new(), Vec::new()), &[change]);
        self.index.apply(&[commit]).await.unwrap();
    }

    async fn page_after(&self, after: &VersionPlace, delimiter: &str, limit: usize) -> VersionPage {
        let listing = Listing { prefix: "bkt/", delimiter, after: &after.name, limit, ..Listing::default() };
        page(&self.index, listing, after.version).await.unwrap()
    }

    /// Joins all pages of a listing.
    async fn list(&self, delimiter: &str, limit: usize) -> VersionPage {
        let mut all = VersionPage { next: Some(VersionPlace::default()), ..VersionPage::default() };
        while let Some(after) = all.next {
            let page = self.page_after(&after, delimiter, limit).await;
            all.versions.extend(page.versions);
            all.prefixes.extend(page.prefixes);
            all.next = page.next;
        }
        all
    }

    async fn contents(&self) -> Vec<u8> {
        self.list("", 1).await.versions.iter().map(|version| version.object.hash[0]).collect()
    }

    async fn assert_like(&self, model: &Model, page_size: usize) {
        let mut listed = self.list("", page_size).await.versions.into_iter();
        for (key, stack) in model {
            let current = self.index.object(&name(key)).await.unwrap();
            assert_eq!(
                current.map_or(0, |object| object.hash[0]),
                stack.first().map_or(0, |(_, content)| *content)
            );
            for (position, (id, content)) in stack.iter().enumerate() {
                let by_id = read(&self.index, &name(key), Some(*id)).await.unwrap();
                for version in [listed.next().unwrap(), by_id.unwrap()] {
                    let found = (version.name.key(), version.id(), version.object.hash[0], version.is_latest);
                    assert_eq!(found, (*key, *id, *content, position == 0));
                }
            }
        }
        assert!(listed.next().is_none());

        let query = sqlx::query_scalar("SELECT root FROM slices WHERE used > 0 AND NOT is_freed");
        let kept_roots: Vec<Vec<u8>> = query.fetch_all(&self.index.pool).await.unwrap();
        let contents = model.values().flatten().map(|(_, content)| *content).filter(|content| *content != 0);
        assert_eq!(BTreeSet::from_iter(kept_roots.iter().map(|root| root[0])), BTreeSet::from_iter(contents));
    }
}

/// The ids and contents of each key's versions, the newest first.
type Model = BTreeMap<&'static str, Vec<(VersionId, u8)>>;

#[tokio::test]
async fn random_histories_agree_with_a_stack_for_each_key() {
    for seed in 0..4 {
        let mut random = StdRng::seed_from_u64(seed);
        let bucket = Bucket::new().await;
        let mut model = Model::new();
        let mut status = "";
        for step in 1..=80 {
            if step % 10 == 0 {
                bucket.assert_like(&model, random.random_range(1..9)).await;
                status = if random.random_bool(0.6) { "Enabled" } else { "Suspended" };
                bucket.commit(&[set_versioning(status)]).await;
            }
            let key = KEYS[random.random_range(0..KEYS.len())];
            let stack = model.entry(key).or_default();
            if !stack.is_empty() && random.random_bool(0.3) {
                let (id, _) = stack.remove(random.random_range(0..stack.len()));
                bucket.commit(&[remove(key, Some(id), None)]).await;
                continue;
            }
            let content = if random.random_bool(0.3) { 0 } else { step };
            let write = if content == 0 { remove(key, None, None) } else { put(key, content) };
            let (Effect::Version(id) | Effect::Marker(id)) = bucket.commit(&[write]).await[0] else {
                panic!("step {step} of seed {seed} has no effect");
            };
            assert_eq!(id != VersionId::NULL, status == "Enabled");
            assert_eq!(id.to_string().parse().ok(), Some(id));
            stack.retain(|(other, _)| *other != VersionId::NULL || id != VersionId::NULL);
            if content != 0 || !status.is_empty() {
                stack.insert(0, (id, content));
            }
        }
    }
}

#[tokio::test]
async fn pages_fold_prefixes_and_outlast_the_removal_of_their_versions() {
    let bucket = Bucket::new().await;
    bucket.commit(&[set_versioning("Enabled"), put("a", 1), set_versioning("Suspended"), put("a", 2)]).await;
    bucket
        .commit(&[
            set_versioning("Enabled"),
            put("a", 3),
            put("a/1", 4),
            remove("a/1", None, None),
            put("b", 5),
        ])
        .await;
    for limit in 1..6 {
        let folded = bucket.list("/", limit).await;
        assert_eq!(folded.versions.len(), 4);
        assert_eq!(folded.prefixes, ["bkt/a/"]);
    }

    let mut next = Some(VersionPlace::default());
    let mut removed = Vec::new();
    while let Some(after) = next {
        let page = bucket.page_after(&after, "", 1).await;
        let version = &page.versions[0];
        bucket.commit(&[remove(version.name.key(), Some(version.id()), None)]).await;
        removed.push(version.object.hash[0]);
        next = page.next;
    }
    assert_eq!(removed, [3, 2, 1, 0, 4, 5]);
}

#[tokio::test]
async fn a_version_that_was_restored_meanwhile_does_not_expire() {
    let bucket = Bucket::new().await;
    let remove_all = Write { changes: vec![Change::DeletePrefix(name(""))], ..Write::default() };
    bucket.commit(&[set_versioning("Enabled"), put("a", 1), remove_all]).await;
    let seen = bucket.list("", 2).await.versions;
    let restoration = remove("a", Some(seen[0].id()), None);
    let expiry = remove("a", Some(seen[1].id()), Some(Expected::unchanged(&seen[1])));
    assert_eq!(
        bucket.commit(&[restoration, expiry]).await,
        [Effect::Marker(seen[0].id()), Effect::Unexpected]
    );
    assert_eq!(bucket.contents().await, [1]);
}

#[tokio::test]
async fn a_program_that_knows_no_versions_leaves_the_earlier_ones_alone() {
    let bucket = Bucket::new().await;
    bucket.commit(&[put("a", 1), set_versioning("Enabled"), put("b", 2), put("a", 3), put("a", 4)]).await;
    let source = bucket.index.object(&name("b")).await.unwrap().unwrap();
    bucket.commit_plainly(Change::Put(name("a"), Object { modified: 2_000, ..source })).await;
    assert_eq!(bucket.contents().await, [2, 3, 1, 2]);

    bucket.commit(&[put("a", 5)]).await;
    bucket.commit_plainly(Change::Delete(name("a"))).await;
    bucket.commit(&[remove("a", Some(VersionId::NULL), None)]).await;
    assert_eq!(bucket.contents().await, [2, 3, 2]);
    assert!(read(&bucket.index, &name("a"), None).await.unwrap().is_none());
}

#[tokio::test]
async fn an_object_that_was_tagged_meanwhile_does_not_expire() {
    let bucket = Bucket::new().await;
    bucket.commit(&[put("a", 1)]).await;
    let seen = bucket.list("", 1).await.versions;
    let mut tagging = Write::default();
    tagging.set_header(name("a"), None, "tags", Some("keep".to_owned()));
    let expiry = remove("a", None, Some(Expected::unchanged(&seen[0])));
    assert_eq!(
        bucket.commit(&[tagging, expiry]).await,
        [Effect::Version(VersionId::NULL), Effect::Unexpected]
    );
}

#[tokio::test]
async fn a_clock_that_is_behind_makes_nothing_older() {
    let bucket = Bucket::new().await;
    let chain_time = iono_time::unix_now() + iono_time::WEEK;
    let writes = [set_versioning("Enabled"), put("a", 1), remove("a", None, None)];
    bucket.commit(&writes.map(|write| Write { chain_time, ..write })).await;
    let versions = bucket.list("", 2).await.versions;
    assert!(versions.iter().map(|version| written_at(&version.object)).eq([chain_time; 2]));
}

#[tokio::test]
async fn a_marker_meets_no_condition_of_a_removal() {
    let bucket = Bucket::new().await;
    bucket.commit(&[set_versioning("Enabled"), put("a", 1), remove("a", None, None)]).await;
    let remove_if_present = |key| remove(key, None, Some(Expected::default()));
    // A commit needs a change, which the last write brings.
    let effects = bucket.commit(&[remove_if_present("a"), remove_if_present("b"), put("c", 2)]).await;
    assert_eq!(effects[..2], [Effect::Unexpected, Effect::Missing]);
}
