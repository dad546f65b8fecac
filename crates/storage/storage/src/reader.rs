//! Reads objects. Each range is verified, and comes from the next holder if one fails.

use std::ops::{Deref, Range};
use std::sync::Arc;

use alloy::primitives::B256;
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt as _, stream};
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, Refusal};
use iono_vault::{BLOCK_BYTES, Object, ObjectName, Part, PartCipher, Slice};
use tokio::sync::OwnedSemaphorePermit;

use crate::vault::Vault;

const BLOCK: u64 = BLOCK_BYTES as u64;
/// Blocks in a request, and requests at a time. While others have all the memory, a request is for one block, so that
/// readers that stall cannot stop the rest.
const WINDOW: (u64, usize) = (32, 4);

/// Plain bytes, which count as memory for reading until they are dropped.
struct Counted {
    plain: Vec<u8>,
    _memory: Option<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.plain
    }
}

impl Vault {
    /// The record of an object.
    pub async fn object(&self, name: &ObjectName) -> Result<Option<Object>> {
        Ok(self.index.object(name).await?)
    }

    /// A slice that an object names.
    pub async fn slice(&self, root: B256) -> Result<Slice> {
        Ok(self.index.slice(root).await?)
    }

    /// The bytes of an object that are in the range.
    pub async fn read(
        &self,
        name: &ObjectName,
        range: Range<u64>,
    ) -> Result<impl Stream<Item = Result<Bytes>> + use<'_>> {
        let missing = || Error::new(ErrorKind::NotFound, format!("there is no object {name}"));
        Ok(read_parts(self, self.object(name).await?.ok_or_else(missing)?.parts, range))
    }

    /// The same for a record, also if its name gets another meanwhile. Dropping the stream ends its requests.
    #[must_use]
    pub fn read_object(
        self: &Arc<Self>,
        object: Object,
        range: Range<u64>,
    ) -> BoxStream<'static, Result<Bytes>> {
        read_parts(Arc::clone(self), object.parts, range)
    }

    async fn read_part(
        &self,
        part: &Part,
        range: Range<u64>,
        memory: Option<OwnedSemaphorePermit>,
    ) -> Result<Bytes> {
        let (blocks, mut sealed) = (range.start / BLOCK..range.end.div_ceil(BLOCK), Vec::new());
        for extent in part.extents_of(&blocks) {
            let bytes = self.read_slice(&self.slice(extent.root).await?, extent.range).await?;
            if sealed.is_empty() { sealed = bytes.into() } else { sealed.extend_from_slice(&bytes) }
        }
        let plain = PartCipher::new(&part.key).open(blocks.start, sealed).map_err(Refusal::from)?;
        let [start, end] = [range.start, range.end].map(|offset| (offset - blocks.start * BLOCK) as usize);
        if plain.len() < end {
            return Err(Code::Invalid.because("the object's record is damaged").into());
        }
        Ok(Bytes::from_owner(Counted { plain, _memory: memory }).slice(start..end))
    }
}

fn read_parts<'a>(
    vault: impl Deref<Target = Vault> + Clone + Send + Sync + 'a,
    parts: Vec<Part>,
    range: Range<u64>,
) -> BoxStream<'a, Result<Bytes>> {
    let (mut wanted, mut at) = (Vec::new(), 0);
    for part in parts {
        let [start, end] = [range.start, range.end].map(|offset| offset.saturating_sub(at).min(part.size));
        at += part.size;
        wanted.extend((start < end).then(|| (Arc::new(part), start..end)));
    }
    wanted.reverse();
    let windows = std::iter::from_fn(move || {
        let (part, Range { start, end }) = wanted.pop()?;
        let after = |blocks: u64| ((start / BLOCK + blocks) * BLOCK).min(end);
        let bytes = (after(WINDOW.0) - start) as u32;
        let memory = Arc::clone(&vault.work.read_memory).try_acquire_many_owned(bytes).ok();
        let (vault, next) = (vault.clone(), after(if memory.is_some() { WINDOW.0 } else { 1 }));
        wanted.extend((next < end).then(|| (Arc::clone(&part), next..end)));
        Some(async move { vault.read_part(&part, start..next, memory).await })
    });
    stream::iter(windows).buffered(WINDOW.1).boxed()
}
