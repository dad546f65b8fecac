//! Keys of manifests and other features that not all providers have. An order cannot ask for them, so only providers that
//! state them may bid. Nor may those whose machines cannot run the images, or that the screening leaves out.
//!
//! A provider *states* its features in the offer that it publishes at its endpoint. The chain knows nothing of them,
//! but an order can carry a short list of allowed or of denied providers. This module asks the providers, and
//! `provider_list` makes that list.

mod provider_list;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures::{StreamExt as _, stream};
use iono_error::Result;
use iono_lease_api::{Hosting, restore_source};
use iono_manifest::{Deployment, Mode};
use iono_primitives::Resources;
use iono_reader::provider_api::query_provider;
use iono_reader::providers::Provider;
use iono_time::format::format_span;
use rand::seq::SliceRandom as _;

pub(super) use self::provider_list::serving_providers;
use crate::client::Client;
use crate::compose_features::{self, ComposeFeature};
use crate::draft::{MAX_LISTED_PROVIDERS, OrderDraft};
use crate::image_fit::{ImageNeeds, LeftOut};
use crate::manifest::new_keys;
use crate::market::eligibility::eligible_providers;
use crate::offers::{ANSWER_TIMEOUT, MAX_ASKED, Offers, ProviderOffer};
use crate::prices::{dollars, per_hour};
use crate::remote;
use crate::screening::Screening;

/// Timeout of a second search, if no provider that answered in the usual time serves the manifest.
const SLOW_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long further samples of a large market are asked, while none has a provider that is likely to bid.
const SEARCH_TIME: Duration = Duration::from_secs(20);

/// What a provider has to state of itself, beside the keys of the manifest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Needs {
    /// Whether the provider has to let leases join private networks.
    pub private_network: bool,
    /// For how many seconds after a lease's end the provider has to keep its volumes.
    pub kept_volumes_seconds: u64,
}

impl Needs {
    /// Whether a machine's statement meets them.
    pub fn are_met_by(&self, hosting: &Hosting) -> bool {
        (!self.private_network || hosting.has(Hosting::PRIVATE_NETWORK))
            && hosting.keeps_volumes_seconds >= self.kept_volumes_seconds
    }

    fn describe(&self, deployment: &Deployment, images: &ImageNeeds, must_renew: bool) -> String {
        let version = deployment.manifest_version();
        let all = [
            must_renew.then(|| "renews leases".to_owned()),
            is_restored(deployment).then(|| "restores snapshots".to_owned()),
            Hosting::manifest_feature(version).map(|_| format!("serves {}", new_keys(version))),
            images.has_uploads().then(|| "takes uploaded images".to_owned()),
            self.private_network.then(|| "has private networks".to_owned()),
            (self.kept_volumes_seconds > 0)
                .then(|| format!("keeps volumes for {}", format_span(self.kept_volumes_seconds))),
        ];
        all.into_iter().flatten().collect::<Vec<_>>().join(" and ")
    }
}

/// Whether the lease has to wait until its volumes are restored from a snapshot. A provider without snapshots would
/// start it on empty ones.
pub(super) fn is_restored(deployment: &Deployment) -> bool {
    restore_source(deployment.services.iter().map(|entry| &entry.service)).is_some()
}

/// How likely a provider that may bid is to do so; the best is first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Prospect {
    Likely,
    /// The provider's published price is above the order's.
    TooExpensive,
    /// The provider publishes too little free capacity.
    Full,
    /// The provider has not answered.
    Silent,
}

/// What an order asks of providers beyond the conditions on the chain.
pub(super) struct Requirements<'a> {
    mode: Mode,
    /// The features of the manifest's version and of renewal, which a gateway states for its light nodes too.
    features: Vec<String>,
    needs: Needs,
    pub(super) images: &'a ImageNeeds,
    resources: Resources,
    duration_seconds: u32,
    max_dollars_per_hour: f64,
}

/// The result of asking providers.
#[derive(Default)]
struct SearchResult {
    /// The providers that may bid, the best prospects first.
    serving: Vec<u32>,
    has_likely_bidder: bool,
    /// The providers whose machines cannot run the order's images, each with the reason.
    left_out: LeftOut,
}

impl<'a> Requirements<'a> {
    pub(super) fn new(
        client: &Client,
        deployment: &Deployment,
        draft: &OrderDraft,
        needs: Needs,
        images: &'a ImageNeeds,
    ) -> Self {
        let mut features = Vec::from_iter(Hosting::manifest_feature(deployment.manifest_version()));
        if client.renewable_only {
            features.push(Hosting::RENEWAL.to_owned());
        }
        if is_restored(deployment) {
            features.push(Hosting::SNAPSHOTS.to_owned());
        }
        Self {
            mode: deployment.mode,
            features,
            needs,
            images,
            resources: draft.plan.resources,
            duration_seconds: draft.duration,
            max_dollars_per_hour: dollars(draft.rate, draft.token.price),
        }
    }

