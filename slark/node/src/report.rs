//! The report of a slot in this operator's turn: it collects the ballots, asks all operators to sign what follows from
//! them, and submits the report once there is a quorum.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::U256;
use alloy::sol_types::SolCall as _;
use anyhow::{Context as _, Result};
use axum::body::Bytes;
use iono_bindings::{IChallengeManager, Quorum};
use iono_slots::now;
use iono_telemetry::fail_point;

use crate::node::Node;
use crate::proposal::Proposal;
use crate::signatures::{SignatureRequest, collect};
use crate::signing::{SignedReport, sign_report};
use crate::slot::ActiveSlot;

/// Interval at which the number of ballots is looked at.
const POLL: Duration = Duration::from_millis(200);

/// Makes the report; it may be cancelled at the end of the turn.
pub(crate) async fn make_report(node: &Node, slot: &Arc<ActiveSlot>, operator: u32, turn: u64) -> Result<()> {
    // Half of the turn is for the ballots.
    let latest = slot.end_of(turn) - slot.times.turn / 2;
    while now() < latest && !slot.has_all_ballots() {
        tokio::time::sleep(POLL).await;
    }
    let ballots = slot.count_ballots(turn);
    let count = ballots.len();
    let signed = sign_report(node, slot, turn, ballots.clone()).await?;
    let id = (slot.plan.slot, slot.plan.seed, turn);
    let proposal = Proposal::signed(id, ballots, &node.deployment.domain, &node.key);
    // All operators get the same bytes.
    let proposal = Bytes::from(serde_json::to_vec(&proposal)?);
    let request = SignatureRequest {
        path: "/v1/reports",
        body: proposal,
        digest: signed.digest,
        turn: slot.times.turn,
    };
    let quorum = collect(node, &slot.set, Some((operator, signed.signature)), &request).await?;
    tracing::info!(slot = slot.plan.slot, turn, ballots = count, "the report has a quorum");
    submit(node, slot, &signed, quorum).await
}

async fn submit(node: &Node, slot: &ActiveSlot, signed: &SignedReport, quorum: Quorum) -> Result<()> {
    let (number, seed) = (slot.plan.slot, slot.plan.seed);
    let (results, votes) = (signed.report.results_bytes(), signed.report.votes_bytes());
    let call = IChallengeManager::reportCall { slot: U256::from(number), seed, results, votes, quorum };
    fail_point("slark.before_report");
    let key = format!("report:{number}:{seed}");
    let (sender, manager) = (node.sender.clone(), node.deployment.domain.manager);
    // The slot's work is cancelled when the follower sees the report, which can be before the sender has the receipt.
    let sending = tokio::spawn(async move {
        let sent = sender.submit_again(&key, manager, call.abi_encode().into()).await;
        fail_point("slark.after_report");
        sent.map(|mined| {
            metrics::counter!("iono_slark_reports_total").increment(1);
            tracing::info!(slot = number, block = mined.block, gas = mined.gas_used, "reported");
        })
    });
    match sending.await? {
        Err(error) if error.revert_code() == Some("ChallengeManager_Reported") => Ok(()),
        sent => sent.context("the report was not taken"),
    }
}
