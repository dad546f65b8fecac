//! The council and its elections (SB-10).

mod motions;

use alloy::primitives::{Address, U256, keccak256};
use alloy::sol_types::SolCall;
use iono_bindings::{ICouncil, ITimelock};
use iono_client::Result;
use iono_client::chain::CallContext as _;
use iono_client::governance::COUNCIL_ROLES;
use iono_client::spon::Spon;
use iono_client::time::{format_span, format_timestamp};
use iono_client::tx::{Step, StepReceipt};
use serde::Serialize;
use ts_rs::TS;

pub use self::motions::CouncilMotion;
use crate::{Economy, Sent, part};

const UNREAD: &str = "cannot read the council";
/// Elections in which the account's locked SPON are looked for.
const SEARCHED: u64 = 200;

/// The council with its latest election.
#[derive(Debug, Clone, Serialize, TS)]
pub struct Council {
    /// Up to nine.
    #[ts(type = "string[]")]
    pub members: Vec<Address>,
    /// Whether a vote has let it use the timelock.
    pub has_power: bool,
    /// What can be done now.
    #[ts(type = "\"none\" | \"due\" | \"nomination\" | \"vote\" | \"counting\"")]
    pub phase: &'static str,
    /// The same in words.
    pub status: String,
    /// Those of the latest election.
    pub candidates: Vec<Candidate>,
    /// Its votes.
    pub turnout: Spon,
    /// What these have to reach.
    pub quorum: Spon,
    /// The account's SPON in all elections.
    pub locked: Spon,
    /// The latest, the newest first.
    pub motions: Vec<CouncilMotion>,
}

/// A candidate.
#[derive(Debug, Clone, Serialize, TS)]
pub struct Candidate {
    /// Its account.
    #[ts(type = "string")]
    pub candidate: Address,
    /// Otherwise it is among the five with the most support.
    pub is_nominee: bool,
    /// In the pre-election.
    pub support: Spon,
    /// In the vote.
    pub votes: Spon,
}

impl Economy {
    /// The council with its latest election.
    pub async fn council(&self) -> Result<Council> {
        let (chain, at) = (self.chain(), self.council_at()?);
        let contract = ICouncil::new(at, &chain.rpc);
        let (election, (_, now)) =
            (contract.electionCount().call().await.or_call(UNREAD)?, chain.head().await?);
        let latest = contract.electionOf(election).call().await.or_call(UNREAD)?;
        let next: u64 = contract.nextElectionAt().call().await.or_call(UNREAD)?.saturating_to();
        let (voting_from, ends_at) = (latest.votingFrom.to::<u64>(), latest.endsAt.to::<u64>());
        let (phase, status) = match () {
            () if now < voting_from => (
                "nomination",
                format!("nominations and the pre-election end in {}", format_span(voting_from - now)),
            ),
            () if now < ends_at => ("vote", format!("the vote ends in {}", format_span(ends_at - now))),
            () if ends_at != 0 && !latest.isFinished => {
                ("counting", "the vote has ended; anyone can have it counted".to_owned())
            }
            () if now < next => {
                ("none", format!("the next election can begin at {}", format_timestamp(next * 1_000)))
            }
            () => ("due", "anyone can open an election".to_owned()),
        };
        let others = latest.preElected.iter().filter(|one| !latest.nominees.contains(one));
        let names: Vec<Address> = latest.nominees.iter().chain(others).copied().collect();
        let tallies = names.iter().map(|candidate| ICouncil::tallyOfCall { election, candidate: *candidate });
        let tallies = chain.view_all(at, tallies.collect()).await?;
        let candidates = names.into_iter().zip(tallies).map(|(candidate, tally)| Candidate {
            candidate,
            is_nominee: latest.nominees.contains(&candidate),
            support: Spon(tally.support.to()),
            votes: Spon(tally.votes.to()),
        });
        let (timelock, mut has_power) =
            (ITimelock::new(part(chain.book.timelock, "council")?, &chain.rpc), true);
        for (role, _) in COUNCIL_ROLES {
            has_power &= timelock.hasRole(keccak256(role), at).call().await.or_call(UNREAD)?;
        }
        Ok(Council {
            members: contract.members().call().await.or_call(UNREAD)?,
            has_power,
            phase,
            status,
            candidates: candidates.collect(),
            turnout: Spon(latest.turnout.to()),
            quorum: Spon(latest.quorum.to()),
            locked: Spon(self.ballots().await?.iter().map(|(_, ballot)| ballot.locked.to::<u128>()).sum()),
            motions: self.council_motions(now).await?,
        })
    }

