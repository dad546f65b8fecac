//! A vault with the jobs that both its rounds and its owner's requests use, and the answers to those requests.

use std::sync::Arc;

use iono_primitives::ProviderId;
use iono_storage_api::{Acknowledgements, Code, HolderInfo, ServiceError, VaultState};
use iono_storage_rules::holders::Member;
use iono_vault::{Commit, Signed, SignedDescriptor};

use crate::journal::Journal;
use crate::mandate::Mandate;
use crate::parts::Parts;
use crate::pay::Payments;
use crate::progress::Progress;
use crate::vault::Vault;

pub(crate) struct ManagedVault {
    pub(crate) vault: Arc<Vault>,
    pub(crate) mandate: Mandate,
    pub(crate) journal: Journal,
    pub(crate) payments: Payments,
    pub(crate) progress: Progress,
}

impl ManagedVault {
    pub(crate) async fn load(parts: Arc<Parts>, signed: SignedDescriptor) -> Result<Self, ServiceError> {
        let vault = Arc::new(Vault::load(parts, signed).await?);
        Ok(Self {
            mandate: Mandate::new(Arc::clone(&vault)),
            journal: Journal::new(Arc::clone(&vault)),
            payments: Payments::load(Arc::clone(&vault)).await?,
            progress: Progress::new(),
            vault,
        })
    }

    /// Takes the descriptor of a repeated registration, and has an audit round begin.
    pub(crate) async fn register_again(&self, signed: SignedDescriptor) {
        self.vault.replace_descriptor(signed);
        self.progress.begin_registration();
        // Another indexer may have managed the vault meanwhile.
        self.journal.mark_outdated().await;
        self.progress.finish_registration();
    }

    /// Appends a commit of the owner.
    pub(crate) async fn append(&self, signed: Signed<Commit>) -> Result<Acknowledgements, ServiceError> {
        let (commit, head) = signed.check(&self.vault.descriptor().key)?;
        if self.mandate.is_dismissed() {
            return Err(Code::Forbidden.because("it does not manage the vault's fund"));
        }
        // Only new data needs the collateral. A removal or a snapshot adds none, and a repeated commit has been accepted.
        let commits = &self.vault.index.commits;
        let adds_data =
            commits.head().await?.number < head.number && !commits.new_slices(&commit).await?.is_empty();
        if adds_data {
            self.payments.collateral.require_funded().await?;
        }
        self.journal.append(signed, &commit, head).await
    }

    pub(crate) async fn state(&self) -> Result<VaultState, ServiceError> {
        // This is read first, so that a settled state has the holders that the round has found.
        let is_settled = self.progress.is_settled();
        let members = self.vault.members.all();
        Ok(VaultState {
            holders: members.iter().map(|(provider, member)| holder_info(*provider, member)).collect(),
            problem: self.progress.problem(),
            signed_fee: self.payments.fee.signed(),
            head: self.vault.index.commits.head().await?,
            fee: self.vault.parts.settings.fee,
            is_settled,
        })
    }
}

fn holder_info(provider: ProviderId, member: &Member) -> HolderInfo {
    HolderInfo {
        provider: provider.0,
        health: member.health(),
        prices: member.prices,
        bytes: member.bytes,
        free: member.free_bytes,
        signed: member.account.signed,
        traffic: member.account.traffic,
    }
}
