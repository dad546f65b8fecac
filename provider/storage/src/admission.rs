//! Which vaults, writes, reads and receipts the holder accepts. No I/O. Signatures and the caller's key are checked
//! before these rules.
//!
//! A holder is paid only for pieces that a commit names, and for bytes that a receipt covers. Most of these rules limit
//! what it does for free until then. A *grant* is the signed permission to upload one piece, and lists the holders that
//! pass it on from one to the next. An *allowance* is a number of bytes that are sent without a receipt.

use std::ops::Range;

use alloy::primitives::B256;
use iono_primitives::ProviderId;
use iono_storage_api::{Channel, Code, PAGE_ITEMS, ServiceError};
use iono_storage_rules::money::ledger::Account;
use iono_time::{MINUTE, Timestamp};
use iono_vault::{Endpoint, Grant, MAX_CLOCK_SKEW, PROOF_BLOCK_BYTES, Piece, Prices, PublicKey, Receipt};

use crate::unreceipted::Allowance;

/// Largest number of a vault's pieces that no commit names. They are limited because they are not billed.
const MAX_UNCOMMITTED_PIECES: u64 = 10_000;
/// Largest size of a vault's uncommitted pieces together.
const MAX_UNCOMMITTED_BYTES: u64 = 16 << 30;
/// With less room on the disk no commit is taken, since the database also has to record deletions.
const MIN_DISK_BYTES_FOR_COMMITS: u64 = 16 << 20;
/// Limit on the bytes in one receipt. No session reads this much, and the limit keeps the sum of a vault's receipts
/// from overflowing.
const MAX_RECEIPT_BYTES: u64 = 1 << 44;

/// A vault that asks to be taken.
pub(crate) struct Application<'a> {
    pub(crate) vault: B256,
    /// The channel that it names, as the chain has it.
    pub(crate) channel: Option<&'a Channel>,
    /// The most that its owner pays.
    pub(crate) ceiling: Prices,
}

/// A new vault needs a lasting channel with money to the holder's `provider`, and has to accept the holder's `prices`.
pub(crate) fn admit_vault(
    application: &Application<'_>,
    provider: ProviderId,
    prices: Prices,
) -> Result<(), ServiceError> {
    let can_pay = |channel: &Channel| {
        let is_ours = channel.key.fund == application.vault && channel.key.provider() == Some(provider);
        is_ours && channel.is_lasting() && channel.paid < channel.limit
    };
    if !application.channel.is_some_and(can_pay) {
        return Err(Code::Unpaid.because("the holder sees no channel with money for its provider"));
    }
    if !prices.is_within(application.ceiling) {
        return Err(Code::Unpaid.because(format_args!("the holder asks for {prices}")));
    }
    Ok(())
}

pub(crate) fn require_room(free_bytes: u64, piece_bytes: u32) -> Result<(), ServiceError> {
    if free_bytes < u64::from(piece_bytes) {
        return Err(Code::Full.because("the holder is full"));
    }
    Ok(())
}

/// Fails unless the vault is paid. Pieces and commits are taken only then.
pub(crate) fn require_paid(account: &Account) -> Result<(), ServiceError> {
    if account.is_unpaid() {
        return Err(Code::Unpaid.because("the vault owes rent, or its channel is closed"));
    }
    Ok(())
}

/// Checks the grant of an upload, and returns the holders to which the piece goes on.
pub(crate) fn admit_grant(
    grant: &Grant,
    vault: B256,
    own_key: PublicKey,
    unix_now: Timestamp,
) -> Result<&[Endpoint], ServiceError> {
    require_recent(grant.signed_at, unix_now)?;
    let invalid = || Code::Invalid.because("the grant is not for this holder and vault, or too large");
    if grant.vault != vault || !grant.piece.is_valid() || grant.holders.len() > Grant::MAX_HOLDERS {
        return Err(invalid());
    }
    let own_position = grant.holders.iter().position(|holder| holder.key == own_key).ok_or_else(invalid)?;
    let later_holders = &grant.holders[own_position + 1..];
    // A piece could go round in a circle if a holder were named twice.
    if later_holders.iter().any(|holder| holder.key == own_key) {
        return Err(invalid());
    }
    Ok(later_holders)
}

