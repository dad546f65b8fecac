//! Reads a blob for a receiver that may stall. An open file would keep its room on the disk after an eviction, so the
//! file is opened for each piece.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use bytes::Bytes;
use futures::stream::{self, BoxStream};
use iono_primitives::WalletId;
use sha2::{Digest as _, Sha256};

use super::{BlobDigest, BlobError, BlobStore, PIECE_BYTES, blocking};

impl BlobStore {
    /// The bytes of a blob. The stream ends with [`BlobError::Missing`] if the blob is evicted meanwhile. If the disk
    /// has damaged the blob, it is deleted, and the same error comes in place of the last piece.
    pub fn read(
        &self,
        wallet: WalletId,
        digest: BlobDigest,
    ) -> Result<BoxStream<'static, Result<Bytes, BlobError>>, BlobError> {
        let size = self.open(wallet, digest)?.metadata()?.len();
        let reader =
            Reader { path: self.path(wallet, digest), digest, size, position: 0, hasher: Sha256::new() };
        Ok(Box::pin(stream::try_unfold(reader, |mut reader| {
            blocking(move || {
                let piece = reader.next_piece()?;
                Ok::<_, BlobError>(piece.map(|piece| (piece, reader)))
            })
        })))
    }
}

struct Reader {
    path: PathBuf,
    digest: BlobDigest,
    size: u64,
    position: u64,
    hasher: Sha256,
}

impl Reader {
    fn next_piece(&mut self) -> Result<Option<Bytes>, BlobError> {
        let file = match File::open(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Err(BlobError::Missing(self.digest)),
            opened => opened?,
        };
        let bytes_left = usize::try_from(self.size - self.position).unwrap_or(usize::MAX);
        let mut piece = vec![0; bytes_left.min(PIECE_BYTES)];
        file.read_exact_at(&mut piece, self.position)?;
        self.hasher.update(&piece);
        self.position += piece.len() as u64;
        if self.position == self.size && BlobDigest(self.hasher.clone().finalize().into()) != self.digest {
            fs::remove_file(&self.path).ok();
            return Err(BlobError::Missing(self.digest));
        }
        Ok(if piece.is_empty() { None } else { Some(piece.into()) })
    }
}
