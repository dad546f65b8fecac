//! Motions of committees: reading, voting and closing (SS-13, SS-14, SS-15).
//!
//! A *motion* is one vote of a committee. It belongs to a *power*, a contract that stores what the motion is about and
//! carries out its result when anybody *closes* it. Most motions are *cases*, which somebody has filed with a deposit;
//! the voters share a part of that as their *fee*. The others are rounds of *app mining*, which share a pool among
//! functions by their votes.

use alloy::primitives::{Address, B256, U256};
use iono_bindings::enums::motion_state;
use iono_bindings::{IAppMining, ICases, ICommittees, IHeldDeposits};
use iono_client::chain::CallContext as _;
use iono_client::governance::one_line;
use iono_client::spon::Spon;
use iono_client::tx::Step;
use iono_client::{Error, ErrorKind, Event, Result};
use schemars::JsonSchema;
use serde::Serialize;

use crate::committees::Power;
use crate::{Economy, Sent, motion_text};

const UNREAD: &str = "cannot read the motions";
/// The most motions on a page.
const PAGE_SIZE: u64 = 50;

/// A case, or a round of app mining.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Motion {
    /// The motion's number.
    pub motion: u64,
    /// The committee that decides.
    pub committee: u32,
    /// `None` for a power that governance has added, and this release lacks.
    pub power: Option<Power>,
    /// What a vote for the motion does.
    pub effect: String,
    /// Who has filed the case.
    #[schemars(with = "Option<String>")]
    pub filer: Option<Address>,
    /// The filer's own text.
    pub evidence: Option<String>,
    /// The name of the motion's state.
    #[schemars(with = "String", extend("enum" = ["open", "waiting", "passed", "rejected", "lapsed", "cancelled"]))]
    pub state: &'static str,
    /// The motion's state in words.
    pub status: String,
    /// Whether the motion takes votes.
    pub takes_votes: bool,
    /// Whether the motion's result was carried out.
    pub is_closed: bool,
    /// Votes for the motion.
    pub yes: Spon,
    /// Votes against the motion.
    pub no: Spon,
    /// The number of votes of which a decision needs more than half.
    pub total: Spon,
    /// What was slashed or paid.
    pub result: Spon,
    /// What the account can collect: its fee as a voter, and as the filer a held deposit that is due.
    pub fee: Spon,
    /// The functions with votes in a round of app mining.
    pub apps: Vec<App>,
}

/// A function in a round of app mining.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct App {
    /// The function's id.
    #[schemars(with = "String")]
    pub function: B256,
    /// The function's votes.
    pub votes: Spon,
    /// What the function's owner has not been paid yet.
    pub due: Spon,
}

impl Economy {
    /// Reads a page of motions, the newest first. With `before` it has only those with lower numbers.
    pub async fn motions(&self, before: Option<u64>) -> Result<Vec<Motion>> {
        let mut newest = self.motion_count().await?;
        if let Some(before) = before {
            newest = newest.min(before.saturating_sub(1));
        }
        let oldest = newest.saturating_sub(PAGE_SIZE) + 1;
        self.read_motions((oldest..=newest).rev().collect()).await
    }

    /// Reads one motion.
    pub async fn motion(&self, number: u64) -> Result<Motion> {
        if !(1..=self.motion_count().await?).contains(&number) {
            return Err(Error::new(ErrorKind::NotFound, format!("there is no motion {number}"))
                .hint("`iono gov motion list` shows all"));
        }
        Ok(self.read_motions(vec![number]).await?.remove(0))
    }

