//! What has happened in the month, as plain data for the verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;

/// What a tenant keeps for the whole month.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Product {
    Lease,
    Database,
    Vault,
    Function,
}

impl Product {
    pub(super) const ALL: [Self; 4] = [Self::Lease, Self::Database, Self::Vault, Self::Function];
}

/// A write that a product has acknowledged. Each writes a *note*, which is a number that is used once.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Write {
    pub(super) product: Product,
    pub(super) note: u64,
    /// In unix seconds of the chain.
    pub(super) at: u64,
}

/// The writes that a fault may have destroyed, according to the manual.
#[derive(Debug, Clone)]
pub(crate) struct StatedLoss {
    pub(super) product: Product,
    /// In unix seconds of the chain.
    pub(super) written: RangeInclusive<u64>,
}

/// A product that a fault has stopped.
#[derive(Debug, Clone)]
pub(crate) struct Outage {
    pub(super) product: Product,
    /// The day and the fault.
    pub(super) cause: String,
    /// The open findings of the tenant's `iono watch` at its last look in the outage.
    pub(super) findings: BTreeSet<String>,
}

/// One tenant's money after it has closed and withdrawn everything, in the test dollar's smallest unit.
#[derive(Debug, Clone, Default)]
pub(crate) struct Bill {
    pub(super) tenant: String,
    /// By how much its balance on the chain has fallen.
    pub(super) paid: u128,
    /// What `iono costs` shows, with the gas that a paymaster took.
    pub(super) shown: u128,
    /// That gas alone.
    pub(super) paymaster_units: u128,
    /// Whether `iono costs` says that it lacked old state, which makes the rent slightly inexact.
    pub(super) is_estimate: bool,
}

/// How often the parts of the market have done their work.
#[derive(Debug, Clone, Default)]
pub(crate) struct Activity {
    pub(super) blocks: u64,
    pub(super) orders: u64,
    pub(super) matched_by_quorum: u64,
    pub(super) renewals: u64,
    pub(super) challenges: u64,
    pub(super) eras_closed: u64,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Record {
    /// The days that were lived through.
    pub(super) days: u64,
    /// Each step that has failed, with its error.
    pub(super) failed_steps: Vec<String>,
    pub(super) writes: Vec<Write>,
    pub(super) stated_losses: Vec<StatedLoss>,
    /// The notes that could be read at the end.
    pub(super) notes_kept: BTreeMap<Product, BTreeSet<u64>>,
    pub(super) outages: Vec<Outage>,
    pub(super) bills: Vec<Bill>,
    /// Each penalty on the chain, in words.
    pub(super) penalties: Vec<String>,
    pub(super) activity: Activity,
}

impl Record {
    pub(super) fn lost_writes(&self) -> impl Iterator<Item = &Write> {
        let is_kept = |write: &Write| {
            self.notes_kept.get(&write.product).is_some_and(|notes| notes.contains(&write.note))
        };
        self.writes.iter().filter(move |write| !is_kept(write))
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} days, {} failed steps", self.days, self.failed_steps.len())?;
        let Activity { blocks, orders, matched_by_quorum, renewals, challenges, eras_closed } = self.activity;
        writeln!(f, "{blocks} blocks, {orders} orders, {matched_by_quorum} matched by the quorum")?;
        writeln!(f, "{renewals} renewals, {challenges} challenges, {eras_closed} eras closed")?;
        writeln!(
            f,
            "{} acknowledged writes, {} of them lost",
            self.writes.len(),
            self.lost_writes().count()
        )?;
        writeln!(f, "{} outages, {} penalties", self.outages.len(), self.penalties.len())?;
        for Outage { product, cause, findings } in &self.outages {
            writeln!(f, "{cause} has stopped {product:?}, and the watcher said {findings:?}")?;
        }
        for Bill { tenant, paid, shown, .. } in &self.bills {
            writeln!(f, "{tenant} has paid {paid} millionths of a dollar, and is shown {shown}")?;
        }
        Ok(())
    }
}
