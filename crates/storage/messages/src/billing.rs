//! The messages by which a holder and an indexer agree on what a vault owes. All times are the chain's.
//!
//! A holder asks for its rent with a [`Bill`]. The indexer pays with a [`Statement`], which has its own count and a
//! *voucher*: a signed promise of all that the holder's *channel*, the money reserved for it, owes so far.

use alloy_primitives::{Address, B256, Bytes, Signature, keccak256};
use alloy_signer::SignerSync as _;
use alloy_signer_local::PrivateKeySigner;
use iono_records::{PreciseAmount, SignedVoucher};
use iono_time::Timestamp;
use iono_vault::{FormatError, encode};
use serde::{Deserialize, Serialize};

/// The rent that a holder asks for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Bill {
    /// The rent that no [`Statement`] has dealt with yet.
    pub rent: PreciseAmount,
    /// All rent that the holder has ever counted. An indexer pays by how much this total has grown, so it pays no rent
    /// twice if a statement is lost on its way.
    pub total_rent: PreciseAmount,
    /// The time up to which the holder has counted that rent.
    pub counted_at: Timestamp,
    /// The earliest time at which the holder deletes the vault, if that is unpaid.
    pub deletes_at: Option<Timestamp>,
    /// The statement that the holder got last. It shows another indexer since when the holder waits.
    pub last_statement: Option<SignedStatement>,
}

/// An indexer's account of a holder.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Statement {
    /// The voucher, which pays as much of `earned` as its channel has money for.
    pub voucher: SignedVoucher,
    /// All that the holder has earned in the voucher's channel.
    pub earned: PreciseAmount,
    /// The time up to which `earned` includes rent.
    pub counted_at: Timestamp,
    /// The [`Bill::total_rent`] up to which the indexer has judged the holder's bills; `None` until it has paid one.
    pub billed_rent: Option<PreciseAmount>,
    /// The holder's total of sent bytes up to which `earned` includes traffic.
    pub sent_bytes: u64,
}

/// A statement with the signature of its channel's signer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SignedStatement {
    /// The statement that is signed.
    pub statement: Statement,
    /// An ECDSA signature of 65 bytes.
    pub signature: Bytes,
}

impl Statement {
    /// Signs the statement with the key that signs the channel's vouchers.
    pub fn sign(self, key: &PrivateKeySigner) -> Result<SignedStatement, FormatError> {
        let signature = key.sign_hash_sync(&self.hash()).map_err(|_| FormatError::Signature)?;
        Ok(SignedStatement { statement: self, signature: signature.as_bytes().into() })
    }

    /// The hash that is signed. The voucher's own signature binds the statement to one chain and contract.
    fn hash(&self) -> B256 {
        let mut message = b"ionosphere statement".to_vec();
        message.extend_from_slice(&encode(self));
        keccak256(message)
    }
}

impl SignedStatement {
    /// Whether this account has signed the statement. The voucher in it has to be checked too.
    #[must_use]
    pub fn is_signed_by(&self, signer: Address) -> bool {
        let Ok(signature) = Signature::from_raw(&self.signature) else { return false };
        signature.recover_address_from_prehash(&self.statement.hash()).is_ok_and(|found| found == signer)
    }
}

#[cfg(test)]
mod tests;
