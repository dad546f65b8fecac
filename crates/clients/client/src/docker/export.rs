//! The blobs of an image, taken from the archive of `docker save`.
//!
//! The names and the order of that archive's files differ between Docker's releases, and with containerd's image store
//! the layers are compressed. So each file is unpacked and hashed, and a layer is found by the digest of its content.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Read, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use flate2::bufread::MultiGzDecoder;
use futures::{Stream, StreamExt as _, stream};
use iono_manifest::{BlobDigest, MAX_SERVICES};
use iono_private_files::MAX_FILE;
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

const CHUNK_BYTES: usize = 256 << 10;
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The bytes of blobs, by their digests.
pub(crate) type BlobSizes = BTreeMap<BlobDigest, u64>;

/// The document that describes an image. Its digest names the image.
#[derive(Clone)]
pub(crate) struct Configuration {
    pub(crate) bytes: Vec<u8>,
    pub(crate) digest: BlobDigest,
    pub(crate) document: Value,
    /// The digests of the unpacked layers.
    pub(crate) layers: BTreeSet<BlobDigest>,
}

impl Configuration {
    pub(crate) fn parse(bytes: Vec<u8>) -> io::Result<Self> {
        let document: Value = serde_json::from_slice(&bytes)?;
        let layers = BTreeSet::deserialize(&document["rootfs"]["diff_ids"])?;
        Ok(Self { digest: BlobDigest(Sha256::digest(&bytes).into()), bytes, document, layers })
    }
}

/// An image whose blobs lie in one file, one after the other.
pub(crate) struct Export {
    pub(crate) configuration: Configuration,
    file: Arc<File>,
    /// Where the configuration and each layer are in the file.
    places: BTreeMap<BlobDigest, Range<u64>>,
}

impl Export {
    /// Unpacks an archive into an empty file, and checks that it has every layer.
    pub(crate) fn read(archive: impl Read, file: File) -> io::Result<Self> {
        let mut archive = tar::Archive::new(archive);
        let mut places_by_name: BTreeMap<PathBuf, Range<u64>> = BTreeMap::new();
        let mut places = BTreeMap::new();
        let mut end = 0;
        for entry in archive.entries()? {
            let entry = entry?;
            if !entry.header().entry_type().is_file() {
                continue;
            }
            let name = entry.path()?.into_owned();
            let start = end;
            let digest = append(unpacked(entry)?, &file, &mut end)?;
            places_by_name.insert(name, start..end);
            places.insert(digest, start..end);
        }

        let document = |name: &str| match places_by_name.get(Path::new(name)) {
            Some(place) if place.end - place.start <= MAX_FILE => read_range(&file, place.clone()),
            _ => Err(io::Error::other(format!("its archive has no usable `{name}`"))),
        };
        let manifest: Value = serde_json::from_slice(&document("manifest.json")?)?;
        let configuration =
            Configuration::parse(document(manifest[0]["Config"].as_str().unwrap_or("Config"))?)?;
        if let Some(layer) = configuration.layers.iter().find(|layer| !places.contains_key(layer)) {
            return Err(io::Error::other(format!(
                "the layer {layer} is missing, or has another compression than gzip"
            )));
        }
        places.retain(|digest, _| *digest == configuration.digest || configuration.layers.contains(digest));
        Ok(Self { configuration, file: Arc::new(file), places })
    }

    /// Writes an archive that [`Export::read`] takes.
    pub(crate) fn write(&self, output: impl Write) -> io::Result<()> {
        let mut archive = tar::Builder::new(BufWriter::with_capacity(CHUNK_BYTES, output));
        let header_for = |size: u64| {
            let mut header = tar::Header::new_gnu();
            header.set_mode(0o644);
            header.set_size(size);
            header
        };
        for (blob, place) in &self.places {
            let content = RangeReader { file: &self.file, unread: place.clone() };
            archive.append_data(&mut header_for(self.bytes_of(*blob)), blob.hex(), content)?;
        }
        let manifest = json!([{ "Config": self.configuration.digest.hex() }]).to_string();
        archive.append_data(&mut header_for(manifest.len() as u64), "manifest.json", manifest.as_bytes())?;
        archive.into_inner()?.flush()
    }

    /// The size of each blob.
    pub(crate) fn sizes(&self) -> BlobSizes {
        self.places.keys().map(|blob| (*blob, self.bytes_of(*blob))).collect()
    }

    /// The size of a blob; 0 if it is not of this image.
    pub(crate) fn bytes_of(&self, blob: BlobDigest) -> u64 {
        self.places.get(&blob).map_or(0, |place| place.end - place.start)
    }

    /// The content of a blob from `offset` on.
    pub(crate) fn content(
        &self,
        blob: BlobDigest,
        offset: u64,
    ) -> impl Stream<Item = io::Result<Bytes>> + Send + use<> {
        let Range { start, end } = self.places.get(&blob).cloned().unwrap_or_default();
        let file = Arc::clone(&self.file);
        stream::iter((start.saturating_add(offset)..end).step_by(CHUNK_BYTES)).then(move |position| {
            let file = Arc::clone(&file);
            let chunk = position..end.min(position + CHUNK_BYTES as u64);
            async move { tokio::task::spawn_blocking(move || read_range(&file, chunk)).await?.map(Bytes::from) }
        })
    }
}

/// Reads a part of a file without moving the file's position, which its other readers share.
struct RangeReader<'a> {
    file: &'a File,
    unread: Range<u64>,
}

impl Read for RangeReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let unread_bytes = usize::try_from(self.unread.end - self.unread.start).unwrap_or(usize::MAX);
        let wanted_bytes = buffer.len().min(unread_bytes);
        let count = self.file.read_at(&mut buffer[..wanted_bytes], self.unread.start)?;
        self.unread.start += count as u64;
        Ok(count)
    }
}

fn unpacked<'a>(mut entry: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut magic = Vec::new();
    entry.by_ref().take(GZIP_MAGIC.len() as u64).read_to_end(&mut magic)?;
    let is_compressed = magic == GZIP_MAGIC;
    let whole = io::Cursor::new(magic).chain(entry);
    if is_compressed {
        return Ok(Box::new(MultiGzDecoder::new(BufReader::with_capacity(CHUNK_BYTES, whole))));
    }
    Ok(Box::new(whole))
}

/// Writes the content at `end` of the file, and moves `end` behind it.
fn append(content: impl Read, file: &File, end: &mut u64) -> io::Result<BlobDigest> {
    let mut content = BufReader::with_capacity(CHUNK_BYTES, content);
    let mut hasher = Sha256::new();
    loop {
        let chunk = content.fill_buf()?;
        let count = chunk.len();
        if count == 0 {
            return Ok(BlobDigest(hasher.finalize().into()));
        }
        hasher.update(chunk);
        file.write_all_at(chunk, *end)?;
        *end += count as u64;
        content.consume(count);
    }
}

fn read_range(file: &File, range: Range<u64>) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(range.end - range.start).map_err(io::Error::other)?];
    file.read_exact_at(&mut bytes, range.start)?;
    Ok(bytes)
}

/// A client's latest exports, so that the leases of a job share one. It holds as many as one manifest can need.
#[derive(Default)]
pub(crate) struct RecentExports(VecDeque<Arc<Export>>);

impl RecentExports {
    pub(crate) fn find(&self, image: BlobDigest) -> Option<Arc<Export>> {
        self.0.iter().find(|export| export.configuration.digest == image).cloned()
    }

    pub(crate) fn add(&mut self, export: Arc<Export>) {
        self.0.push_front(export);
        self.0.truncate(MAX_SERVICES);
    }
}
