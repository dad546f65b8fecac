//! Proposals and votes of the network (SP-52).
//!
//! A proposal is a list of calls. Those who have staked SPON with providers vote on it in the contract
//! `NetworkGovernor`. A proposal that has passed is *queued* in the timelock, which makes the calls when somebody
//! *executes* it after a delay.

mod changes;
mod description;
mod economy_changes;
pub mod era_rules;
mod proposals;
mod successor_changes;
pub mod terms;

use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use alloy::sol_types::{SolCall, SolValue as _};
use iono_bindings::INetworkGovernor::{self, ProposalCreated};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::Chain;
use iono_reader::spon::Spon;
use iono_time::format::format_span;
use iono_transactor::tx::{Step, StepReceipt};
use iono_transactor::{AccountEvent, Transactor};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::changes::one_line;
use self::changes::{Changes, PRESENT};
pub use self::economy_changes::{COUNCIL_ROLES, describe_split};
pub use self::proposals::{Call, State};
use self::proposals::{Proposal, ProposalStatus, governor};
use crate::staking::StakingPools;

/// Decimals of a governed price.
pub const PRICE_DECIMALS: u8 = iono_reader::token::PRICE_DECIMALS;
/// Names of the weights in the order of a policy's packed word, 16 bits each.
pub const WEIGHT_NAMES: [&str; 8] =
    ["price", "region", "rating", "availability", "slashes", "tier", "stake", "random"];
/// Roles of the AccessManager by number, as `contracts/script` creates them.
pub const ROLES: [&str; 5] = ["administrator", "verifier", "minter", "tier setter", "pauser"];
/// Characters of a title that are accepted and shown.
const MAX_TITLE: usize = 500;

/// The network's governor.
pub struct Governance {
    transactor: Transactor,
    governor: Address,
}

/// A vote, with the number that the governor has for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Choice {
    /// For the proposal.
    Yes = 1,
    /// Against the proposal.
    No = 0,
    /// Counts for the quorum only.
    Abstain = 2,
}

/// The title of a new proposal.
#[derive(Debug, Clone)]
pub struct Title(String);

impl Title {
    /// Makes a title, after checking its length.
    pub fn new(title: String) -> Result<Self> {
        if title.trim().is_empty() || title.chars().count() > MAX_TITLE {
            return Err(Error::new(ErrorKind::Usage, format!("a title has 1 to {MAX_TITLE} characters")));
        }
        Ok(Self(title))
    }
}

