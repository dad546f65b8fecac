//! How long a function runs and what that costs, by the leases of its nodes.
//!
//! Each node of a function runs in a lease, and a call needs a *quorum* of the nodes. So the function stops when fewer
//! leases than that have paid time left. The owner extends the leases, or their providers *renew* them from the escrow
//! account of a spending key. A *finding* tells the owner that the function has stopped or soon will, and what to do.

mod renewing;

use std::collections::BTreeMap;

use alloy::primitives::{B256, U256};
use futures::future::try_join_all;
use iono_bindings::LeaseWords;
use iono_client::leases::lease_words;
use iono_client::{Amount, Result};
use iono_health::{About, Finding, Kind, Severity};
use iono_primitives::LeaseState;
use iono_rounds::quorum;
use schemars::JsonSchema;
use serde::Serialize;

use self::renewing::Outlook;
pub use self::renewing::RenewingNodes;
use crate::function::Function;
use crate::summary::FunctionRow;

const HOUR_SECS: u64 = 3_600;
const MONTH_SECS: u64 = 730 * HOUR_SECS;
/// The owner is warned this long before the function stops, so that a weekend does not hide the warning.
const WARNING_SECS: u64 = 72 * HOUR_SECS;
/// With less time left than this, the warning is critical.
const CRITICAL_SECS: u64 = 6 * HOUR_SECS;

/// What the leases of a function's current version, or else of its latest, say about it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct FunctionLife {
    /// From when too few nodes have a lease, in unix seconds. `None` if that is so already.
    pub paid_until: Option<u64>,
    /// What the leases that have not ended cost in 730 hours, with the market's fee.
    pub rent_a_month: Amount,
    /// Set if providers renew some of the leases.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub renewal: Option<RenewingNodes>,
    /// What the owner has to do, if the function has stopped or is about to.
    pub warning: Option<String>,
    /// The finding that the warning tells.
    #[serde(skip)]
    pub(crate) finding: Option<Finding>,
}

impl Function {
    /// Reads how long the function is paid for.
    pub async fn life(&self) -> Result<FunctionLife> {
        let record = self.record(self.shown_version()).await?;
        let leases: Vec<u64> = record.nodes.iter().map(|node| node.lease).collect();
        self.life_with(&leases).await
    }

    /// Reads how long a version with these leases is paid for. The version need not have started.
    pub async fn life_with(&self, leases: &[u64]) -> Result<FunctionLife> {
        let chain = self.client().chain();
        let (_, now) = chain.head().await?;
        let reads: Vec<_> = leases.iter().map(|lease| lease_words(chain, *lease)).collect();
        let mut paid: BTreeMap<u64, LeaseWords> =
            leases.iter().copied().zip(try_join_all(reads).await?).collect();
        paid.retain(|_, lease| is_paid(lease, now));

        let paid_until = end_of_quorum(paid.values().map(|lease| lease.end).collect(), leases.len());
        let rent: U256 = paid.values().map(rent_a_month).sum();
        // Renewals can keep the function running after `paid_until`, so they decide what the owner is warned of.
        let outlook = self.outlook(&paid, leases.len()).await?;
        let finding = match &outlook {
            Outlook::NoRenewal => end_of_life(&self.name(), paid_until, now),
            Outlook::Paused => Some(renewing::pause(&self.name())),
            Outlook::Renewing(nodes) => renewing::end_of_funds(&self.name(), nodes, now),
        };
        // A closed function is meant to stop.
        let finding = finding.filter(|_| !self.is_closed());
        Ok(FunctionLife {
            paid_until,
            rent_a_month: self.token.amount(rent),
            renewal: match outlook {
                Outlook::Renewing(nodes) => Some(nodes),
                Outlook::NoRenewal | Outlook::Paused => None,
            },
            warning: finding.as_ref().map(ToString::to_string),
            finding,
        })
    }

    /// What the owner pays all nodes of a version for the gas of joining it.
    pub async fn join_fees(&self, version: B256) -> Result<Amount> {
        let record = self.record(version).await?;
        Ok(self.token.amount(U256::from(record.terms.joinFee) * U256::from(record.nodes.len())))
    }

    /// As [`Function::row`], with the state `stopped` if too few nodes have a lease.
    #[must_use]
    pub fn row_with(&self, life: &FunctionLife) -> FunctionRow {
        let mut row = self.row();
        if life.paid_until.is_none() && !self.is_closed() {
            row.state = "stopped";
        }
        row
    }
}

/// Whether a lease still has paid time. A lease stays active on the chain after its end, until somebody closes it.
pub(crate) fn is_paid(lease: &LeaseWords, now: u64) -> bool {
    matches!(lease.lease_state(), Some(LeaseState::Active | LeaseState::Paused)) && now < lease.end
}

fn rent_a_month(lease: &LeaseWords) -> U256 {
    lease.rate().extension_cost(0, MONTH_SECS, lease.decimals, lease.payer_fee)
}

/// The time until which a quorum of so many nodes has leases with these ends. With a quorum of 3, that is the third
/// latest end. `None` if there are fewer leases.
fn end_of_quorum(mut ends: Vec<u64>, nodes: usize) -> Option<u64> {
    ends.sort_unstable();
    ends.into_iter().nth_back(quorum(nodes) - 1)
}

/// A function as findings name it.
pub(crate) fn about(name: &str) -> About {
    About::new(format!("function:{name}"), format!("function {name}"))
}

/// The finding for a function that does not renew: it has stopped, or is about to.
fn end_of_life(name: &str, paid_until: Option<u64>, now: u64) -> Option<Finding> {
    let Some(end) = paid_until else {
        let text = "it has stopped, since too few nodes have a lease";
        let remedy =
            format!("Its owner starts it with `iono fn deploy`, or a database with `iono fn repair {name}`");
        let finding = about(name).finding(Kind::Function, "stopped", text, remedy);
        // During a first deployment the leases have not begun yet, so this raises an alarm only once it has lasted.
        return Some(finding.with_severity(Severity::Critical).once_it_has_lasted());
    };
    let no_cause = "";
    let remedy = format!("Its owner extends the leases with `iono fn repair {name} --for 30d`");
    ending(name, end, now, no_cause, &remedy)
}

/// The finding that the function is about to stop. `cause` is a clause that follows the time, or empty.
fn ending(name: &str, end: u64, now: u64, cause: &str, remedy: &str) -> Option<Finding> {
    let seconds_left = end.saturating_sub(now);
    if seconds_left > WARNING_SECS {
        return None;
    }
    let text = format!("it stops within {} h{cause}", seconds_left.div_ceil(HOUR_SECS));
    let finding = about(name).finding(Kind::Ending, "ending", text, remedy);
    Some(finding.with_deadline(end, now).critical_if(seconds_left < CRITICAL_SECS))
}

#[cfg(test)]
mod tests;
