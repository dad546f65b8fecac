//! The client and its builder.

use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::Address;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::AddressBook;
use tokio::sync::{Mutex, MutexGuard};
use url::Url;

use crate::account::{Account, AccountSource};
use crate::chain::{Chain, Progress};
use crate::docker::RecentExports;
use crate::error::{Error, ErrorKind, Result};
use crate::event::Event;
use crate::inspected_images::InspectedImages;
use crate::key_facts::{GroupClaim, KnownKeys};
use crate::key_folder::{KeyFolder, Shared};
use crate::local_account::LocalAccount;
use crate::paymaster::Journal;
use crate::renewal_plan::RenewalPlan;
use crate::restorer::Restorer;
use crate::store::{DeploymentRecord, MemoryStore, Store};
use crate::token::{Token, Tokens};
use crate::tx::{Sender, Step, StepReceipt};

/// How long a transaction may take to be mined, unless the builder sets it.
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(90);

type EventHandler = Arc<dyn Fn(Event) + Send + Sync>;

/// A connection to one market, for one account. Clones are cheap and share everything.
#[derive(Clone)]
pub struct Client {
    chain: Arc<Chain>,
    settings: Arc<Settings>,
    on_event: EventHandler,
    funds: Arc<Mutex<()>>,
    journal: Arc<Mutex<Journal>>,
    images: Arc<InspectedImages>,
    exports: Arc<Mutex<RecentExports>>,
    pub(crate) known_keys: Arc<KnownKeys>,
    pub(crate) image_folder: Option<Arc<Path>>,
    attested_only: bool,
    refuses_repeated_orders: bool,
    pub(crate) renewable_only: bool,
    pub(crate) renewal_plan: Option<RenewalPlan>,
    pub(crate) group_claim: Option<GroupClaim>,
    pub(crate) restorer: Option<Arc<dyn Restorer>>,
}

/// The right to pay from an account, until it is dropped. See [`Client::lock_funds`].
#[must_use]
#[derive(Debug)]
pub struct FundsLock<'a> {
    _among_processes: Option<File>,
    _among_tasks: MutexGuard<'a, ()>,
}

/// Configures a [`Client`].
#[must_use]
pub struct ClientBuilder {
    rpc: Vec<Url>,
    pub(crate) book: AddressBook,
    settings: Settings,
    on_event: EventHandler,
}

struct Settings {
    cache: Option<PathBuf>,
    account: Option<Arc<dyn AccountSource>>,
    store: Box<dyn Store>,
    token: Option<String>,
    wallet: Option<u64>,
    receipt_timeout: Duration,
    dry_run: bool,
    public_only: bool,
}

impl ClientBuilder {
    /// Signs with a key. Without an account, a client reads only public data.
    pub fn signer(self, signer: PrivateKeySigner) -> Self {
        self.account(Arc::new(LocalAccount::new(signer)))
    }

    /// Signs with an account whose key is elsewhere.
    pub fn account(self, account: Arc<dyn Account>) -> Self {
        self.account_source(Arc::new(account))
    }

    /// Signs with an account that is unlocked when it is first needed.
    pub fn account_source(mut self, source: Arc<dyn AccountSource>) -> Self {
        self.settings.account = Some(source);
        self
    }

    /// Keeps manifests and certificates in this store instead of a [`MemoryStore`].
    pub fn store(mut self, store: impl Store + 'static) -> Self {
        self.settings.store = Box::new(store);
        self
    }

    /// Keeps what takes many requests to read, such as old logs, and the state of unfinished copies in a folder of its
    /// own. It may be deleted at any time. Clients that share the folder and a key take turns at paying.
    pub fn cache(mut self, folder: impl Into<PathBuf>) -> Self {
        self.settings.cache = Some(folder.into());
        self
    }

    /// Reports progress. The handler runs in the operation's task and must not block.
    pub fn on_event(mut self, handler: impl Fn(Event) + Send + Sync + 'static) -> Self {
        self.on_event = Arc::new(handler);
        self
    }

    /// The payment token of operations that name none: a symbol, number or address.
    pub fn token(mut self, token: impl Into<String>) -> Self {
        self.settings.token = Some(token.into());
        self
    }

