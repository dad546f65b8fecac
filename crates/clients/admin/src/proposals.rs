//! Makes the calls of a proposal from dry runs of the contract that will execute it (SP-52).

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, Bytes, U256};
use alloy::rpc::types::TransactionRequest;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use iono_client::account::{Account, SentTransaction};
use iono_client::chain::Chain;
use iono_client::eras::deployed;
use iono_client::governance::Call;
use iono_client::tx::{PlannedStep, Step};
use iono_client::{Error, ErrorKind, Result};
use iono_economy::part;

use crate::roles::{self, Role};

/// Steps that replace a whole set of values, so that a second one would undo the first.
const REPLACING_STEPS: &[&str] = &["set_terms", "set_rules", "set_emission"];

/// The contract that executes a proposal. It has no key, so it serves as the account of dry runs only.
#[derive(Debug, Clone, Copy)]
pub struct Executor(Address);

impl Executor {
    /// The timelock, which executes the proposals of the network and the motions of the council.
    pub fn timelock(chain: &Chain) -> Result<Self> {
        deployed(chain.book.timelock).map(Self)
    }

    /// The contract that executes amendments.
    pub fn amendments(chain: &Chain) -> Result<Self> {
        part(chain.book.amendments, "amendments").map(Self)
    }
}

#[async_trait]
impl Account for Executor {
    fn address(&self) -> Address {
        self.0
    }

    async fn sign(&self, _: &str, _: &TypedData) -> Result<Bytes> {
        Err(not_by_vote())
    }

    async fn send(&self, _: &Chain, _: &Step, _: TransactionRequest) -> Result<SentTransaction> {
        Err(not_by_vote())
    }
}

/// The error for an operation that no proposal can contain.
pub fn not_by_vote() -> Error {
    Error::new(ErrorKind::Usage, "a vote cannot do this").hint("docs/guides/governance.md lists what it can")
}

/// Fails unless the timelock or the contract of amendments is an administrator.
pub async fn require_government_by_votes(chain: &Chain) -> Result<()> {
    let mut votes_govern = false;
    for executor in [chain.book.timelock, chain.book.amendments].into_iter().flatten() {
        votes_govern |= roles::has(chain, Role::ADMINISTRATOR, executor).await?;
    }
    if votes_govern {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Refused, "votes do not govern this market yet")
        .hint("its administrator allows them with `iono admin hand-over`"))
}

/// The calls that make the planned steps. Fails if one step would undo another, since each was planned on the present
/// state.
pub fn calls(planned: Vec<PlannedStep>) -> Result<Vec<Call>> {
    for name in REPLACING_STEPS {
        let count = planned.iter().filter(|planned| planned.step == *name).count();
        if count > 1 {
            return Err(Error::new(ErrorKind::Usage, "one of these commands would undo another")
                .hint("change the terms, the rules or the emission in one command each"));
        }
    }
    Ok(planned.into_iter().map(|step| Call { to: step.to, ether: U256::ZERO, data: step.data }).collect())
}
