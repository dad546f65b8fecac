//! Encrypts files into slices that hold nothing else, since the indexer reads or deletes them.

use std::ops::Range;
use std::sync::Arc;

use alloy::primitives::B256;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vault::{BLOCK_BYTES, Extent, MAX_PIECE_BYTES, Object, Part, PartCipher, Slice};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::task::JoinSet;

use crate::vault::Vault;

/// Ranges of slices, by their numbers.
type Ranges = Vec<(usize, Range<u32>)>;

/// Makes one object, with a part for each file. One slice is uploaded while the next fills.
pub(super) struct CopyWriter {
    vault: Arc<Vault>,
    filling: Vec<u8>,
    upload: JoinSet<Result<Slice>>,
    slices: Vec<Slice>,
    parts: Vec<(Part, Ranges)>,
    hash: Box<blake3::Hasher>,
}

impl CopyWriter {
    pub(super) fn new(vault: &Arc<Vault>) -> Self {
        let (filling, upload, slices, parts, hash) = Default::default();
        Self { vault: Arc::clone(vault), filling, upload, slices, parts, hash }
    }

    /// Adds a part that has exactly `size` bytes, and returns their hash. The key must be a fresh one.
    pub(super) async fn add(
        &mut self,
        (name, size): (&str, u64),
        key: [u8; 32],
        mut data: impl AsyncRead + Unpin,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<B256> {
        let (cipher, mut plain_hash) = (PartCipher::new(&key), Box::new(blake3::Hasher::new()));
        let (mut block, mut ranges, mut done) = (Vec::new(), Vec::new(), 0);
        for number in 0.. {
            block.clear();
            let read = (&mut data).take(BLOCK_BYTES as u64).read_to_end(&mut block).await;
            let length = read.or_fail(ErrorKind::Failed, format_args!("cannot read {name}"))? as u64;
            if length != (size - done).min(BLOCK_BYTES as u64) {
                return Err(Error::new(ErrorKind::Failed, format!("{name} changed while it was read"))
                    .hint("repeat the command"));
            }
            if length == 0 {
                break;
            }
            plain_hash.update(&block);
            cipher.seal(number, &mut block);
            self.pack(&block, &mut ranges).await?;
            done += length;
            progress(length);
        }
        self.parts.push((Part { key, size, extents: Vec::new() }, ranges));
        Ok(B256::new(plain_hash.finalize().into()))
    }

    /// The object and its slices, for a commit.
    pub(super) async fn finish(mut self) -> Result<(Object, Vec<Slice>)> {
        self.start_upload().await?;
        self.finish_upload().await?;
        let extent = |(number, range): (usize, _)| Extent { root: self.slices[number].piece.root, range };
        let place = |(part, ranges): (Part, Ranges)| Part {
            extents: ranges.into_iter().map(extent).collect(),
            ..part
        };
        let parts = self.parts.into_iter().map(place).collect();
        Ok((Object::new(crate::stage::now(), B256::new(self.hash.finalize().into()), parts), self.slices))
    }

    async fn pack(&mut self, mut sealed: &[u8], ranges: &mut Ranges) -> Result<()> {
        self.hash.update(sealed);
        while !sealed.is_empty() {
            let (number, start) = (self.slices.len() + self.upload.len(), self.filling.len() as u32);
            let (now, later) = sealed.split_at(sealed.len().min((MAX_PIECE_BYTES - start) as usize));
            self.filling.extend_from_slice(now);
            let end = self.filling.len() as u32;
            match ranges.last_mut().filter(|(last, _)| *last == number) {
                Some((_, range)) => range.end = end,
                None => ranges.push((number, start..end)),
            }
            if end == MAX_PIECE_BYTES {
                self.start_upload().await?;
            }
            sealed = later;
        }
        Ok(())
    }

    async fn start_upload(&mut self) -> Result<()> {
        self.finish_upload().await?;
        if !self.filling.is_empty() {
            let (vault, data) = (Arc::clone(&self.vault), std::mem::take(&mut self.filling));
            self.upload.spawn(async move { vault.store_slice(data.into()).await });
        }
        Ok(())
    }

    async fn finish_upload(&mut self) -> Result<()> {
        if let Some(upload) = self.upload.join_next().await {
            self.slices.push(upload.or_fail(ErrorKind::Failed, "an upload was interrupted")??);
        }
        Ok(())
    }
}