    /// Asks providers, and returns the offers of those that can run the order, have room, and are not too dear.
    pub(super) async fn offers_of_likely_bidders(
        &self,
        client: &Client,
        providers: &[&Provider],
    ) -> BTreeMap<u32, ProviderOffer> {
        let mut offers = ask_all(client, providers, ANSWER_TIMEOUT).await;
        let left_out = self.images.left_out(&offers, self.mode);
        offers
            .retain(|id, answer| !left_out.contains(*id) && self.prospect(answer) == Some(Prospect::Likely));
        offers.into_iter().filter_map(|(id, answer)| Some((id, answer.ok()?))).collect()
    }

    /// Also asks for the features of Compose that a likely bidder has, and warns of the others.
    pub(super) async fn add_compose_features(
        &mut self,
        client: &Client,
        deployment: &Deployment,
        draft: &OrderDraft,
        screening: &Screening,
    ) -> Result<()> {
        let wanted = ComposeFeature::wanted_by(deployment);
        if wanted.is_empty() {
            return Ok(());
        }
        let candidates = draft.provider_filter.load(client.chain()).await?;
        let (mut sample, _) = eligible_providers(&candidates, draft);
        sample.retain(|provider| !screening.barred.contains(provider.id));
        if sample.is_empty() {
            // The order is refused for another reason.
            return Ok(());
        }
        sample.shuffle(&mut rand::rng());
        sample.truncate(MAX_ASKED);
        let mut offers = self.offers_of_likely_bidders(client, &sample).await;
        if offers.is_empty() {
            // One that is slow, full or dear now may still bid.
            let answers = ask_all(client, &sample, SLOW_ANSWER_TIMEOUT).await;
            offers = answers.into_iter().filter_map(|(id, answer)| Some((id, answer.ok()?))).collect();
        }

        let stated = offers.values().map(|offer| match self.mode {
            Mode::Provider => offer.hosting.features.as_slice(),
            Mode::Fizz => offer.hosting.light_node_features.as_slice(),
        });
        let obtainable = compose_features::obtainable(&wanted, stated.collect());
        for lacking in wanted.difference(&obtainable) {
            client.emit(lacking.lack());
        }
        self.features.extend(obtainable.iter().map(|feature| feature.name().to_owned()));
        Ok(())
    }

    /// Whether a provider that states nothing may not bid.
    fn needs_statement(&self) -> bool {
        !self.features.is_empty() || self.images.has_uploads() || self.needs != Needs::default()
    }

    /// Whether a provider that was not asked may bid.
    fn suits_everybody(&self) -> bool {
        !self.needs_statement() && self.images.fit_everywhere()
    }

    /// `None` if the provider lacks a feature.
    fn prospect(&self, answer: &Result<ProviderOffer, String>) -> Option<Prospect> {
        let Ok(offer) = answer else { return (!self.needs_statement()).then_some(Prospect::Silent) };
        let hosting = &offer.hosting;
        if self.mode == Mode::Fizz {
            // A gateway publishes neither the room nor the prices of its light nodes.
            let serves = self.features.iter().all(|feature| hosting.light_node_features.contains(feature));
            return serves.then_some(Prospect::Likely);
        }
        if !self.features.iter().all(|feature| hosting.has(feature)) || !self.needs.are_met_by(hosting) {
            return None;
        }
        if offer.missing_capacity(&self.resources).is_some() {
            return Some(Prospect::Full);
        }
        let is_too_expensive =
            self.dollars_per_hour(offer).is_some_and(|price| price > self.max_dollars_per_hour);
        Some(if is_too_expensive { Prospect::TooExpensive } else { Prospect::Likely })
    }

    /// The published price of the order, with the provider's gas.
    fn dollars_per_hour(&self, offer: &ProviderOffer) -> Option<f64> {
        Some(offer.estimate(&self.resources)? + per_hour(offer.gas_dollars(), self.duration_seconds))
    }

    /// Asks one sample after the other, until one has a provider that is likely to bid.
    async fn search(&self, samples: Vec<impl Future<Output = Offers>>) -> SearchResult {
        let started = Instant::now();
        let mut found = SearchResult::default();
        let mut prospects: BTreeMap<u32, Prospect> = BTreeMap::new();
        let mut likely_prices: BTreeMap<u32, f64> = BTreeMap::new();
        for sample in samples {
            let offers = sample.await;
            found.left_out.0.extend(self.images.left_out(&offers, self.mode).0);
            for (id, answer) in &offers {
                if found.left_out.contains(*id) {
                    continue;
                }
                let Some(prospect) = self.prospect(answer) else { continue };
                prospects.insert(*id, prospect);
                if prospect == Prospect::Likely
                    && let Ok(offer) = answer
                    && let Some(price) = self.dollars_per_hour(offer)
                {
                    likely_prices.insert(*id, price);
                }
            }
            found.has_likely_bidder = prospects.values().any(|prospect| *prospect == Prospect::Likely);
            if found.has_likely_bidder || started.elapsed() > SEARCH_TIME {
                break;
            }
        }
        found.serving = prospects.keys().copied().collect();
        found.serving.shuffle(&mut rand::rng());
        found.serving.sort_by_key(|id| prospects[id]);
        put_cheapest_first(&mut found.serving, &likely_prices);
        found
    }