    /// The escrow wallet of operations that name none.
    pub fn wallet(mut self, wallet: u64) -> Self {
        self.settings.wallet = Some(wallet);
        self
    }

    /// How long to wait until a transaction is mined; 90 seconds by default.
    pub fn receipt_timeout(mut self, timeout: Duration) -> Self {
        self.settings.receipt_timeout = timeout;
        self
    }

    /// Gives the user operations of a key without ether to these bundlers, in place of the address book's.
    pub fn bundlers(mut self, urls: impl IntoIterator<Item = Url>) -> Self {
        if let Some(paymaster) = &mut self.book.paymaster {
            paymaster.bundlers = urls.into_iter().map(String::from).collect();
        }
        self
    }

    /// Sends no transaction. An operation that would send one ends with an error that has a [plan](Error::plan).
    pub fn dry_run(mut self, dry_run: bool) -> Self {
        self.settings.dry_run = dry_run;
        self
    }

    /// Restricts connections to public addresses, for services that rent from strangers: placing an order and using a
    /// lease then connect to no private, loopback or link-local address. Providers are not asked for their capacity, so
    /// an order cannot lease addresses, and `wait` does not try the workload's URLs. Lists of prices, bids and leases
    /// still ask providers at any address.
    pub fn public_only(mut self, public_only: bool) -> Self {
        self.settings.public_only = public_only;
        self
    }

    /// Connects to the chain.
    pub async fn connect(self) -> Result<Client> {
        let mut chain = Chain::connect(&self.rpc, self.book).await?;
        iono_slots::correct_start_block(&chain.rpc, &chain.logs, &mut chain.book).await;
        let (is_cached, settings) = (self.settings.cache.is_some(), Arc::new(self.settings));
        if let Some(folder) = settings.cache.clone() {
            chain.cache_in(folder, self.rpc);
        }
        let report = Arc::clone(&self.on_event);
        chain.on_progress(move |Progress { done, total, is_first }| {
            if is_first && is_cached && total.is_some() {
                report(Event::LongHistory);
            }
            report(Event::ReadingHistory { done, total });
        });
        Ok(Client {
            chain: Arc::new(chain),
            settings,
            on_event: self.on_event,
            funds: Arc::default(),
            journal: Arc::default(),
            images: Arc::default(),
            exports: Arc::default(),
            known_keys: Arc::default(),
            image_folder: None,
            attested_only: false,
            refuses_repeated_orders: false,
            renewable_only: false,
            renewal_plan: None,
            group_claim: None,
            restorer: None,
        })
    }
}

impl Client {
    /// A builder for the market of an address book. Each RPC replaces another that fails.
    pub fn builder(rpc: impl IntoIterator<Item = Url>, book: AddressBook) -> ClientBuilder {
        let settings = Settings {
            cache: None,
            account: None,
            store: Box::<MemoryStore>::default(),
            token: None,
            wallet: None,
            receipt_timeout: RECEIPT_TIMEOUT,
            dry_run: false,
            public_only: false,
        };
        ClientBuilder { rpc: rpc.into_iter().collect(), book, settings, on_event: Arc::new(drop) }
    }

    /// The chain, for reads that have no method here.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// A client that reads a [snapshot](Chain::snapshot) of the chain. It is not for sending.
    pub async fn snapshot(&self) -> Result<Self> {
        let chain = self.chain.snapshot().await?;
        Ok(Self { chain, ..self.clone() })
    }

    /// Runs a long read on a [snapshot](Client::snapshot). The search of a large market can take longer than a node keeps
    /// the state of one block, and then the read runs again on the growing chain.
    pub async fn read_preferring_snapshot<T, Reading>(&self, read: impl Fn(Self) -> Reading) -> Result<T>
    where
        Reading: Future<Output = Result<T>>,
    {
        let snapshot = self.snapshot().await?;
        match read(snapshot).await {
            Err(error) if error.kind == ErrorKind::Rpc => read(self.clone()).await,
            outcome => outcome,
        }
    }

    /// The store of manifests and certificates.
    pub fn store(&self) -> &dyn Store {
        &*self.settings.store
    }

    /// Whether transactions are only planned.
    pub fn is_dry_run(&self) -> bool {
        self.settings.dry_run
    }

