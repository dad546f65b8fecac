//! Encrypts objects and packs them into slices, which are uploaded while the next ones fill.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use alloy::primitives::B256;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::{
    BLOCK_BYTES, Change, Extent, MAX_OBJECT_BYTES, MAX_PIECE_BYTES, Object, ObjectName, Part, PartCipher,
    Slice,
};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::task::JoinSet;

use crate::vault::Vault;

const UPLOADS: usize = 3;
/// It commits after an object that brings it to this many changes or slices.
const BATCH: (usize, usize) = (1_000, 16);
/// Holders keep slices for a week without a commit, and a laptop can sleep for longer.
const MAX_BATCH_AGE: Duration = Duration::from_secs(3 * 86_400);

/// Parts of slices, by their number in the batch.
type Ranges = Vec<(usize, Range<u32>)>;

/// Writes objects. None of them is durable, or visible, before [`Writer::flush`] has returned. After an error it
/// is dropped.
pub struct Writer {
    vault: Arc<Vault>,
    slice: Vec<u8>,
    uploads: JoinSet<Result<(usize, Slice)>>,
    /// By their number in the batch; `None` while one is uploaded.
    slices: Vec<Option<Slice>>,
    /// The extents of a `Put` are still empty. They are these ranges.
    changes: Vec<(Change, Ranges)>,
    began_at: SystemTime,
}

impl Writer {
    /// Needs the vault's indexer.
    pub async fn new(vault: Arc<Vault>) -> Result<Self> {
        vault.writable().await?;
        let began_at = SystemTime::now();
        Ok(Self {
            vault,
            slice: Vec::new(),
            uploads: JoinSet::new(),
            slices: Vec::new(),
            changes: Vec::new(),
            began_at,
        })
    }

    /// Adds or replaces an object, and returns its size. `progress` gets the bytes of each block.
    pub async fn put(
        &mut self,
        name: ObjectName,
        mut data: impl AsyncRead + Unpin,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<u64> {
        if name.key().is_empty() {
            return Err(Error::new(ErrorKind::Usage, format!("`{name}` has no key")));
        }
        let mut part = Part { key: rand::random(), size: 0, extents: Vec::new() };
        let (cipher, mut hash, mut ranges) = (PartCipher::new(&part.key), blake3::Hasher::new(), Vec::new());
        let mut block = Vec::with_capacity(2 * BLOCK_BYTES);
        for number in 0.. {
            block.clear();
            let read = (&mut data).take(BLOCK_BYTES as u64).read_to_end(&mut block).await;
            let size = read.or_fail(ErrorKind::Failed, format_args!("cannot read the data of {name}"))?;
            part.size += size as u64;
            require_size(&name, part.size)?;
            if size > 0 {
                cipher.seal(number, &mut block);
                hash.update(&block);
                self.pack(&block, &mut ranges).await?;
                progress(size as u64);
            }
            if size < BLOCK_BYTES {
                break;
            }
        }
        let (size, modified) =
            (part.size, SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs());
        self.add(
            Change::Put(
                name,
                Object { modified, hash: B256::new(hash.finalize().into()), parts: vec![part] },
            ),
            ranges,
        )
        .await?;
        Ok(size)
    }

    /// Removes an object, if it is there.
    pub async fn delete(&mut self, name: ObjectName) -> Result<()> {
        self.add(Change::Delete(name), Vec::new()).await
    }

    /// Returns when all changes so far are durable.
    pub async fn flush(&mut self) -> Result<()> {
        self.upload().await?;
        self.wait_for_uploads(0).await?;
        if self.changes.is_empty() {
            return Ok(());
        }
        if self.began_at.elapsed().is_ok_and(|age| age > MAX_BATCH_AGE) {
            return Err(Error::new(ErrorKind::Timeout, "the upload took more than three days")
                .hint("repeat the command"));
        }
        let slices: Vec<Slice> =
            std::mem::take(&mut self.slices).into_iter().collect::<Option<_>>().ok_or_else(failed_before)?;
        let place = |(mut change, ranges): (Change, Ranges)| {
            if let Change::Put(_, object) = &mut change {
                object.parts[0].extents = ranges
                    .into_iter()
                    .map(|(number, range)| Extent { root: slices[number].piece.root, range })
                    .collect();
            }
            change
        };
        let changes: Vec<Change> = self.changes.drain(..).map(place).collect();
        self.vault.commit(&slices, &changes).await?;
        self.began_at = SystemTime::now();
        Ok(())
    }

    async fn add(&mut self, change: Change, ranges: Ranges) -> Result<()> {
        self.changes.push((change, ranges));
        if self.changes.len() >= BATCH.0 || self.slices.len() >= BATCH.1 {
            self.flush().await
        } else {
            Ok(())
        }
    }

    async fn pack(&mut self, mut sealed: &[u8], ranges: &mut Ranges) -> Result<()> {
        while !sealed.is_empty() {
            let (number, start) = (self.slices.len(), self.slice.len() as u32);
            let (now, later) = sealed.split_at(sealed.len().min((MAX_PIECE_BYTES - start) as usize));
            self.slice.extend_from_slice(now);
            match ranges.last_mut().filter(|(last, _)| *last == number) {
                Some((_, range)) => range.end += now.len() as u32,
                None => ranges.push((number, start..start + now.len() as u32)),
            }
            if self.slice.len() == MAX_PIECE_BYTES as usize {
                self.upload().await?;
            }
            sealed = later;
        }
        Ok(())
    }

    async fn upload(&mut self) -> Result<()> {
        if self.slice.is_empty() {
            return Ok(());
        }
        self.wait_for_uploads(UPLOADS - 1).await?;
        let (vault, number) = (Arc::clone(&self.vault), self.slices.len());
        let data = bytes::Bytes::from(std::mem::take(&mut self.slice));
        self.slices.push(None);
        self.uploads.spawn(async move { Ok((number, vault.store_slice(data).await?)) });
        Ok(())
    }

    async fn wait_for_uploads(&mut self, left: usize) -> Result<()> {
        while self.uploads.len() > left {
            let Some(Ok(uploaded)) = self.uploads.join_next().await else { return Err(failed_before()) };
            let (number, slice) = uploaded?;
            self.slices[number] = Some(slice);
        }
        Ok(())
    }
}

pub(crate) fn require_size(name: &ObjectName, size: u64) -> Result<()> {
    if size <= MAX_OBJECT_BYTES {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Usage, format!("{name} has more than 5 GiB, the limit of an object"))
        .hint("split it"))
}

fn failed_before() -> Error {
    Error::new(ErrorKind::Failed, "an upload has failed")
}
