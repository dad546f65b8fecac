//! `iono gov`: proposals and votes of the network (SP-52).

use alloy::primitives::{Address, Bytes, U256, keccak256};
use alloy::sol_types::SolValue as _;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use iono_bindings::INetworkGovernor::{self, ProposalCreated};
use serde::Serialize;
use serde_json::json;

use super::gov_changes::{Changes, PRESENT, one_line};
use super::gov_commands;
use crate::args::gov::{Choice, Gov};
use crate::chain::{CONCURRENT_READS, CallContext, Chain};
use crate::context::Context;
use crate::eras::Spon;
use crate::error::{Failure, Kind, Result};
use crate::output::{Report, format_pairs};
use crate::proposals::{Call, Proposal, State, governor};
use crate::staking::StakingPools;
use crate::time::format_span;
use crate::tx::{Step, StepReceipt};

/// Characters of a title that are accepted and shown.
const MAX_TITLE: usize = 500;

/// A proposal as all commands show it.
#[derive(Serialize)]
struct View {
    proposal: usize,
    /// The governor's.
    id: U256,
    title: String,
    proposer: Address,
    changes: Vec<String>,
    state: State,
    /// Unix seconds at which the state ends by itself.
    until: Option<u64>,
    /// The state in words.
    status: String,
    yes: Spon,
    no: Spon,
    abstain: Spon,
    /// `None` before the vote.
    quorum: Option<Spon>,
}

pub(crate) async fn run(context: &Context, args: Gov) -> Result<Report> {
    let chain = context.chain().await?;
    let at = *governor(&chain)?.address();
    let changes = Changes::load(&chain).await?;
    // The changes are shown before anything is signed.
    let show = |calls: &[Call]| {
        for change in changes.describe(calls, PRESENT) {
            context.output.note(&format!("the proposal is to {change}"));
        }
    };
    let (proposal, step) = match args {
        Gov::List => return list(context, &chain, &changes).await,
        Gov::Propose { title, commands } => {
            if title.trim().is_empty() || title.chars().count() > MAX_TITLE {
                return Err(Failure::new(Kind::Usage, format!("a title has 1 to {MAX_TITLE} characters")));
            }
            let calls = gov_commands::calls(context, &chain, &commands).await?;
            show(&calls);
            let (targets, values, calldatas) =
                calls.into_iter().map(|call| (call.to, call.ether, call.data)).collect();
            let params = pools(context, &chain).await?;
            let call = INetworkGovernor::proposeWithParamsCall {
                targets,
                values,
                calldatas,
                description: title,
                params,
            };
            (None, Step::new("propose", "make the proposal", at, &call))
        }
        Gov::Vote { proposal, choice } => {
            let proposal = Proposal::load(&chain, proposal).await?;
            show(&proposal.calls());
            let step = vote(at, &proposal, choice, pools(context, &chain).await?);
            (Some(proposal), step)
        }
        Gov::Queue { proposal: number } | Gov::Execute { proposal: number } => {
            let proposal = Proposal::load(&chain, number).await?;
            let ProposalCreated { targets, values, calldatas, description, .. } = proposal.created.clone();
            let operation = (targets, values, calldatas, keccak256(description));
            let step = if matches!(args, Gov::Queue { .. }) {
                Step::new(
                    "queue",
                    format!("queue proposal {number}"),
                    at,
                    &INetworkGovernor::queueCall::from(operation),
                )
            } else {
                Step::new(
                    "execute",
                    format!("execute proposal {number}"),
                    at,
                    &INetworkGovernor::executeCall::from(operation),
                )
            };
            (Some(proposal), step)
        }
    };
    let sender = context.sender(&chain).await?;
    let Some(sent) = sender.send(step).await? else { return Ok(sender.dry_run_report()) };
    let proposal = match proposal {
        Some(proposal) => proposal,
        None => created_by(&chain, &sent).await?,
    };
    let view = View::read(&chain, &changes, &proposal, chain.head().await?.1).await?;
    let mut json = json!(view);
    if let Some(cast) = sent.event::<INetworkGovernor::VoteCastWithParams>() {
        context.output.note(&format!("you voted with {} SPON", Spon::from(cast.weight)));
        json["votes"] = json!(Spon::from(cast.weight));
    }
    json["transactions"] = json!([sent]);
    Ok(Report::new(&json, view.text()))
}

