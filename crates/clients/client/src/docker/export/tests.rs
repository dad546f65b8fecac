//! Archives as Docker's image stores write them.

use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;
use futures::TryStreamExt as _;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;

use super::*;

fn digest(bytes: &[u8]) -> BlobDigest {
    BlobDigest(Sha256::digest(bytes).into())
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// An image that uses one layer twice, which its archive has as `stored`.
fn archive(layer: &[u8], stored: &[u8]) -> Vec<u8> {
    let configuration = json!({ "rootfs": { "diff_ids": [digest(layer), digest(layer)] } }).to_string();
    let mut archive = tar::Builder::new(Vec::new());
    for (name, content) in [
        ("blobs/sha256/a", stored),
        ("blobs/sha256/b", b"a layer of another platform"),
        ("blobs/sha256/c", configuration.as_bytes()),
        ("manifest.json", br#"[{"Config": "blobs/sha256/c"}]"#),
    ] {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        archive.append_data(&mut header, name, content).unwrap();
    }
    archive.into_inner().unwrap()
}

fn read(archive: &[u8]) -> io::Result<Export> {
    Export::read(archive, tempfile::tempfile().unwrap())
}

async fn content(export: &Export, blob: BlobDigest, offset: u64) -> Vec<u8> {
    export.content(blob, offset).try_collect::<Vec<_>>().await.unwrap().concat()
}

#[tokio::test]
async fn a_layer_is_read_from_any_offset_however_it_was_stored() {
    let layer = b"seven b".repeat(CHUNK_BYTES / 3);
    for stored in [layer.clone(), gzip(&layer), [gzip(&layer[..9]), gzip(&layer[9..])].concat()] {
        let export = read(&archive(&layer, &stored)).unwrap();
        assert_eq!(
            export.sizes().values().sum::<u64>(),
            (layer.len() + export.configuration.bytes.len()) as u64
        );
        for offset in [0, 1, CHUNK_BYTES, layer.len()] {
            assert!(
                content(&export, digest(&layer), offset as u64).await == layer[offset..],
                "from {offset}"
            );
        }
    }
}

#[tokio::test]
async fn no_digest_or_offset_gives_what_is_not_of_the_image() {
    let export = read(&archive(b"layer", b"layer")).unwrap();
    assert!(content(&export, digest(b"a layer of another platform"), 0).await.is_empty());
    assert!(content(&export, digest(b"layer"), u64::MAX).await.is_empty());
}

#[test]
fn a_missing_layer_is_named() {
    let refusal = read(&archive(b"layer", b"other")).err().unwrap().to_string();
    assert!(refusal.contains(&digest(b"layer").hex()), "{refusal}");
}

#[tokio::test]
async fn a_damaged_archive_is_refused_or_gives_the_right_layer() {
    let mut random = StdRng::seed_from_u64(1);
    let whole = archive(b"layer", &gzip(b"layer"));
    for _ in 0..500 {
        let mut damaged = whole.clone();
        damaged[random.random_range(0..whole.len())] = random.random();
        damaged.truncate(random.random_range(0..4 * whole.len()));
        if let Ok(export) = read(&damaged) {
            assert_eq!(content(&export, digest(b"layer"), 0).await, b"layer");
        }
    }
}

#[tokio::test]
async fn a_written_archive_has_the_same_image() {
    let layer = b"the files of a layer".repeat(30_000);
    let export = read(&archive(&layer, &gzip(&layer))).unwrap();
    let mut written = Vec::new();
    export.write(&mut written).unwrap();
    let again = read(&written).unwrap();
    assert_eq!(again.configuration.digest, export.configuration.digest);
    assert_eq!(content(&again, digest(&layer), 0).await, layer);
}
