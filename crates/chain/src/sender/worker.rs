//! The one task that manages a key's nonces. Every tick compares the journal with the chain and advances each
//! intent: queued → sent → mined → final, or back after a re-org or when another transaction of the key used its
//! nonce. A step is written to the journal before it is carried out, so that after a crash in between it is
//! repeated with the same nonce.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::Bytes;
use alloy::rpc::types::TransactionReceipt;
use alloy::signers::local::PrivateKeySigner;
use alloy::transports::TransportError;
use iono_bindings::{DecodedRevert, revert_from_rpc};
use iono_store::{Intent, IntentState, StoreError};
use iono_telemetry::{Check, Health, fail_point};

use super::account::{Account, Broadcast, Nonces};
use super::balance::BalanceCheck;
use super::fees::Fees;
use super::gas::gas_limit;
use super::job::Job;
use super::refusal::{INSUFFICIENT_FUNDS, message_contains};
use super::{MinedTransaction, Shared, now};
use crate::{Rpc, SenderConfig};

/// Wait for a receipt of ours for a used nonce, before the block's transactions are searched for the one that used
/// it.
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(1);
/// The nonce counts as used by a stray transaction after this time when no node can tell which one used it.
const STRAY_NONCE_TIMEOUT: Duration = Duration::from_secs(60);
/// Polls between checks of mined transactions, which only have to become final; at most [`MAX_WAIT`].
const POLLS_PER_FINALITY_CHECK: u32 = 10;
const MAX_WAIT: Duration = Duration::from_secs(5);

pub(super) struct Worker {
    shared: Arc<Shared>,
    account: Account,
    config: SenderConfig,
    poll: Duration,
    finality_depth: u64,
    balance: BalanceCheck,
    journal: Check,
    /// The nonce after all known ones; a higher one on the chain means a stray transaction: another program sent
    /// with this key.
    expected_nonce: Option<u64>,
    /// Intents whose nonce is used but that have no receipt, and since when.
    missing_receipts: HashMap<String, Instant>,
    /// Head at which mined intents were last checked.
    mined_checked_at: u64,
    /// An intent was mined since then.
    newly_mined: bool,
    /// When the account's nonces were last read.
    nonces_at: Option<Instant>,
}

