//! The market: providers and free capacity from the registry, exact GPUs and price lists from the providers,
//! and prices of recent bids.

mod check;
pub(crate) mod eligibility;
mod quote;

use std::collections::BTreeMap;
use std::time::Duration;

use iono_error::Result;
use iono_matching::eligibility::in_region;
use iono_primitives::attributes::VERIFIED_SHIFT;
use iono_primitives::{GpuModel, Region};
use iono_reader::chain::Limit;
use iono_reader::cpu_speeds::CpuSpeed;
use iono_reader::measurements::{GpuCheck, Measurements};
use iono_reader::providers::{Provider, ProviderSummary};
use schemars::JsonSchema;
use serde::Serialize;

pub use self::check::{ManifestCheck, ManifestCost, ManifestSummary, ServiceImage};
pub use self::eligibility::{Eligibility, TierEligibility};
pub use self::quote::{ListedRange, PriceLists, Quote, QuoteOptions, QuoteWithGas, RecentBids};
use crate::client::Client;
use crate::event::Event;
use crate::offers::{self, OfferSummary, Offers, ProviderOffer};
use crate::prices::{BidPrices, gpu_label};
pub use crate::prices::{PastBid, PastBids, PricePeriod, PriceRange, format_dollars};

/// Number of past blocks whose bids count as recent, unless an option sets it. On a fast chain each stands for two seconds,
/// so they are at least eight hours everywhere, and 28 hours on Base.
const RECENT_BLOCKS: u64 = 50_000;
/// Limit for reading the speeds of GPUs, which have a log in each hour of a week.
const MEASUREMENTS_LIMIT: Limit = Limit::Newest(6);

/// Which part of the market to read.
#[derive(Debug, Clone)]
pub struct MarketQuery {
    /// Only providers with this GPU.
    pub gpu: Option<GpuModel>,
    /// Only providers of this region.
    pub region: Option<Region>,
    /// Number of past blocks whose bids count as recent. On a fast chain each stands for two seconds.
    pub blocks: u64,
    /// How long providers have to give their prices.
    pub timeout: Duration,
}

impl Default for MarketQuery {
    fn default() -> Self {
        Self { gpu: None, region: None, blocks: RECENT_BLOCKS, timeout: offers::ANSWER_TIMEOUT }
    }
}

/// Who offers what, and at which prices.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Market {
    /// The providers that match the query.
    pub providers: Vec<Listing>,
    /// Free capacity of the providers that may bid, by region.
    pub regions: Vec<RegionCapacity>,
    /// The free GPUs of the providers that may bid.
    pub gpus: Vec<FreeGpus>,
    /// Recent bids for a `unit`, and for each GPU model.
    pub prices: BTreeMap<String, PriceRange>,
    /// Bids for a unit over time.
    pub price_history: Vec<PricePeriod>,
    /// What a unit of capacity is.
    pub unit: &'static str,
}

/// A provider on the market.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Listing {
    /// What the chain says.
    #[serde(flatten)]
    pub registered: ProviderSummary,
    /// What the provider says.
    pub offer: Option<OfferSummary>,
    /// Why the provider gave no answer.
    pub offer_error: Option<String>,
    /// Whether Slark operators have checked the provider's hardware, which an order can ask for.
    pub verified: bool,
    /// The speed that the provider has registered for its processors.
    pub cpu_speed: Option<CpuSpeed>,
    /// The latest check of the provider's GPUs.
    pub gpu_check: Option<GpuCheck>,
    /// Free and total GPUs by model, such as `2/4 h100-sxm-80gi`.
    #[serde(skip)]
    pub gpu_counts: String,
}

/// Free capacity in a region.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RegionCapacity {
    /// The region.
    pub region: String,
    /// Number of its providers.
    pub providers: u32,
    /// Free units of capacity.
    pub free_units: u32,
    /// Number of free GPUs.
    pub free_gpus: u32,
}

/// Free GPUs of one model in one region.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FreeGpus {
    /// The model, or `mixed`.
    pub model: String,
    /// The region.
    pub region: String,
    /// The number of free GPUs.
    pub free: u32,
}

impl Client {
    /// A provider's stored bids on the orders that count as recent.
    pub async fn recent_bids_of(&self, provider: u32) -> Result<PastBids> {
        PastBids::of_provider(self.chain(), provider, RECENT_BLOCKS).await
    }

    /// Reads the market. Needs no account.
    pub async fn market(&self, query: &MarketQuery) -> Result<Market> {
        // Providers may take longer to answer than a node keeps the state of a block, so they are asked afterwards.
        let read = |client| Box::pin(OnChain::read(client, query));
        let OnChain { candidates, speeds, measured, prices, history } =
            self.read_preferring_snapshot(read).await?;
        self.emit(Event::AskingPrices);
        let offers = offers::fetch(&candidates, query.timeout).await;

        let shown: Vec<&Provider> =
            candidates.iter().filter(|provider| fits(provider, query, &offers)).collect();
        let gpus = free_gpus(&shown, &offers, query.gpu.as_ref());
        let listing =
            |provider: &&Provider| listing(provider, &offers, speeds.get(&provider.id).copied(), &measured);
        Ok(Market {
            providers: shown.iter().map(listing).collect(),
            regions: regions(&shown),
            gpus: gpus.into_iter().map(|((model, region), free)| FreeGpus { model, region, free }).collect(),
            prices: prices.classes(),
            price_history: history,
            unit: "1 CPU, 4 GiB memory, 64 GiB storage",
        })
    }
}