/// Whether a vault has so many pieces that no commit names that some have to go before it gets another.
pub(crate) fn has_too_many_uncommitted(pieces: u64, bytes: u64) -> bool {
    pieces >= MAX_UNCOMMITTED_PIECES || bytes >= MAX_UNCOMMITTED_BYTES
}

/// Commits may use the room that the provider keeps for itself, so that a full holder still learns what is freed.
pub(crate) fn require_room_for_commits(disk_bytes: u64, commits: usize) -> Result<(), ServiceError> {
    if disk_bytes < MIN_DISK_BYTES_FOR_COMMITS || commits > PAGE_ITEMS {
        return Err(Code::Full.because("the holder has no room for the commits"));
    }
    Ok(())
}

/// Who reads from a vault, or signs a receipt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reader {
    Vault,
    Indexer,
}

impl Reader {
    /// The allowance that its reads use up, and that its receipts restore.
    pub(crate) fn allowance(self) -> Allowance {
        match self {
            Self::Vault => Allowance::VaultReads,
            Self::Indexer => Allowance::IndexerReads,
        }
    }
}

/// A request for a range of a piece.
pub(crate) struct Read {
    pub(crate) root: B256,
    pub(crate) range: Range<u32>,
    /// The caller says that it is an audit.
    pub(crate) is_audit: bool,
    /// The holder need not verify the range, since the caller asks once more if it finds a damage.
    pub(crate) is_unchecked: bool,
}

impl Read {
    /// Whether the caller calls the read an audit, and its range has a single byte, as that of an audit has.
    pub(crate) fn has_form_of_audit(&self) -> bool {
        self.is_audit && self.range.len() == 1
    }
}

/// What a read takes from which allowance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Charge {
    pub(crate) allowance: Allowance,
    pub(crate) bytes: u64,
}

/// Decides whether a range of `piece` is sent. A vault without a channel can read until it is in arrears.
pub(crate) fn admit_read(
    read: &Read,
    reader: Reader,
    piece: Piece,
    account: &Account,
) -> Result<Charge, ServiceError> {
    if !piece.contains(&read.range) {
        return Err(Code::Invalid.because("the range is outside the piece"));
    }
    // Audits go on while the vault is in arrears, since rent is paid only after them.
    if read.has_form_of_audit() && reader == Reader::Indexer {
        return Ok(Charge { allowance: Allowance::Audits, bytes: PROOF_BLOCK_BYTES.into() });
    }
    if account.is_in_arrears {
        return Err(Code::Unpaid.because("the vault owes the holder money"));
    }
    Ok(Charge { allowance: reader.allowance(), bytes: piece.sent_bytes(&read.range) })
}

pub(crate) fn admit_receipt(
    receipt: &Receipt,
    vault: B256,
    own_key: PublicKey,
    unix_now: Timestamp,
) -> Result<(), ServiceError> {
    if receipt.vault != vault || receipt.holder != own_key || receipt.bytes >= MAX_RECEIPT_BYTES {
        return Err(Code::Invalid.because("the receipt is not for this holder and vault, or too large"));
    }
    require_recent(receipt.session.began_at(), unix_now)
}

/// Refuses the time of a grant or a receipt if it is too far from the holder's clock.
fn require_recent(time: Timestamp, unix_now: Timestamp) -> Result<(), ServiceError> {
    let skew = time.abs_diff(unix_now);
    if skew > MAX_CLOCK_SKEW {
        let message = format!("the clocks are {} minutes apart: set the time", skew.as_secs() / MINUTE);
        return Err(Code::Invalid.because(message));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