    /// Searches among these providers, and again with a longer timeout if none has said that it serves the manifest.
    async fn search_among(&self, client: &Client, providers: &[&Provider]) -> SearchResult {
        let samples =
            |timeout| providers.chunks(MAX_ASKED).map(|sample| ask_all(client, sample, timeout)).collect();
        let found = self.search(samples(ANSWER_TIMEOUT)).await;
        if found.serving.is_empty() && self.needs_statement() {
            return self.search(samples(SLOW_ANSWER_TIMEOUT)).await;
        }
        found
    }
}

/// Gives half of the places in a list of allowed providers to the cheapest ones. A provider can force tenants to use
/// such a list, for example by lacking a feature, and that should hardly raise the price that they pay. The other half
/// stays random, since a published price binds nobody.
fn put_cheapest_first(serving: &mut [u32], dollars_per_hour: &BTreeMap<u32, f64>) {
    let mut cheapest: Vec<u32> =
        serving.iter().copied().filter(|id| dollars_per_hour.contains_key(id)).collect();
    cheapest.sort_by(|one, other| dollars_per_hour[one].total_cmp(&dollars_per_hour[other]));
    cheapest.truncate(MAX_LISTED_PROVIDERS / 2);
    serving.sort_by_key(|id| !cheapest.contains(id));
}

async fn ask_all(client: &Client, providers: &[&Provider], timeout: Duration) -> Offers {
    let asked: Vec<_> = providers.iter().map(|provider| ask(client, provider, timeout)).collect();
    stream::iter(asked).buffer_unordered(remote::CONCURRENT_REQUESTS).collect().await
}

async fn ask(
    client: &Client,
    provider: &Provider,
    timeout: Duration,
) -> (u32, Result<ProviderOffer, String>) {
    let info = query_provider(provider, timeout, |api| async move {
        if client.is_public_only() { api.public_only() } else { api }.provider().await
    });
    (provider.id, info.await.map(|info| ProviderOffer::read(&info)))
}

#[cfg(test)]
mod tests {
    use super::provider_list::{allow_best, narrow};
    use super::*;
    use crate::draft::ProviderFilter::{Allowed, Anyone};

    fn offer(architecture: &str) -> ProviderOffer {
        let capacity = serde_json::to_value(iono_lease_api::Capacity::default()).unwrap();
        let info = serde_json::json!({
            "provider": 1, "software": "", "api": 1, "chain_id": 1, "lease_access": crate::Address::ZERO,
            "region": "", "draining": false, "capacity": capacity, "free": capacity,
            "hosting": { "features": [format!("platform:arch={architecture}")] },
        });
        ProviderOffer::read(&serde_json::from_value(info).unwrap())
    }

    #[tokio::test]
    async fn a_rare_platform_is_found_among_ten_thousand_providers() {
        let images = ImageNeeds::of_architecture(Some("amd64"));
        let wanted = Requirements {
            mode: Mode::Provider,
            features: Vec::new(),
            needs: Needs::default(),
            images: &images,
            resources: Resources::default(),
            duration_seconds: 60,
            max_dollars_per_hour: 1.0,
        };
        let answer = |id: u32| match id {
            1..=20 => Err("no answer".to_owned()),
            1_000 | 9_000 => Ok(offer("amd64")),
            _ => Ok(offer("arm64")),
        };
        let ids: Vec<u32> = (1..=10_000).collect();
        let ask_sample =
            async |sample: &[u32]| sample.iter().map(|id| (*id, answer(*id))).collect::<Offers>();
        let found = wanted.search(ids.chunks(MAX_ASKED).map(&ask_sample).collect()).await;
        assert_eq!(found.serving.len(), 21, "the silent ones stay, and later samples are not asked");

        let others = ids.iter().copied().filter(|id| !found.serving.contains(id)).collect();
        let Allowed(allowed) = narrow(&Anyone, found.serving, others) else {
            panic!("no list of allowed providers")
        };
        assert_eq!(allowed.len(), MAX_LISTED_PROVIDERS);
        assert_eq!(allowed[0], 1_000);
    }

    #[test]
    fn half_of_the_allowed_providers_are_the_cheapest() {
        let mut serving: Vec<u32> = (1..=20).collect();
        let prices = (2..=19).map(|id| (id, 1.0 / f64::from(id))).collect();
        put_cheapest_first(&mut serving, &prices);
        assert_eq!(allow_best(serving), Allowed(vec![16, 17, 18, 19, 1, 2, 3, 4]));
    }
}
