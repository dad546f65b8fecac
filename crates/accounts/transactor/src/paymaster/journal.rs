//! The user operations (ERC-4337) that a key has signed, and whose outcome its user has not been told.
//!
//! A signed operation stays valid until its nonce is used, whatever a bundler says. So after a crash or a failure it may
//! happen at any time, and the user repeats a command without knowing. The journal lets that command find out.
//!
//! An operation is *pending* while its nonce is unused. Afterwards it is *decided*: it has happened, or never will.

use alloy::primitives::B256;
use iono_error::ErrorKind;
use iono_time::DAY;
use serde::{Deserialize, Serialize};

use super::user_operation::Fees;
use crate::key_folder::KeyFolder;

/// How long a decided operation stays in the journal. After that, a command with the same purpose no longer counts as
/// its repetition.
const REPETITION_SECONDS: u64 = DAY;

/// The key's operations in doubt, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Journal {
    operations: Vec<SignedOperation>,
    /// The name of the bundler that is asked first. It changes after a failure, so a bundler that hangs, or whose
    /// operations are never mined, delays only one operation.
    pub(super) preferred_bundler: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SignedOperation {
    pub(super) hash: B256,
    pub(super) nonce: u64,
    /// What the operation is for. A repeated command has other data, such as a new salt, but the same purpose. `None`
    /// if a repetition does no harm.
    pub(super) purpose: Option<String>,
    pub(super) fees: Fees,
    /// The newest block when the operation was signed.
    pub(super) block: u64,
    /// When the operation's nonce was first seen to be used, in unix seconds.
    pub(super) decided_at: Option<u64>,
}

impl SignedOperation {
    fn is_decided(&self, purpose: &str, next_nonce: u64) -> bool {
        self.nonce < next_nonce && self.purpose.as_deref() == Some(purpose)
    }
}

impl Journal {
    /// Takes the state that a key's folder has, if that can be read.
    pub(crate) fn reload(&mut self, folder: Option<&KeyFolder>) {
        let bytes = folder
            .and_then(|folder| iono_private_files::read_bytes(&folder.journal_file(), ErrorKind::Setup).ok());
        if let Some(stored) = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()) {
            *self = stored;
        }
    }

    /// A full disk must not keep a key from closing its leases, so a failure is only logged.
    pub(super) fn save(&self, folder: &KeyFolder) {
        let bytes = serde_json::to_vec(self).unwrap_or_default();
        if let Err(error) = iono_private_files::write_private(&folder.journal_file(), &bytes) {
            tracing::warn!(%error, "the journal of user operations is not saved");
            // An outdated file would replace what this process knows.
            let _ = std::fs::remove_file(folder.journal_file());
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }

    pub(super) fn add(&mut self, operation: SignedOperation) {
        self.operations.push(operation);
    }

    /// The newest operation that can still happen, if the account's next nonce is this one.
    pub(super) fn pending(&self, next_nonce: u64) -> Option<&SignedOperation> {
        self.operations.iter().rfind(|operation| operation.nonce >= next_nonce)
    }

    /// The operations with this purpose whose nonces are used. Each has happened, or never will.
    pub(super) fn decided(&self, purpose: &str, next_nonce: u64) -> Vec<SignedOperation> {
        self.operations
            .iter()
            .filter(|operation| operation.is_decided(purpose, next_nonce))
            .cloned()
            .collect()
    }

    pub(super) fn forget_decided(&mut self, purpose: &str, next_nonce: u64) {
        self.operations.retain(|operation| !operation.is_decided(purpose, next_nonce));
    }

    /// Forgets the operations with this nonce, but for the one that has used it.
    pub(super) fn forget_replaced(&mut self, nonce: u64, winner: B256) {
        self.operations.retain(|operation| operation.nonce != nonce || operation.hash == winner);
    }

    pub(super) fn forget_nonce(&mut self, nonce: u64) {
        self.operations.retain(|operation| operation.nonce != nonce);
    }

    /// Notes which operations are decided, and forgets those that were decided [`REPETITION_SECONDS`] ago or earlier.
    pub(super) fn refresh(&mut self, next_nonce: u64, now: u64) {
        for operation in &mut self.operations {
            // A re-org can make an operation pending again.
            operation.decided_at =
                (operation.nonce < next_nonce).then(|| operation.decided_at.unwrap_or(now));
        }
        let is_old = |decided_at: u64| now.saturating_sub(decided_at) >= REPETITION_SECONDS;
        self.operations.retain(|operation| !operation.decided_at.is_some_and(is_old));
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::U128;

    use super::*;

    fn signed(id: u8, nonce: u64, purpose: &str) -> SignedOperation {
        let fees = Fees { max_fee_per_gas: U128::ONE, max_priority_fee_per_gas: U128::ONE };
        SignedOperation {
            hash: B256::with_last_byte(id),
            nonce,
            purpose: Some(purpose.into()),
            fees,
            block: 1,
            decided_at: None,
        }
    }

    fn journal() -> Journal {
        Journal {
            operations: vec![signed(1, 4, "order"), signed(2, 4, "close"), signed(3, 5, "order")],
            preferred_bundler: None,
        }
    }

    #[test]
    fn a_repetition_learns_once_of_decided_operations_with_its_purpose() {
        let mut journal = journal();
        assert_eq!(journal.decided("order", 5), [signed(1, 4, "order")]);
        journal.forget_decided("order", 5);
        assert_eq!(journal.decided("order", 5), []);
        assert_eq!(journal.pending(5), Some(&signed(3, 5, "order")));
        assert_eq!(journal.pending(6), None);
    }

    #[test]
    fn the_operation_that_has_won_a_nonce_stays_in_doubt() {
        let mut journal = journal();
        journal.forget_replaced(4, B256::with_last_byte(2));
        assert_eq!(journal.operations, [signed(2, 4, "close"), signed(3, 5, "order")]);
    }

    #[test]
    fn an_operation_is_forgotten_only_a_day_after_it_was_seen_decided() {
        let mut journal = journal();
        journal.refresh(5, 365 * DAY);
        assert_eq!(journal.operations.len(), 3);
        journal.refresh(5, 366 * DAY);
        assert_eq!(journal.operations, [signed(3, 5, "order")]);
    }
}