/// A proposal with its votes.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct NetworkProposal {
    /// The proposal's number, from 1.
    pub proposal: usize,
    /// The id of the proposal in the governor's contract.
    #[schemars(with = "String")]
    pub id: U256,
    /// What the proposer says about the proposal.
    pub title: String,
    /// Who made the proposal.
    #[schemars(with = "String")]
    pub proposer: Address,
    /// The proposal's calls in words.
    pub changes: Vec<String>,
    /// The state of the proposal.
    pub state: State,
    /// Unix seconds at which the state ends by itself.
    pub until: Option<u64>,
    /// The state in words.
    pub status: String,
    /// Votes for the proposal.
    pub yes: Spon,
    /// Votes against the proposal.
    pub no: Spon,
    /// Votes that count for the quorum only.
    pub abstain: Spon,
    /// The votes that the quorum needs; `None` before the vote.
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
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl Governance {
    /// The network's governor; an error if the market has none.
    pub async fn of(transactor: &Transactor) -> Result<Self> {
        Ok(Self { transactor: transactor.clone(), governor: governor(transactor.chain())? })
    }

    /// All proposals, the newest first.
    pub async fn proposals(&self) -> Result<Vec<NetworkProposal>> {
        self.read(Proposal::all(self.transactor.chain()).await?.into_iter().rev().collect()).await
    }

    /// Proposes that the timelock makes these calls.
    pub async fn propose(&self, title: Title, calls: Vec<Call>) -> Result<ProposalChanged> {
        self.announce(&calls).await?;
        let (targets, values, calldatas) =
            calls.into_iter().map(|call| (call.to, call.ether, call.data)).collect();
        let params = self.pools().await?;
        let call = INetworkGovernor::proposeWithParamsCall {
            targets,
            values,
            calldatas,
            description: description::reserved(&title.0, self.transactor.address().await?),
            params,
        };
        let sent =
            self.transactor.send(Step::new("propose", "make the proposal", self.governor, &call)).await?;
        self.changed(created_by(self.transactor.chain(), &sent).await?, sent).await
    }

    /// Votes with all SPON that the account has staked with providers.
    pub async fn vote(&self, number: usize, choice: Choice) -> Result<ProposalChanged> {
        let proposal = Proposal::load(self.transactor.chain(), number).await?;
        self.announce(&proposal.calls()).await?;
        let call = INetworkGovernor::castVoteWithReasonAndParamsCall {
            id: proposal.created.id,
            support: choice as u8,
            reason: String::new(),
            params: self.pools().await?,
        };
        let doing = format!("vote {choice:?} on proposal {number}").to_lowercase();
        let sent = self.transactor.send(Step::new("vote", doing, self.governor, &call)).await?;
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

    /// Sends `C`, which queues, executes or cancels a proposal. The governor identifies a proposal by its calls and the
    /// hash of its description.
    async fn advance<C>(&self, name: &'static str, number: usize) -> Result<ProposalChanged>
    where
        C: SolCall + From<(Vec<Address>, Vec<U256>, Vec<Bytes>, B256)>,
    {
        let proposal = Proposal::load(self.transactor.chain(), number).await?;
        let ProposalCreated { targets, values, calldatas, description, .. } = proposal.created.clone();
        let call = C::from((targets, values, calldatas, keccak256(description)));
        let step = Step::new(name, format!("{name} proposal {number}"), self.governor, &call);
        self.changed(proposal, self.transactor.send(step).await?).await
    }

    /// What calls would change now, in a line for each.
    pub async fn describe(&self, calls: &[Call]) -> Result<Vec<String>> {
        Ok(Changes::load(self.transactor.chain(), calls).await?.describe(calls, PRESENT))
    }

    /// Reports the changes before anything is signed.
    pub async fn announce(&self, calls: &[Call]) -> Result<()> {
        for change in self.describe(calls).await? {
            self.transactor.report(AccountEvent::ProposedChange { change });
        }
        Ok(())
    }

    /// Reads a proposal anew after a transaction, and reports the weight of the vote if the transaction was one.
    async fn changed(&self, proposal: Proposal, sent: StepReceipt) -> Result<ProposalChanged> {
        let proposal = self.read(vec![proposal]).await?.remove(0);
        let votes = sent.event::<INetworkGovernor::VoteCastWithParams>().map(|cast| Spon::from(cast.weight));
        if let Some(votes) = votes {
            self.transactor.report(AccountEvent::Voted { votes });
        }
        Ok(ProposalChanged { proposal, votes, transactions: vec![sent] })
    }

    /// The staking pools in which the account has shares, encoded as the `params` from which the governor counts its
    /// votes.
    async fn pools(&self) -> Result<Bytes> {
        let chain = self.transactor.chain();
        let account = self.transactor.address().await?;
        let held = StakingPools::of_providers(chain).shares_of(chain, account).await?;
        Ok(Vec::from_iter(held.into_iter().map(|(pool, _)| pool)).abi_encode().into())
    }

    async fn read(&self, proposals: Vec<Proposal>) -> Result<Vec<NetworkProposal>> {
        let chain = self.transactor.chain();
        let calls: Vec<Call> = proposals.iter().flat_map(Proposal::calls).collect();
        let (changes, (_, now)) = tokio::try_join!(Changes::load(chain, &calls), chain.head())?;
        let standings = ProposalStatus::of(chain, &proposals, now).await?;
        let read = |(proposal, status)| NetworkProposal::new(proposal, status, &changes, now);
        Ok(proposals.iter().zip(standings).map(read).collect())
    }
}

impl NetworkProposal {
    fn new(proposal: &Proposal, standing: ProposalStatus, changes: &Changes, now: u64) -> Self {
        let (ProposalStatus { state, until, votes, quorum }, created) = (standing, &proposal.created);
        let left = format_span(until.unwrap_or(now).saturating_sub(now));
        // `block` says which values the proposal's changes are compared with: the present ones while it can still be
        // executed, and otherwise those at its creation.
        let (status, block) = match state {
            State::Pending => (format!("the vote begins in {left}"), PRESENT),
            // The vote on a proposal that began to pass late is extended, for votes against only.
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
        let title = description::title(&created.description, created.proposer);
        Self {
            proposal: proposal.number,
            id: created.id,
            title: one_line(&title.chars().take(MAX_TITLE).collect::<String>()),
            proposer: created.proposer,
            changes: changes.describe(&proposal.calls(), block),
            state,
            until,
            status,
            yes: votes.yes.into(),
            no: votes.no.into(),
            abstain: votes.abstain.into(),
            quorum: quorum.map(Spon::from),
        }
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
