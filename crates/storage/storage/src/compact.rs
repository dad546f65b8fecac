//! Copies what is still used of half-empty slices into a new one, so that they are freed and cost no more rent.

use std::ops::Range;
use std::sync::Arc;

use alloy::primitives::B256;
use iono_client::Result;
use iono_storage_api::Refusal;
use iono_vault::{Change, MAX_PIECE_BYTES, Move};

use crate::database;
use crate::index::Index;
use crate::vault::Vault;
use crate::write::Write;

/// Largest number of slices that one commit compacts.
const MAX_SLICES: u32 = 32;
/// To free fewer bytes than these is not worth a commit, which is billed too.
const MIN_UNUSED_BYTES: u32 = 16 << 10;
/// Random bytes begin the new slice. Otherwise it could equal one that was freed.
const SALT_BYTES: usize = 16;

/// A slice of which at most half is used.
struct SparseSlice {
    root: B256,
    /// The ranges that objects use. They are sorted, and do not touch each other.
    used: Vec<Range<u32>>,
}

/// Compacts until no slice is sparse, and returns the number of those that were.
pub(crate) async fn compact(vault: &Arc<Vault>) -> Result<usize> {
    vault.catch_up().await?;
    let mut count = 0;
    loop {
        let sparse = find_sparse_slices(vault.index()).await?;
        if sparse.is_empty() {
            return Ok(count);
        }
        count += sparse.len();
        let write = copy_used_ranges(vault, sparse).await?;
        // Each commit frees what is unused, so the write is needed even if it changes nothing.
        vault.write(write).await?;
    }
}

/// Stores the used ranges as one new slice, and returns the write that moves the objects there.
async fn copy_used_ranges(vault: &Vault, sparse: Vec<SparseSlice>) -> Result<Write> {
    let mut data = rand::random::<[u8; SALT_BYTES]>().to_vec();
    let mut copied = Vec::new();
    for SparseSlice { root, used } in sparse {
        let Some(span) = span_of(&used) else { continue };
        let old_slice = vault.slice(root).await?;
        let old_bytes = vault.slices.read(&old_slice, span.clone()).await?;
        let mut ranges = Vec::new();
        for range in used {
            let in_span = (range.start - span.start) as usize..(range.end - span.start) as usize;
            ranges.push((range, data.len() as u32));
            data.extend_from_slice(&old_bytes[in_span]);
        }
        copied.push((root, ranges));
    }
    let mut write = Write::default();
    if copied.is_empty() {
        return Ok(write);
    }
    let new_slice = vault.slices.store(data.into()).await?;
    for (from, ranges) in copied {
        write.change(Change::Move(Move { from, to: new_slice.piece.root, ranges }));
    }
    write.added.push(new_slice);
    Ok(write)
}

/// The emptiest slices, as many as fit a new one.
async fn find_sparse_slices(index: &Index) -> Result<Vec<SparseSlice>, Refusal> {
    let mut reading = index.pool.begin().await?;
    let query = sqlx::query_as(
        "SELECT root, used FROM slices WHERE is_freed = 0 AND used * 2 <= size AND (used = 0 OR size - used >= ?) \
         ORDER BY used LIMIT ?",
    );
    let mut rows: Vec<(Vec<u8>, u32)> =
        query.bind(MIN_UNUSED_BYTES).bind(MAX_SLICES).fetch_all(&mut *reading).await?;
    rows.truncate(count_fitting(rows.iter().map(|(_, used_bytes)| *used_bytes)));
    let mut sparse = Vec::new();
    for (root, used_bytes) in rows {
        let root = database::hash(&root)?;
        // A draft keeps the objects that it loads, so each slice gets a new one.
        let mut draft = index.new_draft(&mut reading).await?;
        let mut ranges = Vec::new();
        for (_, object) in draft.users(&mut reading, root).await? {
            let in_slice = object.extents().filter(|extent| extent.root == root);
            ranges.extend(in_slice.map(|extent| extent.range.clone()));
        }
        // A count that disagrees with the objects would have this slice chosen for ever.
        if ranges.is_empty() == (used_bytes == 0) {
            sparse.push(SparseSlice { root, used: merge(ranges) });
        }
    }
    reading.rollback().await?;
    Ok(sparse)
}

/// How many of the first slices fit a new one, given the used bytes of each.
fn count_fitting(used_bytes: impl Iterator<Item = u32>) -> usize {
    let mut total_bytes = SALT_BYTES as u32;
    let mut count = 0;
    for bytes in used_bytes {
        total_bytes += bytes;
        if total_bytes > MAX_PIECE_BYTES {
            break;
        }
        count += 1;
    }
    count
}

/// Sorts the ranges, and joins those that overlap or touch. Copies of an object share their bytes.
fn merge(mut ranges: Vec<Range<u32>>) -> Vec<Range<u32>> {
    ranges.sort_by_key(|range| range.start);
    let mut merged: Vec<Range<u32>> = Vec::new();
    for range in ranges {
        match merged.last_mut() {
            Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
            _ => merged.push(range),
        }
    }
    merged
}

/// The smallest range that covers these sorted ones.
fn span_of(ranges: &[Range<u32>]) -> Option<Range<u32>> {
    Some(ranges.first()?.start..ranges.last()?.end)
}

#[cfg(test)]
mod tests;
