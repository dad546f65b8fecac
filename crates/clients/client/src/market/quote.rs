//! The expected cost of a deployment by recent bids, or by the providers' price lists, and its maximum.

use std::time::Duration;

use iono_error::Result;
use iono_manifest::{Deployment, Diagnostic};
use iono_primitives::Resources;
use iono_reader::amount::{Amount, HourlyRate};
use iono_reader::providers::Provider;
use iono_reader::whole_price::WholePrice;
use rand::seq::SliceRandom as _;
use schemars::JsonSchema;
use serde::Serialize;

use super::RECENT_BLOCKS;
use super::eligibility::{Eligibility, eligible_providers};
use crate::client::Client;
use crate::draft::{OrderDraft, Price, ProviderFilter};
use crate::event::Event;
use crate::image_fit::ImageNeeds;
use crate::manifest::Manifest;
use crate::offers::{self, Offers, ProviderOffer};
use crate::prices::{BidPrices, PriceRange, dollars, per_hour};
use crate::screening::Screening;
use crate::spending_keys::LEASE_GAS;

/// What a quote sets beside its manifest.
#[derive(Debug, Clone)]
pub struct QuoteOptions {
    /// Token, highest price and duration.
    pub price: Price,
    /// Number of past blocks whose bids count as recent.
    pub blocks: u64,
    /// How long providers have to give their price lists and their gas. `None` asks nobody.
    pub timeout: Option<Duration>,
}

impl Default for QuoteOptions {
    fn default() -> Self {
        Self { price: Price::default(), blocks: RECENT_BLOCKS, timeout: Some(offers::ANSWER_TIMEOUT) }
    }
}

/// What a deployment would cost.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Quote {
    /// The resources of all services together.
    #[schemars(with = "iono_reader::schemas::Resources")]
    pub resources: Resources,
    /// Symbol of the payment token.
    pub token: String,
    /// The time that would be paid for.
    pub duration_seconds: u32,
    /// What such resources were offered for.
    pub recent_bids: Option<RecentBids>,
    /// What providers publish, if there are no recent bids.
    pub price_lists: Option<PriceLists>,
    /// The highest price that the tenant accepts.
    pub max_rate_per_hour: HourlyRate,
    /// The highest price that the tenant accepts in dollars an hour, for display.
    pub max_dollars_per_hour: f64,
    /// Highest possible bill, without fees.
    pub max_cost: Amount,
    /// The payer's fee on that bill.
    pub payer_fee: Amount,
    /// The fee for deciding the order.
    pub match_fee: Amount,
    /// What the order reserves: bill and fees.
    pub reserve: Amount,
    /// Minimum free balance for any order.
    pub min_deposit: Amount,
    /// Minimum free balance for resources of this size (SP-25).
    pub bracket: Amount,
    /// The largest of reserve, minimum and bracket.
    pub wallet_needs: Amount,
    /// Who could take the order.
    pub providers: Eligibility,
    /// Features that no provider supports yet.
    pub unavailable: Vec<Diagnostic>,
}

/// A quote, and how much of its expected prices is gas.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct QuoteWithGas {
    /// The quote.
    #[serde(flatten)]
    pub quote: Quote,
    /// The median of what providers add to a whole lease for their gas.
    pub provider_gas_dollars: f64,
    /// What providers publish, also if there are recent bids; `None` if they add no gas. Gas had another price at the
    /// time of each bid, so the bids alone say little about a rent of cents.
    pub current_price_lists: Option<PriceLists>,
    /// The reserve with the tenant's own gas for ordering and closing.
    pub whole_price: WholePrice,
}

/// Prices by recent bids.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RecentBids {
    /// The range of the bids in dollars an hour.
    pub dollars_per_hour: PriceRange,
    /// The range of the bids in dollars for the whole time.
    pub dollars_in_all: PriceRange,
}

/// Prices by the providers' price lists, without ports.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PriceLists {
    /// Number of providers that were asked.
    pub asked: usize,
    /// Number of providers that did not answer.
    pub silent: usize,
    /// Number of providers with free capacity and prices.
    pub with_room: usize,
    /// The range of the published prices, in dollars an hour.
    pub dollars_per_hour: Option<ListedRange>,
}

/// The range of published prices.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ListedRange {
    /// The lowest price.
    pub low: f64,
    /// The median.
    pub median: f64,
    /// The highest price.
    pub high: f64,
}

impl Client {
    /// What a manifest would cost. Needs no account.
    pub async fn quote(&self, manifest: &Manifest, options: &QuoteOptions) -> Result<Quote> {
        Ok(self.quote_with_gas(manifest, options).await?.quote)
    }

    /// [`Client::quote`] that also names the providers' gas.
    pub async fn quote_with_gas(&self, manifest: &Manifest, options: &QuoteOptions) -> Result<QuoteWithGas> {
        let deployment = manifest.ordered_for(options.price.duration).parse()?;
        manifest.warn(self, &deployment.warnings);
        manifest.warn(self, &deployment.unavailable);
        self.estimate(manifest, &deployment, options).await
    }

