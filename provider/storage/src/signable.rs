//! Limits receipts to about what the holder has sent. No I/O.
//!
//! The thief of a vault's credential could otherwise sign for petabytes, and that debt would lock the owner out.
//!
//! A *receipt* is a reader's signature for the bytes that it has got, and the vault owes their price.

use std::collections::HashMap;

use alloy::primitives::B256;
use parking_lot::Mutex;

/// Bytes by which a vault's receipts may exceed what the holder has sent. Readers also sign for requests that they have
/// cancelled, and for what they got before this round or a restart.
const TOLERATED_BYTES: u64 = 1 << 30;

/// The bytes for which each vault's readers may still sign in this round.
#[derive(Default)]
pub(crate) struct Signable {
    bytes_by_vault: Mutex<HashMap<B256, u64>>,
}

impl Signable {
    pub(crate) fn begin_round(&self) {
        self.bytes_by_vault.lock().clear();
    }

    pub(crate) fn add_sent(&self, vault: B256, bytes: u64) {
        *self.bytes_by_vault.lock().entry(vault).or_insert(TOLERATED_BYTES) += bytes;
    }

    /// Counts the new bytes of a receipt. Returns false, and counts nothing, if they are too many.
    pub(crate) fn take(&self, vault: B256, bytes: u64) -> bool {
        let mut bytes_by_vault = self.bytes_by_vault.lock();
        let left = bytes_by_vault.entry(vault).or_insert(TOLERATED_BYTES);
        let Some(rest) = left.checked_sub(bytes) else { return false };
        *left = rest;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_takes_receipts_for_what_was_sent_and_a_tolerance() {
        let signable = Signable::default();
        signable.add_sent(B256::ZERO, 500);
        assert!(!signable.take(B256::ZERO, TOLERATED_BYTES + 501));
        assert!(signable.take(B256::ZERO, TOLERATED_BYTES + 500));
        assert!(!signable.take(B256::ZERO, 1));
        signable.begin_round();
        assert!(signable.take(B256::ZERO, 1));
    }
}
