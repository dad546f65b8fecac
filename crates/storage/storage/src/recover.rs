//! Reads a vault anew from its holders.

use std::sync::Arc;

use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_storage_api::Market;

use crate::history::{History, Seen};
use crate::index::Index;
use crate::setup::enlist;
use crate::vault::{Access, Vault};

impl Vault {
    /// Deletes the cache, reads the whole journal again, and has the indexer do the same if it has lost the vault. The
    /// journal has to have the last commit that this machine has seen, unless `is_forced`.
    pub async fn recover(access: &Access, is_forced: bool, note: &(dyn Fn(&str) + Sync)) -> Result<Self> {
        let id = access.existing_fund().await?;
        let cache = access.cache(id)?;
        iono_client::files::private_dir(&cache)?;
        let history = History::beside(&cache);
        let seen = if is_forced {
            let fund = Market::of(&access.client)?.fund(id).await?;
            Seen { former: &fund.all_providers() - &fund.providers(), ..Seen::default() }
        } else {
            let (keys, earlier) = (Arc::new(access.keys(id)?), history.read().head);
            // A recovery that was refused has left the holders' journal in the cache, so its length proves nothing.
            let later = async {
                let index = Index::open(&cache, keys).await?;
                if index.has(earlier).await? { index.head().await } else { Ok(earlier) }
            };
            // A damaged cache is the usual reason to recover.
            Seen { head: later.await.unwrap_or(earlier), ..Seen::default() }
        };
        history.write(&seen)?;
        std::fs::remove_dir_all(&cache)
            .or_fail(ErrorKind::Setup, format_args!("cannot delete {}", cache.display()))?;
        let vault = Self::open(access).await?;
        let terms = vault.terms();
        if let Err(failure) =
            enlist(&vault.holders.dialer, &terms.signed, terms.fund.fund.settings.manager, note).await
        {
            note(&format!(
                "{failure}; the vault can be read, and `iono storage init --indexer KEY@HOST:PORT` names another"
            ));
        } else if let Err(failure) = vault.recover_sharing(note).await {
            note(&format!("links and sites are not recovered: {failure}; repeat the command"));
        }
        Ok(vault)
    }
}
