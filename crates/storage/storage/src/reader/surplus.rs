//! Lets short reads use the bytes that came with their neighbours.
//!
//! A holder sends whole blocks of 16 KiB, and is paid for them. Small objects that were written together share such a
//! block, and a client that copies their folder asks for them within a moment. So the block is fetched only once.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy_primitives::B256;
use bytes::Bytes;
use iono_client::Result;
use iono_vault::{PROOF_BLOCK_BYTES, Slice};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// A vault that is locked or unpaid has to stop giving bytes, so none are kept for long.
const MAX_AGE: Duration = Duration::from_secs(1);
/// Largest number of spans that are kept. Each span has at most two blocks, so all take 2 MiB.
const MAX_SPANS: usize = 64;

/// The blocks that short reads have asked for lately. The newest are first.
#[derive(Default)]
pub(super) struct Surplus(Mutex<VecDeque<Span>>);

/// Whole blocks of a slice, and the reads that have used them.
struct Span {
    root: B256,
    blocks: Arc<Blocks>,
    asked_at: Instant,
    /// Where the reads began. A read that is repeated goes to the holders, so that it shows whether they still answer.
    used_offsets: Vec<u32>,
}

struct Blocks {
    range: Range<u32>,
    /// If the read that fetches them fails or is dropped, the next one takes its place.
    verified: OnceCell<Bytes>,
}

impl Surplus {
    /// Returns a range of a slice. `fetch` gets the range that has to come from the holders, if any.
    pub(super) async fn read<F: Future<Output = Result<Bytes>>>(
        &self,
        slice: &Slice,
        range: Range<u32>,
        fetch: impl FnOnce(Range<u32>) -> F,
    ) -> Result<Bytes> {
        if !can_share_blocks(slice, &range) {
            return fetch(range).await;
        }
        let blocks = self.blocks_with(slice, &range, Instant::now());
        let verified = blocks.verified.get_or_try_init(|| fetch(blocks.range.clone())).await?;
        let start = (range.start - blocks.range.start) as usize;
        Ok(verified.slice(start..start + range.len()))
    }

    fn blocks_with(&self, slice: &Slice, range: &Range<u32>, now: Instant) -> Arc<Blocks> {
        let root = slice.piece.root;
        let mut spans = self.0.lock();
        if let Some(span) = spans.iter_mut().find(|span| span.serves(root, range, now)) {
            span.used_offsets.push(range.start);
            return Arc::clone(&span.blocks);
        }
        let start = range.start / PROOF_BLOCK_BYTES * PROOF_BLOCK_BYTES;
        let end = range.end.next_multiple_of(PROOF_BLOCK_BYTES).min(slice.piece.size);
        let blocks = Arc::new(Blocks { range: start..end, verified: OnceCell::new() });
        let used_offsets = vec![range.start];
        spans.push_front(Span { root, blocks: Arc::clone(&blocks), asked_at: now, used_offsets });
        spans.truncate(MAX_SPANS);
        blocks
    }
}

impl Span {
    fn serves(&self, root: B256, range: &Range<u32>, now: Instant) -> bool {
        let has_range = self.blocks.range.start <= range.start && range.end <= self.blocks.range.end;
        let is_fresh = now.duration_since(self.asked_at) < MAX_AGE;
        self.root == root && has_range && is_fresh && !self.used_offsets.contains(&range.start)
    }
}

/// The blocks of a coded slice are those of its shards, and begin elsewhere. A wider range of it could cost more.
fn can_share_blocks(slice: &Slice, range: &Range<u32>) -> bool {
    slice.shards.is_empty() && slice.piece.contains(range) && range.len() < PROOF_BLOCK_BYTES as usize
}

#[cfg(test)]
mod tests {
    use iono_client::{Error, ErrorKind};
    use iono_vault::Piece;

    use super::*;

    fn slice_of(data: &[u8]) -> Slice {
        Slice { piece: Piece::of(data), shards: Vec::new(), holders: Vec::new(), is_temporary: false }
    }

    #[tokio::test]
    async fn neighbours_share_the_blocks_that_were_paid_for() {
        let data: Bytes = (0..40_000).map(|_| rand::random::<u8>()).collect();
        let slice = slice_of(&data);
        let surplus = Surplus::default();
        let cases = [
            ("the first read", 100..200, Some(0..16_384)),
            ("its neighbour", 200..300, None),
            ("a repeated read", 200..300, Some(0..16_384)),
            ("across two blocks", 16_000..17_000, Some(0..32_768)),
            ("in the second of them", 17_000..18_000, None),
            ("in the short last block", 39_000..40_000, Some(32_768..40_000)),
            ("a long read", 300..20_000, Some(300..20_000)),
        ];
        for (case, range, expected_fetch) in cases {
            let part = |range: &Range<u32>| data.slice(range.start as usize..range.end as usize);
            let mut fetched = None;
            let fetch = |wider| std::future::ready(Ok(part(fetched.insert(wider))));
            assert_eq!(surplus.read(&slice, range.clone(), fetch).await.unwrap(), part(&range), "{case}");
            assert_eq!(fetched, expected_fetch, "{case}");
        }
    }

    #[tokio::test]
    async fn a_failure_is_not_passed_on() {
        let slice = slice_of(b"ab");
        let surplus = Surplus::default();
        let failure = Error::new(ErrorKind::Provider, "no holder answers");
        surplus.read(&slice, 0..1, |_| async { Err(failure) }).await.unwrap_err();
        let second = surplus.read(&slice, 1..2, |_| async { Ok(Bytes::from_static(b"ab")) }).await;
        assert_eq!(second.unwrap(), "b");
    }

    #[test]
    fn old_blocks_and_those_of_other_slices_are_not_used() {
        let surplus = Surplus::default();
        let now = Instant::now();
        let first = surplus.blocks_with(&slice_of(b"ab"), &(0..1), now);
        assert!(!Arc::ptr_eq(&first, &surplus.blocks_with(&slice_of(b"cd"), &(1..2), now)));
        assert!(!Arc::ptr_eq(&first, &surplus.blocks_with(&slice_of(b"ab"), &(1..2), now + MAX_AGE)));
    }
}
