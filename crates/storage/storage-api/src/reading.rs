//! Reads a slice from whichever holders have it: another replica, the intact parts of damaged ones, or other shards.
//!
//! A slice is a unit of a vault's encrypted data, and a piece is what one holder keeps of it. That is a whole replica
//! or, with erasure coding, one of ten shards of which any six restore the slice.

use std::ops::Range;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::{BoxFuture, try_join_all};
use futures::stream::FuturesUnordered;
use iono_metered::peer::PEER_TIMEOUT;
use iono_metered::{Code, ServiceError};
use iono_primitives::ProviderId;
use iono_vault::{DATA_SHARDS, PROOF_BLOCK_BYTES, Piece, Slice, columns_of, restore_shard};
use tokio::time::Instant;

use crate::holder::Holder;

/// The holders of a vault.
pub trait Sources: Sync {
    /// All holders, in the order in which to try them. Repairs move pieces, so those in `first` are only likely to have
    /// the piece.
    fn ordered(&self, first: &[ProviderId]) -> Vec<(ProviderId, Holder)>;
    /// Whether a holder has failed lately.
    fn is_failing(&self, provider: ProviderId) -> bool;
    /// Notes that a holder gave no answer, or a wrong one.
    fn note_failure(&self, provider: ProviderId);
    /// Whether a holder is left out even if no other has the piece. By default a reader waits for every holder.
    fn is_hung(&self, _provider: ProviderId) -> bool {
        false
    }
    /// Notes that a read has waited for a holder in vain.
    fn note_timeout(&self, _provider: ProviderId) {}
    /// Notes that a holder has given a range.
    fn note_success(&self, _provider: ProviderId) {}
}

/// A verified range of a slice.
pub async fn read_slice(
    sources: &dyn Sources,
    slice: &Slice,
    range: Range<u32>,
) -> Result<Bytes, ServiceError> {
    if !slice.piece.contains(&range) {
        return Err(Code::Invalid.because("the range is outside the slice"));
    }
    if slice.shards.is_empty() {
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
) -> Result<Bytes, ServiceError> {
    let quick = Search { sources, slice, effort: Effort::Quick };
    if let Ok(data) = quick.read(number, range.clone()).await {
        return Ok(data);
    }
    let thorough = Search { sources, slice, effort: Effort::Thorough };
    thorough.read(number, range).await
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Effort {
    /// Skips the holders that have failed lately.
    Quick,
    /// Also waits for the holders that have failed lately, and pieces a range together from damaged copies. It also
    /// signs a receipt for bytes that a holder claims to have sent to an earlier reader.
    Thorough,
}

/// One attempt to read from a slice.
struct Search<'a> {
    sources: &'a dyn Sources,
    slice: &'a Slice,
    effort: Effort,
}

impl Search<'_> {
    async fn read(&self, number: usize, range: Range<u32>) -> Result<Bytes, ServiceError> {
        let is_coded = !self.slice.shards.is_empty();
        match self.read_any_copy(number, range.clone()).await {
            Err(error) if is_coded => self.restore_from_other_shards(number, range, error).await,
            read => read,
        }
    }

    /// Tries the holders one after the other. The future is boxed because it calls itself for the halves of a range.
    fn read_any_copy(&self, number: usize, range: Range<u32>) -> BoxFuture<'_, Result<Bytes, ServiceError>> {
        Box::pin(async move {
            let piece = self.slice.pieces()[number];
            let mut reasons = String::new();
            let mut codes = Vec::new();
            let first_holders: Vec<ProviderId> = self.slice.providers_of(number).collect();
            for (provider, holder) in self.sources.ordered(&first_holders) {
                if self.effort == Effort::Quick && self.sources.is_failing(provider) {
                    continue;
                }
                let error = match self.read_unless_hung(provider, &holder, piece, &range).await {
                    Ok(data) => return Ok(data),
                    Err(error) => error,
                };
                if matches!(error.code, Code::Unavailable | Code::Invalid) {
                    self.sources.note_failure(provider);
                }
                codes.push(error.code);
                reasons += &format!("; provider {provider}: {error}");
            }
            // Copies are seldom damaged in the same block, so each half may be intact at some holder.
            if self.effort == Effort::Thorough
                && codes.contains(&Code::Damaged)
                && let Some(middle) = block_boundary_within(&range)
            {
                let first_half = self.read_any_copy(number, range.start..middle).await?;
                let second_half = self.read_any_copy(number, middle..range.end).await?;
                return Ok([first_half, second_half].concat().into());
            }
            Err(common_cause(&codes).because(format_args!("no holder gives piece {:#}{reasons}", piece.root)))
        })
    }

    async fn read_unless_hung(
        &self,
        provider: ProviderId,
        holder: &Holder,
        piece: Piece,
        range: &Range<u32>,
    ) -> Result<Bytes, ServiceError> {
        if self.sources.is_hung(provider) {
            return Err(Code::Unavailable.because("it has stopped answering"));
        }
        let start = Instant::now();
        let answer = self.read_from(holder, piece, range).await;
        match &answer {
            Ok(_) => self.sources.note_success(provider),
            Err(error) if error.code == Code::Unavailable && start.elapsed() >= PEER_TIMEOUT => {
                self.sources.note_timeout(provider);
            }
            Err(_) => {}
        }
        answer
    }

    /// Reads from one holder, and gives it the receipt that it may ask for first.
    async fn read_from(
        &self,
        holder: &Holder,
        piece: Piece,
        range: &Range<u32>,
    ) -> Result<Bytes, ServiceError> {
        let mut answer = holder.read(piece, range.clone()).await;
        if asks_for_receipt(&answer) {
            holder.send_receipt().await?;
            answer = holder.read(piece, range.clone()).await;
        }
        // This reader has signed for all that it has got, so the holder claims that another reader's receipt is
        // missing.
        if asks_for_receipt(&answer) && self.effort == Effort::Thorough {
            holder.meter.accept_claim();
            holder.send_receipt().await?;
            answer = holder.read(piece, range.clone()).await;
        }
        answer
    }

    /// Computes a range of a shard. It reads no more other shards at a time than it still needs, since each is paid.
    async fn restore_from_other_shards(
        &self,
        number: usize,
        range: Range<u32>,
        mut last_refusal: ServiceError,
    ) -> Result<Bytes, ServiceError> {
        let columns = columns_of(&range);
        let fetch = async |other: usize| (other, self.read_any_copy(other, columns.clone()).await);
        let mut untried = (0..self.slice.shards.len()).filter(|other| *other != number);
        let mut reading = FuturesUnordered::new();
        let mut found = Vec::new();
        while found.len() < DATA_SHARDS {
            let missing = DATA_SHARDS - found.len() - reading.len();
            for other in untried.by_ref().take(missing) {
                reading.push(fetch(other));
            }
            match reading.next().await {
                Some((other, Ok(data))) => found.push((other, data)),
                Some((_, Err(error))) => last_refusal = error,
                None => {
                    let message = format!("{} of six shards can be read; {last_refusal}", found.len());
                    return Err(last_refusal.code.because(message));
                }
            }
        }
        let restored = tokio::task::spawn_blocking(move || restore_shard(number, &found)).await??;
        let start = (range.start - columns.start) as usize;
        let end = (range.end - columns.start) as usize;
        Ok(Bytes::from(restored).slice(start..end))
    }
}

