//! Encrypts an object, and uploads its slices while the next one fills.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::SystemTime;

use alloy::primitives::B256;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::{
    BLOCK_BYTES, Change, Extent, MAX_OBJECT_BYTES, Object, ObjectName, Part, PartCipher, SEALED_BLOCK_BYTES,
    Slice,
};
use md5::{Digest as _, Md5};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::task::AbortOnDropHandle;

use crate::vault::Vault;
use crate::write::{Write, WriteError};

/// Of one object at a time.
const UPLOADS: usize = 3;
/// Less than this shares a slice with other objects.
const MIN_OWN_SLICE_BYTES: usize = 1 << 20;
pub(crate) const TOO_LARGE: &str = "an object that is written at once has at most 5 GiB";

/// An object that is encrypted, and in no commit yet. If it is dropped, its slices expire and are never billed.
pub struct Staged {
    /// Its ETag is the MD5 of its plain bytes. Its extents are still missing.
    pub object: Object,
    pub(crate) slices: Vec<Slice>,
    pub(crate) tail: Option<(Vec<u8>, OwnedSemaphorePermit)>,
    pub(crate) began_at: SystemTime,
    uploads: VecDeque<AbortOnDropHandle<Result<Slice>>>,
}

impl Staged {
    /// Slices that it has, or is uploading.
    pub(crate) fn slice_count(&self) -> usize {
        self.slices.len() + self.uploads.len()
    }

    pub(crate) async fn wait_for_uploads(&mut self, left: usize) -> Result<()> {
        while self.uploads.len() > left
            && let Some(upload) = self.uploads.pop_front()
        {
            let slice = upload.await.or_fail(ErrorKind::Failed, "an upload was interrupted")??;
            self.object.parts[0].extents.push(Extent { root: slice.piece.root, range: 0..slice.piece.size });
            self.slices.push(slice);
        }
        Ok(())
    }
}

impl Write {
    /// Waits for the slices of an object, and adds it under a name.
    pub async fn put(&mut self, name: ObjectName, mut staged: Staged) -> Result<(), WriteError> {
        staged.wait_for_uploads(0).await?;
        if let Some((tail, memory)) = staged.tail {
            self.tails.push((self.changes.len(), tail));
            self.memory.push(memory);
        }
        self.began_at = Some(self.began_at.map_or(staged.began_at, |other| other.min(staged.began_at)));
        self.added.extend(staged.slices);
        self.changes.push(Change::Put(name, staged.object));
        Ok(())
    }
}

impl Vault {
    /// Reads `data` to its end, which has to come after `size` bytes if that is known. `progress` gets the bytes of
    /// each block. It waits while other uploads have all the memory.
    pub async fn stage(
        self: &Arc<Self>,
        mut data: impl AsyncRead + Unpin,
        size: Option<u64>,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<Staged, WriteError> {
        let limit = size.unwrap_or(MAX_OBJECT_BYTES);
        if limit > MAX_OBJECT_BYTES {
            return Err(WriteError::TooLarge(TOO_LARGE));
        }
        let (key, began_at) = (rand::random(), SystemTime::now());
        let object = Object::new(0, B256::ZERO, vec![Part { key, size: 0, extents: Vec::new() }]);
        let mut staged =
            Staged { object, slices: Vec::new(), tail: None, began_at, uploads: VecDeque::new() };
        let (cipher, mut hash, mut md5) =
            (PartCipher::new(&key), Box::new(blake3::Hasher::new()), Md5::new());
        let (mut done, mut has_ended) = (0, false);
        let blocks_per_slice = u64::from(self.slice_bytes) / SEALED_BLOCK_BYTES as u64;
        while !has_ended {
            staged.wait_for_uploads(UPLOADS).await?;
            let room =
                PartCipher::sealed_bytes((limit - done).min(blocks_per_slice * BLOCK_BYTES as u64)) as usize;
            let mut memory = self.work.reserve_for_writing(room).await;
            let mut slice = Vec::with_capacity(if size.is_some() || done > 0 { room } else { 0 });
            let mut block = Vec::with_capacity(SEALED_BLOCK_BYTES.min(room + 1));
            for _ in 0..blocks_per_slice {
                let length = read_block(&mut data, &mut block).await.map_err(WriteError::Input)?;
                has_ended = length < BLOCK_BYTES as u64;
                match size {
                    None if done + length > limit => return Err(WriteError::TooLarge(TOO_LARGE)),
                    Some(_) if done + length > limit || (has_ended && done + length < limit) => {
                        return Err(WriteError::Input(std::io::Error::other(
                            "it has another length than announced",
                        )));
                    }
                    _ => {}
                }
                if length > 0 {
                    md5.update(&block);
                    cipher.seal(done / BLOCK_BYTES as u64, &mut block);
                    hash.update(&block);
                    slice.extend_from_slice(&block);
                    done += length;
                    progress(length);
                }
                if has_ended {
                    break;
                }
            }
            slice.shrink_to_fit();
            drop(memory.split(room - slice.len()));
            if slice.len() >= MIN_OWN_SLICE_BYTES {
                let vault = Arc::clone(self);
                staged.uploads.push_back(AbortOnDropHandle::new(tokio::spawn(async move {
                    let _memory = memory;
                    vault.store_slice(slice.into()).await
                })));
            } else if !slice.is_empty() {
                staged.tail = Some((slice, memory));
            }
        }
        let object = &mut staged.object;
        (object.parts[0].size, object.modified) = (done, now());
        (object.hash, object.etag) = (B256::new(hash.finalize().into()), alloy::hex::encode(md5.finalize()));
        Ok(staged)
    }
}

/// Unix seconds, for an object's time.
#[must_use]
pub fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}

/// Only the last block is short.
async fn read_block(data: &mut (impl AsyncRead + Unpin), block: &mut Vec<u8>) -> std::io::Result<u64> {
    block.clear();
    let mut data = data.take(BLOCK_BYTES as u64);
    while data.read_buf(block).await? > 0 {}
    Ok(block.len() as u64)
}

pub(crate) fn require_size(name: &ObjectName, size: u64) -> Result<()> {
    if size <= MAX_OBJECT_BYTES {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Usage, format!("{name} has more than 5 GiB, the limit of an object"))
        .hint("split it"))
}
