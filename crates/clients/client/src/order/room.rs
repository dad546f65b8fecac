//! Tells providers that are busy from those that could never take an order.

use std::collections::BTreeSet;

use iono_error::Result;
use iono_lease_api::Hosting;
use iono_manifest::Mode;
use iono_reader::providers::Provider;
use rand::seq::SliceRandom as _;

use super::features::is_restored;
use super::place::OrderOptions;
use crate::client::Client;
use crate::draft::OrderDraft;
use crate::manifest::Manifest;
use crate::market::eligibility::eligible_providers;
use crate::offers::{self, ProviderOffer};
use crate::prices::{dollars, per_hour};
use crate::screening::Screening;

/// A provider that is large enough for an order, and meets its conditions.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct SuitableProvider {
    /// The provider's number.
    pub id: u32,
    /// What the provider publishes.
    pub offer: ProviderOffer,
    /// Whether the provider's other leases leave room for the order now.
    pub has_room: bool,
    /// Whether the order pays its listed price and its gas; `None` if it lists no price.
    pub is_within_max_rate: Option<bool>,
}

impl Client {
    /// The providers that answer, and could take an order if they had no other leases. Images and prices exclude
    /// none. In a large market a sample is asked. Gateways do not tell this of their light nodes.
    pub async fn suitable_providers(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
    ) -> Result<Vec<SuitableProvider>> {
        let mut deployment = manifest.parse()?;
        if deployment.mode == Mode::Fizz {
            return Ok(Vec::new());
        }
        deployment.verified |= options.verified;
        let tokens = self.tokens_at_feed_prices().await?;
        let filter = options.providers.clone();
        let draft = OrderDraft::new(
            &deployment,
            &tokens,
            self.default_token(),
            &options.price,
            options.region,
            filter,
        )?;
        let barred = Screening::read(self, manifest, &deployment, &draft.provider_filter).await?.barred;

        let mut all = Provider::all(self.chain()).await?;
        let (eligible_now, _) = eligible_providers(&all, &draft);
        let free_on_chain: BTreeSet<u32> = eligible_now.iter().map(|provider| provider.id).collect();

        // Check the providers again as if they had no leases.
        for provider in &mut all {
            provider.profile.free_units = provider.profile.total_units;
            provider.profile.free_gpus = provider.gpus().into();
        }
        let (mut asked, _) = eligible_providers(&all, &draft);
        asked.retain(|provider| !barred.contains(provider.id));
        asked.shuffle(&mut rand::rng());
        // The sample must not miss the few that have room.
        asked.sort_by_key(|provider| !free_on_chain.contains(&provider.id));
        asked.truncate(offers::MAX_ASKED);

        let resources = &draft.plan.resources;
        let mut suitable = Vec::new();
        for (id, answer) in offers::fetch(asked, offers::ANSWER_TIMEOUT).await {
            let Ok(offer) = answer else { continue };
            let is_large_enough = offer.without_leases().missing_capacity(resources).is_none();
            let can_start = !is_restored(&deployment) || offer.hosting.has(Hosting::SNAPSHOTS);
            if is_large_enough && can_start && options.needs.are_met_by(&offer.hosting) {
                let has_room = free_on_chain.contains(&id) && offer.missing_capacity(resources).is_none();
                let rent = offer.without_leases().estimate(resources);
                let gas = per_hour(offer.gas_dollars(), draft.duration);
                let is_within_max_rate =
                    rent.map(|rent| rent + gas <= dollars(draft.rate, draft.token.price));
                suitable.push(SuitableProvider { id, offer, has_room, is_within_max_rate });
            }
        }
        Ok(suitable)
    }
}
