//! Sends the transactions of a command one after the other, waits for each receipt, and explains each refusal.
//!
//! A *step* is one such transaction. It is simulated first, since a refusal in a simulation costs no gas. If the key
//! lacks the ether and the market has a paymaster, the step goes out as a user operation of ERC-4337 instead; the
//! module `paymaster` explains those.
//!
//! Several processes on a machine may use one key, and two of them must not sign with the same nonce. So they take
//! *turns*: a turn is a lock on a file in the key's folder.
//!
//! Daemons use the durable sender of `iono-chain`. Here a user is present, and can decide what to do after a failure.

mod gas_limit;
mod receipt;

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use alloy::consensus::Transaction as _;
use alloy::eips::eip7702::SignedAuthorization;
use alloy::network::TransactionBuilder as _;
use alloy::primitives::utils::format_ether;
use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::sol_types::SolInterface as _;
use alloy::transports::{RpcError, TransportErrorKind};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_bindings::ISpendingKey::ISpendingKeyCalls;
use iono_bindings::errors;
use iono_chain::transaction_with_nonce;
use iono_error::{Error, ErrorKind, Result};
pub use iono_error::{Plan, PlannedStep};
use iono_primitives::with_causes;
use iono_reader::chain::{CONCURRENT_READS, Chain, SentHash, revert_failure};
use parking_lot::Mutex;

use crate::AccountEvent;
use crate::account::{Account, Nonce, SentTransaction, Submission};
use crate::key_folder::{KeyFolder, Shared};
use crate::paymaster::{Delegation, Journal, OperationSender, paymaster_for};
pub use crate::step::{ORDERING, Step, StepReceipt};

/// Sends for one account.
pub struct Sender {
    chain: Chain,
    account: Arc<dyn Account>,
    /// The key's folder, if this sender takes turns with other processes.
    folder: Option<KeyFolder>,
    /// The key's user operations whose outcome is in doubt. The lock is held while one is being sent.
    journal: Arc<tokio::sync::Mutex<Journal>>,
    /// Whether an order fails once if an interrupted user operation has already placed one.
    refuses_repeated_orders: bool,
    dry_run: bool,
    /// How long a transaction may take to be mined.
    timeout: Duration,
    /// The steps that a dry run has recorded so far.
    planned: Mutex<Vec<PlannedStep>>,
    on_event: Arc<dyn Fn(AccountEvent) + Send + Sync>,
}

impl Sender {
    pub(crate) fn new(
        chain: Chain,
        account: Arc<dyn Account>,
        folder: Option<KeyFolder>,
        journal: Arc<tokio::sync::Mutex<Journal>>,
        dry_run: bool,
        timeout: Duration,
        on_event: Arc<dyn Fn(AccountEvent) + Send + Sync>,
    ) -> Self {
        Self {
            chain,
            account,
            folder,
            journal,
            refuses_repeated_orders: false,
            dry_run,
            timeout,
            planned: Mutex::default(),
            on_event,
        }
    }

    /// The address that sends.
    pub fn address(&self) -> Address {
        self.account.address()
    }

    /// The account that signs.
    pub fn account(&self) -> &dyn Account {
        &*self.account
    }

    /// Waits until no other operation of the key uses `shared`, and until reads show what the last one has done. The
    /// turn lasts until the returned file is dropped.
    #[doc(hidden)]
    pub async fn take_turn(&self, shared: Shared) -> Option<File> {
        let turn = self.lock(shared).await;
        self.folder.as_ref()?.catch_up(&self.chain).await;
        turn
    }

    async fn lock(&self, shared: Shared) -> Option<File> {
        self.folder.as_ref()?.lock(shared, || (self.on_event)(AccountEvent::WaitingForTurn)).await
    }

    fn request(&self, step: &Step) -> TransactionRequest {
        TransactionRequest::default()
            .with_from(self.address())
            .with_to(step.to)
            .with_input(step.input.clone())
    }

    /// Asks the chain whether a step would succeed now, and sends nothing.
    #[doc(hidden)]
    pub async fn simulate(&self, step: &Step) -> Result<()> {
        match self.chain.rpc.call(self.request(step)).await {
            Ok(_) => Ok(()),
            Err(error) => Err(self.explain(step, &error).await),
        }
    }

