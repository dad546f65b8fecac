//! What all orders of a job offer: the highest price, from the tenant or from the providers' price lists.

use std::time::Duration;

use iono_client::market::{MarketQuery, QuoteOptions, QuoteWithGas};
use iono_client::order::{ListedPrice, Needs, Price};
use iono_client::token::Token;
use iono_client::whole_price::WholePrice;
use iono_client::{Client, Error, ErrorKind, HourlyRate, Manifest, OrderOptions, Result};
use iono_primitives::GpuModel;
use iono_tasks::Backoff;

use crate::budget::OrderPrice;
use crate::context::Context;
use crate::event::JobEvent;
use crate::manifest::{SERVICE, manifest};
use crate::spec::{Size, Terms};
use crate::supply::OrderPlan;
use crate::usual_rate::UsualRate;

/// How long a lease may take to start. Images for GPUs have many gigabytes.
const START_TIMEOUT: Duration = Duration::from_secs(1_800);
/// A provider may be slow to answer, or still be removing the tenant's last job.
const PRICE_LIST_RETRY: Backoff = Backoff::constant(Duration::from_secs(2)).attempts(4);
/// How many past blocks are searched for recent bids: none, since a job does not use them.
const NO_BID_HISTORY: u64 = 0;

/// What the orders of a run have in common.
pub(crate) struct Offer {
    options: OrderOptions,
    /// `None` if the tenant has named a highest price.
    usual_rate: Option<UsualRate>,
    max_rate: HourlyRate,
    /// The most that a lease costs for the time that is paid ahead, with gas.
    whole_price: WholePrice,
    /// What an order reserves of the budget, split into a fixed part and a part that grows with its time.
    pub(crate) order_price: OrderPrice,
}

impl Offer {
    /// Asks the market, and tells the tenant what a lease may cost.
    pub(crate) async fn quote(context: &Context) -> Result<Self> {
        let spec = context.spec();
        let manifest = manifest(spec, context.settings(), SERVICE)?;
        let options = OrderOptions { needs: spec.needs(), ..order_options(&spec.terms, &context.token) };
        let offer = match spec.terms.max_rate {
            Some(_) => Self::quote_at_rate(context, &manifest, options, None).await?,
            None => Self::by_price_lists(context, &manifest, options).await?,
        };
        context.emit(JobEvent::Quoted {
            job: context.job.id().to_owned(),
            max_rate: offer.max_rate.clone(),
            budget: context.budget.limit.map(|limit| context.token.amount(limit)),
        });
        context.emit(JobEvent::LeasePriced {
            seconds: offer.order_price.full_seconds,
            price: Box::new(offer.whole_price.clone()),
        });
        Ok(offer)
    }

    /// Offers the usual rate, which follows from the median of the providers' price lists. If the budget does not pay
    /// for the shortest order at that rate, it offers a rate just above that of the provider with the least gas.
    /// A provider charges the same gas however short a lease is, so gas is most of what a short order locks.
    async fn by_price_lists(context: &Context, manifest: &Manifest, options: OrderOptions) -> Result<Self> {
        let Context { client, token, .. } = context;
        let spec = context.spec();
        let listed = wait_for_listed_prices(client, manifest, &options).await?;
        let Some(usual) = UsualRate::new(&listed, token, spec.terms.duration) else {
            require_gpu_on_market(client, &spec.size, &spec.terms).await?;
            return Err(no_price(options.needs));
        };
        let offer = Self::quote_at_rate(context, manifest, options.clone(), Some(usual)).await?;
        let budget_left = context.budget.left(context.job.state().cost());
        match UsualRate::thrifty(&listed, token, spec.terms.duration) {
            Some(thrifty) if budget_left < offer.order_price.shortest_order_cost() => {
                Self::quote_at_rate(context, manifest, options, Some(thrifty)).await
            }
            _ => Ok(offer),
        }
    }

