//! What services read from the chain: funds, channels, and the daemons that providers name.

use std::collections::BTreeSet;
use std::sync::Arc;

use alloy::primitives::aliases::U160;
use alloy::primitives::{Address, B256, U256};
use iono_bindings::INominalPrice;
use iono_chain::ChainConfig;
use iono_client::chain::CallContext as _;
use iono_client::providers::Provider;
use iono_client::token::Token;
use iono_client::{AddressBook, Client, Error, ErrorContext as _, ErrorKind, Result};
use iono_usage::{Channel, ChannelKey, Fund, Payee, UsageBook};
use iono_vault::{Endpoint, Price, Prices};
use tokio::sync::OnceCell;

use crate::peer::Dialer;

/// Ten dollars, for a market without `NominalPrice`.
const FIRST_PRICE: Price = Price(1_000_000_000);

/// The market's contracts. A daemon connects at the first use, so that it serves while the RPC is down.
#[derive(Clone)]
pub struct Market {
    /// The chain's id and the address of `UsageBook`, for which descriptors are signed.
    pub book: (u64, Address),
    settings: Option<(Vec<url::Url>, AddressBook, bool)>,
    client: Arc<OnceCell<Client>>,
}

/// A fund at one moment.
pub struct FundView {
    /// Its money and settings.
    pub fund: Fund,
    /// Its token, at today's price.
    pub token: Token,
    /// All that were ever opened.
    pub channels: Vec<Channel>,
    /// The chain's time in unix seconds, by which rent and retention go.
    pub now: u64,
}

impl Market {
    /// For a daemon, which reaches the same addresses as its dialer.
    pub fn for_daemon(chain: &ChainConfig, dialer: &Dialer) -> anyhow::Result<Self> {
        let book = chain.address_book()?;
        let usage = book.usage_book.ok_or_else(|| {
            anyhow::anyhow!(
                "the address book names no UsageBook: the market's deployer adds it with `iono admin deploy`"
            )
        })?;
        let settings = Some((chain.rpc.clone(), book.clone(), dialer.allows_private));
        Ok(Self { book: (book.chain_id, usage), settings, client: Arc::default() })
    }

    /// For a client that is connected.
    pub fn of(client: &Client) -> Result<Self> {
        let book = (client.chain().book.chain_id, UsageBook::of(client)?.address());
        Ok(Self { book, settings: None, client: Arc::new(OnceCell::from(client.clone())) })
    }

    /// The connection.
    pub async fn client(&self) -> Result<&Client> {
        let connect = async || {
            let (rpc, book, allows_private) =
                self.settings.clone().expect("without settings it is connected");
            Client::builder(rpc, book).public_only(!allows_private).connect().await
        };
        self.client.get_or_try_init(connect).await
    }

    /// The contract of funds and channels.
    pub async fn usage(&self) -> Result<UsageBook> {
        UsageBook::of(self.client().await?)
    }

    /// Reads a fund.
    pub async fn fund(&self, id: B256) -> Result<FundView> {
        let (client, usage) = (self.client().await?, self.usage().await?);
        let (fund, channels, head) =
            tokio::try_join!(usage.fund(id), usage.channels(id), client.chain().head())?;
        Ok(FundView { token: usage.token_of(&fund).await?, fund, channels, now: head.1 })
    }

    /// The reference prices that governance sets.
    pub async fn nominal_prices(&self) -> Result<Prices> {
        let chain = self.client().await?.chain();
        let price_of = async |resource: u8| {
            let Some(at) = chain.book.nominal_price else { return Ok(FIRST_PRICE) };
            let price = INominalPrice::new(at, &chain.rpc).priceOf(U256::from(resource)).call().await;
            price.map(Price).or_call("cannot read the nominal price")
        };
        Ok(Prices { storage: price_of(0).await?, traffic: price_of(1).await? })
    }

    /// Asks a provider, whose key is in the registry, for a daemon of its `services`; `None` if it has none.
    pub async fn service_of(&self, provider: &Provider, service: &str) -> Result<Option<Endpoint>> {
        let services = self.client().await?.services_of(provider).await?;
        let named = services.get(service).map(|endpoint| endpoint.parse()).transpose();
        named.or_fail(ErrorKind::Provider, format_args!("provider {} names no usable {service}", provider.id))
    }

    /// As [`Market::service_of`], for a provider that has to have it.
    pub async fn find_service(&self, provider: u32, service: &str) -> Result<Endpoint> {
        let record = Provider::load(self.client().await?.chain(), provider).await?;
        let found = self.service_of(&record, service).await?;
        found.ok_or_else(|| {
            Error::new(ErrorKind::Provider, format!("provider {provider} offers no {service}"))
        })
    }
}

impl FundView {
    /// The channels to a provider, oldest first.
    pub fn channels_of(&self, provider: u32) -> impl DoubleEndedIterator<Item = &Channel> {
        self.channels.iter().filter(move |channel| channel.key.payee == U160::from(provider))
    }

    /// The providers with a channel that has no end. If the fund was closed, all that ever had one.
    #[must_use]
    pub fn providers(&self) -> BTreeSet<u32> {
        let present: BTreeSet<_> =
            self.channels.iter().filter(|channel| is_lasting(channel)).filter_map(provider_of).collect();
        if present.is_empty() { self.all_providers() } else { present }
    }

    /// All providers that ever had a channel.
    #[must_use]
    pub fn all_providers(&self) -> BTreeSet<u32> {
        self.channels.iter().filter_map(provider_of).collect()
    }

    /// The channel with this key.
    #[must_use]
    pub fn channel(&self, key: &ChannelKey) -> Option<&Channel> {
        self.channels.iter().find(|channel| channel.key == *key)
    }

    /// The token's smallest units in an amount of 1e-18 whole tokens, rounded down.
    #[must_use]
    pub fn units(&self, precise: U256) -> U256 {
        precise / self.scale()
    }

    /// The reverse of [`FundView::units`].
    #[must_use]
    pub fn precise(&self, units: U256) -> U256 {
        units.saturating_mul(self.scale())
    }

    /// See [`cents`].
    #[must_use]
    pub fn cents(&self, cents: u64) -> U256 {
        self::cents(&self.token, cents)
    }

    fn scale(&self) -> U256 {
        U256::from(10_u64.pow(18_u32.saturating_sub(self.token.decimals.into())))
    }
}

/// The token's smallest units that are worth these cents; at least one.
#[must_use]
pub fn cents(token: &Token, cents: u64) -> U256 {
    let whole = U256::from(10).pow(U256::from(token.decimals));
    (U256::from(cents) * U256::from(1_000_000) * whole / U256::from(token.price.max(1))).max(U256::ONE)
}

/// Whether a channel is open and has no notice.
#[must_use]
pub fn is_lasting(channel: &Channel) -> bool {
    !channel.closed && channel.closesAt.is_zero()
}

fn provider_of(channel: &Channel) -> Option<u32> {
    if let Payee::Provider(id) = channel.key.payee.into() { Some(id) } else { None }
}