    /// Sends steps that do not depend on each other. All are simulated before, so that nothing is sent if a
    /// contract refuses one of them.
    pub async fn send_each(&self, steps: Vec<Step>) -> Result<Vec<StepReceipt>> {
        let simulations: Vec<_> = steps.iter().map(|step| self.simulate(step)).collect();
        stream::iter(simulations).buffered(CONCURRENT_READS).try_collect::<()>().await?;
        let mut sent = Vec::new();
        let total = steps.len();
        for step in steps {
            match self.send(step).await {
                Ok(receipt) => sent.extend(receipt),
                Err(failure) if sent.is_empty() => return Err(failure),
                Err(failure) => {
                    let message = format!("{} ({} of {total} are done)", failure.message, sent.len());
                    return Err(Error { message, ..failure });
                }
            }
        }
        Ok(sent)
    }

    /// Simulates, signs and sends a transaction and waits for the receipt. `None` in a dry run: the step is
    /// only recorded.
    pub async fn send(&self, step: Step) -> Result<Option<StepReceipt>> {
        self.chain.book.require_stage_of(step.to)?;
        if self.dry_run {
            return self.plan_step(step).await;
        }
        // Steps that change the same record take turns. Of two commands that close one lease, the second is thus
        // refused in its simulation, which costs no gas.
        let _turn = self.take_turn(Shared::record_of(step.to, &step.input)).await;
        self.execute(&step, &mut Submission::Unsent).await.map(Some)
    }

    /// Sends a step as a transaction, or as a user operation if the key lacks the ether, and waits for the receipt.
    /// If that fails, `submission` tells whether the step can happen all the same.
    #[doc(hidden)]
    pub async fn execute(&self, step: &Step, submission: &mut Submission) -> Result<StepReceipt> {
        let gas_limit = self.gas_limit(step, &self.request(step)).await?;
        if self.chain.book.paymaster.is_some() && self.account.local_key().is_some() {
            // The box keeps the state of a user operation out of every future that sends a step.
            return Box::pin(self.execute_either_way(step, gas_limit, submission)).await;
        }
        let sent = self.submit(step, self.request(step).with_gas_limit(gas_limit)).await?;
        *submission = Submission::Sent(Nonce::Transaction(sent.nonce));
        self.wait_for_receipt(step, sent).await
    }

    /// [`Self::execute`] for a key that can have user operations.
    async fn execute_either_way(
        &self,
        step: &Step,
        gas_limit: u64,
        submission: &mut Submission,
    ) -> Result<StepReceipt> {
        let (paymaster, delegation) = tokio::try_join!(
            paymaster_for(&self.chain, self.address(), gas_limit),
            Delegation::of(&self.chain, self.address()),
        )?;
        let mut journal = self.journal.lock().await;
        let nonce_turn = self.lock(Shared::Nonce).await;
        let mut operations = self.operation_sender(&mut journal);
        if let Some(paymaster) = paymaster {
            let outcome = operations.send(paymaster, step, gas_limit, submission).await;
            // `Failed` is the kind that reports an earlier attempt at this step, and no refusal may replace that.
            let may_be_refusal = outcome.as_ref().is_err_and(|error| error.kind != ErrorKind::Failed);
            if may_be_refusal && submission.nonce().is_none() {
                // The state may have changed while this waited for its turn, and callers act on a contract's refusal.
                self.simulate(step).await?;
            }
            return outcome;
        }
        // The key pays with ether now, but has signed user operations before. One of them may be this very step, and a
        // transaction does not replace it, since the two have separate nonces. So pending operations are cancelled
        // first, and the step is refused once if one has already done it.
        if !operations.journal.is_empty() {
            self.cancel_pending(&mut operations).await?;
            operations.check_transaction(step).await?;
        }
        let sent = self.submit_in_turn(step, self.request(step).with_gas_limit(gas_limit)).await?;
        *submission = Submission::Sent(Nonce::Transaction(sent.nonce));
        // Nodes take only one pending transaction of an account that has code by EIP-7702. So such an account keeps its
        // turn until the receipt, while any other gives it up here.
        let has_code = delegation != Delegation::None;
        let _turn = has_code.then_some((journal, nonce_turn));
        self.wait_for_receipt(step, sent).await
    }

