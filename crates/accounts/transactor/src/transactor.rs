//! An account on a market: what it reads there, and how it gets a sender for its transactions.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::Address;
use alloy::providers::Provider as _;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::Chain;
use iono_reader::token::{Token, Tokens};
use tokio::sync::{Mutex, MutexGuard};

use crate::account::{Account, AccountSource};
use crate::event::{AccountEvent, EventHandler};
use crate::key_folder::{KeyFolder, Shared};
use crate::paymaster::Journal;
use crate::tx::{Sender, Step, StepReceipt};

/// A connection to one market that sends transactions for one account. Without an account it only reads. Clones are
/// cheap and share everything.
#[derive(Clone)]
pub struct Transactor {
    chain: Arc<Chain>,
    settings: Arc<Settings>,
    on_event: EventHandler,
    /// Held by the task of this process that is paying; see [`Self::lock_funds`].
    funds: Arc<Mutex<()>>,
    /// The account's user operations whose outcome nobody has been told yet.
    journal: Arc<Mutex<Journal>>,
    refuses_repeated_orders: bool,
}

/// What a `TransactorBuilder` has set. Its methods explain each field.
pub(crate) struct Settings {
    pub(crate) cache: Option<PathBuf>,
    pub(crate) account: Option<Arc<dyn AccountSource>>,
    pub(crate) token: Option<String>,
    pub(crate) receipt_timeout: Duration,
    pub(crate) dry_run: bool,
    pub(crate) public_only: bool,
}

/// The right to pay from an account, until it is dropped. See [`Transactor::lock_funds`].
#[must_use]
#[derive(Debug)]
pub struct FundsLock<'a> {
    _among_processes: Option<File>,
    _among_tasks: MutexGuard<'a, ()>,
}

impl Transactor {
    pub(crate) fn new(chain: Chain, settings: Settings, on_event: EventHandler) -> Self {
        Self {
            chain: Arc::new(chain),
            settings: Arc::new(settings),
            on_event,
            funds: Arc::default(),
            journal: Arc::default(),
            refuses_repeated_orders: false,
        }
    }

    /// The chain, for reads that have no method here.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// A transactor that reads a [snapshot](Chain::snapshot) of the chain. It is not for sending.
    pub async fn snapshot(&self) -> Result<Self> {
        let chain = self.chain.snapshot().await?;
        Ok(Self { chain, ..self.clone() })
    }

    /// Whether transactions are only planned.
    pub fn is_dry_run(&self) -> bool {
        self.settings.dry_run
    }

    /// Whether providers are asked only at public addresses.
    pub fn is_public_only(&self) -> bool {
        self.settings.public_only
    }

    /// A clone for a command that a person may repeat. An order that was sent as a user operation can still be placed
    /// after its command was interrupted. If that has happened, the next order fails once and says so, so that the
    /// person does not rent twice.
    #[must_use]
    pub fn refusing_repeated_orders(&self) -> Self {
        Self { refuses_repeated_orders: true, ..self.clone() }
    }

    /// A clone that reports the progress of its operations to another handler, which must not block.
    #[must_use]
    pub fn reporting_to(&self, handler: impl Fn(AccountEvent) + Send + Sync + 'static) -> Self {
        Self { on_event: Arc::new(handler), ..self.clone() }
    }

    /// The account's address.
    pub async fn address(&self) -> Result<Address> {
        self.account_source()?.address().await
    }

    /// A sender for the transactions of one operation.
    pub async fn sender(&self) -> Result<Sender> {
        let account = self.account().await?;
        let takes_turns = account.signs_unattended() && !self.is_dry_run();
        let folder = self.key_folder(account.as_ref().address()).filter(|_| takes_turns);
        Ok(Sender::new(
            self.chain().clone(),
            account,
            folder,
            Arc::clone(&self.journal),
            self.is_dry_run(),
            self.receipt_timeout(),
            Arc::clone(&self.on_event),
        )
        .refusing_repeated_orders(self.refuses_repeated_orders))
    }

    /// Sends an operation's only transaction, and waits until it is mined.
    pub async fn send(&self, step: Step) -> Result<StepReceipt> {
        self.sender().await?.send_last(step).await
    }

    /// The market's payment tokens.
    pub async fn tokens(&self) -> Result<Tokens> {
        Tokens::load(&self.chain).await
    }

    /// The payment tokens with the prices at which dollars convert for leases: a token's feed goes before its voted
    /// price. The contracts and billing by use go by the prices of [`Self::tokens`].
    pub async fn tokens_at_feed_prices(&self) -> Result<Tokens> {
        let mut tokens = self.tokens().await?;
        tokens.apply_feeds(&self.chain).await?;
        Ok(tokens)
    }

    /// The requested payment token, else the configured one, else the only one besides SPON.
    pub fn pick_token<'a>(&self, tokens: &'a Tokens, asked: Option<&str>) -> Result<&'a Token> {
        match asked.or(self.default_token()) {
            Some(text) => tokens.find(text),
            None => tokens.default(),
        }
    }

    /// Locks the account's funds. Hold the lock from reading a balance until the payment is mined. Otherwise tasks and
    /// processes would count on the same balance, allowance and permit nonce. Methods that pay take this lock
    /// themselves, so call none of them while you hold it.
    pub async fn lock_funds(&self) -> FundsLock<'_> {
        let among_tasks = self.funds.lock().await;
        let among_processes = match self.sender().await {
            Ok(sender) => sender.take_turn(Shared::Funds).await,
            // Without a sender the payment fails by itself.
            Err(_) => None,
        };
        FundsLock { _among_processes: among_processes, _among_tasks: among_tasks }
    }

    /// Whether the chain is Anvil.
    pub async fn is_devnet(&self) -> bool {
        self.chain().rpc.get_client_version().await.is_ok_and(|version| version.starts_with("anvil/"))
    }

    /// The folder through which the processes of this machine take turns with a key. There is none without a cache.
    pub fn key_folder(&self, account: Address) -> Option<KeyFolder> {
        let path = self.cache()?.join(format!("key-{}-{account:x}", self.chain.book.chain_id));
        Some(KeyFolder::new(path, self.receipt_timeout()))
    }

    /// Whether the account has user operations on this machine whose outcome is in doubt.
    pub fn has_operations_in_doubt(&self, account: Address) -> bool {
        let mut journal = Journal::default();
        journal.reload(self.key_folder(account).as_ref());
        !journal.is_empty()
    }

    /// The folder for what takes many requests to read, if there is one.
    pub fn cache(&self) -> Option<&Path> {
        self.settings.cache.as_deref()
    }

    /// The payment token of operations that name none, as the user wrote it.
    pub fn default_token(&self) -> Option<&str> {
        self.settings.token.as_deref()
    }

    /// How long a transaction may take to be mined.
    pub fn receipt_timeout(&self) -> Duration {
        self.settings.receipt_timeout
    }

    /// Passes an event to the handler.
    pub fn report(&self, event: AccountEvent) {
        (self.on_event)(event);
    }

    /// The account, ready to sign. Its source may ask for a password.
    pub async fn account(&self) -> Result<Arc<dyn Account>> {
        self.account_source()?.account().await
    }

    fn account_source(&self) -> Result<&dyn AccountSource> {
        self.settings.account.as_deref().ok_or_else(|| {
            Error::new(ErrorKind::Setup, "this client has no account").hint("give its builder a signer")
        })
    }
}
