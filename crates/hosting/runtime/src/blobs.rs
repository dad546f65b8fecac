//! The blobs that tenants upload: layers of images, and archives of inputs. Each wallet has a folder of its own, so a
//! digest finds only what the same wallet has sent, and no answer tells what others have.
//!
//! The files are the whole state. `WALLET/DIGEST.part` has the first bytes of a blob, and loses its extension once it
//! is verified. A file's time of modification is its last use. Any file may be deleted at any time.
//!
//! A wallet is a tenant's escrow account.

mod eviction;
mod reader;
mod space;

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::SystemTime;

use bytes::Bytes;
use digest_io::IoWrapper;
use futures::Stream;
pub use iono_manifest::BlobDigest;
use iono_primitives::WalletId;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use tokio_util::io::ReaderStream;

pub use self::space::BlobLimits;
use self::space::{OVERHEAD_BYTES, Space};

const PARTIAL_EXTENSION: &str = "part";
/// The size of the pieces in which blobs are read.
pub const PIECE_BYTES: usize = 256 << 10;

/// Why a blob cannot be stored or read.
#[derive(Debug, thiserror::Error)]
pub enum BlobError {
    /// Bytes that are needed were never sent, or were evicted.
    #[error("this provider lacks bytes of the blob {0} from this escrow account")]
    Missing(BlobDigest),
    /// The bytes have another digest or size than their sender said.
    #[error("the bytes that were sent are not those of the blob {0}")]
    Mismatch(BlobDigest),
    /// The wallet has used up its share.
    #[error("the blob does not fit this escrow account's share of the {} MiB for uploads", .max_bytes >> 20)]
    NoSpace {
        /// The room for all wallets together.
        max_bytes: u64,
    },
    /// The disk failed.
    #[error("the folder of uploads cannot be used: {0}")]
    Disk(#[from] io::Error),
}

/// How much of a blob is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stored {
    /// Number of bytes, from the start of the blob, that are stored.
    pub bytes: u64,
    /// Whether the blob is complete and its digest was verified.
    pub complete: bool,
}

/// The blobs of all wallets.
#[derive(Debug)]
pub struct BlobStore {
    dir: PathBuf,
    space: Arc<Space>,
    /// The blobs that are being written, by their paths.
    arriving: Mutex<HashMap<PathBuf, Weak<tokio::sync::Mutex<Arriving>>>>,
}

impl BlobStore {
    /// The store in `dir`, which is made at the first upload.
    #[must_use]
    pub fn new(dir: PathBuf, limits: BlobLimits) -> Self {
        Self { space: Arc::new(Space::new(dir.clone(), limits)), dir, arriving: Mutex::default() }
    }

    fn path(&self, wallet: WalletId, digest: BlobDigest) -> PathBuf {
        self.dir.join(wallet.to_string()).join(digest.hex())
    }

    /// The present room for the blobs of all wallets together.
    pub async fn max_bytes(&self) -> Result<u64, BlobError> {
        let space = Arc::clone(&self.space);
        Ok(blocking(move || space.max_bytes()).await?)
    }

    /// Removes the blobs that have expired, and those for which the disk has no room any more.
    pub async fn trim(&self) -> Result<(), BlobError> {
        let space = Arc::clone(&self.space);
        Ok(blocking(move || space.trim()).await?)
    }

    /// How much of a blob the wallet has sent. Asking counts as a use of the blob, which delays its eviction.
    pub fn state(&self, wallet: WalletId, digest: BlobDigest) -> Result<Stored, BlobError> {
        let path = self.path(wallet, digest);
        if let Some(whole) = open_and_touch(&path)? {
            return Ok(Stored { bytes: whole.metadata()?.len(), complete: true });
        }
        let bytes = match open_and_touch(&path.with_extension(PARTIAL_EXTENSION))? {
            Some(part) => part.metadata()?.len(),
            None => 0,
        };
        Ok(Stored { bytes, complete: false })
    }

    /// Opens a verified blob. The file stays readable if the blob is evicted.
    pub fn open(&self, wallet: WalletId, digest: BlobDigest) -> Result<File, BlobError> {
        open_and_touch(&self.path(wallet, digest))?.ok_or(BlobError::Missing(digest))
    }

    /// Removes a blob that the disk has damaged, so that its wallet sends it again.
    pub fn discard(&self, wallet: WalletId, digest: BlobDigest) {
        fs::remove_file(self.path(wallet, digest)).ok();
    }

    /// Begins to write a blob of `size` bytes at `offset`. Writers of the same blob do not disturb each other, since
    /// each skips what is there. So a dead connection does not hold up the one that replaces it.
    pub async fn writer(
        &self,
        wallet: WalletId,
        digest: BlobDigest,
        size: u64,
        offset: u64,
    ) -> Result<BlobWriter, BlobError> {
        let max_bytes = self.max_bytes().await?;
        if size > max_bytes {
            return Err(BlobError::NoSpace { max_bytes });
        }
        let mut writer = BlobWriter { blob: self.arriving(wallet, digest), digest, size, position: offset };
        // This checks the offset, and completes a blob of which no byte is missing.
        writer.write(Bytes::new()).await?;
        Ok(writer)
    }

