//! Operators of Slark nodes: their licenses, their secrets, and how often they agreed with the majority (SP-42, SP-46).
//!
//! A *seat* here is one vote about one provider in one slot of challenges, and not a place in the set of operators. An
//! operator's *secrets* are a hash chain, whose links it reveals one by one. It commits to them beforehand by
//! registering the last hash, the *tip*, which the contract calls its *anchor*.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::{Address, B256, U256, keccak256};
use iono_bindings::ISlarkRegistry;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::CallContext as _;
use iono_reader::measurements::{Measurements, ResponseTime};
use iono_reader::slark;
use iono_staking::licenses::License;
use iono_transactor::Transactor;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

use crate::challenges::{SlotReport, recent_reports};
use crate::sets::{OperatorKind, OperatorSets};

/// All operators of Slark nodes.
#[derive(Debug, Clone, Serialize)]
pub struct Operators {
    /// The present era.
    pub era: u32,
    /// The latest slot that has a report.
    pub last_reported_slot: Option<u64>,
    /// The operators, by number.
    pub operators: Vec<OperatorSummary>,
}

/// An operator in the list of all.
#[derive(Debug, Clone, Serialize)]
pub struct OperatorSummary {
    /// The operator's number.
    pub operator: u32,
    /// How many licenses the operator uses.
    pub licenses: usize,
    /// The operator's weight in this era.
    pub weight: u128,
    /// The operator's weight in the next era.
    pub weight_next: u128,
    /// The operator's seats in the challenges of the recent eras.
    pub seats: u64,
    /// The operator's seats that voted with the majority.
    pub agreeing: u64,
    /// How fast the operator responds to other operators.
    pub response: Option<ResponseTime>,
    /// Where the operator's node answers; empty for nowhere.
    pub endpoint: String,
    /// Whether the operator was slashed and ejected.
    pub ejected: bool,
}

/// All about one operator.
#[derive(Debug, Clone, Serialize)]
pub struct Status {
    /// The operator's number.
    pub operator: u32,
    /// Who owns the operator.
    pub owner: Address,
    /// The hash of the operator's BLS key.
    pub key_hash: B256,
    /// Where the operator's node answers; empty for nowhere.
    pub endpoint: String,
    /// Whether the operator is in the set, in words.
    pub state: String,
    /// Whether the operator was slashed and ejected.
    pub ejected: bool,
    /// The present era.
    pub era: u32,
    /// The operator's weight in this era.
    pub weight: u128,
    /// The operator's weight in the next era.
    pub weight_next: u128,
    /// The licenses that the operator uses.
    pub licenses: BTreeSet<u32>,
    /// The licenses that are offered to the operator.
    pub offered: BTreeSet<u32>,
    /// The first era of the secrets to which the operator has committed.
    pub secrets_from_era: Option<u32>,
    /// How fast the operator responds to other operators.
    pub response: Option<ResponseTime>,
    /// The operator's seats in each recent era that has reports.
    pub eras: Vec<EraSeats>,
}

/// An operator's seats in the challenges of one era.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct EraSeats {
    /// The era.
    pub era: u32,
    /// The slots in which the operator had seats.
    pub slots: u64,
    /// The operator's seats.
    pub seats: u64,
    /// The operator's seats that voted with the majority.
    pub agreeing: u64,
}

