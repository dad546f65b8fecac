//! What the page reads of the market and of its providers, and what an order would cost there.

use std::sync::Arc;

use alloy::primitives::{Address, U256};
use axum::extract::{Path, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use futures::future::try_join_all;
use iono_bindings::{IRatings, Stage};
use iono_client::Result;
use iono_client::chain::{CallContext as _, Chain};
use iono_client::cpu_speeds::CpuSpeed;
use iono_client::market::{Listing, ManifestCheck, Quote, QuoteOptions};
use iono_client::measurements::Measurements;
use iono_client::offers::{self, ProviderOffer};
use iono_client::order::Price;
use iono_client::providers::{self, Provider};
use iono_client::whole_price::WholePrice;
use iono_operations::ManifestInput;
use iono_operators::challenges::{self, Challenge, Outcome};
use iono_primitives::attributes::VERIFIED_SHIFT;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::portal::{Portal, Reader};
use crate::handler_error::Answered;

/// The page shows so many providers while the others are still being asked.
const FIRST_PROVIDERS: u32 = 10;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/market/first", get(first_providers))
        .route("/api/providers/{provider}", get(details))
        .route("/api/providers/{provider}/checks", get(checks))
        .route("/api/manifest/check", post(check))
        .route("/api/manifest/quote", post(quote))
}

/// The beginning of the market, which takes the same time for any number of providers.
#[derive(Serialize, JsonSchema)]
pub(super) struct FirstProviders {
    /// The number of all providers.
    count: u32,
    providers: Vec<Listing>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct ProviderDetails {
    listing: Listing,
    #[schemars(with = "String")]
    owner: Address,
    /// The number of tenants' ratings.
    ratings: u64,
}

/// What Slark operators have found in one slot.
#[derive(Serialize, JsonSchema)]
pub(super) struct ProviderCheck {
    /// The time of the check, in unix seconds.
    time: u64,
    /// `passed`, `failed` or `no answer`.
    result: &'static str,
    /// The resources that the provider lacked.
    missing: Vec<&'static str>,
    response_ms: u16,
    download_mbps: u16,
    upload_mbps: u16,
}

impl From<Challenge> for ProviderCheck {
    fn from(challenge: Challenge) -> Self {
        let Challenge { time, outcome, missing, response_ms, download_mbps, upload_mbps, .. } = challenge;
        let result = match outcome {
            Outcome::Passed | Outcome::Verified => "passed",
            Outcome::Failed => "failed",
            Outcome::Down => "no answer",
        };
        Self { time, result, missing, response_ms, download_mbps, upload_mbps }
    }
}

async fn first_providers(Reader(client): Reader) -> Answered<FirstProviders> {
    let chain = client.chain();
    let count = providers::count(chain).await?;
    let reads: Vec<_> = (1..=count.min(FIRST_PROVIDERS)).map(|id| first_listing(chain, id)).collect();
    Ok(Json(FirstProviders { count, providers: try_join_all(reads).await? }))
}

async fn first_listing(chain: &Chain, id: u32) -> Result<Listing> {
    listing(chain, &Provider::load(chain, id).await?).await
}

/// A provider's listing. It leaves out the check of the provider's GPUs, since finding that takes the logs of a week.
pub(super) async fn listing(chain: &Chain, provider: &Provider) -> Result<Listing> {
    let (mut answers, cpu_speed) =
        tokio::join!(offers::fetch([provider], offers::ANSWER_TIMEOUT), CpuSpeed::of(chain, provider.id));
    let answer = answers.remove(&provider.id);
    let offer = answer.as_ref().and_then(|answer| answer.as_ref().ok());
    Ok(Listing {
        registered: provider.summary(),
        offer: offer.map(ProviderOffer::summary),
        gpu_counts: provider.format_gpus(),
        offer_error: answer.and_then(Result::err),
        verified: provider.profile.attributes >> VERIFIED_SHIFT != 0,
        cpu_speed: cpu_speed?,
        gpu_check: None,
    })
}

async fn details(Reader(client): Reader, Path(id): Path<u32>) -> Answered<ProviderDetails> {
    let chain = client.chain();
    let provider = Provider::load(chain, id).await?;
    let mut listing = listing(chain, &provider).await?;
    if provider.gpus() > 0 {
        // Some nodes refuse old logs, and all else is of use without them.
        listing.gpu_check =
            Measurements::recent(chain).await.ok().and_then(|measured| measured.gpu_check(&provider));
    }
    let number = U256::from(id);
    let owner = chain.registry().ownerOf(number).call().await.or_call("cannot read the provider's owner")?;
    let ratings = if chain.book.lacks(Stage::Keys) {
        0
    } else {
        let rated = IRatings::new(chain.book.ratings, &chain.rpc).averageOf(number).call().await;
        rated.or_call("cannot read the provider's ratings")?.count.saturating_to()
    };
    Ok(Json(ProviderDetails { listing, owner, ratings }))
}

async fn checks(Reader(client): Reader, Path(id): Path<u32>) -> Answered<Vec<ProviderCheck>> {
    let found = challenges::of_provider(client.chain(), id).await?;
    Ok(Json(found.into_iter().flat_map(|found| found.latest).map(ProviderCheck::from).collect()))
}

async fn check(
    State(portal): State<Arc<Portal>>,
    Json(manifest): Json<ManifestInput>,
) -> Answered<ManifestCheck> {
    Ok(Json(Box::pin(manifest.decode()?.check(portal.reader(Address::ZERO))).await))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct QuoteInput {
    manifest: ManifestInput,
    token: Option<String>,
    max_rate: Option<String>,
    duration: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct OrderQuote {
    #[serde(flatten)]
    quote: Quote,
    /// What providers add to a whole lease for their gas. The expected prices include it.
    provider_gas_dollars: f64,
    /// The reserve with the tenant's own gas, in dollars.
    whole_price: WholePrice,
}

async fn quote(Reader(client): Reader, Json(input): Json<QuoteInput>) -> Answered<OrderQuote> {
    let price = Price { token: input.token, max_rate: input.max_rate, duration: input.duration };
    let options = QuoteOptions { price, ..QuoteOptions::default() };
    let quoted = client.quote_with_gas(&input.manifest.decode()?, &options).await?;
    Ok(Json(OrderQuote {
        quote: quoted.quote,
        provider_gas_dollars: quoted.provider_gas_dollars,
        whole_price: quoted.whole_price,
    }))
}
