//! A finding: one thing that needs the tenant's attention, and what to do about it.

use iono_client::{B256, ErrorKind};
use serde::{Deserialize, Serialize};

/// How urgent a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Nothing has to be done.
    Info,
    /// Something is lost later unless the tenant acts.
    Warning,
    /// Something is lost now, or very soon.
    Critical,
}

/// What sort of thing a finding is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// An escrow account or a spending key has little money.
    Funds,
    /// An account has little ether for gas.
    Ether,
    /// A spending key has nearly used its daily limit.
    Limit,
    /// A spending key expires soon, has expired, or was taken from its signer.
    Expiry,
    /// A lease that is marked as renewing will not be renewed.
    Renewal,
    /// A lease's paid time ends soon.
    Ending,
    /// A lease has ended, and its tenant has not closed it.
    Ended,
    /// A lease is paused.
    Paused,
    /// A container has crashed.
    Crash,
    /// A lease's workload does not run.
    Down,
    /// A provider has restored a lease's volumes from a backup.
    Restored,
    /// A provider does not answer.
    Provider,
    /// A provider has given notice, or the market has a successor.
    Notice,
    /// A service is in a bad state, or has no controller.
    Service,
    /// Holders are going to delete a vault.
    VaultUnpaid,
    /// A vault lacks copies or its indexer, or cannot be checked.
    Vault,
    /// The chain cannot be read.
    Chain,
    /// The message of `iono watch --test`.
    Test,
}

impl Kind {
    /// The exit status that stands for findings of this kind.
    pub(crate) fn failure(self) -> ErrorKind {
        match self {
            Self::Chain => ErrorKind::Rpc,
            Self::Funds
            | Self::Ether
            | Self::Limit
            | Self::Expiry
            | Self::Renewal
            | Self::Ending
            | Self::VaultUnpaid => ErrorKind::Funds,
            Self::Ended | Self::Crash | Self::Down | Self::Service => ErrorKind::Workload,
            Self::Paused | Self::Restored | Self::Provider | Self::Notice | Self::Vault => {
                ErrorKind::Provider
            }
            Self::Test => ErrorKind::Failed,
        }
    }
}

/// What has to be read to tell whether a finding still holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Subject {
    /// Whether the chain answers.
    Chain,
    /// Balances and spending keys.
    Funds,
    /// A lease as the chain has it.
    Lease(u64),
    /// What its provider says about a lease.
    Workload(u64),
    /// A provider with leases of the account.
    Provider(u32),
    /// Whether the services can be listed.
    Services,
    /// A service by its name.
    Service(String),
    /// What its controller says about a service.
    Controller(String),
    /// Whether the vaults can be listed.
    Vaults,
    /// Whether the vault of a fund can be checked.
    Vault(B256),
    /// The result of that check.
    VaultHealth(B256),
}

/// One thing that needs the tenant's attention.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Finding {
    /// The same for as long as the matter lasts, such as `lease:12:ending`.
    pub(crate) name: String,
    pub(crate) kind: Kind,
    pub(crate) subject: Subject,
    pub(crate) severity: Severity,
    /// Rises when the matter gets worse, so that it is reported again.
    pub(crate) level: u64,
    /// Whether it often passes by itself, so that it counts only once it has lasted.
    pub(crate) may_pass: bool,
    /// What is the matter.
    pub(crate) text: String,
    /// What to do.
    pub(crate) remedy: String,
}

impl Finding {
    /// A warning that is reported at once.
    pub(crate) fn new(name: String, kind: Kind, subject: Subject, text: String, remedy: String) -> Self {
        Self { name, kind, subject, severity: Severity::Warning, level: 0, may_pass: false, text, remedy }
    }

    pub(crate) fn with_severity(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }

    pub(crate) fn critical_if(self, is_critical: bool) -> Self {
        if is_critical { self.with_severity(Severity::Critical) } else { self }
    }

    pub(crate) fn with_level(self, level: u64) -> Self {
        Self { level, ..self }
    }

    pub(crate) fn once_it_has_lasted(self) -> Self {
        Self { may_pass: true, ..self }
    }

    /// Whether its name is `pattern`, or begins with it up to a colon.
    pub(crate) fn is_named(&self, pattern: &str) -> bool {
        self.name.strip_prefix(pattern).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'))
    }
}
