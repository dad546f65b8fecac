//! Whether this indexer manages a vault's fund. The chain decides that, and a standby can take a fund over.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use alloy::primitives::Address;
use iono_bindings::IUsageBook;
use iono_storage_api::{FundView, ServiceError};
use iono_storage_rules::standby::{Role, is_newly_named};

use crate::channels::Channels;
use crate::journal::Journal;
use crate::pay::terms;
use crate::vault::Vault;

pub(crate) struct Mandate {
    vault: Arc<Vault>,
    is_dismissed: AtomicBool,
}

impl Mandate {
    pub(crate) fn new(vault: Arc<Vault>) -> Self {
        Self { vault, is_dismissed: AtomicBool::new(false) }
    }

    /// Whether the fund had another manager, or none, when it was last read.
    pub(crate) fn is_dismissed(&self) -> bool {
        self.is_dismissed.load(SeqCst)
    }

    /// Learns the indexer's role from the fund. As its standby, it first takes the fund over if it may.
    pub(crate) async fn renew(&self, view: &mut FundView, journal: &Journal) -> Result<Role, ServiceError> {
        let vault = &self.vault;
        let account = vault.parts.sender.address();
        let role_so_far = Role::of(account, view);
        if role_so_far != Role::Manager {
            // Another indexer may take commits from now on, and silent holders could be the only ones that have them.
            // So if this one becomes the manager, it must not read the journal without those holders.
            vault.index.commits.allow_skipping_silent_holders(false).await?;
            // Another indexer pays the holders now. This is saved at once, so that a restart cannot skip it.
            terms::forget(vault).await?;
        }
        if role_so_far.takes_over(view.fund.take_over_at, view.now)
            && !is_newly_named(vault.descriptor().revision, view.now)
        {
            Channels::of(vault).submit(IUsageBook::takeOverCall { fund: vault.id }).await?;
            tracing::warn!(vault = %vault.id, from = %view.fund.settings.manager, "took a vault over");
            view.fund.settings.manager = account;
            view.fund.settings.standby = Address::ZERO;
        }
        let role = Role::of(account, view);
        let was_dismissed = self.is_dismissed.swap(role != Role::Manager, SeqCst);
        if was_dismissed && role == Role::Manager {
            // Another indexer has taken commits meanwhile.
            journal.mark_outdated().await;
        }
        Ok(role)
    }
}
