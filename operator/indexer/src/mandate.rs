//! Whether this indexer manages a vault's fund. The chain decides that, and a standby can take a fund over.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use alloy::primitives::{Address, U256};
use iono_bindings::IUsageBook;
use iono_storage_api::{FundView, Refusal};

use crate::channels::Channels;
use crate::journal::Journal;
use crate::pay::terms;
use crate::vault::Vault;

/// What the indexer is to a fund.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Manager,
    Standby,
    Outsider,
}

impl Role {
    fn of(account: Address, view: &FundView) -> Self {
        if view.fund.settings.manager == account {
            Self::Manager
        } else if view.fund.settings.standby == account {
            Self::Standby
        } else {
            Self::Outsider
        }
    }
}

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
    pub(crate) async fn renew(&self, view: &mut FundView, journal: &Journal) -> Result<Role, Refusal> {
        let vault = &self.vault;
        let account = vault.parts.sender.address();
        if Role::of(account, view) == Role::Standby && view.fund.takeOverAt <= U256::from(view.now) {
            Channels::of(vault).submit(IUsageBook::takeOverCall { fund: vault.id }).await?;
            tracing::warn!(vault = %vault.id, from = %view.fund.settings.manager, "took a vault over");
            view.fund.settings.manager = account;
            view.fund.settings.standby = Address::ZERO;
        }
        let role = Role::of(account, view);
        let was_dismissed = self.is_dismissed.swap(role != Role::Manager, SeqCst);
        if was_dismissed && role == Role::Manager {
            // Another indexer has taken commits and paid holders meanwhile.
            journal.mark_outdated().await;
            terms::forget(vault).await?;
        }
        Ok(role)
    }
}