/// An operator's commitment to a chain of secrets.
#[derive(Debug, Clone, Serialize)]
pub struct AnchorSet {
    /// The operator.
    pub operator: u32,
    /// The last hash of the chain of secrets.
    pub tip: B256,
    /// The first era in which the operator reveals its secrets.
    pub from_era: u32,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Reads all operators.
pub async fn operators(transactor: &Transactor) -> Result<Operators> {
    let chain = transactor.chain();
    let membership = OperatorSets::of(transactor, OperatorKind::Slark)?.membership().await?;
    let (licenses, reports) = tokio::try_join!(License::all(chain), recent_reports(chain))?;
    let measurements = Measurements::recent(chain).await?;
    let mut operators = Vec::new();
    for (number, operator) in membership.roster.operators() {
        let weights = membership.weights(number);
        let eras = seats_by_era(&reports, number);
        operators.push(OperatorSummary {
            operator: number,
            licenses: licenses.iter().filter(|license| license.operator == Some(number)).count(),
            weight: weights.now,
            weight_next: weights.next,
            seats: eras.iter().map(|era| era.seats).sum(),
            agreeing: eras.iter().map(|era| era.agreeing).sum(),
            response: measurements.response_time(number),
            endpoint: operator.endpoint.clone(),
            ejected: operator.ejected,
        });
    }
    let last_reported_slot = reports.last().map(|report| report.slot);
    Ok(Operators { era: membership.era, last_reported_slot, operators })
}

/// Reads all about one operator.
pub async fn status(transactor: &Transactor, number: u32) -> Result<Status> {
    let chain = transactor.chain();
    let sets = OperatorSets::of(transactor, OperatorKind::Slark)?;
    let membership = sets.membership().await?;
    let operator = membership.operator(number)?;
    let (licenses, reports) = tokio::try_join!(License::all(chain), recent_reports(chain))?;
    let state = sets.describe_state(&membership, number).await?;

    let registry = slark::registry(chain)?;
    let id = U256::from(number);
    let owner = registry.ownerOf(id).call().await.or_call("cannot read the operator's owner")?;
    let anchor = registry.anchorAt(id, U256::from(membership.era + 1)).call().await;
    let anchor = anchor.or_call("cannot read the operator's secrets")?;
    let response = Measurements::recent(chain).await?.response_time(number);

    let weights = membership.weights(number);
    let used = licenses.iter().filter(|license| license.operator == Some(number));
    let offered = licenses.iter().filter(|license| license.offered_to == Some(number));
    Ok(Status {
        operator: number,
        owner,
        key_hash: keccak256(operator.key.to_bytes()),
        endpoint: operator.endpoint.clone(),
        state,
        ejected: operator.ejected,
        era: membership.era,
        weight: weights.now,
        weight_next: weights.next,
        licenses: used.map(|license| license.license).collect(),
        offered: offered.map(|license| license.license).collect(),
        secrets_from_era: (!anchor.tip.is_zero()).then(|| anchor.fromEra.saturating_to()),
        response,
        eras: seats_by_era(&reports, number),
    })
}

/// Commits an operator to the chain of secrets that ends with `tip`.
pub async fn set_anchor(transactor: &Transactor, operator: u32, tip: B256) -> Result<AnchorSet> {
    let sender = transactor.sender().await?;
    let registry = *slark::registry(transactor.chain())?.address();
    let call = ISlarkRegistry::setAnchorCall { operator: U256::from(operator), tip };
    let doing = format!("commit to the secrets of operator {operator}");
    let receipt = sender.send_last(Step::new("set_anchor", doing, registry, &call)).await?;
    let Some(event) = receipt.event::<ISlarkRegistry::AnchorSet>() else {
        return Err(Error::new(ErrorKind::Rpc, "the receipt shows no commitment"));
    };
    Ok(AnchorSet { operator, tip, from_era: event.fromEra.saturating_to(), transactions: vec![receipt] })
}

/// Sums up an operator's seats for each era that has reports, oldest first.
fn seats_by_era(reports: &[SlotReport], operator: u32) -> Vec<EraSeats> {
    let mut eras = BTreeMap::new();
    for report in reports {
        let sum = eras.entry(report.era).or_insert(EraSeats { era: report.era, ..EraSeats::default() });
        for votes in report.votes.iter().filter(|votes| votes.operator == operator) {
            sum.slots += 1;
            sum.seats += u64::from(votes.seats);
            sum.agreeing += u64::from(votes.agreeing);
        }
    }
    eras.into_values().collect()
}
