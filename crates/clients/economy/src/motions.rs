//! Motions of committees: reading, voting and closing (SS-13, SS-14, SS-15).

use alloy::primitives::{Address, B256, U256};
use iono_bindings::enums::motion_state;
use iono_bindings::{IAppMining, ICases, ICommittees};
use iono_client::chain::CallContext as _;
use iono_client::governance::one_line;
use iono_client::spon::Spon;
use iono_client::tx::Step;
use iono_client::{Error, ErrorKind, Event, Result};
use serde::Serialize;
use ts_rs::TS;

use crate::committees::Power;
use crate::{Economy, Sent, motion_text};

const UNREAD: &str = "cannot read the motions";
/// Motions on a page.
const PAGE: u64 = 50;

/// A case, or a round of app mining.
#[derive(Debug, Clone, Serialize, TS)]
pub struct Motion {
    /// Its number.
    pub motion: u64,
    /// The committee that decides.
    pub committee: u32,
    /// `None` for a power that governance has added, and this release lacks.
    pub power: Option<Power>,
    /// What a vote for it does.
    pub effect: String,
    /// Who has filed the case.
    #[ts(type = "string | null")]
    pub filer: Option<Address>,
    /// The filer's own text.
    pub evidence: Option<String>,
    /// Where it is.
    #[ts(type = "\"open\" | \"waiting\" | \"passed\" | \"rejected\" | \"lapsed\" | \"cancelled\"")]
    pub state: &'static str,
    /// The same in words.
    pub status: String,
    /// Whether it takes votes.
    pub takes_votes: bool,
    /// Whether its result was carried out.
    pub is_closed: bool,
    /// Votes for it.
    pub yes: Spon,
    /// Votes against it.
    pub no: Spon,
    /// A decision needs more than half of this.
    pub total: Spon,
    /// What was slashed or paid.
    pub result: Spon,
    /// What the account can collect as a voter.
    pub fee: Spon,
    /// The functions with votes in a round of app mining.
    pub apps: Vec<App>,
}

/// A function in a round of app mining.
#[derive(Debug, Clone, Serialize, TS)]
pub struct App {
    /// Its id.
    #[ts(type = "string")]
    pub function: B256,
    /// Its votes.
    pub votes: Spon,
    /// What its owner has not been paid yet.
    pub due: Spon,
}

impl Economy {
    /// A page of motions, the newest first.
    pub async fn motions(&self, before: Option<u64>) -> Result<Vec<Motion>> {
        let last = self.motion_count().await?.min(before.map_or(u64::MAX, |before| before.saturating_sub(1)));
        self.read_motions((last.saturating_sub(PAGE) + 1..=last).rev().collect()).await
    }

    /// One motion.
    pub async fn motion(&self, number: u64) -> Result<Motion> {
        if !(1..=self.motion_count().await?).contains(&number) {
            return Err(Error::new(ErrorKind::NotFound, format!("there is no motion {number}"))
                .hint("`iono gov motion list` shows all"));
        }
        Ok(self.read_motions(vec![number]).await?.remove(0))
    }

    /// `choice` is `yes` or `no`, or in a round of app mining a function's id.
    pub async fn vote(&self, number: u64, choice: &str) -> Result<Sent<Motion>> {
        let (known, motion, choice) =
            (self.motion(number).await?, U256::from(number), choice.trim().to_lowercase());
        let (doing, is_round) =
            (format!("vote {choice} on motion {number}"), known.power == Some(Power::AppMining));
        let step = match (choice.as_str(), choice.parse::<B256>()) {
            (_, Ok(id)) if is_round => {
                let at = Power::AppMining.contract(&self.chain().book)?;
                Step::new("vote_on_motion", doing, at, &IAppMining::voteCall { round: motion, id })
            }
            ("yes" | "no", _) if !is_round => {
                let call = ICommittees::voteCall { motion, support: choice == "yes" };
                Step::new("vote_on_motion", doing, self.committees_at()?, &call)
            }
            _ if is_round => {
                return Err(Error::new(ErrorKind::Usage, "a vote in app mining is the id of a function"));
            }
            _ => return Err(Error::new(ErrorKind::Usage, "a vote on a case is yes or no")),
        };
        self.client.emit(Event::ProposedChange { change: known.effect });
        let transactions = vec![self.client.send(step).await?];
        Ok(Sent { result: self.motion(number).await?, transactions })
    }

