//! Proposals and votes of the network (SP-52).

mod changes;
pub mod era_rules;
mod proposals;
pub mod terms;

use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use alloy::sol_types::{SolCall, SolValue as _};
use futures::stream::{self, StreamExt, TryStreamExt};
use iono_bindings::INetworkGovernor::{self, ProposalCreated};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use self::changes::{Changes, PRESENT, one_line};
pub use self::proposals::{Call, State};
use self::proposals::{Proposal, governor};
use crate::chain::{CONCURRENT_READS, CallContext, Chain};
use crate::spon::Spon;
use crate::staking::StakingPools;
use crate::time::format_span;
use crate::tx::{Step, StepReceipt};
use crate::{Client, Error, ErrorKind, Event, Result};

/// Decimals of a governed price.
pub const PRICE_DECIMALS: u8 = 8;
/// Names of the weights in the order of a policy's packed word, 16 bits each.
pub const WEIGHT_NAMES: [&str; 8] =
    ["price", "region", "rating", "availability", "slashes", "tier", "stake", "random"];
/// Roles of the AccessManager by number, as `contracts/script` creates them.
pub const ROLES: [&str; 5] = ["administrator", "verifier", "minter", "tier setter", "pauser"];
/// Characters of a title that are accepted and shown.
const MAX_TITLE: usize = 500;

/// The network's governor.
pub struct Governance {
    client: Client,
    governor: Address,
    changes: Changes,
}

/// A vote, with the number that the governor has for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Choice {
    /// For it.
    Yes = 1,
    /// Against it.
    No = 0,
    /// Counts for the quorum only.
    Abstain = 2,
}

/// The title of a new proposal.
#[derive(Debug, Clone)]
pub struct Title(String);

impl Title {
    /// Checks its length.
    pub fn new(title: String) -> Result<Self> {
        if title.trim().is_empty() || title.chars().count() > MAX_TITLE {
            return Err(Error::new(ErrorKind::Usage, format!("a title has 1 to {MAX_TITLE} characters")));
        }
        Ok(Self(title))
    }
}

/// A proposal with its votes.
#[derive(Debug, Clone, Serialize, TS)]
pub struct NetworkProposal {
    /// Its number, from 1.
    pub proposal: usize,
    /// The governor's id.
    #[ts(type = "string")]
    pub id: U256,
    /// What the proposer says about it.
    pub title: String,
    /// Who made it.
    #[ts(type = "string")]
    pub proposer: Address,
    /// Its calls in words.
    pub changes: Vec<String>,
    /// Where it is.
    pub state: State,
    /// Unix seconds at which the state ends by itself.
    pub until: Option<u64>,
    /// The state in words.
    pub status: String,
    /// Votes for it.
    pub yes: Spon,
    /// Votes against it.
    pub no: Spon,
    /// Votes that count for the quorum only.
    pub abstain: Spon,
    /// `None` before the vote.
    pub quorum: Option<Spon>,
}

/// A proposal after a transaction.
#[derive(Debug, Clone, Serialize)]
pub struct ProposalChanged {
    /// The proposal.
    #[serde(flatten)]
    pub proposal: NetworkProposal,
    /// The weight of the account's vote, if it voted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub votes: Option<Spon>,
    /// What was sent.
    pub transactions: Vec<StepReceipt>,
}

impl Client {
    /// The network's governor; an error if the market has none.
    pub async fn governance(&self) -> Result<Governance> {
        let governor = *governor(self.chain())?.address();
        Ok(Governance { client: self.clone(), governor, changes: Changes::load(self.chain()).await? })
    }
}

impl Governance {
    /// All proposals, the newest first.
    pub async fn proposals(&self) -> Result<Vec<NetworkProposal>> {
        let chain = self.client.chain();
        let (proposals, (_, now)) = (Proposal::all(chain).await?, chain.head().await?);
        let read = stream::iter(proposals.into_iter().rev()).map(|proposal| self.read(proposal, now));
        read.buffered(CONCURRENT_READS).try_collect().await
    }

    /// Proposes that the timelock makes these calls.
    pub async fn propose(&self, title: Title, calls: Vec<Call>) -> Result<ProposalChanged> {
        self.announce(&calls);
        let (targets, values, calldatas) =
            calls.into_iter().map(|call| (call.to, call.ether, call.data)).collect();
        let params = self.pools().await?;
        let call = INetworkGovernor::proposeWithParamsCall {
            targets,
            values,
            calldatas,
            description: title.0,
            params,
        };
        let sent = self.client.send(Step::new("propose", "make the proposal", self.governor, &call)).await?;
        self.changed(created_by(self.client.chain(), &sent).await?, sent).await
    }

    /// Votes with all SPON that the account has staked with providers.
    pub async fn vote(&self, number: usize, choice: Choice) -> Result<ProposalChanged> {
        let proposal = Proposal::load(self.client.chain(), number).await?;
        self.announce(&proposal.calls());
        let call = INetworkGovernor::castVoteWithReasonAndParamsCall {
            id: proposal.created.id,
            support: choice as u8,
            reason: String::new(),
            params: self.pools().await?,
        };
        let doing = format!("vote {choice:?} on proposal {number}").to_lowercase();
        let sent = self.client.send(Step::new("vote", doing, self.governor, &call)).await?;
        self.changed(proposal, sent).await
    }

