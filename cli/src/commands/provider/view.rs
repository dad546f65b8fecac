//! `iono provider list` and `show`: registered providers.

use std::collections::BTreeMap;

use alloy::primitives::Address;
use iono_client::abuse_ends::AbuseEnds;
use iono_client::chain::Chain;
use iono_client::cpu_speeds::CpuSpeed;
use iono_client::false_ends::FalseEnds;
use iono_client::measurements::{GpuCheck, Measurements};
use iono_client::offers::{self, ListPrices, OfferSummary, ProviderOffer};
use iono_client::providers::{Provider, ProviderSummary, format_rating};
use iono_client::{Amount, Result};
use iono_identity::Pin;
use iono_lease_api::AbusePolicy;
use iono_operators::challenges::{self, ProviderChallenges};
use iono_operators::providers::{self, Holdings};
use iono_primitives::Attributes;
use serde::Serialize;

use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(super) async fn list(context: &Context) -> Result<Report> {
    let chain = context.chain().await?;
    let all = Provider::all(&chain).await?;
    let rows = all.iter().map(|provider| {
        let profile = &provider.profile;
        vec![
            provider.id.to_string(),
            provider.state().to_owned(),
            provider.region().to_string(),
            format!("{}/{}", profile.free_units, profile.total_units),
            provider.format_gpus(),
            profile.trust_tier.to_string(),
            format_rating(profile.rating),
            profile.stake.to_string(),
            provider.record.endpoint.clone(),
        ]
    });
    let head = ["ID", "STATE", "REGION", "FREE UNITS", "FREE GPUS", "TIER", "RATING", "SPON", "ENDPOINT"];
    let text = if all.is_empty() { String::new() } else { table(&head, rows) };
    if all.is_empty() {
        context.output.note("no provider is registered");
    }
    Ok(Report::new(&all.iter().map(Provider::summary).collect::<Vec<_>>(), text))
}

#[derive(Serialize)]
struct ProviderDetails<'a> {
    #[serde(flatten)]
    summary: ProviderSummary,
    challenges: Option<&'a ProviderChallenges>,
    #[serde(flatten)]
    speeds: &'a Speeds,
    attested: Option<Attributes>,
    false_ends: Option<FalseEnds>,
    abuse_ends: Option<AbuseEnds>,
    #[serde(flatten)]
    abuse_policy: AbusePolicy,
    owner: Address,
    account: Address,
    payout: Address,
    pins: &'a [String],
    own_stake_wei: String,
    counted_stake_wei: String,
    to_cash_out: &'a BTreeMap<String, Amount>,
    offer: Option<OfferSummary>,
    offer_error: Option<&'a String>,
}

#[derive(Serialize)]
struct Speeds {
    cpu_speed: Option<CpuSpeed>,
    gpu_check: Option<GpuCheck>,
}

impl Speeds {
    async fn load(chain: &Chain, provider: &Provider) -> Result<Self> {
        let gpu_check = match provider.gpus() {
            0 => None,
            _ => Measurements::recent(chain).await?.gpu_check(provider),
        };
        Ok(Self { cpu_speed: CpuSpeed::of(chain, provider.id).await?, gpu_check })
    }

    /// Lines for people.
    fn pairs(&self) -> impl Iterator<Item = (&'static str, String)> {
        let core = self.cpu_speed.map(|CpuSpeed { tasks_per_second, percent, .. }| {
            ("core speed", format!("{tasks_per_second} tasks a second, {percent}% of the reference core"))
        });
        core.into_iter().chain(self.gpu_check.as_ref().map(|check| ("GPU speed", check.describe())))
    }
}

