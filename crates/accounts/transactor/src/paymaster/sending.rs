//! Sends a step as a user operation, so that it happens at most once.
//!
//! A key has one operation at a time. A new one takes the nonce of any that is still pending, so only one of them can
//! happen. A step is signed with a later nonce only when the chain shows what has used the earlier one.
//!
//! The EntryPoint, the contract that executes operations, counts their nonces apart from those of the key's
//! transactions. An operation is *pending* while its nonce is unused, and *decided* afterwards: it has happened, or
//! never will. The journal keeps each signed operation with its *purpose*, the text that says what its step does. By
//! that text a repeated command learns that its first attempt has happened after all.

use std::time::Duration;

use alloy::primitives::aliases::U192;
use alloy::primitives::{Address, B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Log;
use iono_bindings::account_abstraction::IEntryPoint::{self, UserOperationEvent};
use iono_bindings::account_abstraction::{BundledOperation, ENTRY_POINT, Paymaster};
use iono_bindings::errors;
use iono_chain::SealedReceipt;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{CallContext as _, Chain, SentHash, revert_failure};
use iono_time::unix_now;
use tokio::time::{Instant, sleep};

use super::bundlers::{BundlerErrors, Bundlers};
use super::draft::{Draft, Priced, other_ways};
use super::journal::{Journal, SignedOperation};
use super::user_operation::UserOperation;
use crate::AccountEvent;
use crate::account::{Account, Nonce, Submission};
use crate::key_folder::KeyFolder;
use crate::step::{Step, StepReceipt};

/// Attempts when other operations of the same key take the nonce.
const MAX_ATTEMPTS: u32 = 4;
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const RESEND_INTERVAL: Duration = Duration::from_secs(5);
/// A bundler that refuses an operation may have passed it on. The chain is watched for this long before that is reported.
const WAIT_AFTER_REFUSAL: Duration = Duration::from_secs(4);
/// A re-org can move an operation into a block that is this much lower than the newest one at its signing.
const REORG_BLOCKS: u64 = 8;
/// Operations use the first of the EntryPoint's sequences of nonces, as other wallets do.
const NONCE_KEY: U192 = U192::ZERO;

/// Sends the operations of one key. For as long as this exists, its caller holds the key's *turn*: the lock that
/// keeps other processes from using the key's nonce.
pub(crate) struct OperationSender<'a> {
    pub(crate) chain: &'a Chain,
    pub(crate) account: &'a dyn Account,
    pub(crate) journal: &'a mut Journal,
    /// Where the journal outlives the process.
    pub(crate) folder: Option<&'a KeyFolder>,
    pub(crate) timeout: Duration,
    /// See [`Transactor::refusing_repeated_orders`](crate::Transactor::refusing_repeated_orders).
    pub(crate) refuses_repeated_orders: bool,
    pub(crate) on_event: &'a (dyn Fn(AccountEvent) + Send + Sync),
}

/// The newest block, and the nonce that the key's next operation needs after it.
#[derive(Clone, Copy)]
struct NextNonce {
    block: u64,
    nonce: u64,
}

/// The operation that has used a nonce, with the transaction of its bundle.
struct NonceUse {
    operation: B256,
    bundle: SealedReceipt,
}

/// The nonce of the account's next user operation after a block.
pub async fn next_operation_nonce(chain: &Chain, account: Address, block: u64) -> Result<u64> {
    let entry_point = IEntryPoint::new(ENTRY_POINT, &chain.rpc);
    let nonce = entry_point.getNonce(account, NONCE_KEY).block(block.into()).call().await;
    Ok(nonce.or_call("cannot read the key's nonce at the EntryPoint")?.saturating_to())
}

