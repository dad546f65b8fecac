//! Requests to an indexer, for one vault.

use std::time::Duration;

use alloy_primitives::{Address, B256};
use iono_metered::Refusal;
use iono_metered::peer::{Dialer, PEER_TIMEOUT, Peer, printable};
use iono_storage_messages::{
    Acknowledgements, IndexerInfo, KnownUndoTime, Notice, NoticeChange, PiecesByProvider, Pinning,
    SliceCount, Snapshots, VaultState,
};
use iono_vault::{Commit, Endpoint, Signed, SignedDescriptor, SignedUndoTime, Snapshot};
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::optional;

/// Longest time for a request that changes something. The indexer may wait for holders meanwhile.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

/// A connection to an indexer, for one vault. It is cheap to clone.
#[derive(Clone)]
pub struct Indexer {
    /// The address and key of the indexer.
    pub endpoint: Endpoint,
    vault: B256,
    peer: Peer,
}

impl Indexer {
    /// Prepares requests to an indexer. It connects at the first request.
    pub fn new(dialer: &Dialer, endpoint: &Endpoint, vault: B256) -> Result<Self, Refusal> {
        Ok(Self { peer: dialer.peer(endpoint)?, endpoint: endpoint.clone(), vault })
    }

    /// Asks who the indexer is, and whether it works for this owner.
    pub async fn info(&self, owner: Address) -> Result<IndexerInfo, Refusal> {
        self.peer.get(&format!("indexer?owner={owner}")).await
    }

    /// Has the indexer manage the vault; it then finds or chooses the holders. It can be repeated.
    pub async fn register(&self, descriptor: &SignedDescriptor) -> Result<(), Refusal> {
        self.post("", descriptor).await
    }

    /// Asks for the vault's holders and their health.
    pub async fn state(&self) -> Result<VaultState, Refusal> {
        let state: VaultState = self.get("").await?;
        Ok(VaultState { problem: state.problem.as_deref().map(printable), ..state })
    }

    /// Counts the vault's slices, which takes longer than [`Indexer::state`].
    pub async fn slices(&self) -> Result<SliceCount, Refusal> {
        self.get("/slices").await
    }

    /// Appends a commit if it continues the journal, and has holders sync it. It can be repeated.
    pub async fn append(&self, commit: &Signed<Commit>) -> Result<Acknowledgements, Refusal> {
        self.post("/commits", commit).await
    }

    /// Asks which pieces of the next commit the holders promise to keep. The commit is not appended.
    pub async fn promises(&self, commit: &Signed<Commit>) -> Result<PiecesByProvider, Refusal> {
        self.post("/promises", commit).await
    }

    /// The snapshots that the indexer knows, or `None` if it is an indexer of 0.3.0. They are not checked.
    pub async fn snapshots(&self) -> Result<Option<Snapshots>, Refusal> {
        self.get_if_served("/snapshots").await
    }

    /// Tells the indexer of a finished snapshot, which it passes on to the holders. It can be repeated.
    pub async fn add_snapshot(&self, snapshot: &Signed<Snapshot>) -> Result<(), Refusal> {
        self.post("/snapshots", snapshot).await
    }

    /// The undo time that the indexer knows, or `None` if it is an indexer of 0.3.0. The record is not checked.
    pub async fn undo_time(&self) -> Result<Option<KnownUndoTime>, Refusal> {
        let path = format!("vaults/{}/undo-time", self.vault);
        optional::send(self.peer.request(Method::GET, &path), PEER_TIMEOUT).await
    }

    /// Gives the indexer an undo time, which it keeps and passes on to the holders unless it has a later one.
    pub async fn give_undo_time(&self, signed: &SignedUndoTime) -> Result<(), Refusal> {
        self.post("/undo-time", signed).await
    }

    /// Whether the indexer pins freed slices, which means that it keeps them in use while the owner has locked the
    /// vault. It is `None` for an indexer of 0.4.0, which neither repairs nor pays for them.
    pub async fn pinning(&self) -> Result<Option<Pinning>, Refusal> {
        self.get_if_served("/pinning").await
    }

    /// A page of the indexer's notices, in the order of their slices. By a notice, the vault says that no object uses a
    /// slice any more. The slice's undo time, for which removed data is kept, runs from then on.
    pub async fn notices(&self, after: B256) -> Result<Vec<Notice>, Refusal> {
        self.get(&format!("/notices?after={after}")).await
    }

    /// Gives or withdraws notices. It can be repeated.
    pub async fn change_notices(&self, change: &NoticeChange) -> Result<(), Refusal> {
        self.post("/notices", change).await
    }

    /// Lets the indexer go on without the holders that are silent, even if only they have the last commits.
    pub async fn skip_silent(&self) -> Result<(), Refusal> {
        self.post("/skip-silent", &()).await
    }

    /// Reads a record; `path` follows that of the vault.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Refusal> {
        self.peer.get(&format!("vaults/{}{path}", self.vault)).await
    }

    /// Reads a record like [`Indexer::get`], and returns `None` if the indexer has no such route.
    pub async fn get_if_served<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, Refusal> {
        let path = format!("vaults/{}{path}", self.vault);
        optional::send(self.peer.request(Method::GET, &path), PEER_TIMEOUT).await
    }

    /// Sends a record; `path` follows that of the vault.
    pub async fn post<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize) -> Result<T, Refusal> {
        self.peer.post(&format!("vaults/{}{path}", self.vault), body, COMMIT_TIMEOUT).await
    }
}