    /// Uses up the nonce of the key's pending user operations by a transaction, so that none of them can happen later.
    async fn cancel_pending(&self, operations: &mut OperationSender<'_>) -> Result<()> {
        let Some((nonce, step)) = operations.cancellation().await? else { return Ok(()) };
        let request = self.request(&step);
        let gas_limit = self.gas_limit(&step, &request).await?;
        let sent = self.submit_in_turn(&step, request.with_gas_limit(gas_limit)).await?;
        let receipt = self.wait_for_receipt(&step, sent).await?;
        operations.note_cancellation(nonce, receipt.block).await
    }

    /// A sender that refuses an order once if an interrupted one has been placed.
    pub(crate) fn refusing_repeated_orders(self, refuses_repeated_orders: bool) -> Self {
        Self { refuses_repeated_orders, ..self }
    }

    /// Notes that the user has learned what became of the key's interrupted user operations with this purpose.
    #[doc(hidden)]
    pub async fn acknowledge(&self, purpose: &str) -> Result<()> {
        let mut journal = self.journal.lock().await;
        let _nonce = self.lock(Shared::Nonce).await;
        let mut operations = self.operation_sender(&mut journal);
        if operations.journal.is_empty() { Ok(()) } else { operations.acknowledge(purpose).await }
    }

    /// A sender of user operations with the newest journal. The caller has to hold the turn of the key's nonce, since
    /// other processes change the journal too.
    fn operation_sender<'a>(&'a self, journal: &'a mut Journal) -> OperationSender<'a> {
        journal.reload(self.folder.as_ref());
        OperationSender {
            chain: &self.chain,
            account: self.account(),
            journal,
            folder: self.folder.as_ref(),
            timeout: self.timeout,
            refuses_repeated_orders: self.refuses_repeated_orders,
            on_event: &*self.on_event,
        }
    }

    /// Sends an operation's only step with an amount of ether in wei, and waits for the receipt.
    pub async fn send_with_ether(&self, step: Step, wei: U256) -> Result<StepReceipt> {
        let request = self.request(&step).with_value(wei);
        self.send_as_transaction(step, request).await
    }

    /// Sends an operation's only step together with a change of the account's code, and waits for the receipt.
    #[doc(hidden)]
    pub async fn send_with_authorization(
        &self,
        step: Step,
        signed: SignedAuthorization,
    ) -> Result<StepReceipt> {
        let request = TransactionRequest { authorization_list: Some(vec![signed]), ..self.request(&step) };
        self.send_as_transaction(step, request).await
    }

    async fn send_as_transaction(&self, step: Step, request: TransactionRequest) -> Result<StepReceipt> {
        if self.dry_run {
            return self.send_last(step).await;
        }
        let gas_limit = self.gas_limit(&step, &request).await?;
        // The account may have code by EIP-7702, and then nodes take only one pending transaction of it. So it keeps
        // its turn until the receipt.
        let _journal = self.journal.lock().await;
        let _nonce = self.lock(Shared::Nonce).await;
        let sent = self.submit_in_turn(&step, request.with_gas_limit(gas_limit)).await?;
        self.wait_for_receipt(&step, sent).await
    }

    async fn submit(&self, step: &Step, request: TransactionRequest) -> Result<SentTransaction> {
        let _nonce = self.lock(Shared::Nonce).await;
        self.submit_in_turn(step, request).await
    }

    /// Signs and broadcasts a transaction. The caller holds the turn of the key's nonce.
    async fn submit_in_turn(&self, step: &Step, request: TransactionRequest) -> Result<SentTransaction> {
        let sent = self.account.send(&self.chain, step, request).await?;
        if let Some(folder) = &self.folder {
            folder.note_sent(SentHash { nonce: sent.nonce, hash: sent.hash });
        }
        Ok(sent)
    }

