//! Has a holder prove a random block of a piece.

use iono_storage_api::{Code, Holder, Refusal};
use iono_vault::Piece;

/// Pieces in a sample.
pub(crate) const SAMPLE: i64 = 8;
/// Every second sample has only pieces of this size, so that many small ones do not hide lost large ones.
pub(crate) const LARGE_BYTES: i64 = 1 << 20;

/// It says nothing about the piece. A holder gives only so many proofs in one of its rounds.
pub(crate) fn is_unanswered(refusal: &Refusal) -> bool {
    matches!(refusal.code, Code::Unavailable | Code::ReceiptNeeded)
}

pub(crate) async fn prove(holder: &Holder, piece: Piece) -> Result<(), Refusal> {
    let at = rand::random_range(0..piece.size);
    holder.audit(piece, at).await
}
