//! The error of a vault that its owner has locked, against which no retry helps.

use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Indexer, KnownUndoTime};
use iono_vault::UndoTime;

/// What to do about a request that has failed because the vault is locked.
pub(crate) const LOCKED_HINT: &str = "only the owner's key reads a locked vault, with `get --at` and a commit of `iono storage log`; \
    `iono storage rescue NEW_NAME --deposit AMOUNT` copies it into a new vault, for which a stolen credential is useless";

/// Fails while the owner has locked the vault.
pub(crate) fn require_unlocked(time: UndoTime) -> Result<()> {
    if time.is_locked {
        return Err(Error::new(ErrorKind::Provider, "the vault is locked").hint(LOCKED_HINT));
    }
    Ok(())
}

/// [`require_unlocked`] by the indexer's word. It passes if the indexer does not answer.
pub(crate) async fn require_unlocked_at(indexer: &Indexer) -> Result<()> {
    match indexer.undo_time().await {
        Ok(Some(KnownUndoTime { signed: Some(signed) })) => require_unlocked(signed.time),
        _ => Ok(()),
    }
}
