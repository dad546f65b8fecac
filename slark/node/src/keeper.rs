//! Closes eras, applies their records, and claims for those who asked. What is left to do follows from the chain, so any
//! keeper continues where another one stopped. Each waits a turn longer than the one before it; nodes outside the set of
//! operators come last.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{Address, B256, keccak256};
use alloy::sol_types::SolCall;
use anyhow::{Context as _, Result};
use iono_bindings::IEraManager::{applyLicensesCall, applyProvidersCall, closeCall};
use iono_rewards::Proven;
use iono_slots::now;
use iono_telemetry::fail_point;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::claims;
use crate::eras::Due;
use crate::node::{Node, PEER_TIMEOUT};
use crate::signatures::{SignatureRequest, collect};

const POLL: Duration = Duration::from_millis(500);
const RETRY_DELAY: Duration = Duration::from_secs(10);
/// Records in a transaction; one with harmed tenants is sent alone, since it pays each of them.
const BATCH: usize = 12;

/// The task that sends.
pub(crate) struct Keeper {
    node: Arc<Node>,
    manager: Address,
    /// Whole SPON.
    min_claim: u32,
    /// The closed era after which this process has claimed.
    claimed_after: Option<u32>,
}

impl Keeper {
    pub(crate) fn new(node: Arc<Node>, manager: Address, min_claim: u32) -> Self {
        Self { node, manager, min_claim, claimed_after: None }
    }

    /// Runs until the token is cancelled.
    pub(crate) async fn run(mut self, token: CancellationToken) {
        let mut waiting_since = now();
        let keep = async {
            loop {
                sleep(POLL).await;
                if !self.has_work() {
                    waiting_since = now();
                } else if now().saturating_sub(waiting_since) >= self.delay() {
                    // Each step is tried, so that one that keeps failing does not stop the others.
                    let results = [self.apply().await, self.claim().await, self.close().await];
                    for error in results.into_iter().filter_map(Result::err) {
                        metrics::counter!("iono_slark_keeper_failures_total").increment(1);
                        tracing::warn!(error = format!("{error:#}"), "trying again");
                        sleep(RETRY_DELAY).await;
                    }
                }
            }
        };
        token.run_until_cancelled(keep).await;
    }

    fn has_work(&self) -> bool {
        let is_current = self.node.state.borrow().is_current;
        is_current
            && (self.due().is_some()
                || self.claimed_after != self.closed_era()
                || self.next_batch().is_some())
    }

    /// The latest closed era whose records are derived.
    fn closed_era(&self) -> Option<u32> {
        self.node.eras.borrow().closed.as_ref().map(|closed| closed.records.summary.era)
    }

    /// The derived records lag a little behind the state.
    fn due(&self) -> Option<Arc<Due>> {
        let closed = self.node.state.borrow().ledger.closed.as_ref().map(|closed| closed.summary.era);
        self.node.eras.borrow().due.clone().filter(|due| Some(due.records.summary.era) > closed)
    }

    /// The chain's present era, and the seconds of a turn.
    fn era_and_turn(&self) -> (u32, u64) {
        let slots = &self.node.deployment.slots;
        let slot = slots.at(self.node.state.borrow().time);
        (slots.era(slot), slots.times(slot).turn)
    }

    /// Seconds for which work is left to the keepers before this one.
    fn delay(&self) -> u64 {
        let (era, turn) = self.era_and_turn();
        turn * self.node.operators_before(era)
    }

    async fn close(&self) -> Result<()> {
        let (node, (present, turn)) = (&self.node, self.era_and_turn());
        let Some(due) = self.due() else { return Ok(()) };
        let summary = due.records.summary.clone();
        let era = summary.era;
        let cannot = || format!("era {era} cannot be closed");
        let set = node.state.borrow().network.operators.set_at(present);
        let set = set.context("there are no operators").with_context(cannot)?;
        let own = node.number().filter(|number| set.member(*number).is_some());
        let own = own.map(|number| (number, due.signature(&node.key)));
        let request = SignatureRequest {
            path: "/v1/eras",
            body: serde_json::to_vec(&summary)?.into(),
            digest: due.digest,
            turn,
        };
        let collected =
            timeout(PEER_TIMEOUT + Duration::from_secs(turn / 10), collect(node, &set, own, &request));
        let mut state = node.state.clone();
        let quorum = tokio::select! {
            quorum = collected => quorum.context("too few operators have the same records").flatten().with_context(cannot)?,
            _ = state.wait_for(|state| state.ledger.closed.as_ref().is_some_and(|closed| closed.summary.era >= era)) => return Ok(()),
        };
        fail_point("slark.before_close");
        self.send(closeCall { summary, quorum }.abi_encode()).await.with_context(cannot)?;
        fail_point("slark.after_close");
        metrics::counter!("iono_slark_eras_closed_total").increment(1);
        tracing::info!(era, records = due.records.summary.records, "closed the era");
        Ok(())
    }

    async fn apply(&self) -> Result<()> {
        while let Some(call) = self.next_batch() {
            self.send(call).await.context("records cannot be applied")?;
            fail_point("slark.after_apply");
        }
        Ok(())
    }

    /// The call for some records of the closed era that are not applied yet.
    fn next_batch(&self) -> Option<Vec<u8>> {
        let closed = self.node.eras.borrow().closed.clone()?;
        let (all, state) = (&closed.records, self.node.state.borrow());
        let applied = state.ledger.closed.as_ref().filter(|applied| applied.summary == all.summary)?;
        if applied.providers.len() < all.providers.len() {
            let left = all.providers.iter().filter(|one| !applied.providers.contains(&one.record.provider));
            let (records, proofs) = match left.clone().find(|one| !one.record.harms.is_empty()) {
                Some(large) => batch([large]),
                None => batch(left),
            };
            return Some(applyProvidersCall { records, proofs }.abi_encode());
        }
        (applied.licenses.len() < all.licenses.len()).then(|| {
            let (records, proofs) =
                batch(all.licenses.iter().filter(|one| !applied.licenses.contains_key(&one.record.license)));
            applyLicensesCall { records, proofs }.abi_encode()
        })
    }

    async fn claim(&mut self) -> Result<()> {
        let era = self.closed_era();
        if self.claimed_after != era && self.next_batch().is_none() {
            claims::claim_for_all(&self.node, self.min_claim).await.context("rewards cannot be claimed")?;
            self.claimed_after = era;
        }
        Ok(())
    }

    /// Sends a call to `EraManager`, and waits until the state includes it.
    async fn send(&self, call: Vec<u8>) -> Result<()> {
        let key = format!("era:{}", keccak256(&call));
        let mined = match self.node.sender.submit_again(&key, self.manager, call.into()).await {
            Err(error) if error.revert_code() == Some("EraManager_Closed") => return Ok(()),
            sent => sent?,
        };
        self.node.state.clone().wait_for(|state| state.includes(mined.block)).await?;
        Ok(())
    }
}

fn batch<'a, T: Clone + 'a>(left: impl IntoIterator<Item = &'a Proven<T>>) -> (Vec<T>, Vec<Vec<B256>>) {
    left.into_iter().take(BATCH).map(|one| (one.record.clone(), one.proof.clone())).unzip()
}
