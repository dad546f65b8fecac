//! Registries of operators with BLS keys and a set for each era: that of the matching quorum (SP-14) and that of the
//! Slark nodes (SP-46). Both have the same interface.

use alloy::primitives::{Address, U256};
use alloy::providers::DynProvider;
use iono_bindings::IOperatorSets;
use iono_client::chain::{CallContext, Chain};
use iono_client::{Error, ErrorKind, Result, slark};
use iono_primitives::money::format_decimal;
use iono_quorum::{Operator, OperatorSet, Roster};

use crate::context::Context;

/// Decimals of SPON.
const SPON_DECIMALS: u8 = 18;

/// The work of an operator; each has its own registry and group of commands.
#[derive(Debug, Clone, Copy)]
pub(crate) enum OperatorKind {
    /// Matches orders; its weight is its stake.
    Matching,
    /// Challenges providers; its weight comes from its licenses.
    Slark,
}

impl OperatorKind {
    /// The group of commands for these operators.
    pub(crate) fn command(self) -> &'static str {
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
            Self::Matching => format!("{} SPON", format_decimal(U256::from(weight), SPON_DECIMALS)),
            Self::Slark => format!("weight {weight}"),
        }
    }
}

/// A registry of operators.
pub(crate) struct OperatorSets {
    pub(crate) chain: Chain,
    pub(crate) kind: OperatorKind,
    pub(crate) contract: IOperatorSets::IOperatorSetsInstance<DynProvider>,
}

impl OperatorSets {
    /// Connects to the chain and finds the registry.
    pub(crate) async fn open(context: &Context, kind: OperatorKind) -> Result<Self> {
        let chain = context.chain().await?;
        let at = match kind {
            OperatorKind::Matching => chain.book.operator_registry,
            OperatorKind::Slark => *slark::registry(&chain)?.address(),
        };
        Ok(Self { contract: IOperatorSets::new(at, chain.rpc.clone()), chain, kind })
    }

    pub(crate) fn address(&self) -> Address {
        *self.contract.address()
    }

    /// All operators.
    pub(crate) async fn roster(&self) -> Result<Roster> {
        let mut roster = Roster::default();
        self.chain.logs(self.address()).await?.iter().for_each(|log| roster.apply(&log.inner));
        Ok(roster)
    }

    /// The era that the chain is in.
    pub(crate) async fn current_era(&self) -> Result<u32> {
        let era = self.contract.currentEra().call().await.or_call("cannot read the era")?;
        Ok(era.saturating_to())
    }

    /// Whether an operator is in the set, by its weights in this era and the next.
    pub(crate) async fn describe_state(&self, operator: u32, weights: [u128; 2], era: u32) -> Result<String> {
        let ejected_in = self.contract.ejectedIn(U256::from(operator)).call().await;
        let ejected_in = ejected_in.or_call("cannot read the operator")?;
        Ok(match weights {
            _ if !ejected_in.is_zero() => format!("slashed and ejected in era {ejected_in}"),
            [0, 0] => "not in the set".to_owned(),
            [0, _] => format!("in the set from era {} on", era + 1),
            [_, 0] => "in the set until this era ends".to_owned(),
            _ => "in the set".to_owned(),
        })
    }

    /// An operator of the roster.
    pub(crate) fn find<'a>(&self, roster: &'a Roster, operator: u32) -> Result<&'a Operator> {
        roster.operator(operator).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no operator {operator}"))
                .hint(format_args!("`{}` shows them", self.kind.list_command()))
        })
    }
}

/// An operator's weight in a set; 0 when it is not a member.
pub(crate) fn weight_in(set: Option<&OperatorSet>, operator: u32) -> u128 {
    let members = set.map(|set| set.members.as_slice()).unwrap_or_default();
    members.iter().find(|member| member.operator == operator).map_or(0, |member| member.weight)
}
