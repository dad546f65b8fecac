//! What one look at the chain, the providers, the services and the vaults has shown.

use std::time::Duration;

use iono_bindings::StageAnnouncement;
use iono_client::lease::{Notice, ServiceSummary};
use iono_client::succession::Succession;
use iono_client::token::Token;
use iono_client::{Address, B256, U256};
use iono_primitives::CloseReason;

use crate::finding::Subject;

/// The result of one look.
#[derive(Debug, Clone)]
pub(crate) struct Observation {
    /// The error says why the chain cannot be read.
    pub(crate) market: Result<Market, String>,
    pub(crate) services: Reading<Vec<Service>>,
    pub(crate) vaults: Reading<Vec<Vault>>,
}

/// A part that is not read in every look.
#[derive(Debug, Clone)]
pub(crate) enum Reading<T> {
    Read(T),
    /// With the reason.
    Failed(String),
    Skipped,
}

/// The account's leases and money.
#[derive(Debug, Clone, Default)]
pub(crate) struct Market {
    /// The time of the newest block, in unix seconds.
    pub(crate) now: u64,
    /// How far the chain of an advanced devnet is ahead of the engines, which date the crashes.
    pub(crate) clock_offset: Duration,
    pub(crate) leases: Vec<LiveLease>,
    /// Leases that have ended other than by the tenant. Those that earlier looks have seen may be left out.
    pub(crate) ends: Vec<EndedLease>,
    pub(crate) escrow_accounts: Vec<EscrowAccount>,
    /// Those that are not revoked. The key of `--renew` is left out, since its money is meant to run out with its plans.
    pub(crate) keys: Vec<Key>,
    /// The wallet of the spending key that the account is set up with, if it is no longer that key's signer.
    pub(crate) revoked_wallet: Option<u64>,
    pub(crate) gas_payers: Vec<GasPayer>,
    /// The ether that an account needs for the transactions of one lease.
    pub(crate) wei_per_lease: U256,
    pub(crate) succession: Option<Succession>,
    /// The contracts that governance wants to add, by the number of their announcement.
    pub(crate) announcements: Vec<(u64, StageAnnouncement)>,
}

/// A lease that is active or paused.
#[derive(Debug, Clone)]
pub(crate) struct LiveLease {
    pub(crate) id: u64,
    pub(crate) wallet: u64,
    pub(crate) token: u16,
    pub(crate) provider: u32,
    /// Whether a service's controller extends and replaces it.
    pub(crate) is_replica: bool,
    pub(crate) is_paused: bool,
    /// The end of its paid time, in unix seconds.
    pub(crate) ends_at: u64,
    /// Whether `iono ps` warns of that end.
    pub(crate) ends_soon: bool,
    /// With fees, in the token's smallest unit.
    pub(crate) daily_rent: U256,
    /// Why it will not be renewed although it is marked, and what to do.
    pub(crate) renewal_problem: Option<&'static str>,
    pub(crate) notice: Option<Notice>,
    /// The error says why its provider does not answer.
    pub(crate) workload: Result<Vec<ServiceSummary>, String>,
}

/// A lease that is closed, or past its end.
#[derive(Debug, Clone)]
pub(crate) struct EndedLease {
    pub(crate) id: u64,
    pub(crate) provider: u32,
    pub(crate) is_replica: bool,
    pub(crate) reason: CloseReason,
    /// The end of its billed time, in unix seconds. For a paused lease that is the start of the pause.
    pub(crate) stopped_at: u64,
}

/// One token in an escrow account that the account owns itself.
#[derive(Debug, Clone)]
pub(crate) struct EscrowAccount {
    pub(crate) wallet: u64,
    pub(crate) token: Token,
    pub(crate) free: U256,
    /// What the owner holds outside of escrow, from which an extension deposits what it lacks.
    pub(crate) outside: U256,
}

/// A spending key. Amounts are in the smallest unit of its token.
#[derive(Debug, Clone)]
pub(crate) struct Key {
    pub(crate) name: String,
    pub(crate) wallet: u64,
    pub(crate) token: Token,
    pub(crate) daily_limit: U256,
    pub(crate) used: U256,
    pub(crate) free: U256,
    /// What has to be free for the smallest order.
    pub(crate) minimum_balance: U256,
    pub(crate) expires_at: Option<u64>,
}

