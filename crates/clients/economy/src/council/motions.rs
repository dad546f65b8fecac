//! Motions of the council (SB-10), and the steps of amendments (SS-13).

use alloy::primitives::U256;
use alloy::sol_types::SolCall as _;
use iono_bindings::enums::council_motion_state as state;
use iono_bindings::{IAmendments, ICouncil};
use iono_client::chain::CallContext as _;
use iono_client::governance::{Call, one_line};
use iono_client::time::format_span;
use iono_client::{Error, ErrorKind, Result};
use serde::Serialize;
use ts_rs::TS;

use super::{Council, UNREAD};
use crate::{Economy, Sent, part};

/// Older motions are listed only while they can be executed and have two approvals, so that one member hides none.
const LISTED: usize = 20;
/// Motions that are read at once.
const PAGE: u64 = 100;
/// Seconds after a motion's `until` in which an earlier one can still be executed.
const LONGEST_LIFE: u64 = 60 * 86_400;

/// A motion of the council.
#[derive(Debug, Clone, Serialize, TS)]
pub struct CouncilMotion {
    /// Its number.
    pub motion: u64,
    /// What its proposer says about it.
    pub title: String,
    /// Its calls in words.
    pub changes: Vec<String>,
    /// Where it is.
    #[ts(type = "\"open\" | \"waiting\" | \"ready\" | \"executed\" | \"cancelled\" | \"expired\"")]
    pub state: &'static str,
    /// The same in words.
    pub status: String,
    /// Members that have approved it.
    pub approvals: u8,
    /// 5, or 7 for an upgrade.
    pub needed: u8,
}

impl Economy {
    /// For a member.
    pub async fn propose_in_council(&self, title: String, calls: Vec<Call>) -> Result<Sent<Council>> {
        self.client.governance().await?.announce(&calls).await?;
        let (targets, calls) = calls.into_iter().map(|call| (call.to, call.data)).unzip();
        self.send_to_council(
            "propose_in_council",
            "make the motion",
            &ICouncil::proposeCall { title, targets, calls },
        )
        .await
    }

    /// For a member.
    pub async fn approve_in_council(&self, number: u64) -> Result<Sent<Council>> {
        let motion = U256::from(number);
        let read = ICouncil::new(self.council_at()?, &self.chain().rpc)
            .motionOf(motion)
            .call()
            .await
            .or_call(UNREAD)?;
        self.client.governance().await?.announce(&calls_of(&read)).await?;
        self.send_to_council(
            "approve_in_council",
            &format!("approve motion {number}"),
            &ICouncil::approveCall { motion },
        )
        .await
    }

    /// Has the timelock make the calls of a motion that is ready.
    pub async fn execute_for_council(&self, number: u64) -> Result<Sent<Council>> {
        let call = ICouncil::executeCall { motion: U256::from(number) };
        self.send_to_council("execute_for_council", &format!("execute motion {number}"), &call).await
    }

    /// The call by which a vote takes the next step of the amendment with these calls.
    pub async fn amendment_step(&self, calls: Vec<Call>) -> Result<Call> {
        /// A vote takes at most a week, and can be executed for two more.
        const LEAD: u64 = 21 * 86_400;
        let to = part(self.chain().book.amendments, "amendments")?;
        let (targets, calls): (Vec<_>, Vec<_>) = calls.into_iter().map(|call| (call.to, call.data)).unzip();
        let contract = IAmendments::new(to, &self.chain().rpc);
        let next = contract
            .nextOf(targets.clone(), calls.clone())
            .call()
            .await
            .or_call("cannot read the amendment")?;
        let wait = next.from.saturating_to::<u64>().saturating_sub(self.now().await?);
        if wait > LEAD {
            let why = format!("step {} of this amendment is possible in {}", next.step, format_span(wait));
            return Err(Error::new(ErrorKind::Refused, why)
                .hint("a proposal would expire before; make it a week before that"));
        }
        Ok(Call {
            to,
            ether: U256::ZERO,
            data: IAmendments::approveCall { step: next.step, targets, calls }.abi_encode().into(),
        })
    }

    pub(super) async fn council_motions(&self, now: u64) -> Result<Vec<CouncilMotion>> {
        let (chain, at, governance) = (self.chain(), self.council_at()?, self.client.governance().await?);
        let count: u64 =
            ICouncil::new(at, &chain.rpc).motionCount().call().await.or_call(UNREAD)?.saturating_to();
        let (mut found, mut last, mut all) =
            (Vec::<(u64, iono_bindings::CouncilMotion)>::new(), count, Vec::new());
        while last != 0 && found.last().is_none_or(|(_, read)| read.until.to::<u64>() + LONGEST_LIFE > now) {
            let numbers = (last.saturating_sub(PAGE) + 1..=last).rev();
            let calls = numbers.clone().map(|number| ICouncil::motionOfCall { motion: U256::from(number) });
            found.extend(numbers.zip(chain.view_all(at, calls.collect()).await?));
            last = last.saturating_sub(PAGE);
        }
        for (index, (motion, read)) in found.into_iter().enumerate() {
            if index >= LISTED && (read.state > state::READY || read.approvals < 2) {
                continue;
            }
            let left = format_span(read.until.to::<u64>().saturating_sub(now));
            let (state, status) = match read.state {
                state::OPEN => ("open", format!("open for {left}")),
                state::WAITING => ("waiting", format!("passed; a vote can cancel it for {left}")),
                state::READY => ("ready", "passed; anyone can execute it".to_owned()),
                state::EXECUTED => ("executed", "executed".to_owned()),
                state::CANCELLED => ("cancelled", "cancelled".to_owned()),
                _ => ("expired", "expired".to_owned()),
            };
            let (title, changes) = (one_line(&read.title), governance.describe(&calls_of(&read)).await?);
            all.push(CouncilMotion {
                motion,
                title,
                changes,
                state,
                status,
                approvals: read.approvals,
                needed: read.needed,
            });
        }
        Ok(all)
    }
}

fn calls_of(motion: &iono_bindings::CouncilMotion) -> Vec<Call> {
    let calls = motion.targets.iter().zip(&motion.calls);
    calls.map(|(to, data)| Call { to: *to, ether: U256::ZERO, data: data.clone() }).collect()
}
