//! Collects what calls without a transaction owe, and moves earnings to the provider's ledger.

use std::collections::HashMap;
use std::time::Duration;

use alloy::primitives::{B256, Bytes, U256};
use anyhow::{Context as _, Result};
use futures::future::join_all;
use iono_bindings::IFunctionBook;
use iono_functions::contract;
use iono_functions::wire::{self, Request, Statement, StatementRequest, vouched};
use iono_rounds::{Account, Signature, Signatures, quorum, recover, sign};

use super::Member;
use crate::ledger::{Ledger, OPEN_PERIODS, PERIOD};

const TICK: Duration = Duration::from_secs(2);
const DAY: u64 = 86_400;
/// Seconds after a failure.
const RETRY: u64 = 20;
/// Seconds for which a mined settlement counts although the chain does not show it.
const TRUSTED: u64 = 600;
/// Gas to settle, and to claim.
const GAS: (u64, u64) = (150_000, 120_000);
/// A sum is collected daily from this many times its gas on, and at once from this many.
const WORTH: (u64, u64) = (10, 50);
/// The same for one that outgrows the budget's reserve, and that another version could take.
const UNRESERVED: u64 = 3;
/// Seconds for which a member stays to sign for its peers: after its version has ended, and after its lease has.
const STAY: (u64, u64) = (3 * 3_600, 30 * DAY);

/// Unix seconds of an account's last steps.
#[derive(Default)]
struct Times {
    settled: u64,
    failed: u64,
    adopted_before: u64,
    /// The last settlement, with the total that it has paid.
    mined: (u64, U256),
    /// The last sum that was not worth so many times its gas. It waits before the gas price is read again.
    too_small: ((U256, u64), u64),
    /// The waiting version for which it was last settled.
    announced: B256,
}

impl Member {
    /// Returns when nothing can be collected any more.
    pub(super) async fn settle_until_done(&self) {
        let (mut times, mut with_lease) = (HashMap::<Account, Times>::new(), self.context.now());
        let (mut claim_at, mut was_ending) = (self.context.now() + DAY, false);
        loop {
            tokio::time::sleep(TICK).await;
            let (now, state) = (self.context.now(), self.state());
            with_lease = if self.has_lease(None) { now } else { with_lease };
            let is_ending = with_lease != now || state.record.endsAt != 0;
            let ledgers: Vec<Ledger> = self.accounts.ledgers.lock().values().cloned().collect();
            times.retain(|account, _| ledgers.iter().any(|ledger| ledger.call.account == *account));
            for ledger in ledgers {
                let times =
                    times.entry(ledger.call.account).or_insert(Times { settled: now, ..Times::default() });
                if now < times.failed + RETRY {
                    continue;
                }
                match self.settle_if_due(&ledger, times, is_ending).await {
                    Ok(has_settled) if has_settled && is_ending => claim_at = now,
                    Ok(_) => {}
                    Err(error) => {
                        times.failed = now;
                        tracing::warn!(version = %self.version, error = format!("{error:#}"), "calls cannot be settled yet");
                    }
                }
            }
            let has_ended = state.record.endsAt != 0
                && (state.record.startsAt == 0 || now > state.record.endsAt + STAY.0);
            let is_done = has_ended || now > with_lease + STAY.1;
            if now >= claim_at || is_done || std::mem::replace(&mut was_ending, is_ending) != is_ending {
                match self.claim(is_ending).await {
                    Ok(()) if is_done => return,
                    Ok(()) => claim_at = now + DAY,
                    Err(error) => {
                        tracing::warn!(version = %self.version, error = format!("{error:#}"), "earnings cannot be claimed yet");
                        claim_at = now + RETRY;
                        tokio::time::sleep(Duration::from_secs(RETRY)).await;
                    }
                }
            }
        }
    }

