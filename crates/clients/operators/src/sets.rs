//! Registries of operators with BLS keys and a set for each era: that of the matching quorum (SP-14) and that of the
//! Slark nodes (SP-46). Both have the same interface.

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, U256};
use alloy::providers::DynProvider;
use iono_bindings::IOperatorSets::{self, IOperatorSetsInstance};
use iono_bindings::Stage;
use iono_error::{Error, ErrorKind, Result};
use iono_quorum::{Operator, OperatorSet, Roster};
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::slark;
use iono_reader::spon::Spon;
use iono_transactor::Transactor;

/// The work of an operator. Each kind has its own registry and group of commands.
#[derive(Debug, Clone, Copy)]
pub enum OperatorKind {
    /// Matches orders; its weight is its stake.
    Matching,
    /// Challenges providers; its weight comes from its licenses.
    Slark,
}

impl OperatorKind {
    /// The group of commands for these operators.
    pub fn command(self) -> &'static str {
        match self {
            Self::Matching => "iono operator",
            Self::Slark => "iono slark",
        }
    }

    /// The command that lists the operators.
    fn list_command(self) -> &'static str {
        match self {
            Self::Matching => "iono operator list",
            Self::Slark => "iono slark status",
        }
    }

    /// Formats a weight with its unit.
    pub(crate) fn format_weight(self, weight: u128) -> String {
        match self {
            Self::Matching => format!("{} SPON", Spon(weight).exact()),
            Self::Slark => format!("weight {weight}"),
        }
    }
}

/// A weight in the set of the present era and in that of the next. It is 0 for an operator that is no member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Weights {
    /// The weight in the present era.
    pub now: u128,
    /// The weight in the next era.
    pub next: u128,
}

/// A registry of operators.
pub struct OperatorSets<'a> {
    pub(crate) transactor: &'a Transactor,
    pub(crate) kind: OperatorKind,
    pub(crate) contract: IOperatorSetsInstance<DynProvider>,
}

impl<'a> OperatorSets<'a> {
    /// Fails if the market has no operators of this kind.
    pub fn of(transactor: &'a Transactor, kind: OperatorKind) -> Result<Self> {
        let chain = transactor.chain();
        let address = match kind {
            OperatorKind::Matching => {
                chain.book.require(Stage::Quorum)?;
                chain.book.operator_registry
            }
            OperatorKind::Slark => *slark::registry(chain)?.address(),
        };
        Ok(Self { transactor, kind, contract: IOperatorSets::new(address, chain.rpc.clone()) })
    }

    pub(crate) fn chain(&self) -> &'a Chain {
        self.transactor.chain()
    }

    pub(crate) fn address(&self) -> Address {
        *self.contract.address()
    }

    /// Reads all operators from the registry's events.
    pub(crate) async fn roster(&self) -> Result<Roster> {
        let mut roster = Roster::default();
        for log in self.chain().logs(self.address()).await?.iter() {
            roster.apply(&log.inner);
        }
        Ok(roster)
    }

    /// Reads all operators, and their sets in the present era and the next.
    pub(crate) async fn membership(&self) -> Result<Membership> {
        let roster = self.roster().await?;
        let era = self.contract.currentEra().call().await.or_call("cannot read the era")?;
        let era: u32 = era.saturating_to();
        Ok(Membership { kind: self.kind, era, now: roster.set_at(era), next: roster.set_at(era + 1), roster })
    }

    /// Says in words whether an operator is in the set.
    pub(crate) async fn describe_state(&self, membership: &Membership, operator: u32) -> Result<String> {
        let ejected_in = self.contract.ejectedIn(U256::from(operator)).call().await;
        let ejected_in = ejected_in.or_call("cannot read the operator")?;
        if !ejected_in.is_zero() {
            return Ok(format!("slashed and ejected in era {ejected_in}"));
        }
        Ok(describe_seat(membership.weights(operator), membership.era))
    }
}

/// All operators of a registry, and who is in the set.
pub(crate) struct Membership {
    kind: OperatorKind,
    pub(crate) roster: Roster,
    /// The present era.
    pub(crate) era: u32,
    now: Option<OperatorSet>,
    pub(crate) next: Option<OperatorSet>,
}

impl Membership {
    pub(crate) fn operator(&self, operator: u32) -> Result<&Operator> {
        self.roster.operator(operator).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no operator {operator}"))
                .hint(format_args!("`{}` shows them", self.kind.list_command()))
        })
    }

    pub(crate) fn weights(&self, operator: u32) -> Weights {
        Weights { now: weight_in(self.now.as_ref(), operator), next: weight_in(self.next.as_ref(), operator) }
    }

    /// The weights of all members together.
    pub(crate) fn total(&self) -> Weights {
        let total = |set: &Option<OperatorSet>| set.as_ref().map(OperatorSet::weight).unwrap_or_default();
        Weights { now: total(&self.now), next: total(&self.next) }
    }
}

/// An operator's weight in a set; 0 when it is not a member.
pub(crate) fn weight_in(set: Option<&OperatorSet>, operator: u32) -> u128 {
    let members = set.map(|set| set.members.as_slice()).unwrap_or_default();
    members.iter().find(|member| member.operator == operator).map_or(0, |member| member.weight)
}

fn describe_seat(weights: Weights, era: u32) -> String {
    match weights {
        Weights { now: 0, next: 0 } => "not in the set".to_owned(),
        Weights { now: 0, .. } => format!("in the set from era {} on", era + 1),
        Weights { next: 0, .. } => "in the set until this era ends".to_owned(),
        Weights { .. } => "in the set".to_owned(),
    }
}
