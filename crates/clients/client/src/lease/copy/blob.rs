//! The archive of a pack, which is a group of an upload's files that a provider caches together. The archive is made
//! once for its digest and again whenever it is sent, so it needs no room on this machine.

use std::io::{self, Write};
use std::sync::Arc;

use bytes::Bytes;
use digest_io::IoWrapper;
use futures::future::{BoxFuture, Shared};
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _};
use iono_lease_api::BlobDigest;
use sha2::{Digest as _, Sha256};
use tokio::io::AsyncReadExt as _;
use tokio_util::io::{ReaderStream, SyncIoBridge};

use super::packs::Pack;
use super::source::{self, FolderHeaders};
use super::transfer::{PIECE_BYTES, Position};

pub(super) struct Blob {
    pub(super) pack: Pack,
    hashing: Shared<BoxFuture<'static, Option<Hashed>>>,
}

#[derive(Clone, Copy)]
pub(super) struct Hashed {
    pub(super) digest: BlobDigest,
    pub(super) size: u64,
}

impl Blob {
    pub(super) fn new(pack: Pack) -> Self {
        let entries = Arc::clone(&pack);
        let hashing = async move { tokio::task::spawn_blocking(move || hash(&entries)).await.ok()?.ok() };
        Self { pack, hashing: hashing.boxed().shared() }
    }

    /// Only the first call reads the files, even if it is cancelled. Returns `None` if one of them cannot be read.
    pub(super) async fn hashed(&self) -> Option<Hashed> {
        self.hashing.clone().await
    }

    /// The archive's bytes from `offset` up to `size`, also if a file has grown. They end early if a file cannot be read.
    pub(super) fn read_from(
        &self,
        offset: u64,
        size: u64,
        position: Position,
    ) -> BoxStream<'static, io::Result<Bytes>> {
        let (reader, writer) = tokio::io::duplex(PIECE_BYTES);
        let writer = Tail { target: SyncIoBridge::new(writer), offset, seen_bytes: 0 };
        let pack = Arc::clone(&self.pack);
        tokio::task::spawn_blocking(move || source::pack(writer, &pack, FolderHeaders::Stable, &position));
        ReaderStream::with_capacity(reader.take(size - offset), PIECE_BYTES).boxed()
    }
}

fn hash(pack: &Pack) -> io::Result<Hashed> {
    let mut hash = Tail { target: IoWrapper(Sha256::new()), offset: 0, seen_bytes: 0 };
    source::pack(&mut hash, pack, FolderHeaders::Stable, &Position::default())?;
    Ok(Hashed { digest: BlobDigest(hash.target.0.finalize().into()), size: hash.seen_bytes })
}

/// Counts the bytes that it gets, and passes on those from `offset` on.
struct Tail<W> {
    target: W,
    offset: u64,
    seen_bytes: u64,
}

impl<W: Write> Write for Tail<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let skipped = usize::try_from(self.offset.saturating_sub(self.seen_bytes)).unwrap_or(usize::MAX);
        self.target.write_all(bytes.get(skipped..).unwrap_or_default())?;
        self.seen_bytes += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.target.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[tokio::test]
    async fn a_digest_follows_the_content_of_files_and_not_the_times_of_folders() {
        let folder = tempfile::tempdir().unwrap();
        let digest = async || {
            let blob = Blob::new(source::list(folder.path(), "top", |_| true).unwrap().into());
            blob.hashed().await.unwrap().digest
        };
        std::fs::write(folder.path().join("file"), "one").unwrap();
        let first = digest().await;
        std::fs::File::open(folder.path()).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        assert_eq!(digest().await, first);
        std::fs::write(folder.path().join("file"), "two").unwrap();
        assert_ne!(digest().await, first);
    }

    #[test]
    fn an_archive_continues_at_any_offset() {
        for offset in 0..=6 {
            let mut tail = Tail { target: Vec::new(), offset: offset as u64, seen_bytes: 0 };
            tail.write_all(b"abc").unwrap();
            tail.write_all(b"def").unwrap();
            assert_eq!(tail.target, &b"abcdef"[offset..]);
        }
    }
}