    /// Votes on a motion. `choice` is `yes` or `no`, or in a round of app mining a function's id.
    pub async fn vote(&self, number: u64, choice: &str) -> Result<Sent<Motion>> {
        let known = self.motion(number).await?;
        let motion = U256::from(number);
        let choice = choice.trim().to_lowercase();
        let doing = format!("vote {choice} on motion {number}");
        let step = if known.power == Some(Power::AppMining) {
            let Ok(id) = choice.parse::<B256>() else {
                return Err(Error::new(ErrorKind::Usage, "a vote in app mining is the id of a function"));
            };
            let at = Power::AppMining.contract(&self.chain().book)?;
            Step::new("vote_on_motion", doing, at, &IAppMining::voteCall { round: motion, id })
        } else {
            let support = match choice.as_str() {
                "yes" => true,
                "no" => false,
                _ => return Err(Error::new(ErrorKind::Usage, "a vote on a case is yes or no")),
            };
            Step::new(
                "vote_on_motion",
                doing,
                self.committees_at()?,
                &ICommittees::voteCall { motion, support },
            )
        };
        self.client.emit(Event::ProposedChange { change: known.effect });
        let transactions = vec![self.client.send(step).await?];
        Sent::of(self.motion(number).await, transactions)
    }

    /// Closes a motion unless it is closed, and pays what is due: the account's fee or deposit, and the functions of a round.
    /// `also` is a function that the round does not list.
    pub async fn close(&self, number: u64, also: Option<B256>) -> Result<Sent<Motion>> {
        let mut known = self.motion(number).await?;
        let motion = U256::from(number);
        let sender = self.client.sender().await?;
        let Some(power) = known.power else {
            return Err(Error::new(ErrorKind::Refused, "this release does not know the motion's contract"));
        };
        let at = power.contract(&self.chain().book)?;

        let mut transactions = Vec::new();
        if !known.is_closed {
            // The contract of app mining has the same function as those of cases.
            let call = ICases::closeCall { motion };
            let step = Step::new("close_motion", format!("close motion {number}"), at, &call);
            transactions.push(sender.send_last(step).await?);
            known = self.motion(number).await?;
        }

        let mut steps = Vec::new();
        if known.fee.0 != 0 {
            let call = ICases::collectCall { motion, voter: sender.address() };
            steps.push(Step::new("collect_fee", "collect what is due", at, &call));
        }
        for id in functions_to_pay(&known.apps, also) {
            let call = IAppMining::payCall { round: motion, id };
            steps.push(Step::new("pay_app", format!("pay function {id}"), at, &call));
        }
        transactions.extend(sender.send_each(steps).await?);
        sender.finish()?;
        Sent::of(self.motion(number).await, transactions)
    }

    async fn motion_count(&self) -> Result<u64> {
        let contract = ICommittees::new(self.committees_at()?, &self.chain().rpc);
        Ok(contract.motionCount().call().await.or_call(UNREAD)?.saturating_to())
    }

    async fn read_motions(&self, numbers: Vec<u64>) -> Result<Vec<Motion>> {
        let chain = self.chain();
        let voter = self.reader().await;
        let calls =
            numbers.iter().map(|number| ICommittees::motionOfCall { motion: U256::from(*number) }).collect();
        let stored = chain.view_all(self.committees_at()?, calls).await?;
        let now = self.block_time().await?;
        let mut motions: Vec<Motion> =
            numbers.iter().zip(&stored).map(|(number, stored)| Motion::new(*number, stored, now)).collect();

        // What a motion is about is stored in the contract of its power.
        for (_, power) in Power::ALL {
            let at = power.contract(&chain.book)?;
            let mut of_power = Vec::new();
            for (motion, stored) in motions.iter_mut().zip(&stored) {
                if stored.power == at {
                    motion.power = Some(power);
                    of_power.push(motion);
                }
            }
            if power == Power::AppMining {
                self.add_rounds(at, of_power).await?;
            } else {
                self.add_held_deposits(at, &mut of_power, now).await?;
                self.add_cases(power, voter, of_power).await?;
            }
        }
        Ok(motions)
    }

