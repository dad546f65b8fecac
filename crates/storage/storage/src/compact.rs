//! Copies what is still used of half-empty slices into a new one, so that they are freed.

use std::ops::Range;
use std::sync::Arc;

use alloy::primitives::B256;
use iono_client::Result;
use iono_storage_api::Refusal;
use iono_vault::{Change, MAX_PIECE_BYTES, Move};

use crate::database;
use crate::draft::Draft;
use crate::index::head;
use crate::vault::Vault;
use crate::write::Write;

/// Of a commit.
const MAX_SLICES: u32 = 32;
/// Less than this is not worth a commit, which is billed too.
const MIN_UNUSED_BYTES: u32 = 16 << 10;
/// Random bytes begin the new slice. Otherwise it could equal one that was freed.
const SALT_BYTES: usize = 16;

impl Vault {
    /// Compacts all slices of which at most half is used, and returns their number. Other clients may write meanwhile:
    /// a move applies to the objects that use the slice at its commit.
    pub async fn compact(self: &Arc<Self>) -> Result<usize> {
        let mut count = 0;
        self.catch_up().await?;
        loop {
            let sparse = self.sparse_slices().await?;
            if sparse.is_empty() {
                return Ok(count);
            }
            count += sparse.len();
            let (mut data, mut moves) = (rand::random::<[u8; SALT_BYTES]>().to_vec(), Vec::new());
            for (from, used) in sparse {
                let (Some(first), Some(last)) = (used.first(), used.last()) else { continue };
                let (start, mut ranges) = (first.start, Vec::new());
                let old = self.read_slice(&self.slice(from).await?, start..last.end).await?;
                for range in used {
                    ranges.push((range.clone(), data.len() as u32));
                    data.extend_from_slice(
                        &old[(range.start - start) as usize..(range.end - start) as usize],
                    );
                }
                moves.push((from, ranges));
            }
            // Each commit frees what is unused, also one without changes.
            let mut write = Write::default();
            if !moves.is_empty() {
                let slice = self.store_slice(data.into()).await?;
                let to = slice.piece.root;
                write
                    .changes
                    .extend(moves.into_iter().map(|(from, ranges)| Change::Move(Move { from, to, ranges })));
                write.added.push(slice);
            }
            self.write(write).await?;
        }
    }

    /// The emptiest slices with their used ranges, as many as fit a new one.
    async fn sparse_slices(&self) -> Result<Vec<(B256, Vec<Range<u32>>)>, Refusal> {
        let mut reading = self.index.pool.begin().await?;
        let base = head(&mut *reading).await?;
        let sparse = sqlx::query_as(
            "SELECT root, used FROM slices WHERE is_freed = 0 AND used * 2 <= size AND (used = 0 OR size - used >= ?) \
             ORDER BY used LIMIT ?",
        );
        let sparse: Vec<(Vec<u8>, u32)> =
            sparse.bind(MIN_UNUSED_BYTES).bind(MAX_SLICES).fetch_all(&mut *reading).await?;
        let (mut found, mut bytes) = (Vec::new(), SALT_BYTES as u32);
        for (root, used) in sparse {
            bytes += used;
            if bytes > MAX_PIECE_BYTES {
                break;
            }
            let (root, mut draft) = (database::hash(&root)?, Draft::new(Arc::clone(&self.keys), base));
            let users = draft.users(&mut reading, root).await?;
            let extents = users
                .into_iter()
                .flat_map(|(_, object)| object.extents())
                .filter(|extent| extent.root == root);
            let ranges = merged(extents.map(|extent| extent.range.clone()).collect());
            // A count that disagrees with the objects would have this slice chosen for ever.
            if ranges.is_empty() == (used == 0) {
                found.push((root, ranges));
            }
        }
        reading.rollback().await?;
        Ok(found)
    }
}

fn merged(mut ranges: Vec<Range<u32>>) -> Vec<Range<u32>> {
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, kept| {
        let touches = next.start <= kept.end;
        if touches {
            kept.end = kept.end.max(next.end);
        }
        touches
    });
    ranges
}
