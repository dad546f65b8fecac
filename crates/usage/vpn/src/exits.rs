//! Finds exits through their providers, and sends requests to one.

use std::time::Duration;

use alloy::primitives::U256;
use futures::{StreamExt as _, stream};
use iono_client::providers::Provider;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_metered::peer::{PATIENCE, Peer, printable};
use iono_metered::{Code, Dialer, Market, Refusal};
use iono_primitives::Region;
use iono_primitives::money::format_decimal;
use iono_vault::{Endpoint, SigningKey};
use reqwest::Method;
use serde::Serialize;
use ts_rs::TS;

use crate::SERVICE;
use crate::terms::DollarPrice;
use crate::wire::Offer;

/// Providers that are asked at once.
const CONCURRENT: usize = 128;
/// For each of them, in a list.
const LIST_PATIENCE: Duration = Duration::from_secs(8);

/// An exit that has answered.
pub struct Exit {
    /// Where it is.
    pub endpoint: Endpoint,
    /// What it asks.
    pub offer: Offer,
}

/// An exit in a list.
#[derive(Debug, Clone, Serialize, TS)]
pub struct ExitRow {
    /// Its provider.
    pub provider: u32,
    /// As the provider states it.
    pub region: String,
    /// The provider's, from 1 (best) to 7.
    pub trust_tier: u8,
    /// Dollars for a gigabyte.
    pub price: String,
    /// The least dollars of a new pass.
    pub min_limit: String,
    /// Whether it takes new passes.
    pub has_room: bool,
    /// Whether it reaches IPv6 addresses.
    pub ipv6: bool,
    /// First and last of each range of ports that devices may reach.
    pub ports: Vec<(u16, u16)>,
    /// Where to report abuse.
    pub abuse_contact: String,
}

impl Exit {
    /// The exit of a provider.
    pub async fn of(client: &Client, provider: u32) -> Result<Self> {
        let endpoint = Market::of(client)?.find_service(provider, SERVICE).await;
        Self::ask(endpoint.map_err(|error| error.hint("`iono vpn exits` lists those that do"))?, provider)
            .await
    }

    /// All that answer in a region, the cheapest first.
    pub async fn list(client: &Client, region: Region) -> Result<Vec<ExitRow>> {
        let (market, mut providers) = (Market::of(client)?, Provider::all(client.chain()).await?);
        providers.retain(|provider| provider.state() == "open" && is_in(provider.region(), region));
        let ask = async |provider: Provider| {
            let found = async {
                Self::ask(market.service_of(&provider, SERVICE).await.ok()??, provider.id).await.ok()
            };
            Some((tokio::time::timeout(LIST_PATIENCE, found).await.ok()??.offer, provider))
        };
        let asked = stream::iter(providers.into_iter().map(ask).collect::<Vec<_>>());
        let found: Vec<_> = asked.buffer_unordered(CONCURRENT).collect().await;
        let mut found: Vec<_> = found.into_iter().flatten().collect();
        found.sort_by_key(|(offer, provider)| (offer.price, provider.id));
        Ok(found.into_iter().map(|(offer, provider)| row(offer, &provider)).collect())
    }

    async fn ask(endpoint: Endpoint, provider: u32) -> Result<Self> {
        let ask = async {
            let peer = connect(&endpoint, &SigningKey::random())?;
            Peer::json::<Offer>(peer.request(Method::GET, "exit"), PATIENCE).await
        };
        let offer = ask.await.map_err(|refusal| failure(provider, &refusal))?;
        if offer.provider != provider {
            let why = format!("provider {provider} names the exit of provider {}", offer.provider);
            return Err(Error::new(ErrorKind::Provider, why));
        }
        Ok(Self { endpoint, offer })
    }
}

pub(crate) fn connect(endpoint: &Endpoint, key: &SigningKey) -> Result<Peer, Refusal> {
    Dialer::new(key, true)?.peer(endpoint)
}

pub(crate) fn failure(provider: u32, refusal: &Refusal) -> Error {
    let verb = if refusal.code == Code::Unavailable { "is not available" } else { "refuses" };
    Error::new(ErrorKind::Provider, format!("the exit of provider {provider} {verb}: {refusal}"))
}

pub(crate) fn dollars(price: DollarPrice) -> String {
    format_decimal(U256::from(price.0), DollarPrice::DECIMALS)
}

fn is_in(region: Region, wanted: Region) -> bool {
    wanted == Region::ANY || region == wanted || (wanted.zone() == 0 && region.area() == wanted.area())
}

fn row(offer: Offer, provider: &Provider) -> ExitRow {
    ExitRow {
        provider: provider.id,
        region: provider.region().to_string(),
        trust_tier: provider.profile.trust_tier,
        price: dollars(offer.price),
        min_limit: format_decimal(U256::from(offer.min_limit_cents), 2),
        has_room: offer.has_room,
        ipv6: offer.ipv6,
        ports: offer.ports,
        abuse_contact: printable(&offer.abuse_contact),
    }
}