    /// Opens an election that is due, or has one counted that has ended.
    pub async fn advance_election(&self) -> Result<Sent<Council>> {
        if self.council().await?.phase == "counting" {
            return self
                .send_to_council("finish_election", "count the votes", &ICouncil::finishCall {})
                .await;
        }
        self.send_to_council("open_election", "open an election", &ICouncil::openElectionCall {}).await
    }

    /// For a nominator.
    pub async fn nominate(&self, candidate: Address) -> Result<Sent<Council>> {
        self.send_to_council(
            "nominate",
            &format!("nominate {candidate}"),
            &ICouncil::nominateCall { candidate },
        )
        .await
    }

    /// Supports a candidate in the pre-election, or votes for one after it. The SPON are locked until a week after the election.
    pub async fn vote_for(&self, candidate: Address, amount: &str) -> Result<Sent<Council>> {
        let (tokens, is_vote) = (Self::spon(amount)?, self.council().await?.phase == "vote");
        let free = self
            .ballots()
            .await?
            .first()
            .map(|(_, own)| own.locked.saturating_sub(if is_vote { own.voted } else { own.supported }));
        let doing = format!(
            "vote for {candidate} with {} SPON, which are locked until a week after the election",
            Spon(tokens.to())
        );
        let step = Step::new(
            "vote_for_candidate",
            doing,
            self.council_at()?,
            &ICouncil::voteCall { candidate, tokens },
        );
        let missing = U256::from(tokens.saturating_sub(free.unwrap_or_default()));
        self.with_council(self.pay(self.chain().book.spon, missing, step).await?).await
    }

    /// Takes the account's SPON back from all elections that ended a week ago.
    pub async fn withdraw_votes(&self) -> Result<Sent<Council>> {
        let (at, sender) = (self.council_at()?, self.client.sender().await?);
        let is_running = matches!(self.council().await?.phase, "nomination" | "vote");
        let ended = self
            .ballots()
            .await?
            .into_iter()
            .skip(is_running.into())
            .filter(|(_, ballot)| !ballot.locked.is_zero());
        let steps = ended.map(|(election, _)| {
            Step::new("withdraw_votes", "withdraw the votes", at, &ICouncil::withdrawCall { election })
        });
        let transactions = sender.send_each(steps.collect()).await?;
        sender.finish()?;
        self.with_council(transactions).await
    }

    fn council_at(&self) -> Result<Address> {
        part(self.chain().book.council, "council")
    }

    async fn send_to_council(
        &self,
        name: &'static str,
        doing: &str,
        call: &impl SolCall,
    ) -> Result<Sent<Council>> {
        self.with_council(vec![self.client.send(Step::new(name, doing, self.council_at()?, call)).await?])
            .await
    }

    async fn with_council(&self, transactions: Vec<StepReceipt>) -> Result<Sent<Council>> {
        Ok(Sent { result: self.council().await?, transactions })
    }

    /// The account's, by election, the newest first.
    async fn ballots(&self) -> Result<Vec<(U256, ICouncil::ballotOfReturn)>> {
        let (chain, at, voter) = (self.chain(), self.council_at()?, self.reader().await);
        let count: u64 =
            ICouncil::new(at, &chain.rpc).electionCount().call().await.or_call(UNREAD)?.saturating_to();
        let elections = || (count.saturating_sub(SEARCHED) + 1..=count).rev().map(U256::from);
        let ballots = chain
            .view_all(at, elections().map(|election| ICouncil::ballotOfCall { election, voter }).collect())
            .await?;
        Ok(elections().zip(ballots).collect())
    }
}
