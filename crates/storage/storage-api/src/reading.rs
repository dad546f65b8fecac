//! Reads a slice from whichever holders have it: another replica, the intact parts of damaged ones, or other shards.

use std::ops::Range;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::{BoxFuture, try_join_all};
use futures::stream::FuturesUnordered;
use iono_metered::{Code, Refusal};
use iono_vault::{DATA_SHARDS, PROOF_BLOCK_BYTES, Piece, Slice, columns_of, restore_shard};

use crate::holder::Holder;

/// The holders of a vault.
pub trait Sources: Sync {
    /// All of them, in the order in which to try them. Repairs move pieces, so `first` is only likely to have it.
    fn ordered(&self, first: &[u32]) -> Vec<(u32, Holder)>;
    /// Whether it has failed lately.
    fn is_failing(&self, provider: u32) -> bool;
    /// It gave no answer, or a wrong one.
    fn note_failure(&self, provider: u32);
}

/// A verified range of a slice.
pub async fn read_slice(sources: &dyn Sources, slice: &Slice, range: Range<u32>) -> Result<Bytes, Refusal> {
    if !slice.piece.contains(&range) {
        return Err(Code::Invalid.because("the range is outside the slice"));
    } else if slice.shards.is_empty() {
        return read_piece(sources, slice, 0, range).await;
    }
    let parts = slice.shard_ranges(range).map(|(number, range)| read_piece(sources, slice, number, range));
    let mut parts = try_join_all(parts).await?;
    Ok(if parts.len() == 1 { parts.remove(0) } else { parts.concat().into() })
}

/// A verified range of one of the slice's pieces.
pub async fn read_piece(
    sources: &dyn Sources,
    slice: &Slice,
    number: usize,
    range: Range<u32>,
) -> Result<Bytes, Refusal> {
    let attempt = async |is_last| {
        let search = Search { sources, slice, is_last };
        match search.copies(number, range.clone()).await {
            Err(refusal) if !slice.shards.is_empty() => search.restore(number, range.clone(), refusal).await,
            read => read,
        }
    };
    match attempt(false).await {
        Ok(data) => Ok(data),
        Err(_) => attempt(true).await,
    }
}

struct Search<'a> {
    sources: &'a dyn Sources,
    slice: &'a Slice,
    /// Also waits for failing holders, and signs what one asks for.
    is_last: bool,
}

impl Search<'_> {
    fn copies(&self, number: usize, range: Range<u32>) -> BoxFuture<'_, Result<Bytes, Refusal>> {
        Box::pin(async move {
            let (piece, mut reasons, mut codes) = (self.slice.pieces()[number], String::new(), Vec::new());
            for (provider, holder) in self.sources.ordered(self.slice.holders_of(number)) {
                if !self.is_last && self.sources.is_failing(provider) {
                    continue;
                }
                let refusal = match self.read(&holder, piece, &range).await {
                    Ok(data) => return Ok(data),
                    Err(refusal) => refusal,
                };
                if matches!(refusal.code, Code::Unavailable | Code::Invalid) {
                    self.sources.note_failure(provider);
                }
                codes.push(refusal.code);
                reasons += &format!("; provider {provider}: {refusal}");
            }
            let middle = range.start.midpoint(range.end).next_multiple_of(PROOF_BLOCK_BYTES);
            let middle = if middle < range.end { middle } else { middle - PROOF_BLOCK_BYTES };
            if self.is_last && codes.contains(&Code::Damaged) && middle > range.start {
                let first = self.copies(number, range.start..middle).await?;
                return Ok([first, self.copies(number, middle..range.end).await?].concat().into());
            }
            let code = if codes.contains(&Code::Unpaid) { Code::Unpaid } else { Code::Unavailable };
            Err(code.because(format_args!("no holder gives piece {:#}{reasons}", piece.root)))
        })
    }

    async fn read(&self, holder: &Holder, piece: Piece, range: &Range<u32>) -> Result<Bytes, Refusal> {
        let mut read = holder.read(piece, range.clone()).await;
        for accepts_claim in [false, true].into_iter().take(1 + usize::from(self.is_last)) {
            if read.as_ref().is_err_and(|refusal| refusal.code == Code::ReceiptNeeded) {
                if accepts_claim {
                    holder.meter.accept_claim();
                }
                holder.send_receipt().await?;
                read = holder.read(piece, range.clone()).await;
            }
        }
        read
    }

    async fn restore(
        &self,
        number: usize,
        range: Range<u32>,
        mut refusal: Refusal,
    ) -> Result<Bytes, Refusal> {
        let columns = columns_of(&range);
        let fetch = async |other: usize| (other, self.copies(other, columns.clone()).await);
        let mut waiting = (0..self.slice.shards.len()).filter(|other| *other != number);
        let (mut reading, mut found) = (FuturesUnordered::new(), Vec::new());
        while found.len() < DATA_SHARDS {
            for other in waiting.by_ref().take(DATA_SHARDS - found.len() - reading.len()) {
                reading.push(fetch(other));
            }
            match reading.next().await {
                Some((other, Ok(data))) => found.push((other, data)),
                Some((_, Err(why))) => refusal = why,
                None => {
                    return Err(refusal
                        .code
                        .because(format_args!("{} of six shards can be read; {refusal}", found.len())));
                }
            }
        }
        let restored =
            Bytes::from(tokio::task::spawn_blocking(move || restore_shard(number, &found)).await??);
        Ok(restored.slice((range.start - columns.start) as usize..(range.end - columns.start) as usize))
    }
}
