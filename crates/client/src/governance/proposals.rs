//! Proposals of the network's governor (SP-52). Their ids are hashes; commands number them from 1.

use alloy::primitives::{Address, Bytes, U256};
use alloy::providers::DynProvider;
use iono_bindings::INetworkGovernor::{INetworkGovernorInstance, ProposalCreated};
use serde::Serialize;
use ts_rs::TS;

use crate::chain::{CallContext, Chain};
use crate::eras::deployed;
use crate::{Error, ErrorKind, Result};

pub(super) type Governor = INetworkGovernorInstance<DynProvider>;

/// The governor; an error if the deployment has none.
pub(super) fn governor(chain: &Chain) -> Result<Governor> {
    Ok(Governor::new(deployed(chain.book.network_governor)?, chain.rpc.clone()))
}

/// A call that the timelock makes.
#[derive(Debug, Clone)]
pub struct Call {
    /// The contract.
    pub to: Address,
    /// Wei that are sent with it.
    pub ether: U256,
    /// The encoded function and arguments.
    pub data: Bytes,
}

/// Where a proposal is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "snake_case")]
#[ts(rename = "ProposalState")]
pub enum State {
    /// The vote has not begun.
    Pending,
    /// It takes votes.
    Open,
    /// It was withdrawn.
    Cancelled,
    /// It missed the majority or the quorum.
    Defeated,
    /// Anyone can queue it.
    Passed,
    /// It waits for the timelock's delay.
    Queued,
    /// Its delay is over.
    Ready,
    /// Its calls were made.
    Executed,
    /// It passed, but was not queued or executed in time.
    Expired,
}

impl State {
    /// Whether the proposal's calls can no longer be made.
    #[must_use]
    pub fn has_ended(self) -> bool {
        matches!(self, Self::Cancelled | Self::Defeated | Self::Executed | Self::Expired)
    }
}

pub(super) struct Proposal {
    pub(super) number: usize,
    pub(super) block: u64,
    pub(super) created: ProposalCreated,
}

impl Proposal {
    /// The oldest first.
    pub(super) async fn all(chain: &Chain) -> Result<Vec<Self>> {
        let events = chain.all_events::<ProposalCreated>(*governor(chain)?.address(), [None; 3]).await?;
        Ok((1..)
            .zip(events)
            .map(|(number, (created, log))| Self { number, block: log.block_number.unwrap_or(0), created })
            .collect())
    }

    pub(super) async fn load(chain: &Chain, number: usize) -> Result<Self> {
        Self::all(chain).await?.into_iter().find(|proposal| proposal.number == number).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no proposal {number}"))
                .hint("`iono gov list` shows all")
        })
    }

    pub(super) fn calls(&self) -> Vec<Call> {
        let ProposalCreated { targets, values, calldatas, .. } = self.created.clone();
        targets
            .into_iter()
            .zip(values)
            .zip(calldatas)
            .map(|((to, ether), data)| Call { to, ether, data })
            .collect()
    }

    /// Its state, and the unix time at which that ends by itself.
    pub(super) async fn state(&self, governor: &Governor, now: u64) -> Result<(State, Option<u64>)> {
        let ProposalCreated { id, voteStart: start, .. } = self.created;
        // The numbers of OpenZeppelin's `ProposalState`.
        Ok(match governor.state(id).call().await.or_call("cannot read a proposal")? {
            0 => (State::Pending, Some(start.saturating_to())),
            1 => {
                let end = governor.proposalDeadline(id).call().await.or_call("cannot read a proposal")?;
                (State::Open, Some(end.saturating_to()))
            }
            3 => (State::Defeated, None),
            4 => (State::Passed, None),
            5 => {
                match governor.proposalEta(id).call().await.or_call("cannot read a proposal")?.saturating_to()
                {
                    ready if ready > now => (State::Queued, Some(ready)),
                    _ => (State::Ready, None),
                }
            }
            6 => (State::Expired, None),
            7 => (State::Executed, None),
            _ => (State::Cancelled, None),
        })
    }
}
