//! The store on a real folder.

use std::assert_matches;

use futures::TryStreamExt as _;

use super::*;

const ALICE: WalletId = WalletId(1);
const BOB: WalletId = WalletId(2);
const NOTHING: Stored = Stored { bytes: 0, complete: false };

fn store_in(dir: &Path) -> BlobStore {
    BlobStore::new(dir.join("uploads"), BlobLimits { max_bytes: Some(8 << 20), disk_floor: 0 })
}

fn digest_of(bytes: &[u8]) -> BlobDigest {
    BlobDigest(Sha256::digest(bytes).into())
}

async fn put(store: &BlobStore, wallet: WalletId, bytes: &[u8]) -> BlobDigest {
    let digest = digest_of(bytes);
    let mut writer = store.writer(wallet, digest, bytes.len() as u64, 0).await.unwrap();
    writer.write(Bytes::copy_from_slice(bytes)).await.unwrap();
    writer.finish().unwrap();
    digest
}

#[tokio::test]
async fn a_reader_keeps_no_evicted_blob_and_completes_no_damaged_one() {
    let dir = tempfile::tempdir().unwrap();
    let store = store_in(dir.path());
    let bytes = vec![7; PIECE_BYTES + 1];
    let digest = put(&store, ALICE, &bytes).await;
    let whole: Vec<Bytes> = store.read(ALICE, digest).unwrap().try_collect().await.unwrap();
    assert!(whole.concat() == bytes);

    let mut stalled = store.read(ALICE, digest).unwrap();
    stalled.try_next().await.unwrap();
    store.discard(ALICE, digest);
    assert_matches!(stalled.try_next().await, Err(BlobError::Missing(_)));

    fs::write(store.path(ALICE, digest), "damaged").unwrap();
    assert_matches!(store.read(ALICE, digest).unwrap().try_next().await, Err(BlobError::Missing(_)));
    assert_eq!(store.state(ALICE, digest).unwrap(), NOTHING);
}

#[tokio::test]
async fn a_digest_finds_only_what_the_same_wallet_has_sent() {
    let dir = tempfile::tempdir().unwrap();
    let store = store_in(dir.path());
    let digest = put(&store, ALICE, b"secret").await;
    assert_eq!(store.state(BOB, digest).unwrap(), NOTHING);
    assert_matches!(store.writer(BOB, digest, 6, 6).await, Err(BlobError::Missing(_)));
    assert_matches!(store.writer(BOB, digest, 0, 0).await, Err(BlobError::Mismatch(_)));
    for other in ["public", "secret and more"] {
        let mut writer = store.writer(BOB, digest, 6, 0).await.unwrap();
        assert_matches!(writer.write(other.into()).await, Err(BlobError::Mismatch(_)));
        assert_eq!(store.state(BOB, digest).unwrap(), NOTHING);
    }
    assert_matches!(store.open(BOB, digest), Err(BlobError::Missing(_)));
    assert_eq!(io::read_to_string(store.open(ALICE, digest).unwrap()).unwrap(), "secret");
}

#[tokio::test]
async fn an_upload_goes_on_after_a_restart_and_beside_another_one() {
    let dir = tempfile::tempdir().unwrap();
    let digest = digest_of(b"abcdef");
    let mut cut = store_in(dir.path()).writer(ALICE, digest, 6, 0).await.unwrap();
    cut.write("ab".into()).await.unwrap();
    assert_matches!(cut.finish(), Err(BlobError::Missing(_)));

    let store = store_in(dir.path());
    assert_eq!(store.state(ALICE, digest).unwrap(), Stored { bytes: 2, complete: false });
    assert!(store.open(ALICE, digest).is_err());
    let mut resumed = store.writer(ALICE, digest, 6, 2).await.unwrap();
    let mut anew = store.writer(ALICE, digest, 6, 0).await.unwrap();
    anew.write("abc".into()).await.unwrap();
    resumed.write("cdef".into()).await.unwrap();
    anew.write("def".into()).await.unwrap();
    assert!(resumed.finish().is_ok() && anew.finish().is_ok());
    assert_eq!(io::read_to_string(store.open(ALICE, digest).unwrap()).unwrap(), "abcdef");
}

#[tokio::test]
async fn a_wallet_that_fills_the_store_pushes_out_only_its_own_blobs() {
    let dir = tempfile::tempdir().unwrap();
    let kept = put(&store_in(dir.path()), ALICE, b"small").await;
    let store = store_in(dir.path());
    for number in 0..20 {
        put(&store, BOB, &[number]).await;
    }
    assert_eq!(fs::read_dir(store.dir.join("2")).unwrap().count(), 6);

    let large = BlobDigest([1; 32]);
    assert_matches!(store.writer(BOB, large, 9 << 20, 0).await, Err(BlobError::NoSpace { .. }));
    let mut writer = store.writer(BOB, large, 7 << 20, 0).await.unwrap();
    for _ in 0..5 {
        writer.write(vec![0; 1 << 20].into()).await.unwrap();
    }
    assert_matches!(writer.write(vec![0; 1 << 20].into()).await, Err(BlobError::NoSpace { .. }));
    assert!(store.state(ALICE, kept).unwrap().complete);
}

#[tokio::test]
async fn blobs_go_after_a_week_without_use_or_when_the_disk_is_low() {
    let dir = tempfile::tempdir().unwrap();
    let store = store_in(dir.path());
    let used = put(&store, ALICE, b"used").await;
    let unused = put(&store, ALICE, b"unused").await;
    for digest in [used, unused] {
        store.open(ALICE, digest).unwrap().set_modified(SystemTime::now() - space::LIFETIME).unwrap();
    }
    store.state(ALICE, used).unwrap();
    store_in(dir.path()).trim().await.unwrap();
    assert!(store.open(ALICE, used).is_ok() && store.open(ALICE, unused).is_err());

    let low_disk = BlobLimits { max_bytes: None, disk_floor: u64::MAX };
    BlobStore::new(store.dir.clone(), low_disk).trim().await.unwrap();
    assert_eq!(store.state(ALICE, used).unwrap(), NOTHING);
}

#[test]
fn the_limit_follows_the_free_space() {
    for (max_bytes, available_bytes, expected) in
        [(None, 900, 100), (Some(300), 900, 300), (Some(300), 300, 100), (Some(300), 50, 0)]
    {
        assert_eq!(BlobLimits { max_bytes, disk_floor: 100 }.with_available(available_bytes), expected);
    }
}
