//! Proposals of the network's governor (SP-52). Their ids are hashes; commands number them from 1.

use alloy::primitives::{Address, Bytes, U256};
use alloy::providers::DynProvider;
use iono_bindings::INetworkGovernor::{INetworkGovernorInstance, ProposalCreated};
use serde::Serialize;

use crate::chain::{CallContext, Chain};
use crate::eras::deployed;
use crate::error::{Failure, Kind, Result};

pub(crate) type Governor = INetworkGovernorInstance<DynProvider>;

/// The governor; an error if the deployment has none.
pub(crate) fn governor(chain: &Chain) -> Result<Governor> {
    Ok(Governor::new(deployed(chain.book.network_governor)?, chain.rpc.clone()))
}

/// A call that the timelock makes.
#[derive(Debug, Clone)]
pub(crate) struct Call {
    pub(crate) to: Address,
    pub(crate) ether: U256,
    pub(crate) data: Bytes,
}

/// Where a proposal is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum State {
    Pending,
    Open,
    Cancelled,
    Defeated,
    Passed,
    Queued,
    /// Its delay is over.
    Ready,
    Executed,
}

pub(crate) struct Proposal {
    pub(crate) number: usize,
    pub(crate) block: u64,
    pub(crate) created: ProposalCreated,
}

impl Proposal {
    /// The oldest first.
    pub(crate) async fn all(chain: &Chain) -> Result<Vec<Self>> {
        let events = chain.all_events::<ProposalCreated>(*governor(chain)?.address(), [None; 3]).await?;
        Ok((1..)
            .zip(events)
            .map(|(number, (created, log))| Self { number, block: log.block_number.unwrap_or(0), created })
            .collect())
    }

    pub(crate) async fn load(chain: &Chain, number: usize) -> Result<Self> {
        Self::all(chain).await?.into_iter().find(|proposal| proposal.number == number).ok_or_else(|| {
            Failure::new(Kind::NotFound, format!("there is no proposal {number}"))
                .hint("`iono gov list` shows all")
        })
    }

    pub(crate) fn calls(&self) -> Vec<Call> {
        let ProposalCreated { targets, values, calldatas, .. } = self.created.clone();
        targets
            .into_iter()
            .zip(values)
            .zip(calldatas)
            .map(|((to, ether), data)| Call { to, ether, data })
            .collect()
    }

    /// Its state, and the unix time at which that ends by itself.
    pub(crate) async fn state(&self, governor: &Governor, now: u64) -> Result<(State, Option<u64>)> {
        let ProposalCreated { id, voteStart: start, voteEnd: end, .. } = self.created;
        // The numbers of OpenZeppelin's `ProposalState`.
        Ok(match governor.state(id).call().await.or_call("cannot read a proposal")? {
            0 => (State::Pending, Some(start.saturating_to())),
            1 => (State::Open, Some(end.saturating_to())),
            3 => (State::Defeated, None),
            4 => (State::Passed, None),
            5 => {
                match governor.proposalEta(id).call().await.or_call("cannot read a proposal")?.saturating_to()
                {
                    ready if ready > now => (State::Queued, Some(ready)),
                    _ => (State::Ready, None),
                }
            }
            7 => (State::Executed, None),
            _ => (State::Cancelled, None),
        })
    }
}