    /// Quotes an order for the full time at `usual_rate`. With `None`, the highest price in `options` applies.
    async fn quote_at_rate(
        context: &Context,
        manifest: &Manifest,
        mut options: OrderOptions,
        usual_rate: Option<UsualRate>,
    ) -> Result<Self> {
        let full_seconds = context.spec().terms.duration;
        if let Some(usual) = usual_rate {
            options.price.max_rate = Some(usual.exact_hourly(full_seconds));
        }
        let quote_options =
            QuoteOptions { price: options.price.clone(), blocks: NO_BID_HISTORY, timeout: None };
        let QuoteWithGas { quote, whole_price, .. } =
            context.client.quote_with_gas(manifest, &quote_options).await?;
        let full_rent = quote.max_cost.units + quote.payer_fee.units;
        let mut order_price = OrderPrice { fixed: quote.match_fee.units, full_seconds, full_rent };
        if let Some(usual) = usual_rate {
            // The quoted rent includes the provider's gas, which does not shrink with a shorter order.
            order_price = order_price.with_gas_moved_to_fixed(usual);
        }
        Ok(Self { options, usual_rate, max_rate: quote.max_rate_per_hour, whole_price, order_price })
    }

    /// The options of one order.
    pub(crate) fn options_for(&self, plan: &OrderPlan) -> OrderOptions {
        let mut options = self.options.clone();
        options.providers = plan.bidders.clone();
        options.price.duration = Some(plan.prepayment.seconds);
        if let Some(usual) = self.usual_rate {
            options.price.max_rate = Some(usual.exact_hourly(plan.prepayment.seconds));
        }
        options
    }
}

/// The options of an order as the tenant's terms set them.
pub(crate) fn order_options(terms: &Terms, token: &Token) -> OrderOptions {
    OrderOptions {
        price: Price {
            token: Some(token.id.to_string()),
            max_rate: terms.max_rate.clone(),
            duration: Some(terms.duration),
        },
        providers: terms.filter(&[]).unwrap_or_default(),
        region: terms.region,
        verified: terms.verified,
        timeout: START_TIMEOUT,
        ..OrderOptions::default()
    }
}

/// Refuses a workload whose GPU no provider has, free or not, since no price would get it a lease.
pub(crate) async fn require_gpu_on_market(client: &Client, size: &Size, terms: &Terms) -> Result<()> {
    // The market does not list the cards of light nodes.
    if size.gpus == 0 || terms.light_nodes {
        return Ok(());
    }
    let name = size.gpu_model.as_deref().filter(|name| !name.eq_ignore_ascii_case("any"));
    let model: Option<GpuModel> = name.and_then(|name| name.parse().ok());
    let query = MarketQuery {
        gpu: Some(model.unwrap_or(GpuModel::ANY)),
        blocks: NO_BID_HISTORY,
        ..MarketQuery::default()
    };
    if !client.market(&query).await?.providers.is_empty() {
        return Ok(());
    }
    let message = match model {
        Some(model) => format!("no provider has the GPU {}", model.as_str()),
        None => "no provider has a GPU".to_owned(),
    };
    Err(Error::new(ErrorKind::NoMatch, message).hint("`iono market` shows the models on offer"))
}

/// The error for a workload that has no usual price.
pub(crate) fn no_price(needs: Needs) -> Error {
    let also = if needs.private_network {
        " and private networks"
    } else if needs.kept_volumes_seconds > 0 {
        " and a day's room for its outputs"
    } else {
        ""
    };
    Error::new(ErrorKind::NoMatch, format!("no provider with room for the job{also} publishes a price"))
        .hint("`iono market` shows what is free; ask for less, or name your price with --max-rate")
}

/// Asks the providers a few times while none has room.
pub(crate) async fn wait_for_listed_prices(
    client: &Client,
    manifest: &Manifest,
    options: &OrderOptions,
) -> Result<Vec<ListedPrice>> {
    let mut retries = PRICE_LIST_RETRY.start();
    loop {
        let listed = client.itemised_prices(manifest, options).await?;
        if !listed.is_empty() || !retries.wait().await {
            return Ok(listed);
        }
    }
}