    /// Sends an operation's last step. A dry run ends here.
    pub async fn send_last(&self, step: Step) -> Result<StepReceipt> {
        self.send(step).await?.ok_or_else(|| self.end_dry_run())
    }

    /// Ends a dry run after its last step; does nothing otherwise.
    pub fn finish(&self) -> Result<()> {
        if self.dry_run { Err(self.end_dry_run()) } else { Ok(()) }
    }

    async fn explain(&self, step: &Step, error: &RpcError<TransportErrorKind>) -> Error {
        explain(&self.chain, self.address(), step, error).await
    }

    /// Records a step of a dry run with its estimate of gas.
    async fn plan_step(&self, step: Step) -> Result<Option<StepReceipt>> {
        let first = self.planned.lock().is_empty();
        let gas = match self.chain.rpc.estimate_gas(self.request(&step)).await {
            Ok(gas) => Some(gas),
            Err(error) if first => return Err(self.explain(&step, &error).await),
            // A dry run has not sent the earlier steps, such as an approval, so a later one may fail only for that.
            Err(_) => None,
        };
        let contract = self.chain.book.name_of(step.to).unwrap_or_else(|| kind_of_receiver(&step)).to_owned();
        self.planned.lock().push(PlannedStep {
            step: step.name,
            contract,
            to: step.to,
            function: step.function,
            data: step.input,
            gas,
        });
        Ok(None)
    }

    /// The error that ends a dry run, with the recorded steps as its plan.
    pub fn end_dry_run(&self) -> Error {
        end_dry_run(self.address(), self.planned.lock().clone())
    }
}

/// What a step goes to if that is no contract of the address book.
fn kind_of_receiver(step: &Step) -> &'static str {
    match step.input.first_chunk::<4>() {
        None => "account",
        Some(selector) if ISpendingKeyCalls::valid_selector(*selector) => "spendingKey",
        Some(_) => "token",
    }
}

/// The mined transaction of an account with this nonce: its hash, receiver and data. `None` if there is none yet, or if
/// the RPC does not answer.
pub async fn mined_with_nonce(
    chain: &Chain,
    account: Address,
    nonce: u64,
) -> Option<(B256, Option<Address>, Bytes)> {
    let head = chain.block_number().await.ok()?;
    let hash = transaction_with_nonce(&chain.rpc, account, nonce, head).await.ok()??;
    let transaction = chain.rpc.get_transaction_by_hash(hash).await.ok()??;
    Some((hash, transaction.to(), transaction.input().clone()))
}

/// Explains why a node refuses the transaction of a step.
pub async fn explain(
    chain: &Chain,
    account: Address,
    step: &Step,
    error: &RpcError<TransportErrorKind>,
) -> Error {
    if let Some(explained) = errors::revert_from_rpc(error) {
        return revert_failure(&format!("cannot {}", step.doing), &explained);
    }
    let message = with_causes(error);
    let needs_ether = chain.book.paymaster.is_none();
    // Nodes write "insufficient" with a small or a capital letter.
    let node_reports_no_funds = message.contains("nsufficient funds");
    if let Ok(ether) = chain.rpc.get_balance(account).await
        && ((needs_ether && ether.is_zero()) || node_reports_no_funds)
    {
        return too_little_ether(account, step, ether);
    }
    Error::new(ErrorKind::Rpc, format!("cannot {}: {message}", step.doing))
}

/// The error of an account that cannot pay for the gas of a step. `ether` is its balance in wei.
pub(crate) fn too_little_ether(account: Address, step: &Step, ether: U256) -> Error {
    let message =
        format!("cannot {}: {account} has {} ether to pay for gas", step.doing, format_ether(ether));
    Error::new(ErrorKind::Funds, message)
        .hint("send ether to this address; on a devnet `iono faucet` gives some")
}

/// The error with which a dry run ends. It carries the transactions that would have been sent.
pub fn end_dry_run(from: Address, transactions: Vec<PlannedStep>) -> Error {
    let plan = Plan { dry_run: true, from, transactions };
    Error { plan: Some(Box::new(plan)), ..Error::new(ErrorKind::Failed, "dry run: nothing was sent") }
}
