//! Which providers hold a vault: those that its channels name, new ones, and those that are released.

use std::collections::BTreeSet;
use std::net::IpAddr;

use alloy::primitives::aliases::U160;
use alloy::primitives::{Address, U256};
use futures::future::join_all;
use iono_bindings::IUsageBook;
use iono_client::chain::CallContext as _;
use iono_client::providers::Provider;
use iono_storage_api::{Code, FundView, Holder, HolderHealth, Refusal, STORAGE, is_lasting};
use iono_usage::Channel;
use iono_vault::{DAY, Endpoint, GRACE, MAX_PIECE_BYTES, choose};
use rand::seq::SliceRandom as _;

use crate::candidate::Candidate;
use crate::heartbeat::Visit;
use crate::member::Member;
use crate::vault::Vault;

/// Providers that are asked at once.
const BATCH: usize = 32;
/// It stops asking with this many offers for each missing holder.
const OFFERS_PER_PLACE: usize = 4;
/// Seconds for which a silent holder may come back.
const SILENCE_BEFORE_RELEASE: u64 = 3 * DAY;

impl Vault {
    /// Makes the members those that the chain names, also after the loss of the database.
    pub(crate) async fn adopt(&self, view: &FundView) -> Result<(), Refusal> {
        let members = self.members();
        // Closed channels name the holders only of a fund that was closed.
        let has_channel = |provider: &u32| view.channels_of(*provider).any(is_lasting);
        for provider in
            view.providers().into_iter().filter(|provider| members.is_empty() || has_channel(provider))
        {
            if !members.contains_key(&provider) {
                self.update(provider, |_| {}).await?;
                *self.is_caught_up.lock().await = false;
            }
        }
        for (provider, member) in self.members() {
            let own = view
                .channel(&self.channel_key(U160::from(provider), &member.account))
                .filter(|_| member.account.salt.is_some());
            let has_closed = own.is_some_and(|channel| channel.closed && channel.closesAt.is_zero());
            self.update(provider, |member| member.has_closed_channel = has_closed).await?;
        }
        Ok(())
    }

    /// Adds members until enough count, at random by their weights, with different owners and networks. If too few
    /// have room it adds one more, and a full one leaves.
    pub(crate) async fn recruit(&self, view: &FundView) -> Result<(), Refusal> {
        let descriptor = self.descriptor();
        let counted = self.mark_surplus().await?;
        let with_room = counted.iter().filter(|member| !member.is_full()).count();
        let is_settled = counted.len() == descriptor.wanted_holders()
            && !self.members().values().any(|member| member.is_surplus);
        let mut missing = descriptor.wanted_holders().saturating_sub(counted.len())
            + usize::from(is_settled && with_room <= descriptor.needed_holders());
        // One without a channel cannot answer, and neither could its replacement.
        let lacks_money =
            self.members().values().any(|member| member.account.salt.is_none() && member.is_silent);
        if missing == 0 || lacks_money {
            return Ok(());
        }
        let (chain, members) = (self.parts.market.client().await?.chain(), self.members());
        let mut providers = Provider::all(chain).await?;
        let regions = providers.iter().filter(|provider| members.contains_key(&provider.id));
        let mut regions: Vec<u16> = regions.map(|provider| provider.record.region).collect();
        providers.retain(|provider| {
            let takes_token = provider.record.tokens.bit(view.token.id.into());
            // A former holder has deleted the vault by then, and asks for no arrears.
            let is_forgotten = |channel: &Channel| {
                channel.closed
                    && !channel.closesAt.is_zero()
                    && channel.closesAt + U256::from(2 * GRACE) < U256::from(view.now)
            };
            let is_new =
                !members.contains_key(&provider.id) && view.channels_of(provider.id).all(is_forgotten);
            takes_token && is_new && ["open", "gateway"].contains(&provider.state())
        });
        providers.shuffle(&mut rand::rng());
        let mut offers = Vec::new();
        for batch in providers.chunks(BATCH) {
            offers.extend(
                join_all(batch.iter().map(|provider| self.offer_of(provider))).await.into_iter().flatten(),
            );
            if offers.len() >= missing * OFFERS_PER_PLACE {
                break;
            }
        }
        let (mut owners, mut networks) = (BTreeSet::new(), BTreeSet::new());
        for (provider, member) in members {
            owners.extend(self.owner_of(provider).await.ok());
            if let Some(endpoint) = &member.endpoint {
                networks.extend(network_of(endpoint).await);
            }
        }
        while missing > 0 {
            let weights = offers.iter().map(|offer| offer.weight(&regions)).enumerate();
            let Some(chosen) = choose(weights, 1, &mut rand::rng()).pop() else { break };
            let Candidate { provider, endpoint, region, .. } = offers.swap_remove(chosen);
            let (owner, network) = (self.owner_of(provider).await?, network_of(&endpoint).await);
            if !owners.contains(&owner) && network.is_none_or(|network| networks.insert(network)) {
                self.update(provider, |member| member.endpoint = Some(endpoint)).await?;
                tracing::info!(vault = %self.id, provider, "chose a holder");
                owners.insert(owner);
                regions.push(region);
                missing -= 1;
            }
        }
        let (found, needed) = (self.counted().len(), descriptor.needed_holders());
        if found < needed {
            let message = format!(
                "{found} of {needed} providers with different owners and networks offer storage for at most {}",
                descriptor.ceiling
            );
            return Err(Code::Unavailable.because(message));
        }
        Ok(())
    }