/// What the chain says of the market.
struct OnChain {
    /// The providers that may match the query.
    candidates: Vec<Provider>,
    /// The registered speeds of processors, by the provider's number.
    speeds: BTreeMap<u32, CpuSpeed>,
    measured: Measurements,
    prices: BidPrices,
    history: Vec<PricePeriod>,
}

impl OnChain {
    async fn read(client: Client, query: &MarketQuery) -> Result<Self> {
        let chain = client.chain();
        let tokens = client.tokens_at_feed_prices().await?;
        let (all, prices) =
            tokio::try_join!(Provider::all(chain), BidPrices::recent(&client, &tokens, query.blocks))?;
        let provider_count = all.len() as u32;
        let candidates: Vec<Provider> = all.into_iter().filter(|provider| may_fit(provider, query)).collect();
        // Some nodes lack old blocks. All else is shown without them.
        let (history, measured) = tokio::join!(prices.history(chain), measurements(&client, &candidates));
        let history = history.unwrap_or_default();
        let measured = measured.unwrap_or_default();
        // This read comes last, so that it fails if the two above have failed only because a snapshot has expired.
        let speeds = CpuSpeed::all(chain, provider_count).await?;
        Ok(Self { candidates, speeds, measured, prices, history })
    }
}

/// `None` when no provider has GPUs, or the RPC does not give the logs.
async fn measurements(client: &Client, providers: &[Provider]) -> Option<Measurements> {
    providers.iter().find(|provider| provider.gpus() > 0)?;
    let (measured, is_complete) = Measurements::read(client.chain(), MEASUREMENTS_LIMIT).await.ok()?;
    if !is_complete {
        client.emit(Event::OlderLogsSkipped { what: "speeds of GPUs" });
    }
    Some(measured)
}

/// Whether a provider may match the filters, by the registry's data.
fn may_fit(provider: &Provider, query: &MarketQuery) -> bool {
    query.region.is_none_or(|region| in_region(region, provider.region()))
        && query.gpu.as_ref().is_none_or(|gpu| provider.may_have_gpu(gpu))
}

/// Whether a provider matches the filters, by its own answer if there is one.
fn fits(provider: &Provider, query: &MarketQuery, offers: &Offers) -> bool {
    match (&query.gpu, offers.get(&provider.id)) {
        (Some(gpu), Some(Ok(offer))) => offer.has_gpu(gpu),
        _ => true,
    }
}

/// Free GPUs by model and region, of providers that may bid. Exact where the provider answers.
fn free_gpus(
    shown: &[&Provider],
    offers: &Offers,
    wanted: Option<&GpuModel>,
) -> BTreeMap<(String, String), u32> {
    let mut free: BTreeMap<(String, String), u32> = BTreeMap::new();
    for provider in shown.iter().filter(|provider| provider.state() == "open") {
        let models: Vec<(String, u32)> = match offers.get(&provider.id) {
            Some(Ok(offer)) => {
                let fitting = offer.gpus.iter().filter(|(model, _)| wanted.is_none_or(|w| model.serves(w)));
                fitting.map(|(model, (free, _))| (gpu_label(model).to_owned(), *free)).collect()
            }
            _ => vec![(provider.gpu_model_name(), provider.profile.free_gpus.into())],
        };
        for (model, count) in models.into_iter().filter(|(_, count)| *count > 0) {
            let sum = free.entry((model, provider.region().to_string())).or_default();
            *sum = sum.saturating_add(count);
        }
    }
    free
}

/// The free capacity of the providers that may bid, summed by region.
fn regions(shown: &[&Provider]) -> Vec<RegionCapacity> {
    let mut regions: BTreeMap<String, RegionCapacity> = BTreeMap::new();
    for provider in shown.iter().filter(|provider| provider.state() == "open") {
        let region = provider.region().to_string();
        let empty = RegionCapacity { region: region.clone(), providers: 0, free_units: 0, free_gpus: 0 };
        let sums = regions.entry(region).or_insert(empty);
        sums.providers += 1;
        sums.free_units += provider.profile.free_units;
        sums.free_gpus += u32::from(provider.profile.free_gpus);
    }
    regions.into_values().collect()
}

fn listing(
    provider: &Provider,
    offers: &Offers,
    cpu_speed: Option<CpuSpeed>,
    measured: &Measurements,
) -> Listing {
    let answer = offers.get(&provider.id);
    let offer = answer.and_then(|answer| answer.as_ref().ok());
    Listing {
        registered: provider.summary(),
        offer: offer.map(ProviderOffer::summary),
        offer_error: answer.and_then(|answer| answer.as_ref().err()).cloned(),
        verified: provider.profile.attributes >> VERIFIED_SHIFT != 0,
        cpu_speed,
        gpu_check: measured.gpu_check(provider),
        gpu_counts: offer.map_or_else(|| provider.format_gpus(), ProviderOffer::format_gpus),
    }
}
