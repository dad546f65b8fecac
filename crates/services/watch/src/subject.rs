//! The subject of a finding: the thing that has to be read to tell whether the finding still holds. While its subject
//! cannot be read, a finding is neither resolved nor repeated.

use iono_client::B256;
use serde::{Deserialize, Serialize};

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
    /// What its controller has read of the data that a service has lost.
    Data(String),
    /// Whether the jobs can be listed.
    Jobs,
    /// A job by its id.
    Job(String),
    /// Whether the functions can be listed.
    Functions,
    /// The leases and nodes of a function, by its name.
    Function(String),
    /// Whether the budgets of the functions can be listed.
    Budgets,
    /// The budgets of a function, by its name.
    FunctionBudgets(String),
    /// Whether the vaults can be listed.
    Vaults,
    /// Whether the vault of a fund can be checked.
    Vault(B256),
    /// The result of the check of a fund's vault.
    VaultHealth(B256),
}
