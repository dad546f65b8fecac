//! Which providers hold a vault: those that its channels name, new ones, and those that are released.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use futures::future::join_all;
use iono_bindings::IUsageBook;
use iono_client::chain::CallContext as _;
use iono_client::providers::Provider;
use iono_storage_api::{Code, FundView, Holder, HolderHealth, Refusal, is_lasting};
use iono_vault::{DAY, Endpoint, MAX_PIECE_BYTES, choose};
use rand::seq::SliceRandom as _;

use crate::member::MAX_STRIKES;
use crate::vault::{Vault, count_slices};

/// Providers that are asked at once.
const BATCH: usize = 32;
/// It stops asking with this many offers for each missing holder.
const OFFERS_PER_PLACE: usize = 4;
/// No holder gains by stating more free bytes than this.
const MAX_COUNTED_FREE: u64 = 10 << 40;
/// Seconds for which a silent holder may come back.
const SILENCE_BEFORE_RELEASE: u64 = 3 * DAY;

impl Vault {
    /// Makes the members those that the chain names, also after the loss of the database.
    pub(crate) async fn adopt(&self, view: &FundView) -> Result<(), Refusal> {
        let members = self.members();
        // Closed channels name the holders only of a fund that was closed.
        let has_channel = |provider: &u32| view.channels_of(*provider).any(is_lasting);
        for provider in
            view.holders().into_iter().filter(|provider| members.is_empty() || has_channel(provider))
        {
            if !members.contains_key(&provider) {
                self.update(provider, |_| {}).await?;
                *self.is_caught_up.lock().await = false;
            }
        }
        for (provider, member) in self.members() {
            let own = view.channels_of(provider).find(|channel| Some(channel.key.salt) == member.channel);
            match own {
                Some(channel) if channel.closed && channel.closesAt.is_zero() => {
                    self.update(provider, |member| member.strikes = MAX_STRIKES).await?;
                }
                // The owner has given notice, and has named this indexer again since.
                Some(channel) if !is_lasting(channel) && self.health(&member) != HolderHealth::Failed => {
                    self.update(provider, |member| {
                        member.earned = member.earned.saturating_sub(view.precise(member.signed));
                        (member.channel, member.signed) = (None, U256::ZERO);
                    })
                    .await?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Adds members until enough count, at random by their free space, and with different owners.
    pub(crate) async fn recruit(&self, view: &FundView) -> Result<(), Refusal> {
        let descriptor = self.descriptor();
        let mut missing = descriptor.wanted_holders().saturating_sub(self.counted().len());
        if missing == 0 {
            return Ok(());
        }
        let (chain, members) = (self.parts.market.client().await?.chain(), self.members());
        let mut providers = Provider::all(chain).await?;
        providers.retain(|provider| {
            let takes_token = provider.record.tokens.bit(view.token.id.into());
            let is_new =
                !members.contains_key(&provider.id) && view.channels_of(provider.id).next().is_none();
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
        let mut owners = BTreeSet::new();
        for provider in members.keys() {
            owners.extend(self.owner_of(*provider).await.ok());
        }
        let chosen = choose(offers, usize::MAX, &mut rand::rng());
        for (provider, endpoint) in chosen {
            if missing > 0 && owners.insert(self.owner_of(provider).await?) {
                self.update(provider, |member| member.endpoint = Some(endpoint)).await?;
                tracing::info!(vault = %self.id, provider, "chose a holder");
                missing -= 1;
            }
        }
        let (found, needed) = (self.counted().len(), descriptor.replicas);
        if found < needed.into() {
            let message = format!(
                "{found} of {needed} providers with different owners offer storage for at most {}",
                descriptor.max_price
            );
            return Err(Code::Unavailable.because(message));
        }
        Ok(())
    }

    /// Gives notice to holders that have failed, or have been silent for days and are replaced. It waits until every
    /// slice has its replicas without them, and enough holders have the journal.
    pub(crate) async fn release(&self, view: &FundView, with_journal: usize) -> Result<(), Refusal> {
        let (descriptor, healthy) = (self.descriptor(), self.healthy());
        let mut leaving = self.members();
        leaving.retain(|_, member| {
            let is_replaced =
                member.is_silent_for(SILENCE_BEFORE_RELEASE) && healthy.len() >= descriptor.wanted_holders();
            is_replaced || self.health(member) == HolderHealth::Failed
        });
        if leaving.is_empty() || with_journal < descriptor.replicas.into() {
            return Ok(());
        }
        let fewest = count_slices(self.database(), self.id, &healthy).await?.min_replicas;
        if fewest.is_some_and(|fewest| fewest < descriptor.replicas.into()) {
            return Ok(());
        }
        for provider in leaving.into_keys() {
            for channel in view.channels_of(provider).filter(|channel| is_lasting(channel)) {
                self.submit(&channel.key, IUsageBook::giveNoticeCall { key: channel.key.clone() }).await?;
            }
            self.remove(provider).await?;
            tracing::info!(vault = %self.id, provider, "released a holder");
        }
        Ok(())
    }

    async fn offer_of(&self, provider: &Provider) -> Option<((u32, Endpoint), f64)> {
        let endpoint = self.parts.market.holder_of(provider).await.ok()??;
        let offer = Holder::new(&self.parts.dialer, endpoint.clone(), self.id).ok()?.offer().await.ok()?;
        let is_usable = offer.provider == provider.id
            && offer.price <= self.descriptor().max_price
            && offer.free >= MAX_PIECE_BYTES.into();
        is_usable.then(|| ((provider.id, endpoint), (offer.free.min(MAX_COUNTED_FREE) as f64).sqrt()))
    }

    async fn owner_of(&self, provider: u32) -> Result<Address, Refusal> {
        let registry = self.parts.market.client().await?.chain().registry();
        Ok(registry.ownerOf(U256::from(provider)).call().await.or_call("cannot read a provider's owner")?)
    }
}