    /// Gives notice to holders that have failed or are leaving, or have been silent for days and are replaced. It waits
    /// until healthy holders have every copy and the journal.
    pub(crate) async fn release(&self, view: &FundView, visits: &[Visit]) -> Result<(), Refusal> {
        let (descriptor, healthy, mut leaving) = (self.descriptor(), self.healthy(), self.members());
        leaving.retain(|_, member| match member.health() {
            HolderHealth::Silent => {
                member.is_unreachable_for(SILENCE_BEFORE_RELEASE)
                    && healthy.len() >= descriptor.wanted_holders()
            }
            health => !health.counts(),
        });
        let with_journal =
            visits.iter().filter(|visit| visit.has_journal && healthy.contains(&visit.provider)).count();
        if leaving.is_empty() || with_journal < descriptor.needed_holders() {
            return Ok(());
        }
        let lacking =
            sqlx::query("SELECT 1 FROM index_health WHERE vault = $1 AND healthy_copies < wanted LIMIT 1");
        if lacking.bind(&self.id[..]).fetch_optional(self.database()).await?.is_some() {
            return Ok(());
        }
        for provider in leaving.into_keys() {
            for channel in view.channels_of(provider).filter(|channel| is_lasting(channel)) {
                self.submit(IUsageBook::giveNoticeCall { key: channel.key.clone() }).await?;
            }
            self.remove(provider).await?;
            tracing::info!(vault = %self.id, provider, "released a holder");
        }
        Ok(())
    }

    /// Keeps the wanted number of those that could count: those with room, and with the most bytes. Returns them.
    async fn mark_surplus(&self) -> Result<Vec<Member>, Refusal> {
        let mut kept: Vec<_> = self.members().into_iter().collect();
        kept.retain(|(_, member)| Member { is_surplus: false, ..member.clone() }.health().counts());
        kept.sort_by_key(|(_, member)| {
            (member.is_surplus, member.is_full(), std::cmp::Reverse(member.bytes))
        });
        let surplus = kept.split_off(kept.len().min(self.descriptor().wanted_holders()));
        for provider in self.members().into_keys() {
            self.update(provider, |member| {
                member.is_surplus = surplus.iter().any(|(other, _)| *other == provider)
            })
            .await?;
        }
        Ok(kept.into_iter().map(|(_, member)| member).collect())
    }

    async fn offer_of(&self, provider: &Provider) -> Option<Candidate> {
        let endpoint = self.parts.market.service_of(provider, STORAGE).await.ok()??;
        let offer = Holder::new(&self.parts.dialer, endpoint.clone(), self.id).ok()?.offer().await.ok()?;
        let is_usable = offer.provider == provider.id
            && offer.prices.is_within(self.descriptor().ceiling)
            && offer.free >= 8 * u64::from(MAX_PIECE_BYTES);
        is_usable.then_some(Candidate {
            provider: provider.id,
            endpoint,
            free: offer.free,
            region: provider.record.region,
            trust_tier: provider.profile.trust_tier,
        })
    }

    async fn owner_of(&self, provider: u32) -> Result<Address, Refusal> {
        let registry = self.parts.market.client().await?.chain().registry();
        Ok(registry.ownerOf(U256::from(provider)).call().await.or_call("cannot read a provider's owner")?)
    }
}

/// The /24 or /48 of a public address.
async fn network_of(endpoint: &Endpoint) -> Option<u128> {
    let address = tokio::net::lookup_host(endpoint.address()).await.ok()?.next()?.ip();
    iono_net::is_public(address).then(|| match address {
        IpAddr::V4(address) => u128::from(address.to_bits() >> 8),
        IpAddr::V6(address) => address.to_bits() >> 80 << 80,
    })
}