impl OperationSender<'_> {
    /// Sends the step and waits for its receipt. If it fails, `submission` tells whether it can happen all the same.
    pub(crate) async fn send(
        &mut self,
        paymaster: &Paymaster,
        step: &Step,
        call_gas: u64,
        submission: &mut Submission,
    ) -> Result<StepReceipt> {
        self.require_no_pending_transaction(step).await?;
        for _ in 0..MAX_ATTEMPTS {
            let next = self.refresh().await?;
            let NextNonce { block, nonce } = next;
            self.report_earlier_attempt_once(step, nonce).await?;
            let operation = self.sign(paymaster, step, call_gas, next).await?;
            *submission = Submission::Sent(Nonce::Operation(nonce));

            let bundlers = self.bundlers(paymaster)?;
            let offer = self.offer(&bundlers, step, &operation, block).await;
            // No bundler takes an operation that the first one has priced too low, so another one prices the next.
            let used = offer
                .inspect_err(|_| self.update(|journal| journal.preferred_bundler = bundlers.runner_up()))?;
            self.note_mined(nonce, &used.bundle);
            if used.operation == operation.hash(self.chain.book.chain_id) {
                self.update(|journal| journal.forget_nonce(nonce));
                return self.receipt(step, &used);
            }
            // Another operation of the key has used the nonce, so this one cannot happen, and the step may be signed
            // again. The winner stays in the journal, since it may be an earlier attempt at the same step.
            self.update(|journal| journal.forget_replaced(nonce, used.operation));
            *submission = Submission::Superseded;
        }
        let message = format!("cannot {}: other commands send with this key", step.doing);
        Err(Error::new(ErrorKind::Refused, message).hint("it has not happened; try again when they are done"))
    }

    /// Signs the step's operation, and puts it into the journal.
    async fn sign(
        &mut self,
        paymaster: &Paymaster,
        step: &Step,
        call_gas: u64,
        NextNonce { block, nonce }: NextNonce,
    ) -> Result<UserOperation> {
        let Self { chain, account, on_event, .. } = *self;
        let key = account.local_key().ok_or_else(|| Error::new(ErrorKind::Setup, "the key is not here"))?;
        let bundlers = &self.bundlers(paymaster)?;
        let replaced_fees = self.journal.pending(nonce).map(|earlier| earlier.fees);
        let draft =
            Draft { chain, account, key, paymaster, bundlers, step, call_gas, replaced_fees, on_event };
        let Priced { operation, bundler } = draft.sign(nonce).await?;
        let signed = SignedOperation {
            hash: operation.hash(chain.book.chain_id),
            nonce,
            purpose: self.purpose_of(step).map(str::to_owned),
            fees: operation.fees,
            block,
            decided_at: None,
        };
        self.update(|journal| {
            journal.add(signed);
            journal.preferred_bundler = Some(bundler);
        });
        Ok(operation)
    }

    fn bundlers(&self, paymaster: &Paymaster) -> Result<Bundlers> {
        Bundlers::of(paymaster, self.journal.preferred_bundler.as_deref())
    }

    /// What a repetition of the step is recognised by; `None` if it is not looked for.
    fn purpose_of<'s>(&self, step: &'s Step) -> Option<&'s str> {
        // Jobs and services place many orders, and find a late one by its record.
        let is_ignored_order = step.places_order() && !self.refuses_repeated_orders;
        if step.sets_a_value() || is_ignored_order {
            return None;
        }
        Some(&step.doing)
    }

    /// A transaction that waits for cheaper gas may be this very step, and an operation would not replace it.
    async fn require_no_pending_transaction(&self, step: &Step) -> Result<()> {
        let Some(last) = self.folder.and_then(|folder| folder.sent().pop()) else { return Ok(()) };
        let known = self.chain.rpc.get_transaction_by_hash(last.hash).await.ok().flatten();
        let is_pending = known.is_some_and(|transaction| transaction.block_number.is_none());
        if !is_pending {
            return Ok(());
        }
        let message =
            format!("cannot {}: the key's transaction {} is in no block yet", step.doing, last.hash);
        Err(Error::new(ErrorKind::Rpc, message).hint("nothing was sent: try again when it is"))
    }

    /// The nonce of the key's pending operations, and the transaction that uses it up; `None` if none is pending. Without
    /// it a step could happen as a transaction now, and as an operation later.
    pub(crate) async fn cancellation(&mut self) -> Result<Option<(u64, Step)>> {
        let nonce = self.refresh().await?.nonce;
        let call = IEntryPoint::incrementNonceCall { key: NONCE_KEY };
        let step = Step::new("cancel_operation", "cancel a pending operation", ENTRY_POINT, &call);
        Ok(self.journal.pending(nonce).map(|_| (nonce, step)))
    }

    /// Forgets the operations that a cancellation in this block has made invalid. If one of them came first, the
    /// cancellation has used the nonce after it.
    pub(crate) async fn note_cancellation(&mut self, nonce: u64, block: u64) -> Result<()> {
        if next_operation_nonce(self.chain, self.account.address(), block).await? == nonce + 1 {
            self.update(|journal| journal.forget_nonce(nonce));
        }
        Ok(())
    }

    /// Checks a step that is sent as a transaction, as one that becomes an operation is checked.
    pub(crate) async fn check_transaction(&mut self, step: &Step) -> Result<()> {
        let nonce = self.refresh().await?.nonce;
        self.report_earlier_attempt_once(step, nonce).await
    }

    /// Forgets the decided operations with this purpose, whose result the user has found in another way.
    pub(crate) async fn acknowledge(&mut self, purpose: &str) -> Result<()> {
        let nonce = self.refresh().await?.nonce;
        self.update(|journal| journal.forget_decided(purpose, nonce));
        Ok(())
    }

    /// Reads the key's next nonce, and notes in the journal which operations are decided by it.
    async fn refresh(&mut self) -> Result<NextNonce> {
        let block = self.chain.block_number().await?;
        let nonce = next_operation_nonce(self.chain, self.account.address(), block).await?;
        self.update(|journal| journal.refresh(nonce, unix_now()));
        Ok(NextNonce { block, nonce })
    }

    /// Fails if an operation with the purpose of this step has happened, and nobody was told. The next attempt goes on.
    async fn report_earlier_attempt_once(&mut self, step: &Step, next_nonce: u64) -> Result<()> {
        let Some(purpose) = self.purpose_of(step) else { return Ok(()) };
        let decided = self.journal.decided(purpose, next_nonce);
        let mut finding = None;
        for earlier in &decided {
            match self.event_of_nonce(earlier.nonce, earlier.block).await {
                Ok(Some((event, log))) if event.userOpHash == earlier.hash && event.success => {
                    finding = Some(format!("has happened in block {}", log.block_number.unwrap_or_default()));
                    break;
                }
                // Another operation has used the nonce, or this one has reverted.
                Ok(Some(_)) => {}
                // The RPC may lack the log, so its absence proves nothing.
                Ok(None) | Err(_) => finding = Some("may have happened".to_owned()),
            }
        }
        self.update(|journal| journal.forget_decided(purpose, next_nonce));
        let Some(finding) = finding else { return Ok(()) };
        let message = format!("an earlier attempt to {} {finding}, after its command had ended", step.doing);
        Err(Error::new(ErrorKind::Failed, message)
            .hint("it was not sent again; repeat the command only if you want it a second time"))
    }

    /// Gives the operation to a bundler, and waits until it or another one has used its nonce.
    async fn offer(
        &self,
        bundlers: &Bundlers,
        step: &Step,
        operation: &UserOperation,
        block: u64,
    ) -> Result<NonceUse> {
        let refusal = bundlers.send(operation).await.err();
        // A refusal does not always mean that nothing is under way. A bundler that gave no answer may have taken the
        // operation, and one that reports a conflict holds another operation with this nonce.
        let is_on_its_way = refusal.as_ref().is_none_or(BundlerErrors::may_use_nonce);
        let wait = if is_on_its_way { self.timeout } else { WAIT_AFTER_REFUSAL.min(self.timeout) };
        let watching = async {
            loop {
                // A failed poll does not mean a failed operation: only the deadline ends the wait.
                if let Ok(Some(used)) = self.use_of_nonce(operation.nonce.to(), block).await {
                    return used;
                }
                sleep(POLL_INTERVAL).await;
            }
        };
        let deadline = Instant::now() + wait;
        let resending = async {
            while Instant::now() + RESEND_INTERVAL < deadline {
                sleep(RESEND_INTERVAL).await;
                let _ = tokio::time::timeout_at(deadline, bundlers.send_again(operation)).await;
            }
            tokio::time::sleep_until(deadline).await;
        };
        tokio::select! {
            used = watching => Ok(used),
            () = resending => Err(self.not_mined(step, refusal)),
        }
    }

    fn not_mined(&self, step: &Step, refusal: Option<BundlerErrors>) -> Error {
        let (kind, why) = match refusal {
            Some(errors) => (ErrorKind::Rpc, errors.to_string()),
            None => {
                let waited = humantime::format_duration(self.timeout);
                (
                    ErrorKind::Timeout,
                    format!("the bundler has taken the operation, and it is in no block after {waited}"),
                )
            }
        };
        let other_ways = other_ways(self.account.address());
        Error::new(kind, format!("cannot {}: {why}", step.doing)).hint(format!(
            "it may still happen, but not twice if you repeat it on this machine: {other_ways}"
        ))
    }

    /// `None` until a sealed block has an operation with this nonce.
    async fn use_of_nonce(&self, nonce: u64, signed_at_block: u64) -> Result<Option<NonceUse>> {
        let head = self.chain.block_number().await?;
        if next_operation_nonce(self.chain, self.account.address(), head).await? <= nonce {
            return Ok(None);
        }
        let Some((event, log)) = self.event_of_nonce(nonce, signed_at_block).await? else { return Ok(None) };
        let bundle = SealedReceipt::read(&self.chain.rpc, log.transaction_hash.unwrap_or_default()).await;
        Ok(bundle.ok().flatten().map(|bundle| NonceUse { operation: event.userOpHash, bundle }))
    }

    /// The EntryPoint's event for the key's operation that has used a nonce; `None` if the RPC shows none.
    async fn event_of_nonce(
        &self,
        nonce: u64,
        signed_at_block: u64,
    ) -> Result<Option<(UserOperationEvent, Log)>> {
        let of_account = [None, Some(self.account.address().into_word()), None];
        let from = signed_at_block.saturating_sub(REORG_BLOCKS);
        let events =
            self.chain.events_if_affordable::<UserOperationEvent>(ENTRY_POINT, of_account, from).await?;
        Ok(events.into_iter().find(|(event, _)| event.nonce == U256::from(nonce)))
    }

    /// The step's receipt, cut out of its bundle's. If the operation's call has reverted, the error says why.
    fn receipt(&self, step: &Step, used: &NonceUse) -> Result<StepReceipt> {
        let hash = used.bundle.transaction_hash;
        let block = used.bundle.block_number.unwrap_or_default();
        let doing = format!("cannot {}", step.doing);
        let Some(operation) = BundledOperation::find(used.bundle.logs(), used.operation) else {
            let message = format!("{doing}: the RPC's receipt of transaction {hash} lacks the operation");
            return Err(
                Error::new(ErrorKind::Rpc, message).hint("look whether it is done before you try again")
            );
        };
        if !operation.outcome.success {
            return Err(match operation.revert_data() {
                Some(data) => revert_failure(&doing, &errors::explain(&data)),
                None => {
                    Error::new(ErrorKind::Refused, format!("{doing}: it has failed in transaction {hash}"))
                }
            });
        }
        let gas = operation.outcome.actualGasUsed.saturating_to();
        (self.on_event)(AccountEvent::Mined { step: step.name, hash, block, gas });
        Ok(StepReceipt { step: step.name, hash, block, gas, logs: operation.logs.to_vec() })
    }

    fn note_mined(&self, nonce: u64, bundle: &SealedReceipt) {
        let Some(folder) = self.folder else { return };
        folder.note_operation(SentHash { nonce, hash: bundle.transaction_hash });
        folder.note_mined(bundle.block_number.unwrap_or_default());
    }

    /// Changes the newest state of the journal. Another process may have added to it, if it has tired of waiting for its turn.
    fn update(&mut self, change: impl FnOnce(&mut Journal)) {
        self.journal.reload(self.folder);
        change(self.journal);
        if let Some(folder) = self.folder {
            self.journal.save(folder);
        }
    }
}