/// Why a tick stopped early; the next one continues.
#[derive(Debug, thiserror::Error)]
enum TickError {
    #[error(transparent)]
    Rpc(#[from] TransportError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("cannot sign: {0}")]
    Sign(#[from] alloy::signers::Error),
}

impl Worker {
    pub(super) fn new(
        shared: Arc<Shared>,
        rpc: &Rpc,
        signer: PrivateKeySigner,
        config: SenderConfig,
        health: &Health,
    ) -> Self {
        let balance = BalanceCheck::new(health, config.low_balance_gwei);
        let journal = health.check("journal");
        // Not red from the start: outages are reported by the `rpc` check.
        journal.ok();
        Self {
            shared,
            account: Account::new(rpc, signer),
            config,
            poll: rpc.config().poll(),
            finality_depth: rpc.config().finality_depth,
            balance,
            journal,
            expected_nonce: None,
            missing_receipts: HashMap::new(),
            mined_checked_at: 0,
            newly_mined: false,
            nonces_at: None,
        }
    }

    pub(super) async fn run(mut self) {
        let token = self.shared.shutdown.token();
        let mut changes = self.shared.changed.subscribe();
        let mut wait = self.poll;
        while !token.is_cancelled() {
            changes.mark_unchanged();
            match self.tick().await {
                Ok(()) => {
                    self.journal.ok();
                    wait = self.poll;
                }
                Err(error) => {
                    match &error {
                        TickError::Store(error) => self.journal.fail(error.to_string()),
                        error => tracing::debug!(%error, "sending is interrupted; trying again"),
                    }
                    tokio::time::sleep(wait).await;
                    wait = (wait * 2).min(MAX_WAIT);
                    continue;
                }
            }
            tokio::select! {
                () = token.cancelled() => {}
                _ = changes.changed() => {}
                () = tokio::time::sleep(self.poll) => {}
            }
        }
    }

    async fn tick(&mut self) -> Result<(), TickError> {
        if self.balance.is_due() {
            self.balance.run(&self.account).await?;
        }
        let intents: Vec<Intent> = self.shared.open.lock().values().cloned().collect();
        metrics::gauge!("iono_sender_open_intents").set(intents.len() as f64);
        if intents.is_empty() {
            return Ok(());
        }
        let only_mined = intents.iter().all(|intent| intent.state == IntentState::Mined);
        let interval = (self.poll * POLLS_PER_FINALITY_CHECK).min(MAX_WAIT);
        if only_mined && self.nonces_at.is_some_and(|at| at.elapsed() < interval) {
            return Ok(());
        }
        let nonces = self.nonces().await?;
        self.nonces_at = Some(Instant::now());
        let newly_mined = std::mem::take(&mut self.newly_mined);
        for intent in intents.iter().filter(|i| i.state == IntentState::Sent) {
            self.check_sent(intent, &nonces).await?;
        }
        if newly_mined || nonces.head != self.mined_checked_at {
            for intent in intents.iter().filter(|i| i.state == IntentState::Mined) {
                self.check_mined(intent, &nonces).await?;
            }
            self.mined_checked_at = nonces.head;
        }
        for intent in intents.iter().filter(|i| i.state == IntentState::Queued) {
            let in_flight = self.shared.open.lock().values().filter(|i| i.state == IntentState::Sent).count();
            if in_flight >= self.config.in_flight {
                break;
            }
            self.send(intent, &nonces).await?;
        }
        self.fill_nonce_gap(&nonces).await
    }

    /// Sends an empty transaction with an unused nonce below those in flight, which would wait for it for ever.
    /// Such a gap appears when a stray transaction is dropped, or when the call that had the nonce would now
    /// revert.
    async fn fill_nonce_gap(&self, nonces: &Nonces) -> Result<(), TickError> {
        let in_flight: BTreeSet<u64> = {
            let open = self.shared.open.lock();
            if open.values().any(|i| i.state == IntentState::Queued) {
                return Ok(()); // the next one to be sent uses it
            }
            open.values().filter(|i| i.state == IntentState::Sent).filter_map(|i| i.nonce).collect()
        };
        let (gap, address) = (nonces.pending, self.shared.address);
        if in_flight.contains(&gap) || in_flight.range(gap..).next().is_none() {
            return Ok(());
        }
        tracing::warn!(%address, nonce = gap, "nothing uses this nonce and others wait for it; filling it");
        let body = Job::new(address, Bytes::new()).to_json()?;
        let (key, state) = (format!("gap:{gap}:{}", now()), IntentState::Queued);
        let filler = Intent { key, sender: address, state, nonce: None, body };
        Ok(self.shared.record(filler).await?)
    }

    async fn nonces(&mut self) -> Result<Nonces, TickError> {
        let nonces = self.account.nonces().await?;
        let (address, pending) = (self.shared.address, nonces.pending);
        if let Some(expected) = self.expected_nonce
            && pending > expected
        {
            metrics::counter!("iono_sender_stray_transactions_total").increment(pending - expected);
            tracing::warn!(
                %address, nonce = pending, expected,
                "someone else sends with this key; going on after its transactions. Give each daemon a key of its own"
            );
        }
        self.expected_nonce = self.expected_nonce.max(Some(pending));
        Ok(nonces)
    }

    /// A sent intent: it may be mined, pending, dropped, too cheap, or have lost its nonce to a stray
    /// transaction.
    async fn check_sent(&mut self, intent: &Intent, nonces: &Nonces) -> Result<(), TickError> {
        let mut job = Job::from_intent(intent)?;
        if let Some(receipt) = self.account.receipt(&job).await? {
            self.missing_receipts.remove(&intent.key);
            return self.record_mined(intent, job, &receipt).await;
        }
        let Some(nonce) = intent.nonce else { return self.requeue(intent, job).await };
        if nonces.latest > nonce {
            if !self.is_nonce_lost(intent, &job, nonce, nonces.head).await? {
                return Ok(());
            }
            self.missing_receipts.remove(&intent.key);
            tracing::warn!(key = intent.key, nonce, "another transaction took the nonce; sending anew");
            return self.requeue(intent, job).await;
        }
        let Some(last) = job.attempts.last().cloned() else { return self.requeue(intent, job).await };
        if now().saturating_sub(last.at) >= self.config.bump_after_s {
            let estimate = self.account.fees().await?;
            let paid = Fees { max_fee: last.max_fee, tip: last.tip };
            if let Some(fees) = Fees::replacing(paid, &estimate, &self.config) {
                tracing::info!(key = intent.key, nonce, max_fee = fees.max_fee, "raising the fee");
                let raw = self.account.add_attempt(&mut job, nonce, last.gas, fees)?;
                self.write(intent, IntentState::Sent, Some(nonce), &job).await?;
                fail_point("chain.before_replace");
                let _ = self.broadcast(&intent.key, raw).await?;
                return Ok(());
            }
        }
        if !self.account.is_known(&last).await? {
            tracing::info!(
                key = intent.key,
                nonce,
                "the node does not know the transaction; sending it again"
            );
            let raw = self.account.sign(&job, nonce, &last)?.1;
            let _ = self.broadcast(&intent.key, raw).await?;
        }
        Ok(())
    }

    /// Whether another transaction than this intent's used its nonce; false while that is unknown.
    async fn is_nonce_lost(
        &mut self,
        intent: &Intent,
        job: &Job,
        nonce: u64,
        head: u64,
    ) -> Result<bool, TickError> {
        let waited = self.missing_receipts.entry(intent.key.clone()).or_insert_with(Instant::now).elapsed();
        if waited < RECEIPT_TIMEOUT {
            return Ok(false);
        }
        let mined = self.account.transaction_with(nonce, head).await?;
        Ok(match mined {
            Some(hash) => job.attempts.iter().all(|attempt| attempt.hash != hash),
            None => waited >= STRAY_NONCE_TIMEOUT,
        })
    }

    /// A mined intent: it may be final, not yet final, or removed by a re-org.
    async fn check_mined(&mut self, intent: &Intent, nonces: &Nonces) -> Result<(), TickError> {
        let mut job = Job::from_intent(intent)?;
        let Some(receipt) = self.account.receipt(&job).await? else {
            tracing::warn!(key = intent.key, "a re-org took the transaction back; sending it again");
            job.mined = None;
            return self.write(intent, IntentState::Sent, intent.nonce, &job).await;
        };
        let block = receipt.block_number.unwrap_or(u64::MAX);
        if job.mined.as_ref().map(|mined| Some(mined.block_hash)) != Some(receipt.block_hash) {
            return self.record_mined(intent, job, &receipt).await;
        }
        if nonces.head >= block.saturating_add(self.finality_depth) {
            fail_point("chain.before_final");
            self.write(intent, IntentState::Final, intent.nonce, &job).await?;
        }
        Ok(())
    }

    /// Simulates a queued intent, assigns a nonce, writes that to the journal and sends the transaction.
    async fn send(&mut self, intent: &Intent, nonces: &Nonces) -> Result<(), TickError> {
        let mut job = Job::from_intent(intent)?;
        // One endpoint may have accepted the transaction that another one refused.
        if let Some(nonce) = intent.nonce
            && self.is_known(&job).await?
        {
            return self.write(intent, IntentState::Sent, Some(nonce), &job).await;
        }
        let (simulated, estimate) = tokio::join!(self.account.simulate(&job), self.account.fees());
        let gas = match simulated {
            Ok(gas) => gas_limit(gas, gas * self.config.gas_margin_percent / 100),
            Err(error) => match revert_from_rpc(&error) {
                Some(explained) => return self.record_failure(intent, job, &explained).await,
                None if message_contains(&error, INSUFFICIENT_FUNDS) => {
                    return Ok(self.balance.run(&self.account).await?);
                }
                None => return Err(error.into()),
            },
        };
        let fees = Fees::first(&estimate?, &self.config);
        let nonce = self.next_nonce(nonces);
        job.attempts.clear();
        let raw = self.account.add_attempt(&mut job, nonce, gas, fees)?;
        self.write(intent, IntentState::Sent, Some(nonce), &job).await?;
        self.expected_nonce = self.expected_nonce.max(Some(nonce + 1));
        fail_point("chain.before_send");
        if self.broadcast(&intent.key, raw).await? {
            fail_point("chain.after_send");
        } else {
            self.write(intent, IntentState::Queued, Some(nonce), &job).await?;
            self.expected_nonce = None;
            self.balance.expire();
            tokio::time::sleep(self.poll).await;
        }
        Ok(())
    }

    /// The lowest nonce that neither the chain, nor the mempool, nor the journal uses.
    fn next_nonce(&self, nonces: &Nonces) -> u64 {
        let open = self.shared.open.lock();
        let sent = open.values().filter(|i| i.state == IntentState::Sent);
        let used: BTreeSet<u64> = sent.filter_map(|i| i.nonce).collect();
        (nonces.latest.max(nonces.pending)..).find(|nonce| !used.contains(nonce)).unwrap_or(nonces.pending)
    }

    /// Whether the node accepted the transaction.
    async fn broadcast(&self, key: &str, raw: Bytes) -> Result<bool, TickError> {
        let Broadcast::Refused(error) = self.account.broadcast(&raw).await? else { return Ok(true) };
        if message_contains(&error, INSUFFICIENT_FUNDS) {
            self.balance.refused(self.shared.address);
        }
        tracing::warn!(key, %error, "the node refused the transaction");
        Ok(false)
    }

    /// Whether any attempt is in a mempool or a block.
    async fn is_known(&self, job: &Job) -> Result<bool, TickError> {
        for attempt in &job.attempts {
            if self.account.is_known(attempt).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn record_mined(
        &mut self,
        intent: &Intent,
        mut job: Job,
        receipt: &TransactionReceipt,
    ) -> Result<(), TickError> {
        let block = receipt.block_number.unwrap_or_default();
        if !receipt.status() {
            let explained = self.account.revert_reason(&job, receipt).await;
            return self.record_failure(intent, job, &explained).await;
        }
        fail_point("chain.before_mined");
        job.mined = Some(MinedTransaction {
            transaction: receipt.transaction_hash,
            block,
            block_hash: receipt.block_hash.unwrap_or_default(),
            gas_used: receipt.gas_used,
            gas_price: receipt.effective_gas_price,
        });
        self.write(intent, IntentState::Mined, intent.nonce, &job).await?;
        self.newly_mined = true;
        metrics::counter!("iono_sender_mined_total").increment(1);
        metrics::counter!("iono_sender_gas_used_total").increment(receipt.gas_used);
        tracing::debug!(key = intent.key, block, transaction = %receipt.transaction_hash, "mined");
        fail_point("chain.after_mined");
        Ok(())
    }

    async fn record_failure(
        &mut self,
        intent: &Intent,
        mut job: Job,
        reason: &DecodedRevert,
    ) -> Result<(), TickError> {
        metrics::counter!("iono_sender_failed_total").increment(1);
        tracing::debug!(key = intent.key, code = reason.code, "the contract refuses: {reason}");
        job.fail(reason);
        self.write(intent, IntentState::Failed, intent.nonce, &job).await
    }

    /// Queues an intent again, with a new nonce. If its effect is on the chain already, the simulation reverts.
    async fn requeue(&mut self, intent: &Intent, mut job: Job) -> Result<(), TickError> {
        job.attempts.clear();
        self.write(intent, IntentState::Queued, None, &job).await
    }

    async fn write(
        &self,
        intent: &Intent,
        state: IntentState,
        nonce: Option<u64>,
        job: &Job,
    ) -> Result<(), TickError> {
        let changed = Intent { state, nonce, body: job.to_json()?, ..intent.clone() };
        Ok(self.shared.update(changed).await?)
    }
}
