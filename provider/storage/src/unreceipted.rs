//! Limits what readers get without a receipt.

use alloy::primitives::B256;
use iono_storage_api::{Code, Refusal};
use iono_vault::UNRECEIPTED_BYTES;
use parking_lot::Mutex;
use std::collections::HashMap;

/// That an indexer reads for audits in one round, for free.
const AUDIT_BYTES: u64 = 1 << 30;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Reader {
    Vault,
    Indexer,
    Audit,
}

/// Bytes that were sent without a receipt. Each round forgets them.
#[derive(Default)]
pub(crate) struct Unreceipted(Mutex<HashMap<(B256, Reader), u64>>);

impl Unreceipted {
    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }

    pub(crate) fn add(&self, key: (B256, Reader), bytes: u64) -> Result<(), Refusal> {
        let mut all = self.0.lock();
        let sent = all.entry(key).or_default();
        if *sent + bytes > if key.1 == Reader::Audit { AUDIT_BYTES } else { UNRECEIPTED_BYTES } {
            return Err(Code::ReceiptNeeded.because("the holder waits for a receipt"));
        }
        *sent += bytes;
        Ok(())
    }

    pub(crate) fn subtract(&self, key: (B256, Reader), bytes: u64) {
        self.0.lock().entry(key).and_modify(|sent| *sent = sent.saturating_sub(bytes));
    }
}