    /// Returns whether it has settled.
    async fn settle_if_due(&self, ledger: &Ledger, times: &mut Times, is_ending: bool) -> Result<bool> {
        let (call, now, state) = (&ledger.call, self.context.now(), self.state());
        let (budget, nodes) = (self.budget(call).await?, state.record.nodes.len());
        if budget.record.epoch > call.account.epoch {
            self.accounts.remove(&call.account);
            return Ok(false);
        }
        let before = (now / PERIOD).saturating_sub(OPEN_PERIODS);
        if times.adopted_before < before && ledger.has_calls_since(times.adopted_before) {
            let stated: Vec<_> =
                self.statements(call.account, before).await.into_iter().map(|one| one.before).collect();
            self.accounts.change(call, nodes, |ledger| ledger.adopt(before, &stated));
            times.adopted_before =
                if stated.len() + 1 >= quorum(nodes) { before } else { times.adopted_before };
            times.failed = if times.adopted_before == before { times.failed } else { now };
        }
        let cap = ledger.cap.map_or(U256::MAX, |cap| U256::from(cap.amount));
        let mut paid = budget.settled[self.me];
        if now < times.mined.0 + TRUSTED {
            paid = paid.max(times.mined.1);
        }
        let affordable = contract::without_owner_fee(&state.record, budget.funds_for(self.version));
        let due_of = |total: U256| total.min(cap).saturating_sub(paid).min(affordable);
        let due = due_of(ledger.totals()[self.me]);
        // Once for each version that waits: it may wait for days, and each settlement costs gas.
        let next = state.info.next;
        let is_announced = !next.is_zero() && next != self.version && next != times.announced;
        if due.is_zero() || budget.record.epoch != call.account.epoch || now < times.settled + RETRY / 2 {
            return Ok(false);
        }
        let reserved =
            contract::without_owner_fee(&state.record, budget.reserve_of(self.version)) / U256::from(nodes);
        let (times_gas, least) = match () {
            () if is_ending || is_announced || budget.record.closesAt != 0 => (1, U256::ZERO),
            // A settlement makes the reserve larger.
            () if due > reserved / U256::from(2) => (UNRESERVED, U256::ZERO),
            () if now >= times.settled + DAY => (WORTH.0, U256::ZERO),
            () => (WORTH.1, self.context.in_token(U256::from(10_u64.pow(18)), state.info.token)?),
        };
        if due <= least || (times.too_small.0 == (due, times_gas) && now < times.too_small.1 + PERIOD / 2) {
            return Ok(false);
        }
        let gas = self.gas_cost(GAS.0).await?;
        if due <= gas * U256::from(times_gas) {
            (times.too_small, times.announced) = (((due, times_gas), now), next);
            return Ok(false);
        }
        let (total, quorum) = self.signed_total(call.account).await?;
        times.settled = now;
        let amount = due_of(U256::from(total));
        if amount <= gas {
            return Ok(false);
        }
        let settle = IFunctionBook::settleCall {
            call: contract::to_call(call),
            node: self.me as u8,
            total,
            quorum: contract::to_signatures(&quorum),
            cap: ledger.cap.map_or(0, |cap| cap.amount),
            capSignature: ledger.cap.map(|cap| Bytes::from(cap.signature.to_vec())).unwrap_or_default(),
        };
        let key = format!("settle:{}:{total}:{}", call.id(), budget.settled[self.me]);
        self.context.send(&key, *self.context.book.address(), settle).await?;
        (times.mined, times.announced) = ((now, paid + amount), next);
        tracing::info!(version = %self.version, total, "calls of a function are settled");
        Ok(true)
    }

    async fn statements(&self, account: Account, before: u64) -> Vec<Statement> {
        let answers = self
            .state()
            .peers
            .ask_all(wire::STATEMENT, &StatementRequest { account, before, token: None })
            .await;
        answers.into_iter().map(|(_, statement)| statement).collect()
    }

    /// What a node has earned by this one's count, or by what the others vouch for if that is more.
    async fn earned(&self, account: Account, node: usize) -> U256 {
        let (own, stated) = (self.totals(&account), self.statements(account, 0).await);
        let values = stated.iter().filter_map(|one| one.totals.get(node).copied()).chain([own[node]]);
        own[node].max(vouched(own.len(), values.collect()))
    }

    /// Signs that a node has earned `wanted`, or as much of that as it has.
    pub(crate) async fn sign_total(&self, account: Account, node: usize, wanted: u128) -> (u128, Signature) {
        let mut total = self.totals(&account)[node];
        if total < U256::from(wanted) {
            total = self.earned(account, node).await;
        }
        let total = wanted.min(total.saturating_to());
        let digest =
            account.total_digest(&self.context.domain, self.function, self.version, node as u8, total);
        (total, sign(&self.context.key, digest))
    }

    /// The highest total of this node that a quorum signs.
    async fn signed_total(&self, account: Account) -> Result<(u128, Signatures)> {
        let (state, mut wanted) = (self.state(), self.earned(account, self.me).await.saturating_to());
        let nodes = state.record.nodes.len();
        for _ in 0..nodes {
            let ask = async |node: usize| match state.peers.get(node) {
                Some(peer) => peer.ask::<(u128, Signature)>(Request::Total(account, wanted)).await.ok(),
                None if node == self.me => Some(self.sign_total(account, node, wanted).await),
                None => None,
            };
            let answers = join_all((0..nodes).map(ask).collect::<Vec<_>>()).await;
            let valid = answers.into_iter().enumerate().filter_map(|(node, answer)| {
                let (total, signature) = answer?;
                let digest = account.total_digest(
                    &self.context.domain,
                    self.function,
                    self.version,
                    self.me as u8,
                    total,
                );
                (recover(digest, &signature) == Some(state.record.nodes[node].key))
                    .then_some((node, total, signature))
            });
            let mut valid: Vec<_> = valid.collect();
            let whole = valid
                .iter()
                .filter(|(_, total, _)| *total == wanted)
                .map(|(node, _, signature)| (*node, *signature));
            if let Some(signatures) = Signatures::of_quorum(nodes, whole) {
                return Ok((wanted, signatures));
            }
            valid.sort_by_key(|(_, total, _)| std::cmp::Reverse(*total));
            wanted = valid.get(quorum(nodes) - 1).context("too few nodes answer")?.1.min(wanted);
        }
        anyhow::bail!("the nodes sign no common total")
    }

    async fn claim(&self, is_ending: bool) -> Result<()> {
        let context = &self.context;
        let record = context.book.versionOf(self.version).call().await?;
        let earned = U256::from(record.nodes.get(self.me).map_or(0, |node| node.earned));
        if earned > self.gas_cost(GAS.1 * if is_ending { 1 } else { WORTH.0 }).await? {
            let claim = IFunctionBook::claimCall { version: self.version, node: U256::from(self.me) };
            context
                .send(&format!("claim:{}:{}", self.version, context.now()), *context.book.address(), claim)
                .await?;
        }
        Ok(())
    }
}