    /// What an order of a manifest would reserve, and so the most that it can cost with fees. It asks no provider.
    pub async fn order_reserve(&self, manifest: &Manifest, price: &Price) -> Result<Amount> {
        let deployment = manifest.ordered_for(price.duration).parse()?;
        let tokens = self.tokens_at_feed_prices().await?;
        let draft =
            OrderDraft::new(&deployment, &tokens, self.default_token(), price, None, ProviderFilter::Anyone)?;
        Ok(draft.token.amount(draft.cost(self.chain()).await?.reserve))
    }

    pub(crate) async fn estimate(
        &self,
        manifest: &Manifest,
        deployment: &Deployment,
        options: &QuoteOptions,
    ) -> Result<QuoteWithGas> {
        let chain = self.chain();
        let rates = self.dollar_rates().await?;
        let tokens = &rates.tokens;
        let filter = ProviderFilter::from_names(chain, &deployment.providers).await?;
        let draft = OrderDraft::new(deployment, tokens, self.default_token(), &options.price, None, filter)?;
        for note in &draft.notes {
            self.emit(note.clone());
        }
        let cost = draft.cost(chain).await?;

        // Count the providers that could bid, by the chain's data.
        let all = Provider::all(chain).await?;
        let (mut eligible, mut providers) = eligible_providers(&all, &draft);
        let barred = Screening::read(self, manifest, deployment, &draft.provider_filter).await?.barred;
        barred.report(self);
        providers.leave_out(&barred, &eligible);
        eligible.retain(|provider| !barred.contains(provider.id));
        let token = &draft.token;
        let resources = draft.plan.resources;

        // Ask a random sample of them for their price lists, and leave out those that cannot run the images.
        let mut offers = Offers::new();
        if let Some(timeout) = options.timeout {
            eligible.shuffle(&mut rand::rng());
            eligible.truncate(offers::MAX_ASKED);
            self.emit(Event::AskingPrices);
            offers = offers::fetch(eligible.clone(), timeout).await;
            let left_out =
                ImageNeeds::of(self, manifest, deployment).await.left_out(&offers, deployment.mode);
            left_out.report(self);
            providers.leave_out(&left_out, &eligible);
            offers.retain(|id, _| !left_out.contains(*id));
        }
        if providers.eligible == 0 && !all.is_empty() {
            self.emit(Event::NoEligibleProvider);
        }

        // Estimate the price from recent bids. Each has its provider's gas, spread over that order's duration. So the
        // gas is taken out of the bids, and added again for this order's duration.
        let gas_dollars = median_gas_dollars(&offers);
        let prices = BidPrices::recent_without_gas(self, tokens, options.blocks, gas_dollars).await?;
        let range =
            prices.for_resources(&resources).map(|rent| rent.plus(per_hour(gas_dollars, draft.duration)));
        let lists = price_lists(&offers, &resources, draft.duration);
        let current_price_lists = (gas_dollars > 0.0).then(|| lists.clone());
        let price_lists = (options.timeout.is_some() && range.is_none()).then_some(lists);
        let hours = f64::from(draft.duration) / 3_600.0;
        let quote = Quote {
            resources,
            token: token.symbol.clone(),
            duration_seconds: draft.duration,
            recent_bids: range
                .map(|range| RecentBids { dollars_per_hour: range, dollars_in_all: range.times(hours) }),
            price_lists,
            max_rate_per_hour: token.hourly(draft.rate),
            max_dollars_per_hour: dollars(draft.rate, token.price),
            max_cost: token.amount(cost.gross),
            payer_fee: token.amount(cost.payer_fee),
            match_fee: token.amount(cost.match_fee),
            reserve: token.amount(cost.reserve),
            min_deposit: token.amount(cost.min_deposit),
            bracket: token.amount(cost.bracket),
            wallet_needs: token.amount(cost.needed()),
            providers,
            unavailable: deployment.unavailable.clone(),
        };
        let gas = self.transactor.highest_gas(LEASE_GAS).await?;
        let whole_price = rates.whole_price(token, quote.reserve.units, gas);
        Ok(QuoteWithGas { quote, provider_gas_dollars: gas_dollars, current_price_lists, whole_price })
    }
}

fn median_gas_dollars(offers: &Offers) -> f64 {
    let stated = offers.values().flatten().map(ProviderOffer::gas_dollars).collect();
    PriceRange::from_prices(stated).map_or(0.0, |range| range.median)
}

fn price_lists(offers: &Offers, resources: &Resources, seconds: u32) -> PriceLists {
    let with_gas =
        |offer: &ProviderOffer| Some(offer.estimate(resources)? + per_hour(offer.gas_dollars(), seconds));
    let costs: Vec<f64> = offers.values().flatten().filter_map(with_gas).collect();
    PriceLists {
        asked: offers.len(),
        silent: offers.values().filter(|answer| answer.is_err()).count(),
        with_room: costs.len(),
        dollars_per_hour: PriceRange::from_prices(costs)
            .map(|PriceRange { low, median, high, .. }| ListedRange { low, median, high }),
    }
}
