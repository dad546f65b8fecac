//! The reputation of providers as nodes, from the reports of all functions on the chain (SS-10).

use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::{Address, B256, U256};
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent as _;
use iono_bindings::IComplaints::marksOfCall;
use iono_bindings::IFunctionBook::{CallEnded, functionOfCall, versionOfCall};
use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_rounds::{NodeSet, Status};
use serde::Serialize;
use ts_rs::TS;

use crate::function::Functions;

/// Blocks that are read at once, and in all; fewer once there are so many reports.
const READ: (u64, u64, usize) = (2_000, 20_000, 5_000);
/// A provider's shares count as if it also had so many owners without a fault.
const PRIOR_OWNERS: f64 = 2.0;

/// A provider in the latest calls with a result. An owner can make a node disagree, so each owner counts once.
#[derive(Debug, Clone, Default, PartialEq, Serialize, TS)]
pub struct NodeReputation {
    /// Functions that it has served.
    pub functions: u32,
    /// Their owners.
    pub owners: u32,
    /// The share of calls in which it had another output or was late, from 0 to 1.
    pub minority: f64,
    /// The share in which it answered.
    pub uptime: Option<f64>,
    /// Complaints that were upheld, at any time.
    pub marks: u32,
}

/// A node in one call.
struct Entry {
    provider: u32,
    owner: Address,
    function: B256,
    has_revealed: bool,
    is_paid: bool,
}

impl NodeReputation {
    /// By which its chance to become a node is multiplied. Owners can halve it at most.
    pub(crate) fn weight(&self) -> f64 {
        let faults = self.minority + 1.0 - self.uptime.unwrap_or(1.0);
        let owners = f64::from(self.owners);
        (1.0 - faults * owners / (owners + PRIOR_OWNERS) / 2.0) / (1.0 + f64::from(self.marks))
    }
}

impl Functions {
    /// One for each of these providers.
    pub(crate) async fn reputations(&self, providers: &[u32]) -> Result<BTreeMap<u32, NodeReputation>> {
        let (chain, mut known) = (self.client.chain(), tally(&self.entries().await?));
        let calls = providers.iter().map(|provider| marksOfCall { provider: U256::from(*provider) });
        let marks = match chain.book.complaints {
            Some(at) => chain.view_all(at, calls.collect()).await?,
            None => vec![U256::ZERO; providers.len()],
        };
        let with_marks = |(provider, marks): (&u32, U256)| {
            (
                *provider,
                NodeReputation { marks: marks.saturating_to(), ..known.remove(provider).unwrap_or_default() },
            )
        };
        Ok(providers.iter().zip(marks).map(with_marks).collect())
    }

    async fn entries(&self) -> Result<Vec<Entry>> {
        let (chain, at, reports) = (self.client.chain(), *self.book.address(), self.latest_reports().await?);
        let versions: BTreeSet<B256> = reports.iter().map(|ended| ended.version).collect();
        let records =
            chain.view_all(at, versions.iter().map(|id| versionOfCall { version: *id }).collect()).await?;
        let functions = chain
            .view_all(at, records.iter().map(|record| functionOfCall { id: record.id }).collect())
            .await?;
        let known: BTreeMap<_, _> = versions.into_iter().zip(records.into_iter().zip(functions)).collect();
        let of_report = |ended: &CallEnded| {
            let ((record, function), (id, revealed, paid)) =
                (&known[&ended.version], (ended.id, ended.report.revealed, ended.report.paid));
            record.nodes.iter().enumerate().map(move |(index, node)| Entry {
                provider: node.provider,
                owner: function.owner,
                function: id,
                has_revealed: NodeSet(revealed).contains(index),
                is_paid: NodeSet(paid).contains(index),
            })
        };
        Ok(reports.iter().flat_map(of_report).collect())
    }

    async fn latest_reports(&self) -> Result<Vec<CallEnded>> {
        let (chain, mut reports) = (self.client.chain(), Vec::new());
        let filter = Filter::new().address(*self.book.address()).event_signature(CallEnded::SIGNATURE_HASH);
        let mut end = chain.block_number().await? + 1;
        let first = end.saturating_sub(READ.1).max(chain.book.start_block);
        while end > first && reports.len() < READ.2 {
            let start = end.saturating_sub(READ.0).max(first);
            let logs = chain
                .logs
                .read(&filter, start, end - 1)
                .await
                .or_fail(ErrorKind::Rpc, "cannot read the latest calls")?;
            let ended =
                logs.iter().filter_map(|log| CallEnded::decode_log(&log.inner).ok()).map(|log| log.data);
            reports.extend(ended.filter(|ended| {
                matches!(Status::from_number(ended.report.status), Some(Status::Ok | Status::Failed))
            }));
            end = start;
        }
        Ok(reports)
    }
}

fn tally(entries: &[Entry]) -> BTreeMap<u32, NodeReputation> {
    // Calls, those in the minority, and those with an answer.
    let mut counts = BTreeMap::<u32, (BTreeSet<B256>, BTreeMap<Address, [u32; 3]>)>::new();
    for entry in entries {
        let (functions, owners) = counts.entry(entry.provider).or_default();
        functions.insert(entry.function);
        let counts = owners.entry(entry.owner).or_default();
        for (count, holds) in
            counts.iter_mut().zip([true, entry.has_revealed && !entry.is_paid, entry.has_revealed])
        {
            *count += u32::from(holds);
        }
    }
    let reputations = counts.into_iter().map(|(provider, (functions, by_owner))| {
        let owners = by_owner.len() as u32;
        let mean = |index: usize| {
            by_owner.values().map(|counts| f64::from(counts[index]) / f64::from(counts[0])).sum::<f64>()
                / f64::from(owners)
        };
        (
            provider,
            NodeReputation {
                functions: functions.len() as u32,
                owners,
                minority: mean(1),
                uptime: Some(mean(2)),
                marks: 0,
            },
        )
    });
    reputations.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ss10_an_owner_counts_once_however_often_it_makes_a_node_disagree() {
        let entry = |owner: u8, has_revealed, is_paid| Entry {
            provider: 7,
            owner: Address::repeat_byte(owner),
            function: B256::repeat_byte(owner),
            has_revealed,
            is_paid,
        };
        let mut entries: Vec<Entry> = (0..1_000).map(|_| entry(1, true, false)).collect();
        entries.extend([
            entry(2, true, true),
            entry(3, true, true),
            entry(4, true, true),
            entry(4, false, false),
        ]);
        let found = &tally(&entries)[&7];
        assert_eq!(
            *found,
            NodeReputation { functions: 4, owners: 4, minority: 0.25, uptime: Some(0.875), marks: 0 }
        );
        assert_eq!((found.weight(), NodeReputation::default().weight()), (0.875, 1.0));
        assert_eq!(NodeReputation { marks: 3, ..NodeReputation::default() }.weight(), 0.25);
    }
}
