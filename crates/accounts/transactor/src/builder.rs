//! Configures a [`Transactor`], and connects it to the chain.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use alloy::signers::local::PrivateKeySigner;
use iono_bindings::AddressBook;
use iono_error::Result;
use iono_reader::chain::{Chain, Progress};
use url::Url;

use crate::account::{Account, AccountSource};
use crate::event::{AccountEvent, EventHandler};
use crate::local_account::LocalAccount;
use crate::transactor::{Settings, Transactor};

/// How long a transaction may take to be mined, unless the builder sets it.
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(90);

/// Configures a [`Transactor`].
#[must_use]
pub struct TransactorBuilder {
    rpc: Vec<Url>,
    book: AddressBook,
    settings: Settings,
    on_event: EventHandler,
}

impl Transactor {
    /// A builder for the market of an address book. Each RPC replaces another that fails.
    pub fn builder(rpc: impl IntoIterator<Item = Url>, book: AddressBook) -> TransactorBuilder {
        let settings = Settings {
            cache: None,
            account: None,
            token: None,
            receipt_timeout: RECEIPT_TIMEOUT,
            dry_run: false,
            public_only: false,
        };
        TransactorBuilder { rpc: rpc.into_iter().collect(), book, settings, on_event: Arc::new(drop) }
    }
}

impl TransactorBuilder {
    /// The addresses of the market's contracts.
    pub fn book(&self) -> &AddressBook {
        &self.book
    }

    /// Signs with a key. Without an account, a transactor reads only public data.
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

    /// Keeps what takes many requests to read, such as old logs, in a folder of its
    /// own. It may be deleted at any time. Programs that share the folder and a key take turns at paying.
    pub fn cache(mut self, folder: impl Into<PathBuf>) -> Self {
        self.settings.cache = Some(folder.into());
        self
    }

    /// Reports progress. The handler runs in the operation's task and must not block.
    pub fn on_event(mut self, handler: impl Fn(AccountEvent) + Send + Sync + 'static) -> Self {
        self.on_event = Arc::new(handler);
        self
    }

    /// The payment token of operations that name none: a symbol, number or address.
    pub fn token(mut self, token: impl Into<String>) -> Self {
        self.settings.token = Some(token.into());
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

    /// Sends no transaction. An operation that would send one ends with an error that has a [plan](iono_error::Error::plan).
    pub fn dry_run(mut self, dry_run: bool) -> Self {
        self.settings.dry_run = dry_run;
        self
    }

    /// Asks providers only at public addresses, since a stranger can register an endpoint inside this machine's network.
    pub fn public_only(mut self, public_only: bool) -> Self {
        self.settings.public_only = public_only;
        self
    }

    /// Connects to the chain.
    pub async fn connect(self) -> Result<Transactor> {
        let mut chain = Chain::connect(&self.rpc, self.book).await?;
        iono_slots::correct_start_block(&chain.rpc, &chain.logs, &mut chain.book).await;
        if let Some(folder) = self.settings.cache.clone() {
            chain.cache_in(folder, self.rpc);
        }
        let is_cached = self.settings.cache.is_some();
        let report = Arc::clone(&self.on_event);
        chain.on_progress(move |Progress { done, total, is_first }| {
            if is_first && is_cached && total.is_some() {
                report(AccountEvent::LongHistory);
            }
            report(AccountEvent::ReadingHistory { done, total });
        });
        Ok(Transactor::new(chain, self.settings, self.on_event))
    }
}
