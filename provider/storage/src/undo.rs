//! Keeps the undo time that a vault's owner has signed, so that clients and a new indexer can learn it.
//!
//! The indexer enforces that time. So a vault that has one may not go around its indexer.

use alloy::primitives::B256;
use iono_storage_api::server::Caller;
use iono_storage_api::{Code, Refusal, database};
use iono_vault::{SignedUndoTime, decode, encode};
use sqlx::SqliteExecutor;

use crate::parts::Parts;
use crate::vault::Vault;

pub(crate) async fn read(
    database: impl SqliteExecutor<'_>,
    vault: B256,
) -> Result<Option<SignedUndoTime>, Refusal> {
    let query = sqlx::query_scalar("SELECT undo_time FROM vaults WHERE vault = ?").bind(&vault[..]);
    let record: Option<Vec<u8>> = query.fetch_one(database).await?;
    Ok(record.map(|record| decode(&record)).transpose()?)
}

/// Keeps the record if it is later than the holder's own.
pub(crate) async fn take(parts: &Parts, vault: &Vault, offered: SignedUndoTime) -> Result<(), Refusal> {
    offered.verify(&vault.signed, parts.market.book)?;
    let mut writing = database::write(&parts.database).await?;
    let kept = read(&mut *writing, vault.id).await?;
    if kept.is_none_or(|kept| kept.time.revision < offered.time.revision) {
        sqlx::query("UPDATE vaults SET undo_time = ? WHERE vault = ?")
            .bind(encode(&offered))
            .bind(&vault.id[..])
            .execute(&mut *writing)
            .await?;
    }
    Ok(writing.commit().await?)
}

/// Whether the caller may be a machine with the vault's credential, which the owner trusts less than itself. An owner
/// signs an undo time before it gives a credential out.
pub(crate) async fn is_restricted(parts: &Parts, vault: &Vault, caller: Caller) -> Result<bool, Refusal> {
    Ok(!caller.is(&vault.indexer_key()) && read(&parts.database, vault.id).await?.is_some())
}

/// Guards the requests that can lead to the deletion of pieces or commits.
pub(crate) async fn require_unrestricted(
    parts: &Parts,
    vault: &Vault,
    caller: Caller,
) -> Result<(), Refusal> {
    if is_restricted(parts, vault, caller).await? {
        return Err(
            Code::Forbidden.because("the vault has an undo time, so only its indexer may ask for that")
        );
    }
    Ok(())
}