    /// Closes a motion unless it is closed, and pays what is due: the account's fee as a voter, and the functions of a round.
    /// `also` is a function that the round does not list.
    pub async fn close(&self, number: u64, also: Option<B256>) -> Result<Sent<Motion>> {
        let (mut known, motion, sender) =
            (self.motion(number).await?, U256::from(number), self.client.sender().await?);
        let unknown = || Error::new(ErrorKind::Refused, "this release does not know the motion's contract");
        let (at, mut transactions) =
            (known.power.ok_or_else(unknown)?.contract(&self.chain().book)?, Vec::new());
        if !known.is_closed {
            // App mining has the same function.
            let step = Step::new(
                "close_motion",
                format!("close motion {number}"),
                at,
                &ICases::closeCall { motion },
            );
            transactions.push(sender.send_last(step).await?);
            known = self.motion(number).await?;
        }
        let call = ICases::collectCall { motion, voter: sender.address() };
        let mut steps = Vec::from_iter(
            (known.fee.0 != 0).then(|| Step::new("collect_fee", "collect the fee", at, &call)),
        );
        let unlisted = also.filter(|id| known.apps.iter().all(|app| app.function != *id));
        for id in known.apps.iter().filter(|app| app.due.0 != 0).map(|app| app.function).chain(unlisted) {
            steps.push(Step::new(
                "pay_app",
                format!("pay function {id}"),
                at,
                &IAppMining::payCall { round: motion, id },
            ));
        }
        transactions.extend(sender.send_each(steps).await?);
        sender.finish()?;
        Ok(Sent { result: self.motion(number).await?, transactions })
    }

    async fn motion_count(&self) -> Result<u64> {
        let contract = ICommittees::new(self.committees_at()?, &self.chain().rpc);
        Ok(contract.motionCount().call().await.or_call(UNREAD)?.saturating_to())
    }

    async fn read_motions(&self, numbers: Vec<u64>) -> Result<Vec<Motion>> {
        let (chain, voter) = (self.chain(), self.reader().await);
        let calls = numbers.iter().map(|number| ICommittees::motionOfCall { motion: U256::from(*number) });
        let (read, (_, now)) =
            (chain.view_all(self.committees_at()?, calls.collect()).await?, chain.head().await?);
        let mut all: Vec<Motion> =
            numbers.iter().zip(&read).map(|(number, one)| Motion::new(*number, one, now)).collect();
        for (_, power) in Power::ALL {
            let at = power.contract(&chain.book)?;
            let mut own: Vec<&mut Motion> = all
                .iter_mut()
                .zip(&read)
                .filter(|(_, one)| one.power == at)
                .map(|(motion, _)| motion)
                .collect();
            own.iter_mut().for_each(|motion| motion.power = Some(power));
            if power == Power::AppMining {
                for motion in own {
                    "share the pool of app mining among functions, by their votes"
                        .clone_into(&mut motion.effect);
                    motion.apps = self.apps(at, U256::from(motion.motion)).await?;
                }
                continue;
            }
            let ids: Vec<U256> = own.iter().map(|motion| U256::from(motion.motion)).collect();
            let cases =
                chain.view_all(at, ids.iter().map(|id| ICases::caseOfCall { motion: *id }).collect()).await?;
            let fees = chain
                .view_all(at, ids.iter().map(|id| ICases::feeOfCall { motion: *id, voter }).collect())
                .await?;
            for ((motion, case), fee) in own.into_iter().zip(cases).zip(fees) {
                (motion.effect, motion.filer) = (motion_text::effect(power, &case), Some(case.filer));
                (motion.evidence, motion.result, motion.fee) =
                    (Some(one_line(&case.evidence)), Spon(case.result.to()), fee.into());
            }
        }
        Ok(all)
    }

    async fn apps(&self, at: Address, round: U256) -> Result<Vec<App>> {
        let chain = self.chain();
        let ids = IAppMining::new(at, &chain.rpc).roundOf(round).call().await.or_call(UNREAD)?.functions;
        let votes = chain
            .view_all(at, ids.iter().map(|id| IAppMining::votesForCall { round, id: *id }).collect())
            .await?;
        let due = chain
            .view_all(at, ids.iter().map(|id| IAppMining::dueOfCall { round, id: *id }).collect())
            .await?;
        let apps = ids.into_iter().zip(votes).zip(due);
        Ok(apps
            .map(|((function, votes), due)| App { function, votes: votes.into(), due: due.into() })
            .collect())
    }
}

impl Motion {
    /// Without what its power knows.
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
