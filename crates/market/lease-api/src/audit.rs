//! The access log of leases (SP-54): caller, action, time and outcome. It contains no content and no secrets, not
//! even the arguments of a command.

use std::net::SocketAddr;

use alloy_primitives::Address;
use async_trait::async_trait;
use iono_identity::{Need, Pin};
use iono_primitives::{LeaseId, WalletId};
use serde::{Deserialize, Serialize};

use crate::{ApiError, LeaseAccesses};

/// An action on a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Sending the manifest.
    PutManifest,
    /// Reading the manifest.
    GetManifest,
    /// Reading the lease's status.
    Status,
    /// Reading logs.
    Logs,
    /// Reading events or the access log.
    Events,
    /// Running a command in a replica.
    Shell,
    /// Asking for the price of new terms.
    Quote,
    /// Restarting replicas.
    Restart,
    /// Copying files into a replica, or a request about blobs.
    CopyIn,
    /// Copying files out of a replica.
    CopyOut,
    /// Copying files out of the volumes that are kept after the lease's end.
    CopyKept,
    /// Deleting the volumes that are kept after the lease's end.
    DeleteKept,
    /// A forwarded connection.
    Forward,
    /// Reading the resource usage of replicas.
    Stats,
    /// Joining or leaving a private network.
    Network,
}

impl Action {
    /// The access that the action requires. Manifests and files contain secrets, so reading them requires write
    /// access.
    #[must_use]
    pub fn need(self) -> Need {
        match self {
            Self::Status | Self::Logs | Self::Events | Self::Stats => Need::Read,
            // The manifest tells another computer of the tenant what the kept volumes are.
            Self::GetManifest | Self::CopyKept | Self::DeleteKept => Need::KeptData,
            _ => Need::Write,
        }
    }

    /// The action's name in the access log.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::PutManifest => "put_manifest",
            Self::GetManifest => "get_manifest",
            Self::Status => "status",
            Self::Logs => "logs",
            Self::Events => "events",
            Self::Shell => "shell",
            Self::Quote => "quote",
            Self::Restart => "restart",
            Self::CopyIn => "copy_in",
            Self::CopyOut => "copy_out",
            Self::CopyKept => "copy_kept",
            Self::DeleteKept => "delete_kept",
            Self::Forward => "forward",
            Self::Stats => "stats",
            Self::Network => "network",
        }
    }
}

/// Outcome of an access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The caller had access.
    Allowed,
    /// Refused, with the error's code.
    Refused(String),
    /// An open shell or stream was closed because the caller lost access, with the error's code.
    CutOff(String),
}

/// One entry of the access log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessRecord {
    /// Unix time in seconds.
    pub at: u64,
    /// The network address of the caller.
    pub peer: SocketAddr,
    /// The lease that the request was about.
    pub lease: LeaseId,
    /// What the caller asked for.
    pub action: Action,
    /// Whether the access was allowed, refused or cut off.
    pub outcome: Outcome,
    /// The authenticated wallet; `None` when authentication failed.
    pub wallet: Option<WalletId>,
    /// The authenticated account, owner or delegate.
    pub account: Option<Address>,
    /// Pin of the client's TLS key, 0x-hex.
    pub key: Option<String>,
}

impl AccessRecord {
    pub(crate) fn key_text(pin: Option<Pin>) -> Option<String> {
        pin.map(|pin| pin.0.to_string())
    }
}

/// Stores the access log.
#[async_trait]
pub trait Audit: Send + Sync + 'static {
    /// Stores an entry. Called before the action is executed, so a slow implementation delays the request.
    async fn record(&self, record: AccessRecord);

    /// What is stored about a lease, for its tenant. It belongs to [`crate::Hosting::ACCESSES`].
    ///
    /// # Errors
    /// When the entries cannot be read.
    async fn accesses(&self, _: LeaseId) -> Result<LeaseAccesses, ApiError> {
        Err(ApiError::unsupported())
    }
}

/// Writes entries to the daemon's log, with the target `audit`.
#[derive(Debug, Clone, Copy, Default)]
pub struct LogAudit;

#[async_trait]
impl Audit for LogAudit {
    async fn record(&self, record: AccessRecord) {
        tracing::info!(
            target: "audit",
            at = record.at,
            peer = %record.peer,
            lease = record.lease.0,
            action = record.action.name(),
            outcome = ?record.outcome,
            wallet = record.wallet.map(|wallet| wallet.0),
            account = record.account.map(tracing::field::display),
            key = record.key,
            "access"
        );
    }
}
