//! An indexer cannot read all that a holder keeps, so an audit asks for proofs of a few random pieces, in groups called
//! *samples*. This module makes the random choices. A piece is known by its *root*, the hash of its content.
//!
//! There are two ways to sample. A regular audit takes pieces from the indexer's own index, beginning at
//! [`Questions::start_of_sample`]. When a holder lists pieces that the index does not know there, which it does in
//! *pages* of many at a time, [`Questions::sample_of`] chooses those that it has to prove before the list is believed.

use std::time::Duration;

use alloy_primitives::{B256, U256, keccak256};
use iono_time::Timestamp;
use iono_vault::{MIN_BILLED_BYTES, Piece, choose};
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

/// Number of pieces in a sample.
pub const SAMPLE_PIECES: usize = 8;
const LARGE_PIECE_BYTES: u32 = 1 << 20;
/// A holder is asked for one sample for each this many bytes that it has.
const BYTES_PER_SAMPLE: u64 = 50_000_000_000;
const MIN_SAMPLES: u64 = 2;
/// Largest number of samples in an audit without failures. Their proofs take 16 MiB. A holder lets the indexer read
/// 1 GiB an hour free of charge for the audits of a vault, which is enough to repeat such an audit every minute.
const MAX_SAMPLES: u64 = 128;
/// A slow attempt holds up the audits of all holders. So a holder in such bad health that its pieces no longer count
/// as kept is left alone for this many times as long as its last attempt took.
const PAUSE_FACTOR: u64 = 10;

/// The number of samples in an audit without failures.
pub fn samples_for(held_bytes: u64) -> u64 {
    (held_bytes / BYTES_PER_SAMPLE).clamp(MIN_SAMPLES, MAX_SAMPLES)
}

/// The smallest piece that the sample with this number may have. Every second sample has only large pieces, so that
/// many small ones do not hide lost large ones.
pub fn min_piece_bytes(sample: u64) -> u32 {
    if sample.is_multiple_of(2) { LARGE_PIECE_BYTES } else { 0 }
}

/// The random choices of one audit. An unanswered audit is repeated with the same ones. Otherwise a holder that has lost
/// some pieces could stay silent until it is asked only for those that it has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Questions {
    seed: B256,
    /// The number of the commit to show, or `None` if the journal was empty.
    pub commit: Option<u64>,
}

impl Questions {
    /// The questions that follow from a random seed, which the holder must not know.
    pub fn from_seed(seed: B256, last_commit: u64) -> Self {
        let random = U256::from_be_bytes(keccak256(seed).0);
        let commit = random.checked_rem(U256::from(last_commit)).map(|before| before.to::<u64>() + 1);
        Self { seed, commit }
    }

    /// The root at which a sample begins. Roots are hashes, so the pieces that follow it are a random choice.
    pub fn start_of_sample(&self, sample: u64) -> B256 {
        self.draw(&sample.to_be_bytes())
    }

    /// The position of the byte whose block the holder has to prove.
    pub fn byte_in(&self, piece: Piece) -> u32 {
        let random = U256::from_be_bytes(self.draw(piece.root.as_slice()).0);
        (random % U256::from(piece.size)).to()
    }

    /// A sample of pieces that the holder has listed. Each is chosen by the rent that it earns, so that neither small
    /// pieces nor repeated ones can cover for large ones.
    pub fn sample_of(&self, pieces: &[Piece]) -> Vec<Piece> {
        let mut pieces = pieces.to_vec();
        pieces.sort_by_key(|piece| piece.root);
        pieces.dedup();
        // The whole list goes into the seed, or one page would tell the holder the chosen places of the next.
        let roots: Vec<u8> = pieces.iter().flat_map(|piece| piece.root.0).collect();
        let mut random = StdRng::from_seed(self.draw(&roots).0);
        let weighted = pieces.into_iter().map(|piece| (piece, f64::from(piece.size.max(MIN_BILLED_BYTES))));
        choose(weighted, SAMPLE_PIECES, &mut random)
    }

    fn draw(&self, subject: &[u8]) -> B256 {
        keccak256([self.seed.as_slice(), subject].concat())
    }
}

/// An audit that a holder has left unanswered. The database has its fields in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenAudit {
    /// What the holder is asked again.
    pub questions: Questions,
    pub(super) pause_ends_at: Timestamp,
    /// Another audit round has begun, whose audit the holder owes after this one.
    pub(super) is_overtaken: bool,
}

impl OpenAudit {
    /// What is kept of an attempt that has just ended, if it got no answer.
    pub fn after_attempt(questions: Questions, attempt_time: Duration, unix_now: Timestamp) -> Self {
        let pause = Duration::from_secs(attempt_time.as_secs() * PAUSE_FACTOR);
        Self { questions, pause_ends_at: unix_now + pause, is_overtaken: false }
    }
}

#[cfg(test)]
mod tests;
