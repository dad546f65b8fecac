//! The archive that the engine loads, in the format of `docker save` that both of its image stores read.

use std::fs::File;
use std::io::{self, Read as _, Seek as _};

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use iono_runtime::blobs::{self, BlobDigest};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tar::{EntryType, Header};

const BLOCK_BYTES: usize = 512;

pub(super) type Archive = BoxStream<'static, io::Result<Bytes>>;

/// A layer with a salt in front of it, in a tar header that the engine ignores when it unpacks. The salt is a secret
/// for each wallet, so nobody else can work out the layer's digest and get its files by naming that digest.
pub(super) struct SaltedLayer {
    /// The digest of the blob as it was read now.
    pub(super) blob_digest: BlobDigest,
    /// The digest of the salt's header and the blob together, by which the engine knows the layer.
    pub(super) digest: BlobDigest,
    salt_header: Vec<u8>,
    blob: File,
    bytes: u64,
}

impl SaltedLayer {
    /// Reads the whole blob to compute both digests, which blocks the thread.
    pub(super) fn new(mut blob: File, salt: &str) -> io::Result<Self> {
        // The record begins with its own length, which the hash makes a constant.
        let record = format!("76 comment={}\n", hex::encode(Sha256::digest(salt)));
        let salt_header = small_entry(EntryType::XGlobalHeader, "pax_global_header", &record);
        let mut plain = Sha256::new();
        let mut salted = Sha256::new_with_prefix(&salt_header);
        let mut piece = vec![0; blobs::PIECE_BYTES];
        blob.rewind()?;
        while let length @ 1.. = blob.read(&mut piece)? {
            plain.update(&piece[..length]);
            salted.update(&piece[..length]);
        }
        blob.rewind()?;
        Ok(Self {
            blob_digest: BlobDigest(plain.finalize().into()),
            digest: BlobDigest(salted.finalize().into()),
            bytes: salt_header.len() as u64 + blob.metadata()?.len(),
            salt_header,
            blob,
        })
    }

    fn into_entry(self) -> Archive {
        let start = [header(EntryType::Regular, &self.digest.hex(), self.bytes), self.salt_header].concat();
        once(start).chain(blobs::pieces(self.blob)).chain(once(padding(self.bytes))).boxed()
    }
}

/// One image with one tag. Files are named by their digests, since containerd resumes a broken import by the name.
pub(super) fn image(tag: &str, config: &str, mut layers: Vec<SaltedLayer>) -> Archive {
    let config_name = format!("{}.json", hex::encode(Sha256::digest(config)));
    let layer_names: Vec<String> = layers.iter().map(|layer| layer.digest.hex()).collect();
    let manifest = json!([{"Config": config_name, "RepoTags": [tag], "Layers": layer_names}]);
    let end = [
        small_entry(EntryType::Regular, &config_name, config),
        small_entry(EntryType::Regular, "manifest.json", &manifest.to_string()),
        vec![0; 2 * BLOCK_BYTES],
    ];
    layers.sort_by_key(|layer| layer.digest);
    layers.dedup_by_key(|layer| layer.digest);
    stream::iter(layers).flat_map(SaltedLayer::into_entry).chain(once(end.concat())).boxed()
}

fn once(bytes: Vec<u8>) -> Archive {
    stream::iter([Ok(Bytes::from(bytes))]).boxed()
}

fn small_entry(kind: EntryType, name: &str, content: &str) -> Vec<u8> {
    let size = content.len() as u64;
    [header(kind, name, size), content.as_bytes().to_vec(), padding(size)].concat()
}

fn header(kind: EntryType, name: &str, size: u64) -> Vec<u8> {
    let mut header = Header::new_ustar();
    header.set_path(name).expect("the names are short and relative");
    header.set_entry_type(kind);
    header.set_mode(0o600);
    header.set_size(size);
    header.set_cksum();
    header.as_bytes().to_vec()
}

fn padding(size: u64) -> Vec<u8> {
    vec![0; (size.next_multiple_of(BLOCK_BYTES as u64) - size) as usize]
}