/// An account that has to send transactions.
#[derive(Debug, Clone)]
pub(crate) struct GasPayer {
    pub(crate) address: Address,
    /// The spending key whose signer it is; `None` for the watched account itself.
    pub(crate) key_name: Option<String>,
    pub(crate) wei: U256,
}

/// A service that has not been ended.
#[derive(Debug, Clone)]
pub(crate) struct Service {
    pub(crate) name: String,
    /// The name of its state, such as `no_capacity`.
    pub(crate) state: String,
    pub(crate) condition: Condition,
    /// What `iono service status` says about its state.
    pub(crate) message: String,
    pub(crate) warnings: Vec<String>,
    /// When the paid time of the first replica ends, in unix seconds.
    pub(crate) first_end: Option<u64>,
}

/// How a service is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Good,
    /// Its state needs attention, and replicas serve.
    Impaired,
    /// Its state needs attention, and no replica serves.
    Down,
    NoController,
}

/// A vault that holders still have, or should have.
#[derive(Debug, Clone)]
pub(crate) struct Vault {
    pub(crate) fund: B256,
    pub(crate) name: Option<String>,
    /// The error says why it cannot be checked.
    pub(crate) health: Result<VaultHealth, String>,
}

/// What `iono storage status --check` decides.
#[derive(Debug, Clone, Default)]
pub(crate) struct VaultHealth {
    pub(crate) deletion: Option<Deletion>,
    pub(crate) problem: Option<String>,
}

/// Why and when holders will delete a vault.
#[derive(Debug, Clone)]
pub(crate) struct Deletion {
    pub(crate) cause: String,
    /// In unix seconds.
    pub(crate) at: u64,
    pub(crate) remedy: String,
}

/// What the absence of a finding means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sight {
    /// Its subject was read, so the matter is over.
    Seen,
    /// Its subject could not be read, so nothing is known.
    Unseen,
    /// Its subject has ended.
    Gone,
}

impl Observation {
    /// Whether this look says anything about a subject.
    pub(crate) fn sight(&self, subject: &Subject) -> Sight {
        let leases = self.market.as_ref().ok().map(|market| market.leases.as_slice());
        let services = self.services.list();
        let vaults = self.vaults.list();
        match subject {
            Subject::Chain => Sight::Seen,
            Subject::Funds => seen_if(self.market.is_ok()),
            Subject::Lease(id) => sight_in(leases, |lease| lease.id == *id, |_| true),
            Subject::Workload(id) => {
                sight_in(leases, |lease| lease.id == *id, |lease| lease.workload.is_ok())
            }
            Subject::Provider(id) => sight_in(leases, |lease| lease.provider == *id, |_| true),
            Subject::Services => seen_if(services.is_some()),
            Subject::Service(name) => sight_in(services, |service| service.name == *name, |_| true),
            Subject::Controller(name) => sight_in(
                services,
                |service| service.name == *name,
                |service| service.condition != Condition::NoController,
            ),
            Subject::Vaults => seen_if(vaults.is_some()),
            Subject::Vault(fund) => sight_in(vaults, |vault| vault.fund == *fund, |_| true),
            Subject::VaultHealth(fund) => {
                sight_in(vaults, |vault| vault.fund == *fund, |vault| vault.health.is_ok())
            }
        }
    }
}

impl<T> Reading<Vec<T>> {
    fn list(&self) -> Option<&[T]> {
        match self {
            Self::Read(list) => Some(list),
            Self::Failed(_) | Self::Skipped => None,
        }
    }
}

impl<T> From<iono_client::Result<T>> for Reading<T> {
    fn from(result: iono_client::Result<T>) -> Self {
        match result {
            Ok(value) => Self::Read(value),
            Err(failure) => Self::Failed(failure.message),
        }
    }
}

fn seen_if(was_read: bool) -> Sight {
    if was_read { Sight::Seen } else { Sight::Unseen }
}

fn sight_in<T>(list: Option<&[T]>, is_subject: impl Fn(&T) -> bool, was_read: impl Fn(&T) -> bool) -> Sight {
    let Some(list) = list else { return Sight::Unseen };
    match list.iter().find(|entry| is_subject(entry)) {
        Some(entry) => seen_if(was_read(entry)),
        None => Sight::Gone,
    }
}
