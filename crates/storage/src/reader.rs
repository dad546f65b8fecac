//! Reads objects. Each range is verified, and comes from the next holder if one fails.

use std::ops::Range;

use bytes::Bytes;
use futures::{Stream, StreamExt as _, stream};
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, Refusal};
use iono_vault::{BLOCK_BYTES, ObjectName, Part, PartCipher};

use crate::vault::Vault;

const BLOCK: u64 = BLOCK_BYTES as u64;
/// Blocks in a request, and requests at a time.
const WINDOW: (u64, usize) = (32, 4);

impl Vault {
    /// The bytes of an object that are in the range.
    pub async fn read(
        &self,
        name: &ObjectName,
        range: Range<u64>,
    ) -> Result<impl Stream<Item = Result<Bytes>> + use<'_>> {
        let object = self
            .index
            .object(name)
            .await?
            .ok_or_else(|| Error::new(ErrorKind::NotFound, format!("there is no object {name}")))?;
        let (mut windows, mut at) = (Vec::new(), 0);
        for part in object.parts.into_iter().map(std::sync::Arc::new) {
            let [mut start, end] =
                [range.start, range.end].map(|offset| offset.saturating_sub(at).min(part.size));
            while start < end {
                let next = ((start / BLOCK + WINDOW.0) * BLOCK).min(end);
                windows.push((part.clone(), start..next));
                start = next;
            }
            at += part.size;
        }
        Ok(stream::iter(windows)
            .map(move |(part, range)| async move { self.read_part(&part, range).await })
            .buffered(WINDOW.1))
    }

    async fn read_part(&self, part: &Part, range: Range<u64>) -> Result<Bytes> {
        let (blocks, mut sealed) = (range.start / BLOCK..range.end.div_ceil(BLOCK), Vec::new());
        for extent in part.extents_of(&blocks) {
            sealed.extend_from_slice(
                &self.read_slice(&self.index.slice(extent.root).await?, extent.range).await?,
            );
        }
        let plain =
            Bytes::from(PartCipher::new(&part.key).open(blocks.start, &mut sealed).map_err(Refusal::from)?);
        let [start, end] = [range.start, range.end].map(|offset| (offset - blocks.start * BLOCK) as usize);
        if plain.len() < end {
            Err(Code::Invalid.because("the object's record is damaged").into())
        } else {
            Ok(plain.slice(start..end))
        }
    }
}
