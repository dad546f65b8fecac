//! Raises an automatic daily limit when the vault's rent has outgrown it.
//!
//! The daily limit is the most that the indexer may reserve of the vault's fund in a day, to pay holders. It is
//! automatic unless the owner has named an amount. Only a machine with the wallet's key can raise it.

use iono_client::{Amount, Result};
use iono_storage_api::database::integer;
use iono_storage_api::{FundSettings, ServiceError};
use iono_storage_rules::money::limit::{Stored, raised};
use iono_time::{DAY, unix_now};
use iono_usage::ToAbi as _;
use iono_vault::RETENTION;
use sqlx::SqlitePool;

use crate::vault::Vault;

/// Raises the limit if it is too low. Returns the new limit if this call has raised it, or if an upload has done so
/// since the last call.
pub(crate) async fn fit_daily_limit(vault: &Vault) -> Result<Option<Amount>> {
    fit_daily_limit_to(vault, 0).await
}

/// [`fit_daily_limit`] for a vault that has at least `expected_bytes`, now or later.
pub(crate) async fn fit_daily_limit_to(vault: &Vault, expected_bytes: u64) -> Result<Option<Amount>> {
    raise_if_low(vault, expected_bytes).await?;
    Ok(vault.raised_limit.lock().take())
}

async fn raise_if_low(vault: &Vault, expected_bytes: u64) -> Result<()> {
    // A machine with only a credential cannot change the fund. If the limit becomes too low, the vault's alarm tells
    // the owner.
    if !vault.has_wallet {
        return Ok(());
    }
    let present_bytes = billed_bytes(&vault.index().pool, unix_now()).await?;
    let terms = vault.terms.get();
    let descriptor = &terms.signed.descriptor;
    let stored = Stored {
        bytes: present_bytes.max(expected_bytes),
        replicas: descriptor.replicas,
        is_coded: descriptor.is_coded,
        ceiling: descriptor.ceiling.storage,
    };
    // `raised` gives the higher limit that the rent needs, or `None` if the limit stays.
    if raised(stored, &terms.fund).is_none() {
        return Ok(());
    }
    // The fund is read again, since the transaction also sets its manager, the indexer. With an old view, it could undo
    // a standby's takeover or the closing of the fund.
    let market = &vault.journal.holders.market;
    let view = market.fund(vault.id).await?;
    let Some(limit) = raised(stored, &view) else { return Ok(()) };
    let settings = FundSettings { daily_limit: limit, ..view.fund.settings.clone() };
    market.usage().await?.configure(vault.id, settings.to_abi()).await?;
    *vault.raised_limit.lock() = Some(view.token.amount(limit));
    Ok(())
}

/// The size of the slices in use, and of those that were freed within the last week, which holders still bill. The
/// index does not know when a slice was freed, so this machine notes once a day how much has been freed so far.
pub(crate) async fn billed_bytes(cache: &SqlitePool, unix_now: u64) -> Result<u64, ServiceError> {
    // Both totals count from the vault's beginning: all slices that were added, and those of them that were freed.
    let select_totals = "SELECT slice_bytes, freed_bytes FROM totals";
    let (all_bytes, freed_bytes): (u64, i64) = sqlx::query_as(select_totals).fetch_one(cache).await?;

    // Only the first call of a day is noted.
    let today = unix_now / DAY;
    let note_freed = sqlx::query("INSERT OR IGNORE INTO freed_by_day VALUES (?, ?)");
    note_freed.bind(integer(today)).bind(freed_bytes).execute(cache).await?;

    // What was freed until a week ago is no longer billed. If no note is that old, the smallest one stands in.
    let select_expired = "SELECT COALESCE(MAX(IIF(day <= ?, bytes, NULL)), MIN(bytes)) FROM freed_by_day";
    let expired_day = unix_now.saturating_sub(RETENTION.as_secs()) / DAY;
    let expired_bytes: u64 =
        sqlx::query_scalar(select_expired).bind(integer(expired_day)).fetch_one(cache).await?;
    Ok(all_bytes.saturating_sub(expired_bytes))
}

/// Fits the limit during a long upload, each time that the uploaded bytes have doubled.
#[derive(Default)]
pub(crate) struct Growth {
    /// The bytes that the upload has written so far.
    written_bytes: u64,
    /// What `written_bytes` was when the limit was last checked.
    fitted_at_bytes: u64,
}

impl Growth {
    pub(crate) fn add(&mut self, bytes: u64) {
        self.written_bytes += bytes;
    }

    pub(crate) async fn fit_if_due(&mut self, vault: &Vault) {
        if self.written_bytes > 2 * self.fitted_at_bytes {
            self.fitted_at_bytes = self.written_bytes;
            // The objects are stored, so a failure is not theirs. A limit that stays too low raises an alarm.
            let _ = raise_if_low(vault, 0).await;
        }
    }
}

#[cfg(test)]
mod tests;
