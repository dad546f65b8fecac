//! Chooses what a holder has to prove, and has it prove a block of a piece.

use alloy::primitives::{B256, U256, keccak256};
use iono_storage_api::Holder;
use iono_vault::Piece;

use crate::verdict::Verdict;

/// Pieces in a sample.
pub(crate) const SAMPLE: i64 = 8;
/// Every second sample has only pieces of this size, so that many small ones do not hide lost large ones.
pub(crate) const LARGE_BYTES: i64 = 1 << 20;

/// The random choices of one audit. An unanswered audit is repeated with the same ones. Otherwise a holder that has lost
/// some pieces could stay silent until it is asked only for those that it has.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Questions {
    seed: B256,
    /// The number of the commit to show; `None` if the journal was empty.
    pub(crate) commit: Option<u64>,
}

impl Questions {
    pub(crate) fn random(last_commit: u64) -> Self {
        let commit = (last_commit > 0).then(|| rand::random_range(1..=last_commit));
        Self { seed: B256::random(), commit }
    }

    /// Roots are hashes, so those that follow this one are a random sample.
    pub(crate) fn start_of_sample(&self, sample: u64) -> B256 {
        self.draw(&sample.to_be_bytes())
    }

    /// Asks for the block that these questions choose in the piece.
    pub(crate) async fn prove(&self, holder: &Holder, piece: Piece) -> Verdict {
        Verdict::of_answer(&holder.audit(piece, self.byte_in(piece)).await)
    }

    fn byte_in(&self, piece: Piece) -> u32 {
        let random = U256::from_be_bytes(self.draw(piece.root.as_slice()).0);
        (random % U256::from(piece.size)).to()
    }

    fn draw(&self, subject: &[u8]) -> B256 {
        keccak256([self.seed.as_slice(), subject].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_questions_choose_the_same_and_others_do_not() {
        let piece = Piece { root: B256::repeat_byte(1), size: u32::MAX };
        let first = Questions { seed: B256::repeat_byte(1), commit: None };
        let again = first;
        let other = Questions { seed: B256::repeat_byte(2), commit: None };

        assert_eq!(first.start_of_sample(0), again.start_of_sample(0));
        assert_eq!(first.byte_in(piece), again.byte_in(piece));
        assert_ne!(first.start_of_sample(0), first.start_of_sample(1));
        assert_ne!(first.start_of_sample(0), other.start_of_sample(0));
        assert_ne!(first.byte_in(piece), other.byte_in(piece));
    }

    #[test]
    fn the_choices_lie_inside_the_piece_and_the_journal() {
        assert_eq!(Questions::random(0).commit, None);
        assert_eq!(Questions::random(1).commit, Some(1));
        assert_eq!(Questions::random(0).byte_in(Piece { root: B256::ZERO, size: 1 }), 0);
    }
}
