//! Reads a vault anew from its holders.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_storage_api::{Market, Refusal};
use iono_vault::{Head, VaultKeys};

use crate::access::Access;
use crate::enlist::enlist;
use crate::history::{History, Seen};
use crate::index::Index;
use crate::sharing;
use crate::vault::Vault;

pub(crate) async fn recover(access: &Access, is_forced: bool, note: &(dyn Fn(&str) + Sync)) -> Result<Vault> {
    let id = access.existing_fund().await?;
    let cache = access.cache_folder(id)?;
    iono_client::files::private_dir(&cache)?;
    let history = History::beside(&cache);
    let seen = if is_forced {
        // Only the present holders count: no commit is required, and all former holders count as asked.
        let fund = Market::of(&access.client)?.fund(id).await?;
        Seen { head: Head::default(), former: &fund.all_providers() - &fund.providers() }
    } else {
        let keys = access.keys(id)?;
        let remembered = history.read().head;
        // A damaged cache is the usual reason to recover, so a failure to read it is no error.
        let head = last_seen_commit(&cache, keys, remembered).await.unwrap_or(remembered);
        Seen { head, former: BTreeSet::new() }
    };
    history.write(&seen)?;
    std::fs::remove_dir_all(&cache)
        .or_fail(ErrorKind::Setup, format_args!("cannot delete {}", cache.display()))?;

    let vault = Vault::open(access).await?;
    let terms = vault.terms.get();
    let manager = terms.fund.fund.settings.manager;
    if let Err(failure) = enlist(&vault.journal.holders.dialer, &terms.signed, manager, note).await {
        note(&format!(
            "{failure}; the vault can be read, and `iono storage init --indexer KEY@HOST:PORT` names another"
        ));
    } else if let Err(failure) = sharing::recover(&vault, note).await {
        note(&format!("links and sites are not recovered: {failure}; repeat the command"));
    }
    Ok(vault)
}

/// The cache's head, if the cache continues the remembered commit. A recovery that was refused has left the holders'
/// journal in the cache, so the cache's length alone proves nothing.
async fn last_seen_commit(cache: &Path, keys: VaultKeys, remembered: Head) -> Result<Head, Refusal> {
    let index = Index::open(cache, Arc::new(keys)).await?;
    if index.has(remembered).await? { index.head().await } else { Ok(remembered) }
}
