//! What services read from the chain: funds, reference prices, and the daemons that providers name.

use std::sync::Arc;

use alloy_primitives::{Address, B256, U256};
use anyhow::Context as _;
use iono_bindings::{AddressBook, INominalPrice, Stage};
use iono_chain::ChainConfig;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::CallContext as _;
use iono_reader::provider_api::services_of;
use iono_reader::providers::Provider;
use iono_records::{Channel, Endpoint, Fund, Price, Prices};
use iono_time::Timestamp;
use iono_transactor::Transactor;
use iono_usage::{FromAbi as _, UsageBook};
use tokio::sync::OnceCell;
use url::Url;

use crate::fund::FundView;
use crate::peer::Dialer;

/// The reference price of a terabyte in a market without the contract `NominalPrice`. It is ten dollars, the price with
/// which that contract begins.
const FIRST_PRICE: Price = Price(1_000_000_000);
/// The number by which `NominalPrice` knows stored bytes.
const STORAGE_RESOURCE: u8 = 0;
/// The number by which `NominalPrice` knows sent bytes.
const TRAFFIC_RESOURCE: u8 = 1;

/// The market's contracts. Clones share one connection.
#[derive(Clone)]
pub struct Market {
    /// The chain's id and the address of `UsageBook`, for which a vault's descriptor is signed.
    pub book: (u64, Address),
    connection: Arc<Connection>,
}

enum Connection {
    Open(Box<Transactor>),
    /// A daemon connects at the first use, so that it starts and serves while the RPC is down.
    OnFirstUse(Box<LazyTransactor>),
}

struct LazyTransactor {
    rpc: Vec<Url>,
    address_book: AddressBook,
    allows_private: bool,
    transactor: OnceCell<Transactor>,
}

impl LazyTransactor {
    async fn connect(&self) -> Result<Transactor> {
        let builder = Transactor::builder(self.rpc.clone(), self.address_book.clone());
        builder.public_only(!self.allows_private).connect().await
    }
}

impl Market {
    /// Prepares the market of a daemon. It asks providers at private addresses only if the dialer allows these.
    pub fn for_daemon(chain: &ChainConfig, dialer: &Dialer) -> anyhow::Result<Self> {
        let address_book = chain.address_book()?;
        address_book.require(Stage::Usage).context(
            "the address book has no UsageBook; if governance has added it, `iono init --out FILE` writes a new book",
        )?;
        let usage_book = address_book.usage_book.context(
            "the address book names no UsageBook: the market's deployer adds it with `iono admin deploy`",
        )?;
        let book = (address_book.chain_id, usage_book);
        let transactor = LazyTransactor {
            rpc: chain.rpc.clone(),
            address_book,
            allows_private: dialer.allows_private,
            transactor: OnceCell::new(),
        };
        Ok(Self { book, connection: Arc::new(Connection::OnFirstUse(Box::new(transactor))) })
    }

    /// Returns the market to which a transactor is connected.
    pub fn of(transactor: &Transactor) -> Result<Self> {
        let chain_id = transactor.chain().book.chain_id;
        let usage_book = UsageBook::of(transactor)?.address();
        Ok(Self {
            book: (chain_id, usage_book),
            connection: Arc::new(Connection::Open(Box::new(transactor.clone()))),
        })
    }

    /// Returns the id of the market's chain.
    #[must_use]
    pub fn chain_id(&self) -> u64 {
        let (chain_id, _) = self.book;
        chain_id
    }

    /// Returns the address of the contract `UsageBook`.
    #[must_use]
    pub fn usage_book_address(&self) -> Address {
        let (_, address) = self.book;
        address
    }

    /// Returns the transactor, and connects it first if necessary.
    pub async fn transactor(&self) -> Result<&Transactor> {
        match &*self.connection {
            Connection::Open(transactor) => Ok(transactor),
            Connection::OnFirstUse(lazy) => lazy.transactor.get_or_try_init(|| lazy.connect()).await,
        }
    }

    /// Returns the contract of funds and channels.
    pub async fn usage(&self) -> Result<UsageBook> {
        UsageBook::of(self.transactor().await?)
    }

    /// Reads a fund with its channels, its token, and the chain's time.
    pub async fn fund(&self, id: B256) -> Result<FundView> {
        // All reads go to one block. Redeeming a voucher changes both the fund and a channel, so reads from two blocks
        // might not fit each other.
        let transactor = self.transactor().await?.snapshot().await?;
        let usage = UsageBook::of(&transactor)?;
        let (fund, channels) = tokio::try_join!(usage.fund(id), usage.channels(id))?;
        let (_block, now) = transactor.chain().head().await?;
        let token = usage.token_of(&fund).await?;
        let channels = channels.into_iter().map(Channel::from_abi).collect();
        Ok(FundView::new(Fund::from_abi(fund), token, channels, Timestamp::from_secs(now)))
    }

    /// Reads the reference prices that governance sets.
    pub async fn nominal_prices(&self) -> Result<Prices> {
        let storage = self.nominal_price(STORAGE_RESOURCE).await?;
        let traffic = self.nominal_price(TRAFFIC_RESOURCE).await?;
        Ok(Prices { storage, traffic })
    }

    async fn nominal_price(&self, resource: u8) -> Result<Price> {
        let chain = self.transactor().await?.chain();
        let Some(address) = chain.book.nominal_price else { return Ok(FIRST_PRICE) };
        let contract = INominalPrice::new(address, &chain.rpc);
        let price = contract.priceOf(U256::from(resource)).call().await;
        price.map(Price).or_call("cannot read the nominal price")
    }

    /// Asks a provider where its daemon for a service listens. Returns `None` if it does not offer that service. The
    /// answer can be trusted, since the provider proves the key that the registry has for it.
    pub async fn service_of(&self, provider: &Provider, service: &str) -> Result<Option<Endpoint>> {
        let public_only = self.transactor().await?.is_public_only();
        let services = services_of(provider, public_only).await?;
        let Some(text) = services.get(service) else { return Ok(None) };
        let endpoint = text.parse::<Endpoint>().or_fail(
            ErrorKind::Provider,
            format_args!("provider {} names no usable {service}", provider.id),
        )?;
        Ok(Some(endpoint))
    }

    /// Does the same as [`Market::service_of`], and fails if the provider does not offer the service.
    pub async fn find_service(&self, provider: u32, service: &str) -> Result<Endpoint> {
        let chain = self.transactor().await?.chain();
        let record = Provider::load(chain, provider).await?;
        let endpoint = self.service_of(&record, service).await?;
        endpoint.ok_or_else(|| {
            Error::new(ErrorKind::Provider, format!("provider {provider} offers no {service}"))
        })
    }
}
