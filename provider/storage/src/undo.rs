//! A thief with a vault's keys could remove all its data. The *undo time*, which the owner signs, is the time for which
//! removed data can still be brought back.
//!
//! The holder keeps that record, so that clients and a new indexer can learn it. But it is the indexer that enforces
//! the time, by refusing commits that free data too early. So a vault that has one may not go around its indexer.

use iono_storage_api::server::Caller;
use iono_storage_api::{Code, ServiceError, database};
use iono_vault::{SignedUndoTime, encode};

use crate::parts::Parts;
use crate::pins;
use crate::vault::Vault;

/// Keeps the record if it is later than the holder's own.
pub(crate) async fn take(parts: &Parts, vault: &Vault, offered: SignedUndoTime) -> Result<(), ServiceError> {
    offered.verify(&vault.signed, parts.market.book)?;
    let mut writing = database::write(&parts.database).await?;
    let kept = Vault::load(&mut *writing, vault.id).await?.signed_undo_time;
    if kept.is_none_or(|kept| kept.time.revision < offered.time.revision) {
        sqlx::query("UPDATE vaults SET undo_time = ? WHERE vault = ?")
            .bind(encode(&offered))
            .bind(&vault.id[..])
            .execute(&mut *writing)
            .await?;
        if offered.time.is_locked {
            pins::pin_if_locked(&mut writing, vault.id).await?;
        } else {
            pins::unpin(&mut writing, vault.id).await?;
        }
    }
    Ok(writing.commit().await?)
}

/// Whether the caller may be a machine with the vault's credential, which the owner trusts less than itself. An owner
/// signs an undo time before it gives a credential out.
pub(crate) fn is_restricted(vault: &Vault, caller: Caller) -> bool {
    vault.signed_undo_time.is_some() && !caller.is(&vault.indexer_key())
}

/// Guards the requests that can lead to the deletion of pieces or commits.
pub(crate) fn require_unrestricted(vault: &Vault, caller: Caller) -> Result<(), ServiceError> {
    if is_restricted(vault, caller) {
        return Err(
            Code::Forbidden.because("the vault has an undo time, so only its indexer may ask for that")
        );
    }
    Ok(())
}