fn vote(governor: Address, proposal: &Proposal, choice: Choice, params: Bytes) -> Step {
    let call = INetworkGovernor::castVoteWithReasonAndParamsCall {
        id: proposal.created.id,
        support: choice as u8,
        reason: String::new(),
        params,
    };
    Step::new(
        "vote",
        format!("vote {choice:?} on proposal {}", proposal.number).to_lowercase(),
        governor,
        &call,
    )
}

/// The pools in which the account has shares, as the governor takes them.
async fn pools(context: &Context, chain: &Chain) -> Result<Bytes> {
    let (account, mut held) = (context.address().await?, Vec::new());
    for pool in StakingPools::of_providers(chain).joined_by(chain, account).await? {
        let shares =
            chain.staking().sharesOf(pool, account).call().await.or_call("cannot read your stake")?;
        held.extend((!shares.is_zero()).then_some(pool));
    }
    Ok(held.abi_encode().into())
}

async fn created_by(chain: &Chain, sent: &StepReceipt) -> Result<Proposal> {
    let id = sent.event::<ProposalCreated>().map(|created| created.id);
    Proposal::all(chain).await?.into_iter().find(|proposal| Some(proposal.created.id) == id).ok_or_else(
        || {
            Failure::new(
                Kind::Rpc,
                format!("transaction {} made the proposal, but the RPC does not list it yet", sent.hash),
            )
            .hint("`iono gov list` will show its number")
        },
    )
}

async fn list(context: &Context, chain: &Chain, changes: &Changes) -> Result<Report> {
    let (proposals, (_, now)) = (Proposal::all(chain).await?, chain.head().await?);
    let views =
        stream::iter(proposals.iter().rev()).map(|proposal| View::read(chain, changes, proposal, now));
    let views: Vec<View> = views.buffered(CONCURRENT_READS).try_collect().await?;
    if views.is_empty() {
        context.output.note("there are no proposals");
    }
    Ok(Report::new(&views, views.iter().map(View::text).collect::<Vec<_>>().join("\n\n")))
}

impl View {
    async fn read(chain: &Chain, changes: &Changes, proposal: &Proposal, now: u64) -> Result<Self> {
        let (governor, created) = (governor(chain)?, &proposal.created);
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
            State::Open => (format!("open for {left}"), PRESENT),
            State::Passed => ("passed; anyone can queue it".to_owned(), PRESENT),
            State::Queued => (format!("passed; it can be executed in {left}"), PRESENT),
            State::Ready => ("passed; anyone can execute it".to_owned(), PRESENT),
            State::Cancelled => ("cancelled".to_owned(), proposal.block),
            State::Defeated => ("defeated".to_owned(), proposal.block),
            State::Executed => ("executed".to_owned(), proposal.block),
        };
        Ok(Self {
            proposal: proposal.number,
            id: created.id,
            title: one_line(&created.description.chars().take(MAX_TITLE).collect::<String>()),
            proposer: created.proposer,
            changes: changes.describe(&proposal.calls(), block),
            state,
            until,
            status,
            yes: votes.yes.into(),
            no: votes.no.into(),
            abstain: votes.abstain.into(),
            quorum,
        })
    }

    fn text(&self) -> String {
        let Self { proposal, title, proposer, yes, no, abstain, .. } = self;
        let mut lines = vec![("proposal", format!("{proposal} by {proposer}")), ("title", title.clone())];
        lines.extend(self.changes.iter().map(|change| ("change", change.clone())));
        lines.push(("state", self.status.clone()));
        lines.extend(self.quorum.map(|quorum| {
            ("votes", format!("{yes} yes, {no} no, {abstain} abstain; the quorum is {quorum} SPON"))
        }));
        format_pairs(&lines)
    }
}