    /// Starts the delay of a proposal that has passed.
    pub async fn queue(&self, number: usize) -> Result<ProposalChanged> {
        self.advance::<INetworkGovernor::queueCall>("queue", number).await
    }

    /// Makes the calls of a proposal after its delay.
    pub async fn execute(&self, number: usize) -> Result<ProposalChanged> {
        self.advance::<INetworkGovernor::executeCall>("execute", number).await
    }

    /// Ends a proposal. Its proposer can before the vote, an administrator until it is executed.
    pub async fn cancel(&self, number: usize) -> Result<ProposalChanged> {
        self.advance::<INetworkGovernor::cancelCall>("cancel", number).await
    }

    async fn advance<C>(&self, name: &'static str, number: usize) -> Result<ProposalChanged>
    where
        C: SolCall + From<(Vec<Address>, Vec<U256>, Vec<Bytes>, B256)>,
    {
        let proposal = Proposal::load(self.client.chain(), number).await?;
        let ProposalCreated { targets, values, calldatas, description, .. } = proposal.created.clone();
        let call = C::from((targets, values, calldatas, keccak256(description)));
        let step = Step::new(name, format!("{name} proposal {number}"), self.governor, &call);
        self.changed(proposal, self.client.send(step).await?).await
    }

    /// Reports the changes before anything is signed.
    fn announce(&self, calls: &[Call]) {
        for change in self.changes.describe(calls, PRESENT) {
            self.client.emit(Event::ProposedChange { change });
        }
    }

    async fn changed(&self, proposal: Proposal, sent: StepReceipt) -> Result<ProposalChanged> {
        let proposal = self.read(proposal, self.client.chain().head().await?.1).await?;
        let votes = sent.event::<INetworkGovernor::VoteCastWithParams>().map(|cast| Spon::from(cast.weight));
        if let Some(votes) = votes {
            self.client.emit(Event::Voted { votes });
        }
        Ok(ProposalChanged { proposal, votes, transactions: vec![sent] })
    }

    /// The pools in which the account has shares, as the governor takes them.
    async fn pools(&self) -> Result<Bytes> {
        let (chain, account, mut held) = (self.client.chain(), self.client.address().await?, Vec::new());
        for pool in StakingPools::of_providers(chain).joined_by(chain, account).await? {
            let shares =
                chain.staking().sharesOf(pool, account).call().await.or_call("cannot read your stake")?;
            held.extend((!shares.is_zero()).then_some(pool));
        }
        Ok(held.abi_encode().into())
    }

    async fn read(&self, proposal: Proposal, now: u64) -> Result<NetworkProposal> {
        let (governor, created) = (governor(self.client.chain())?, &proposal.created);
        let (state, until) = proposal.state(&governor, now).await?;
        let votes = governor.proposalVotes(created.id).call().await.or_call("cannot read the votes")?;
        let quorum = if created.voteStart < U256::from(now) {
            Some(governor.quorum(created.voteStart).call().await.or_call("cannot read the quorum")?.into())
        } else {
            None
        };
        let left = format_span(until.unwrap_or(now).saturating_sub(now));
        let (status, block) = match state {
            State::Pending => (format!("the vote begins in {left}"), PRESENT),
            State::Open if created.voteEnd < U256::from(now) => {
                (format!("open for {left}, only for votes against"), PRESENT)
            }
            State::Open => (format!("open for {left}"), PRESENT),
            State::Passed => ("passed; anyone can queue it".to_owned(), PRESENT),
            State::Queued => (format!("passed; it can be executed in {left}"), PRESENT),
            State::Ready => ("passed; anyone can execute it".to_owned(), PRESENT),
            State::Cancelled => ("cancelled".to_owned(), proposal.block),
            State::Defeated => ("defeated".to_owned(), proposal.block),
            State::Executed => ("executed".to_owned(), proposal.block),
            State::Expired => ("passed, but expired before it was executed".to_owned(), proposal.block),
        };
        Ok(NetworkProposal {
            proposal: proposal.number,
            id: created.id,
            title: one_line(&created.description.chars().take(MAX_TITLE).collect::<String>()),
            proposer: created.proposer,
            changes: self.changes.describe(&proposal.calls(), block),
            state,
            until,
            status,
            yes: votes.yes.into(),
            no: votes.no.into(),
            abstain: votes.abstain.into(),
            quorum,
        })
    }
}

async fn created_by(chain: &Chain, sent: &StepReceipt) -> Result<Proposal> {
    let id = sent.event::<ProposalCreated>().map(|created| created.id);
    Proposal::all(chain).await?.into_iter().find(|proposal| Some(proposal.created.id) == id).ok_or_else(
        || {
            Error::new(
                ErrorKind::Rpc,
                format!("transaction {} made the proposal, but the RPC does not list it yet", sent.hash),
            )
            .hint("`iono gov list` will show its number")
        },
    )
}
