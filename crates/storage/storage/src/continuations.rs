//! Stores the record of an object that has too many slices for one commit.
//!
//! An object's record lists its extents: the ranges of slices that have its bytes. Holders and indexers refuse a commit
//! above 4 MiB, and each extent takes 38 bytes. So the record of a huge object keeps only its first extent and its last
//! ones. Those between them lie in internal objects, its **continuations**, each of which has a commit of its own. Like
//! any other object, a continuation keeps its slices from being freed, also by an older program.
//!
//! A continuation's name has its object's hash and first slice, the **anchor**. These tell whether it is still needed.
//! During the upload, the first checkpoint (an internal object with the slices stored so far) uses the anchor, and the
//! record is committed only while that checkpoint exists. Afterwards the object, its copies and its earlier versions
//! all have the hash. So a continuation is removed only if there is neither such a checkpoint nor such an object.

use std::ops::Range;
use std::sync::Arc;

use alloy_primitives::B256;
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt as _, TryFutureExt as _};
use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::ServiceError;
use iono_vault::{Extent, Object, ObjectName, Part, PartCipher};

use crate::index::Index;
use crate::listing;
use crate::reader::Reader;

/// Largest number of slices in an object's record, which then takes 2.5 MB. That leaves room in its commit for the
/// slices that it adds.
pub(crate) const MAX_RECORD_SLICES: usize = 1 << 16;
/// A continuation's key is `FOLDER/HASH/ANCHOR/NUMBER`, with the hash of its object, which a copy has too.
const FOLDER: &str = "continuations";

/// An internal object that has some extents of another one, and no size of its own.
pub(crate) struct Continuation {
    pub(crate) name: ObjectName,
    pub(crate) record: Object,
}

/// Moves extents of an object into continuations. Only the first `committed_slices` are in the journal already, so the
/// later ones stay in the record, whose commit adds them.
pub(crate) fn split_off(
    object: &mut Object,
    committed_slices: usize,
    max_slices: usize,
) -> Vec<Continuation> {
    let Some(anchor) = object.roots().next() else { return Vec::new() };
    let moved = take_extents(object, &(1..committed_slices));
    let mut continuations = Vec::new();
    for (number, extents) in moved.chunks(max_slices).enumerate() {
        let name = ObjectName::internal(&format!("{}{anchor:x}/{number:08}", folder_of(object)));
        let part = Part { key: [0; 32], size: 0, extents: extents.to_vec() };
        continuations
            .push(Continuation { name, record: Object::new(object.modified, B256::ZERO, vec![part]) });
    }
    continuations
}

/// Removes the extents at these positions, which count through all parts.
fn take_extents(object: &mut Object, positions: &Range<usize>) -> Vec<Extent> {
    let mut taken = Vec::new();
    let mut extents_before = 0;
    for part in &mut object.parts {
        let count = part.extents.len();
        let end = positions.end.saturating_sub(extents_before).min(count);
        let start = positions.start.saturating_sub(extents_before).min(end);
        taken.extend(part.extents.drain(start..end));
        extents_before += count;
    }
    taken
}

/// The bytes of an object that are in the range, whether or not its record has continuations.
pub(crate) fn read(
    reader: &Arc<Reader>,
    object: Object,
    range: Range<u64>,
) -> BoxStream<'static, Result<Bytes>> {
    if is_whole(&object) {
        return reader.read(object, range);
    }
    let reader = Arc::clone(reader);
    let reading = async move {
        let whole = complete(reader.index(), object).await?;
        Ok(reader.read(whole, range))
    };
    reading.try_flatten_stream().boxed()
}

fn is_whole(object: &Object) -> bool {
    object.parts.iter().all(|part| stored_bytes(&part.extents) >= PartCipher::sealed_bytes(part.size))
}

fn stored_bytes(extents: &[Extent]) -> u64 {
    extents.iter().map(|extent| extent.range.len() as u64).sum()
}

/// The record with the extents of its continuations.
async fn complete(index: &Index, object: Object) -> Result<Object> {
    let mut moved = Vec::new();
    for name in names_in(index, &folder_of(&object)).await? {
        let Some(continuation) = index.object(&name).await? else { break };
        moved.extend(continuation.parts.into_iter().flat_map(|part| part.extents));
    }
    put_back(object, moved).ok_or_else(|| {
        Error::new(ErrorKind::Failed, "the vault lacks a part of the object's record").hint(
            "if the object was removed or replaced meanwhile, `iono storage get --at` reads it as it was",
        )
    })
}

/// Undoes [`take_extents`]. Returns `None` unless the extents hold exactly the bytes of each part.
fn put_back(mut object: Object, moved: Vec<Extent>) -> Option<Object> {
    let kept: Vec<Extent> = object.extents().cloned().collect();
    let (anchor, last_ones) = kept.split_first()?;
    let mut extents = std::iter::once(anchor.clone()).chain(moved).chain(last_ones.iter().cloned());
    for part in &mut object.parts {
        part.extents.clear();
        let mut missing_bytes = PartCipher::sealed_bytes(part.size);
        while missing_bytes > 0 {
            let extent = extents.next()?;
            missing_bytes = missing_bytes.checked_sub(extent.range.len() as u64)?;
            part.extents.push(extent);
        }
    }
    extents.next().is_none().then_some(object)
}

/// The continuations of objects that are gone, or that can no longer be committed. The names of checkpoints begin with
/// `checkpoints_prefix`.
pub(crate) async fn orphans(index: &Index, checkpoints_prefix: &str) -> Result<Vec<ObjectName>> {
    let mut orphans = Vec::new();
    for name in names_in(index, &format!("{FOLDER}/")).await? {
        let Some((hash, anchor)) = hash_and_anchor(&name) else { continue };
        let select = "SELECT EXISTS (SELECT 1 FROM objects WHERE hash = ?1)
                      OR EXISTS (SELECT 1 FROM users JOIN objects USING (name)
                                 WHERE root = ?2 AND SUBSTR(name, 1, LENGTH(?3)) = ?3)";
        let query =
            sqlx::query_scalar(select).bind(&hash[..]).bind(&anchor[..]).bind(checkpoints_prefix.as_bytes());
        let is_needed: bool = query.fetch_one(&index.pool).await.map_err(ServiceError::from)?;
        if !is_needed {
            orphans.push(name);
        }
    }
    Ok(orphans)
}

fn hash_and_anchor(name: &ObjectName) -> Option<(B256, B256)> {
    let mut fields = name.key().split('/').skip(1);
    let hash = fields.next()?.parse().ok()?;
    let anchor = fields.next()?.parse().ok()?;
    Some((hash, anchor))
}

async fn names_in(index: &Index, folder: &str) -> Result<Vec<ObjectName>> {
    let entries = listing::list(index, &format!("/{folder}"), None, u32::MAX).await?;
    Ok(entries.into_iter().map(|entry| entry.name).collect())
}

fn folder_of(object: &Object) -> String {
    format!("{FOLDER}/{:x}/", object.hash)
}

#[cfg(test)]
mod tests;
