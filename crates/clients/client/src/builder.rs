//! Configures a [`Client`].

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use alloy::signers::local::PrivateKeySigner;
use iono_bindings::AddressBook;
use iono_error::Result;
use iono_transactor::account::{Account, AccountSource};
use iono_transactor::{Transactor, TransactorBuilder};
use url::Url;

use crate::client::{Client, EventHandler, Settings, passing_on_to};
use crate::event::Event;
use crate::store::{MemoryStore, Store};

/// Configures a [`Client`].
#[must_use]
pub struct ClientBuilder {
    transactor: TransactorBuilder,
    settings: Settings,
    on_event: EventHandler,
}

impl Client {
    /// A builder for the market of an address book. Each RPC replaces another that fails.
    pub fn builder(rpc: impl IntoIterator<Item = Url>, book: AddressBook) -> ClientBuilder {
        let settings = Settings { store: Box::<MemoryStore>::default(), wallet: None };
        ClientBuilder { transactor: Transactor::builder(rpc, book), settings, on_event: Arc::new(drop) }
    }
}

impl ClientBuilder {
    pub(crate) fn book(&self) -> &AddressBook {
        self.transactor.book()
    }

    /// Signs with a key. Without an account, a client reads only public data.
    pub fn signer(self, signer: PrivateKeySigner) -> Self {
        Self { transactor: self.transactor.signer(signer), ..self }
    }

    /// Signs with an account whose key is elsewhere.
    pub fn account(self, account: Arc<dyn Account>) -> Self {
        Self { transactor: self.transactor.account(account), ..self }
    }

    /// Signs with an account that is unlocked when it is first needed.
    pub fn account_source(self, source: Arc<dyn AccountSource>) -> Self {
        Self { transactor: self.transactor.account_source(source), ..self }
    }

    /// Keeps manifests and certificates in this store instead of a [`MemoryStore`].
    pub fn store(mut self, store: impl Store + 'static) -> Self {
        self.settings.store = Box::new(store);
        self
    }

    /// Keeps what takes many requests to read, such as old logs, and the state of unfinished copies in a folder of its
    /// own. It may be deleted at any time. Clients that share the folder and a key take turns at paying.
    pub fn cache(self, folder: impl Into<PathBuf>) -> Self {
        Self { transactor: self.transactor.cache(folder), ..self }
    }

    /// Reports progress. The handler runs in the operation's task and must not block.
    pub fn on_event(mut self, handler: impl Fn(Event) + Send + Sync + 'static) -> Self {
        self.on_event = Arc::new(handler);
        self
    }

    /// The payment token of operations that name none: a symbol, number or address.
    pub fn token(self, token: impl Into<String>) -> Self {
        Self { transactor: self.transactor.token(token), ..self }
    }

    /// The escrow wallet of operations that name none.
    pub fn wallet(mut self, wallet: u64) -> Self {
        self.settings.wallet = Some(wallet);
        self
    }

    /// How long to wait until a transaction is mined; 90 seconds by default.
    pub fn receipt_timeout(self, timeout: Duration) -> Self {
        Self { transactor: self.transactor.receipt_timeout(timeout), ..self }
    }

    /// Gives the user operations of a key without ether to these bundlers, in place of the address book's.
    pub fn bundlers(self, urls: impl IntoIterator<Item = Url>) -> Self {
        Self { transactor: self.transactor.bundlers(urls), ..self }
    }

    /// Sends no transaction. An operation that would send one ends with an error that has a [plan](crate::Error::plan).
    pub fn dry_run(self, dry_run: bool) -> Self {
        Self { transactor: self.transactor.dry_run(dry_run), ..self }
    }

    /// Restricts connections to public addresses, for services that rent from strangers: placing an order and using a
    /// lease then connect to no private, loopback or link-local address. Providers are not asked for their capacity, so
    /// an order cannot lease addresses, and `wait` does not try the workload's URLs. Lists of prices, bids and leases
    /// still ask providers at any address.
    pub fn public_only(self, public_only: bool) -> Self {
        Self { transactor: self.transactor.public_only(public_only), ..self }
    }

    /// Connects to the chain.
    pub async fn connect(self) -> Result<Client> {
        let transactor = self.transactor.on_event(passing_on_to(&self.on_event)).connect().await?;
        Ok(Client::new(transactor, self.settings, self.on_event))
    }
}