    fn arriving(&self, wallet: WalletId, digest: BlobDigest) -> Arc<tokio::sync::Mutex<Arriving>> {
        let path = self.path(wallet, digest);
        let mut all = self.arriving.lock();
        all.retain(|_, blob| blob.strong_count() > 0);
        if let Some(blob) = all.get(&path).and_then(Weak::upgrade) {
            return blob;
        }
        let space = Arc::clone(&self.space);
        let blob = Arriving { digest, path: path.clone(), space, hasher: Sha256::new(), hashed_bytes: 0 };
        let blob = Arc::new(tokio::sync::Mutex::new(blob));
        all.insert(path, Arc::downgrade(&blob));
        blob
    }
}

/// One upload of a blob. What it has written stays if it is dropped.
#[derive(Debug)]
pub struct BlobWriter {
    blob: Arc<tokio::sync::Mutex<Arriving>>,
    digest: BlobDigest,
    size: u64,
    position: u64,
}

impl BlobWriter {
    /// Writes the next bytes, and verifies the blob after its last.
    pub async fn write(&mut self, piece: Bytes) -> Result<(), BlobError> {
        let Self { position, size, .. } = *self;
        let end = position.saturating_add(piece.len() as u64);
        if end > size {
            return Err(BlobError::Mismatch(self.digest));
        }
        let mut blob = Arc::clone(&self.blob).lock_owned().await;
        blocking(move || blob.write(position, &piece, size)).await?;
        self.position = end;
        Ok(())
    }

    /// Fails unless the last byte was written.
    pub fn finish(self) -> Result<(), BlobError> {
        if self.position == self.size { Ok(()) } else { Err(BlobError::Missing(self.digest)) }
    }
}

/// What the writers of one blob share.
#[derive(Debug)]
struct Arriving {
    digest: BlobDigest,
    path: PathBuf,
    space: Arc<Space>,
    hasher: Sha256,
    hashed_bytes: u64,
}

impl Arriving {
    fn write(&mut self, position: u64, piece: &[u8], size: u64) -> Result<(), BlobError> {
        if self.path.exists() {
            return Ok(());
        }
        let part = self.path.with_extension(PARTIAL_EXTENSION);
        if !part.exists() {
            self.reserve(&part, OVERHEAD_BYTES)?;
            let folder = part.parent().expect("a blob is in its wallet's folder");
            fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        }

        // Another writer may be ahead: the first `known_bytes` from `position` on are stored already. A position beyond
        // the file's end would leave a gap, as after an eviction.
        let mut file = File::options().read(true).append(true).create(true).open(&part)?;
        let stored_bytes = file.metadata()?.len();
        let known_bytes = stored_bytes.checked_sub(position).ok_or(BlobError::Missing(self.digest))?;

        // The hash has to cover exactly the stored bytes. It does not yet when an upload is resumed.
        if stored_bytes != self.hashed_bytes {
            let mut hasher = IoWrapper(Sha256::new());
            self.hashed_bytes = io::copy(&mut file, &mut hasher)?;
            self.hasher = hasher.0;
        }

        // Append the rest of the piece.
        let new = usize::try_from(known_bytes).ok().and_then(|known| piece.get(known..)).unwrap_or_default();
        self.reserve(&part, new.len() as u64)?;
        file.write_all(new)?;
        self.hasher.update(new);
        self.hashed_bytes += new.len() as u64;
        if self.hashed_bytes < size { Ok(()) } else { self.complete(&file, &part) }
    }

    fn reserve(&self, part: &Path, bytes: u64) -> Result<(), BlobError> {
        if self.space.reserve(part, bytes)? {
            return Ok(());
        }
        Err(BlobError::NoSpace { max_bytes: self.space.max_bytes()? })
    }

    fn complete(&self, file: &File, part: &Path) -> Result<(), BlobError> {
        if BlobDigest(self.hasher.clone().finalize().into()) != self.digest {
            fs::remove_file(part).ok();
            return Err(BlobError::Mismatch(self.digest));
        }
        file.sync_data()?;
        match fs::rename(part, &self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Err(BlobError::Missing(self.digest)),
            renamed => Ok(renamed?),
        }
    }
}

/// The bytes of an open blob, from the file's position on.
pub fn pieces(file: File) -> impl Stream<Item = io::Result<Bytes>> + Send + 'static {
    ReaderStream::with_capacity(tokio::fs::File::from_std(file), PIECE_BYTES)
}

fn open_and_touch(path: &Path) -> io::Result<Option<File>> {
    match File::open(path) {
        Ok(file) => file.set_modified(SystemTime::now()).map(|()| Some(file)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Runs work with the files of blobs on a thread that may block.
pub async fn blocking<T: Send + 'static, E: From<io::Error> + Send + 'static>(
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> Result<T, E> {
    tokio::task::spawn_blocking(work).await.map_err(io::Error::from)?
}

#[cfg(test)]
mod tests;
