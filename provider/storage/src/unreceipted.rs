//! Limits what a vault's readers get without a receipt, since only receipts are paid. No I/O.

use std::collections::HashMap;

use alloy::primitives::B256;
use iono_storage_api::{Code, ServiceError};
use iono_vault::UNRECEIPTED_BYTES;
use parking_lot::Mutex;

/// Bytes that an indexer may read for the audits of one vault in a round. They are free.
const AUDIT_BYTES: u64 = 1 << 30;

/// A budget of bytes that are sent without a receipt. Each vault has all three, so that no reader can use up what
/// another needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Allowance {
    VaultReads,
    IndexerReads,
    Audits,
}

impl Allowance {
    fn bytes(self) -> u64 {
        match self {
            Self::VaultReads | Self::IndexerReads => UNRECEIPTED_BYTES,
            Self::Audits => AUDIT_BYTES,
        }
    }
}

/// The bytes that were sent without a receipt in this round.
#[derive(Default)]
pub(crate) struct Unreceipted {
    used_bytes: Mutex<HashMap<(B256, Allowance), u64>>,
}

impl Unreceipted {
    /// Restores all allowances, so that a reader that was killed before its receipt does not block its vault for good.
    pub(crate) fn clear(&self) {
        self.used_bytes.lock().clear();
    }

    /// Takes bytes from an allowance, or asks for a receipt if it has too few.
    pub(crate) fn take(&self, vault: B256, allowance: Allowance, bytes: u64) -> Result<(), ServiceError> {
        let mut used_bytes = self.used_bytes.lock();
        let used = used_bytes.entry((vault, allowance)).or_default();
        if *used + bytes > allowance.bytes() {
            return Err(Code::ReceiptNeeded.because("the holder waits for a receipt"));
        }
        *used += bytes;
        Ok(())
    }

    /// Gives bytes back that a receipt has covered, or that were not sent after all.
    pub(crate) fn restore(&self, vault: B256, allowance: Allowance, bytes: u64) {
        if let Some(used) = self.used_bytes.lock().get_mut(&(vault, allowance)) {
            *used = used.saturating_sub(bytes);
        }
    }
}

#[cfg(test)]
mod tests;
