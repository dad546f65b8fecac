//! Chooses what a holder has to prove. No I/O.

use alloy::primitives::{B256, U256, keccak256};
use iono_vault::Piece;

/// Number of pieces in a sample.
pub(super) const SAMPLE_PIECES: usize = 8;
const LARGE_PIECE_BYTES: u32 = 1 << 20;

/// The smallest piece that the sample with this number may have. Every second sample has only large pieces, so that
/// many small ones do not hide lost large ones.
pub(super) fn min_piece_bytes(sample: u64) -> u32 {
    if sample.is_multiple_of(2) { LARGE_PIECE_BYTES } else { 0 }
}

/// The random choices of one audit. An unanswered audit is repeated with the same ones. Otherwise a holder that has lost
/// some pieces could stay silent until it is asked only for those that it has.
#[derive(Debug, Clone, Copy)]
pub(super) struct Questions {
    seed: B256,
    /// The number of the commit to show, or `None` if the journal was empty.
    pub(super) commit: Option<u64>,
}

impl Questions {
    pub(super) fn random(last_commit: u64) -> Self {
        let commit = (last_commit > 0).then(|| rand::random_range(1..=last_commit));
        Self { seed: B256::random(), commit }
    }

    /// The root at which a sample begins. Roots are hashes, so the pieces that follow it are a random choice.
    pub(super) fn start_of_sample(&self, sample: u64) -> B256 {
        self.draw(&sample.to_be_bytes())
    }

    /// The position of the byte whose block the holder has to prove.
    pub(super) fn byte_in(&self, piece: Piece) -> u32 {
        let random = U256::from_be_bytes(self.draw(piece.root.as_slice()).0);
        (random % U256::from(piece.size)).to()
    }

    fn draw(&self, subject: &[u8]) -> B256 {
        keccak256([self.seed.as_slice(), subject].concat())
    }
}

#[cfg(test)]
mod tests;