    /// A clone whose orders, jobs and quotes behave as if their manifests had `attested: true`.
    #[must_use]
    pub fn attested_only(&self) -> Self {
        Self { attested_only: true, ..self.clone() }
    }

    /// A clone for a command that a person may repeat. If the user operation of an interrupted order has happened
    /// meanwhile, the next order fails once and says so.
    #[must_use]
    pub fn refusing_repeated_orders(&self) -> Self {
        Self { refuses_repeated_orders: true, ..self.clone() }
    }

    /// A clone that reports the progress of its operations to another handler, which must not block.
    #[must_use]
    pub fn reporting_to(&self, handler: impl Fn(Event) + Send + Sync + 'static) -> Self {
        Self { on_event: Arc::new(handler), ..self.clone() }
    }

    /// A clone that reads own images from the archives in this folder, and asks Docker only for the others. See
    /// [`Client::save_image`].
    #[must_use]
    pub fn with_image_folder(&self, folder: &Path) -> Self {
        Self { image_folder: Some(folder.into()), ..self.clone() }
    }

    /// Whether it comes from [`Client::attested_only`].
    pub fn is_attested_only(&self) -> bool {
        self.attested_only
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

    /// The requested escrow wallet, else the configured one.
    pub(crate) fn wallet(&self, asked: Option<u64>) -> Option<u64> {
        asked.or(self.group_claim.map(|claim| claim.wallet)).or(self.settings.wallet)
    }

    /// Hold this from reading a balance until the payment is mined. Otherwise tasks and processes would count on the
    /// same balance, allowance and permit nonce. The client's own payments take it, so call none of them meanwhile.
    pub async fn lock_funds(&self) -> FundsLock<'_> {
        let among_tasks = self.funds.lock().await;
        let among_processes = match self.sender().await {
            Ok(sender) => sender.take_turn(Shared::Funds).await,
            // Without a sender the payment fails by itself.
            Err(_) => None,
        };
        FundsLock { _among_processes: among_processes, _among_tasks: among_tasks }
    }

    pub(crate) fn key_folder(&self, account: Address) -> Option<KeyFolder> {
        let path = self.cache()?.join(format!("key-{}-{account:x}", self.chain.book.chain_id));
        Some(KeyFolder::new(path, self.receipt_timeout()))
    }

    /// Whether the account has user operations on this machine whose outcome is in doubt.
    pub(crate) fn has_operations_in_doubt(&self, account: Address) -> bool {
        let mut journal = Journal::default();
        journal.reload(self.key_folder(account).as_ref());
        !journal.is_empty()
    }

    pub(crate) fn inspected_images(&self) -> &InspectedImages {
        &self.images
    }

    pub(crate) async fn recent_exports(&self) -> tokio::sync::MutexGuard<'_, RecentExports> {
        self.exports.lock().await
    }

    pub(crate) fn cache(&self) -> Option<&Path> {
        self.settings.cache.as_deref()
    }

    pub(crate) fn is_public_only(&self) -> bool {
        self.settings.public_only
    }

    pub(crate) fn default_token(&self) -> Option<&str> {
        self.settings.token.as_deref()
    }

    pub(crate) fn receipt_timeout(&self) -> Duration {
        self.settings.receipt_timeout
    }

    /// Passes an event to the handler.
    pub fn emit(&self, event: Event) {
        (self.on_event)(event);
    }

    pub(crate) async fn account(&self) -> Result<Arc<dyn Account>> {
        self.account_source()?.account().await
    }

    fn account_source(&self) -> Result<&dyn AccountSource> {
        self.settings.account.as_deref().ok_or_else(|| {
            Error::new(ErrorKind::Setup, "this client has no account").hint("give its builder a signer")
        })
    }

    /// The stored deployments of this market, oldest first.
    pub(crate) async fn records(&self) -> Result<Vec<DeploymentRecord>> {
        let (book, mut records) = (&self.chain.book, self.store().deployments().await?);
        records.retain(|record| record.chain_id == book.chain_id && record.order_book == book.order_book);
        records.sort_by_key(|record| record.created);
        Ok(records)
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("chain_id", &self.chain.book.chain_id).finish_non_exhaustive()
    }
}
