//! The data that a Slark operator downloads to measure a provider's network. Both sides derive it from the operator's
//! nonce, so the provider can neither compress the data nor know it before the request.

use alloy_primitives::B256;
use bytes::Bytes;
use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit as _, StreamCipher as _};

/// Bytes of one piece.
const PIECE: usize = 64 * 1024;

/// The ChaCha20 key stream (RFC 8439) of a key, in pieces.
pub(crate) struct TransferData {
    cipher: ChaCha20,
    left: u64,
}

impl TransferData {
    pub(crate) fn new(key: B256, bytes: u64) -> Self {
        Self { cipher: ChaCha20::new(&key.0.into(), &[0; 12].into()), left: bytes }
    }
}

impl Iterator for TransferData {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        let size = usize::try_from(self.left).unwrap_or(PIECE).min(PIECE);
        self.left -= size as u64;
        let mut piece = vec![0; size];
        self.cipher.apply_keystream(&mut piece);
        (size > 0).then(|| piece.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_determines_the_data() {
        let data = |key, bytes| TransferData::new(B256::repeat_byte(key), bytes).collect::<Vec<_>>().concat();
        // RFC 8439, appendix A.1, test vector 1.
        assert_eq!(data(0, 8), [0x76, 0xb8, 0xe0, 0xad, 0xa0, 0xf1, 0x3d, 0x90]);
        let long = data(1, 3 * PIECE as u64 + 5);
        assert_eq!(long.len(), 3 * PIECE + 5);
        assert_eq!(long[..100], data(1, 100));
        assert_ne!(long[..100], data(2, 100));
        assert!(data(1, 0).is_empty());
    }
}
