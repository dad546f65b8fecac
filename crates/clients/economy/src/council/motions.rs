//! Motions of the council (SB-10), and the steps of amendments (SS-13).
//!
//! A *motion* is a list of calls that a member proposes. Once enough members have approved it, it waits for a time in
//! which a vote of the network can cancel it, and then anybody can execute it. An *amendment* is a list of calls that
//! takes four votes of the network, its *steps*, with a waiting period between them.

use alloy::primitives::U256;
use alloy::sol_types::SolCall as _;
use iono_bindings::enums::council_motion_state as state;
use iono_bindings::{IAmendments, ICouncil};
use iono_client::chain::CallContext as _;
use iono_client::governance::{Call, one_line};
use iono_client::time::format_span;
use iono_client::{Error, ErrorKind, Result};
use iono_time::{DAY, WEEK};
use schemars::JsonSchema;
use serde::Serialize;

use super::{Council, UNREAD};
use crate::{Economy, Sent, part};

/// So many of the latest motions are listed in any state.
const ALWAYS_LISTED: usize = 20;
/// The most motions that are read at once.
const PAGE_SIZE: u64 = 100;
/// Ends the search through older motions. A motion's `until` is the time at which it becomes ready, or else expires.
/// Once that is this many seconds past, no earlier motion can be executed any more.
const LONGEST_LIFE: u64 = 60 * DAY;
/// Seconds after which a proposal has expired: its vote takes at most a week, and it can be executed for two more.
const PROPOSAL_LIFE: u64 = 3 * WEEK;

/// A motion of the council.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CouncilMotion {
    /// The motion's number.
    pub motion: u64,
    /// What the motion's proposer says about it.
    pub title: String,
    /// The motion's calls in words.
    pub changes: Vec<String>,
    /// The name of the motion's state.
    #[schemars(with = "String", extend("enum" = ["open", "waiting", "ready", "executed", "cancelled", "expired"]))]
    pub state: &'static str,
    /// The motion's state in words.
    pub status: String,
    /// Members that have approved the motion.
    pub approvals: u8,
    /// The approvals that the motion needs: 5, or 7 for an upgrade.
    pub needed: u8,
}

impl Economy {
    /// Makes a motion. The account has to be a member.
    pub async fn propose_in_council(&self, title: String, calls: Vec<Call>) -> Result<Sent<Council>> {
        self.client.governance().await?.announce(&calls).await?;
        let (targets, calls) = calls.into_iter().map(|call| (call.to, call.data)).unzip();
        let call = ICouncil::proposeCall { title, targets, calls };
        self.send_to_council("propose_in_council", "make the motion", &call).await
    }

    /// Approves a motion. The account has to be a member.
    pub async fn approve_in_council(&self, number: u64) -> Result<Sent<Council>> {
        let motion = U256::from(number);
        let contract = ICouncil::new(self.council_at()?, &self.chain().rpc);
        let stored = contract.motionOf(motion).call().await.or_call(UNREAD)?;
        self.client.governance().await?.announce(&calls_of(&stored)).await?;
        let doing = format!("approve motion {number}");
        self.send_to_council("approve_in_council", &doing, &ICouncil::approveCall { motion }).await
    }

    /// Has the timelock make the calls of a motion that is ready.
    pub async fn execute_for_council(&self, number: u64) -> Result<Sent<Council>> {
        let call = ICouncil::executeCall { motion: U256::from(number) };
        self.send_to_council("execute_for_council", &format!("execute motion {number}"), &call).await
    }

    /// The call by which a vote takes the next step of the amendment with these calls.
    pub async fn amendment_step(&self, calls: Vec<Call>) -> Result<Call> {
        let to = part(self.chain().book.amendments, "amendments")?;
        let (targets, calls): (Vec<_>, Vec<_>) = calls.into_iter().map(|call| (call.to, call.data)).unzip();
        let contract = IAmendments::new(to, &self.chain().rpc);
        let next = contract
            .nextOf(targets.clone(), calls.clone())
            .call()
            .await
            .or_call("cannot read the amendment")?;
        let wait = next.from.saturating_to::<u64>().saturating_sub(self.now().await?);
        if wait > PROPOSAL_LIFE {
            let why = format!("step {} of this amendment is possible in {}", next.step, format_span(wait));
            return Err(Error::new(ErrorKind::Refused, why)
                .hint("a proposal would expire before; make it a week before that"));
        }
        let call = IAmendments::approveCall { step: next.step, targets, calls };
        Ok(Call { to, ether: U256::ZERO, data: call.abi_encode().into() })
    }

    /// The latest motions, and older ones that still matter, the newest first.
    pub(super) async fn council_motions(&self, now: u64) -> Result<Vec<CouncilMotion>> {
        let governance = self.client.governance().await?;
        let mut listed = Vec::new();
        for (index, (number, stored)) in self.recent_motions(now).await?.into_iter().enumerate() {
            if index >= ALWAYS_LISTED && !still_matters(&stored) {
                continue;
            }
            let (state, status) = describe_state(&stored, now);
            listed.push(CouncilMotion {
                motion: number,
                title: one_line(&stored.title),
                changes: governance.describe(&calls_of(&stored)).await?,
                state,
                status,
                approvals: stored.approvals,
                needed: stored.needed,
            });
        }
        Ok(listed)
    }

    /// Reads motions with their numbers, from the newest back to where none can be executed any more.
    async fn recent_motions(&self, now: u64) -> Result<Vec<(u64, iono_bindings::CouncilMotion)>> {
        let chain = self.chain();
        let at = self.council_at()?;
        let mut newest: u64 =
            ICouncil::new(at, &chain.rpc).motionCount().call().await.or_call(UNREAD)?.saturating_to();
        let mut found = Vec::new();
        while newest != 0 {
            let oldest = newest.saturating_sub(PAGE_SIZE) + 1;
            let numbers = (oldest..=newest).rev();
            let calls =
                numbers.clone().map(|number| ICouncil::motionOfCall { motion: U256::from(number) }).collect();
            let page = chain.view_all(at, calls).await?;
            let are_older_expired =
                page.last().is_some_and(|motion| motion.until.to::<u64>() + LONGEST_LIFE <= now);
            found.extend(numbers.zip(page));
            if are_older_expired {
                break;
            }
            newest = oldest - 1;
        }
        Ok(found)
    }
}

/// Whether a motion can still be executed, and more than one member has approved it. Such a motion stays in the list,
/// so that a member cannot hide it behind many new ones.
fn still_matters(motion: &iono_bindings::CouncilMotion) -> bool {
    motion.state <= state::READY && motion.approvals >= 2
}

/// The name of a motion's state, and the state in words.
fn describe_state(motion: &iono_bindings::CouncilMotion, now: u64) -> (&'static str, String) {
    let left = format_span(motion.until.to::<u64>().saturating_sub(now));
    match motion.state {
        state::OPEN => ("open", format!("open for {left}")),
        state::WAITING => ("waiting", format!("passed; a vote can cancel it for {left}")),
        state::READY => ("ready", "passed; anyone can execute it".to_owned()),
        state::EXECUTED => ("executed", "executed".to_owned()),
        state::CANCELLED => ("cancelled", "cancelled".to_owned()),
        _ => ("expired", "expired".to_owned()),
    }
}

fn calls_of(motion: &iono_bindings::CouncilMotion) -> Vec<Call> {
    let calls = motion.targets.iter().zip(&motion.calls);
    calls.map(|(to, data)| Call { to: *to, ether: U256::ZERO, data: data.clone() }).collect()
}
