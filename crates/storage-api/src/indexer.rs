//! Requests to an indexer, for one vault.

use std::time::Duration;

use alloy::primitives::{Address, B256};
use iono_vault::{Commit, Endpoint, Signed, SignedDescriptor};

use crate::peer::{Dialer, Peer, printable};
use crate::refusal::Refusal;
use crate::types::{Acknowledgements, IndexerInfo, SliceCount, VaultState};

/// It may wait for holders meanwhile.
const COMMIT_PATIENCE: Duration = Duration::from_secs(60);

/// An indexer; cheap to clone.
#[derive(Clone)]
pub struct Indexer {
    vault: B256,
    peer: Peer,
}

impl Indexer {
    /// Connects at the first request.
    pub fn new(dialer: &Dialer, endpoint: &Endpoint, vault: B256) -> Result<Self, Refusal> {
        Ok(Self { peer: dialer.peer(endpoint)?, vault })
    }

    /// Who it is, and whether it works for this owner.
    pub async fn info(&self, owner: Address) -> Result<IndexerInfo, Refusal> {
        self.peer.get(&format!("indexer?owner={owner}")).await
    }

    /// Has it manage the vault; it then finds or chooses the holders. It can be repeated.
    pub async fn register(&self, descriptor: &SignedDescriptor) -> Result<(), Refusal> {
        self.peer.post(&format!("vaults/{}", self.vault), descriptor, COMMIT_PATIENCE).await
    }

    /// Holders and health.
    pub async fn state(&self) -> Result<VaultState, Refusal> {
        let state: VaultState = self.peer.get(&format!("vaults/{}", self.vault)).await?;
        Ok(VaultState { problem: state.problem.as_deref().map(printable), ..state })
    }

    /// Counts all slices, which takes longer.
    pub async fn slices(&self) -> Result<SliceCount, Refusal> {
        self.peer.get(&format!("vaults/{}/slices", self.vault)).await
    }

    /// Appends a commit if it continues the journal, and has holders sync it. It can be repeated.
    pub async fn append(&self, commit: &Signed<Commit>) -> Result<Acknowledgements, Refusal> {
        self.peer.post(&format!("vaults/{}/commits", self.vault), commit, COMMIT_PATIENCE).await
    }
}