pub(super) async fn show(context: &Context, id: u32) -> Result<Report> {
    let chain = context.chain().await?;
    let provider = Provider::load(&chain, id).await?;
    let holdings = providers::holdings(&chain, id).await?;
    let pins: Vec<String> = provider.pins().into_iter().map(|pin| Pin(pin).to_string()).collect();
    let offer = offers::fetch([&provider], offers::ANSWER_TIMEOUT).await.remove(&id);
    if let Some(Err(why)) = &offer {
        context.output.note(&format!("it does not say its prices: {why}"));
    }
    let challenges = challenges::of_provider(&chain, id).await?;
    let speeds = Speeds::load(&chain, &provider).await?;
    let summary = offer.as_ref().and_then(|offer| offer.as_ref().ok()).map(ProviderOffer::summary);
    let result = ProviderDetails {
        summary: provider.summary(),
        challenges: challenges.as_ref(),
        speeds: &speeds,
        attested: provider.attested(&chain).await?,
        false_ends: FalseEnds::of(&chain, id).await?,
        abuse_ends: AbuseEnds::all(&chain).await?.remove(&id),
        abuse_policy: summary
            .as_ref()
            .map(|offer| AbusePolicy::stated_in(&offer.features))
            .unwrap_or_default(),
        owner: holdings.owner,
        account: holdings.account,
        payout: holdings.payout,
        pins: &pins,
        own_stake_wei: holdings.own_stake_wei.to_string(),
        counted_stake_wei: holdings.counted_stake_wei.to_string(),
        to_cash_out: &holdings.to_cash_out,
        offer: summary,
        offer_error: offer.as_ref().and_then(|offer| offer.as_ref().err()),
    };
    let mut pairs = facts(&provider, &holdings, &pins);
    pairs.extend(result.attested.as_ref().map(|tiers| ("attested", tiers.to_string())));
    pairs.extend(result.false_ends.map(|marks| ("false ends", marks.describe())));
    pairs.extend(result.abuse_ends.map(|ends| ("abuse ends", ends.describe())));
    pairs.extend(result.abuse_policy.abuse_contact.clone().map(|contact| ("abuse contact", contact)));
    pairs.extend(result.abuse_policy.terms.clone().map(|terms| ("terms", terms)));
    pairs.extend(challenges.iter().flat_map(super::challenges::pairs));
    pairs.extend(speeds.pairs());
    if let Some(Ok(offer)) = &offer {
        pairs.push(("GPUs", offer.format_gpus()));
        pairs.extend(offer.platforms().iter().map(|platform| ("platform", platform.to_string())));
        pairs.extend(offer.ready_images().into_iter().map(|image| ("ready image", image.name)));
        if let Some([core, memory, disk, gpus]) = offer.prices.as_ref().map(ListPrices::columns) {
            let each = format!("a core {core}, a GiB of memory {memory}, of disk {disk}; GPUs: {gpus}");
            pairs.push(("an hour of", each));
        }
    }
    Ok(Report::new(&result, format_pairs(&pairs)))
}

fn facts(provider: &Provider, holdings: &Holdings, pins: &[String]) -> Vec<(&'static str, String)> {
    let profile = &provider.profile;
    let earned: Vec<String> = holdings.to_cash_out.values().map(ToString::to_string).collect();
    vec![
        ("provider", provider.id.to_string()),
        ("state", provider.state().to_owned()),
        ("region", provider.region().to_string()),
        ("endpoint", provider.record.endpoint.clone()),
        ("pins", pins.join(", ")),
        (
            "capacity",
            provider.capacity.map_or_else(|| "malformed".to_owned(), |capacity| capacity.to_string()),
        ),
        (
            "free",
            format!("{} of {} units, {} GPUs", profile.free_units, profile.total_units, profile.free_gpus),
        ),
        ("tiers", provider.tiers().to_string()),
        ("trust tier", profile.trust_tier.to_string()),
        ("rating", format_rating(profile.rating)),
        ("slashed", format!("{} times", profile.slashes)),
        ("stake", format!("{} SPON", profile.stake)),
        ("owner", holdings.owner.to_string()),
        ("hot key", provider.record.hotKey.to_string()),
        ("account", holdings.account.to_string()),
        ("payout", holdings.payout.to_string()),
        ("earned", earned.join(", ")),
    ]
}