/// Why a piece cannot be read, from the refusal of each holder.
fn common_cause(codes: &[Code]) -> Code {
    // Holders answer `Forbidden` while the owner has locked the vault. That needs a majority here, so that a single
    // holder cannot make an outage look like a lock.
    let forbidding = codes.iter().filter(|code| **code == Code::Forbidden).count();
    if 2 * forbidding > codes.len() {
        Code::Forbidden
    } else if codes.contains(&Code::Unpaid) {
        Code::Unpaid
    } else if !codes.is_empty() && codes.iter().all(|code| *code == Code::UnknownPiece) {
        Code::UnknownPiece
    } else {
        Code::Unavailable
    }
}

fn asks_for_receipt(answer: &Result<Bytes, ServiceError>) -> bool {
    answer.as_ref().is_err_and(|error| error.code == Code::ReceiptNeeded)
}

/// A boundary between two proof blocks near the middle of a range, or `None` if the range lies within one block.
fn block_boundary_within(range: &Range<u32>) -> Option<u32> {
    let after_middle = range.start.midpoint(range.end).next_multiple_of(PROOF_BLOCK_BYTES);
    let boundary = if after_middle < range.end { after_middle } else { after_middle - PROOF_BLOCK_BYTES };
    (boundary > range.start).then_some(boundary)
}

#[cfg(test)]
mod tests {
    use super::Code::{Forbidden, Unavailable, UnknownPiece, Unpaid};
    use super::*;

    #[test]
    fn a_read_is_forbidden_only_if_most_holders_say_so() {
        for (codes, cause) in [
            (&[Forbidden, Forbidden, Unavailable][..], Forbidden),
            (&[Forbidden, Unavailable, UnknownPiece], Unavailable),
            (&[Forbidden, Unpaid], Unpaid),
            (&[], Unavailable),
        ] {
            assert_eq!(common_cause(codes), cause, "{codes:?}");
        }
    }
}
