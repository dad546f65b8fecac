//! The costs of a period by day and by what they were for, as they are collected.
//!
//! The `Ledger` here is a tally in memory, and has nothing to do with a payee's ledger in escrow. It has a page for
//! each *subject* that the account pays for, such as a lease or a fund.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::AddAssign;

use alloy::primitives::{Address, B256, U256};
use iono_reader::whole_price::Gas;
use schemars::JsonSchema;
use serde::Serialize;

use super::day::Day;

// Read this type as `CostKind`, its name in the JSON schema. It keeps the name `Service` because that is released. Only
// the variant `Service::Service` is about a service that a tenant runs.
//
// A row of the report has two fields of this type. The field `kind` can have any variant. The older field `service`
// shows `Service` as `Lease`, and `SpendingKey` as `Account`: see `Entry::coarse_service`.
/// The kind of thing that was paid for. A row's `service` is never `service` or `spending_key`; only its `kind` is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
#[schemars(rename = "CostKind")]
pub enum Service {
    /// A lease that belongs to no job, service or function.
    Lease,
    /// The leases of a job.
    Job,
    /// A vault.
    Storage,
    /// A VPN pass.
    Vpn,
    /// The calls of a function, and the leases of its nodes.
    Function,
    /// The gas of all other transactions, such as deposits, approvals and those that reverted.
    Account,
    /// The leases of a service, and the gas of its controller.
    Service,
    /// The gas for keeping a spending key, which belongs to none of its leases.
    SpendingKey,
}

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Lease => "lease",
            Self::Job => "job",
            Self::Storage => "storage",
            Self::Vpn => "vpn",
            Self::Function => "function",
            Self::Account => "account",
            Self::Service => "service",
            Self::SpendingKey => "spending_key",
        })
    }
}

/// A part of the costs that the RPC could not give exactly. It is displayed as a sentence with advice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", tag = "part")]
#[non_exhaustive]
#[schemars(rename = "CostGap")]
pub enum Gap {
    /// The rent of some leases follows from their paid seconds, and not from their payments.
    Rent,
    /// Payments for storage and the VPN are missing.
    Funds,
    /// The sum for storage and the VPN is exact, but a part of it has no day.
    FundDays,
    /// Payments for calls are missing.
    Calls,
    /// The gas of some transactions is missing.
    Gas {
        /// The largest possible number of transactions whose gas is missing.
        transactions: u64,
    },
    /// The gas of former signers of spending keys is missing.
    Signers,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const NO_LOGS: &str = "since the RPC lacks logs or gives too few at once: name another --rpc";
        match self {
            Self::Rent => write!(f, "the rent of some leases is computed from their paid time, {NO_LOGS}"),
            Self::Funds => write!(
                f,
                "payments for storage and the VPN may be missing, {NO_LOGS}, or see their sum with --all"
            ),
            Self::FundDays => write!(f, "some payments for storage and the VPN have no day, {NO_LOGS}"),
            Self::Calls => write!(f, "payments for calls of functions may be missing or wrong, {NO_LOGS}"),
            Self::Gas { transactions } => write!(
                f,
                "the gas of up to {transactions} transactions of your keys is missing, since this computer has no \
                 note of them: name an archive node with --rpc"
            ),
            Self::Signers => {
                write!(f, "the gas of former signers of spending keys may be missing, {NO_LOGS}")
            }
        }
    }
}

/// What was paid for, as the chain knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    Lease(u64),
    Fund(B256),
    Function(B256),
    /// A spending key, by its contract.
    Key(Address),
    Account,
}

/// How a subject is shown.
#[derive(Debug, Clone)]
pub(super) struct Label {
    pub(super) service: Service,
    pub(super) name: Option<String>,
    /// `None` for what costs only gas.
    pub(super) token: Option<u16>,
}

/// Amounts in the smallest unit of one token, and gas.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Sums {
    pub(super) usage: U256,
    pub(super) fees: U256,
    /// The part of usage and fees that leases still hold.
    pub(super) unsettled: U256,
    pub(super) gas: Gas,
    /// The part of the gas in ether that signers have paid.
    pub(super) signers_wei: U256,
}

impl AddAssign for Sums {
    fn add_assign(&mut self, other: Self) {
        self.usage += other.usage;
        self.fees += other.fees;
        self.unsettled += other.unsettled;
        self.gas += other.gas;
        self.signers_wei += other.signers_wei;
    }
}

/// A cost whose day follows from its block.
pub(super) struct Payment {
    pub(super) block: u64,
    pub(super) subject: Subject,
    pub(super) sums: Sums,
}

/// The costs of one subject on one day.
pub(super) struct Entry<'a> {
    /// `None` for some unknown day of the period.
    pub(super) day: Option<Day>,
    pub(super) subject: Subject,
    pub(super) label: &'a Label,
    pub(super) sums: Sums,
}

impl Entry<'_> {
    /// The kind of cost for a row's field `service`. Programs that read this field do not know the variants `Service`
    /// and `SpendingKey`, so those are mapped to variants that they know.
    pub(super) fn coarse_service(&self) -> Service {
        match (self.subject, self.label.service) {
            (Subject::Key(_), _) => Service::Account,
            (_, Service::Service) => Service::Lease,
            (_, other) => other,
        }
    }
}

#[derive(Debug, Clone)]
struct Page {
    label: Label,
    days: BTreeMap<Option<Day>, Sums>,
}

#[derive(Debug, Clone)]
pub(super) struct Ledger {
    pub(super) since: Option<Day>,
    pub(super) until: Day,
    pub(super) gaps: BTreeSet<Gap>,
    pages: BTreeMap<Subject, Page>,
}

impl Ledger {
    pub(super) fn new(since: Option<Day>, until: Day) -> Self {
        Self { since, until, gaps: BTreeSet::new(), pages: BTreeMap::new() }
    }

    /// Makes a subject one of the account's. Only those have costs.
    pub(super) fn open(&mut self, subject: Subject, label: Label) {
        self.pages.insert(subject, Page { label, days: BTreeMap::new() });
    }

    pub(super) fn is_open(&self, subject: Subject) -> bool {
        self.pages.contains_key(&subject)
    }

    pub(super) fn rename(&mut self, subject: Subject, service: Service, name: &str) {
        if let Some(page) = self.pages.get_mut(&subject) {
            page.label.service = service;
            page.label.name = Some(name.to_owned());
        }
    }

    /// Adds a cost, unless its day is outside the period.
    pub(super) fn add(&mut self, subject: Subject, day: Day, sums: Sums) {
        let is_in_period = self.since.is_none_or(|since| since <= day) && day <= self.until;
        if is_in_period
            && sums != Sums::default()
            && let Some(page) = self.pages.get_mut(&subject)
        {
            *page.days.entry(Some(day)).or_default() += sums;
        }
    }

    /// Adds a cost of the period whose day is not known.
    pub(super) fn add_undated(&mut self, subject: Subject, sums: Sums) {
        if let Some(page) = self.pages.get_mut(&subject) {
            *page.days.entry(None).or_default() += sums;
        }
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = Entry<'_>> {
        self.pages.iter().flat_map(|(&subject, page)| {
            page.days.iter().map(move |(&day, &sums)| Entry { day, subject, label: &page.label, sums })
        })
    }
}