    /// Completes motions with their cases, and with the fees that `voter` can collect.
    async fn add_cases(&self, power: Power, voter: Address, motions: Vec<&mut Motion>) -> Result<()> {
        let chain = self.chain();
        let at = power.contract(&chain.book)?;
        let ids: Vec<U256> = motions.iter().map(|motion| U256::from(motion.motion)).collect();
        let calls = ids.iter().map(|&motion| ICases::caseOfCall { motion }).collect();
        let cases = chain.view_all(at, calls).await?;
        let calls = ids.iter().map(|&motion| ICases::feeOfCall { motion, voter }).collect();
        let fees = chain.view_all(at, calls).await?;
        for ((motion, case), fee) in motions.into_iter().zip(cases).zip(fees) {
            motion.effect = motion_text::effect(power, &case);
            motion.filer = Some(case.filer);
            motion.evidence = Some(one_line(&case.evidence));
            motion.result = Spon(case.result.to());
            motion.fee = fee.into();
        }
        Ok(())
    }

    /// Adds to each status what has become of a held deposit. After a verdict that marks a provider or flags a
    /// function, the filer's part of the deposit is held for a time, and is lost if governance undoes the verdict. The
    /// funds for insurance and support hold none, nor do older markets.
    async fn add_held_deposits(&self, at: Address, motions: &mut [&mut Motion], now: u64) -> Result<()> {
        let ids = motions.iter().map(|motion| U256::from(motion.motion));
        let calls = ids.map(|motion| IHeldDeposits::heldDepositOfCall { motion }).collect();
        let deposits = self.optional_views(at, calls).await?;
        for (motion, deposit) in motions.iter_mut().zip(deposits) {
            if let Some(text) = deposit.and_then(|deposit| motion_text::held_deposit(&deposit, now)) {
                motion.status = format!("{}; {text}", motion.status);
            }
        }
        Ok(())
    }

    /// Completes rounds of app mining with their functions.
    async fn add_rounds(&self, at: Address, motions: Vec<&mut Motion>) -> Result<()> {
        for motion in motions {
            motion.effect = "share the pool of app mining among functions, by their votes".to_owned();
            motion.apps = self.apps(at, U256::from(motion.motion)).await?;
        }
        Ok(())
    }

    async fn apps(&self, at: Address, round: U256) -> Result<Vec<App>> {
        let chain = self.chain();
        let ids = IAppMining::new(at, &chain.rpc).roundOf(round).call().await.or_call(UNREAD)?.functions;
        let calls = ids.iter().map(|&id| IAppMining::votesForCall { round, id }).collect();
        let votes = chain.view_all(at, calls).await?;
        let calls = ids.iter().map(|&id| IAppMining::dueOfCall { round, id }).collect();
        let dues = chain.view_all(at, calls).await?;
        let mut apps = Vec::new();
        for ((function, votes), due) in ids.into_iter().zip(votes).zip(dues) {
            apps.push(App { function, votes: votes.into(), due: due.into() });
        }
        Ok(apps)
    }
}

/// The functions to which a round owes something, and `also` unless the round lists it.
fn functions_to_pay(apps: &[App], also: Option<B256>) -> Vec<B256> {
    let owed = apps.iter().filter(|app| app.due.0 != 0).map(|app| app.function);
    let unlisted = also.filter(|id| apps.iter().all(|app| app.function != *id));
    owed.chain(unlisted).collect()
}

impl Motion {
    /// A motion without what only the contract of its power knows.
    fn new(number: u64, read: &iono_bindings::Motion, now: u64) -> Self {
        let (state, status) = motion_text::state(read, now);
        Self {
            motion: number,
            committee: read.committee,
            power: None,
            effect: format!("UNKNOWN effect at {}", read.power),
            filer: None,
            evidence: None,
            state,
            status,
            takes_votes: read.state <= motion_state::WAITING && now < read.endsAt.to(),
            is_closed: read.isClosed,
            yes: Spon(read.yes.to()),
            no: Spon(read.no.to()),
            total: Spon(read.total.to()),
            result: Spon(0),
            fee: Spon(0),
            apps: Vec::new(),
        }
    }
}
