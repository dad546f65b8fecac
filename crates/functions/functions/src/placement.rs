//! Chooses the providers of nodes: verified ones first, each with a chance by its stake and reputation, and one of each owner.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use futures::future::join_all;
use iono_bindings::FunctionTerms;
use iono_client::chain::CallContext as _;
use iono_client::providers::Provider;
use iono_client::{Error, ErrorKind, Result};
use iono_lease_api::Hosting;
use iono_primitives::attributes::VERIFIED_SHIFT;

use crate::function::Function;
use crate::nodes::{ANSWER_TIMEOUT, api_of};

/// Providers that may bid for one node.
const BIDDERS: usize = 3;
/// Providers that are asked at once, and at most.
const ASKED: (usize, usize) = (32, 256);

impl Function {
    /// An allow list for each of `count` orders. No owner is in two lists, or has one of the providers in `taken`.
    /// `named` replaces the draw.
    pub(crate) async fn draw_providers(
        &self,
        terms: &FunctionTerms,
        count: usize,
        taken: &[u32],
        named: &[u32],
    ) -> Result<Vec<Vec<u32>>> {
        let mut all = Provider::all(self.client().chain()).await?;
        all.retain(|Provider { profile, .. }| {
            profile.stake >= terms.minStake.to::<u32>()
                && profile.trust_tier <= terms.trustTier
                && profile.tokens >> self.token.id & 1 == 1
        });
        all.retain(|provider| {
            provider.state() == "open" && (named.is_empty() || named.contains(&provider.id))
        });
        let reputations =
            self.functions.reputations(&Vec::from_iter(all.iter().map(|provider| provider.id))).await?;
        all.sort_by_cached_key(|provider| {
            // The first of exponential times with the chances as rates.
            let chance = f64::from(provider.profile.stake.max(1)) * reputations[&provider.id].weight();
            let time = -rand::random::<f64>().ln() / chance;
            let is_unverified = provider.profile.attributes >> VERIFIED_SHIFT == 0;
            (named.iter().position(|id| *id == provider.id), is_unverified, time.to_bits())
        });
        let mut owners = BTreeSet::new();
        for provider in taken {
            owners.insert(self.owner_of(*provider).await?);
        }
        let (wanted, mut chosen) = (if named.is_empty() { count * BIDDERS } else { count }, Vec::new());
        for batch in all[..all.len().min(ASKED.1)].chunks(ASKED.0) {
            for (provider, serves) in batch.iter().zip(join_all(batch.iter().map(serves_functions)).await) {
                if serves && chosen.len() < wanted && owners.insert(self.owner_of(provider.id).await?) {
                    chosen.push(provider.id);
                }
            }
            if chosen.len() == wanted {
                break;
            }
        }
        if chosen.len() < count {
            let why = format!(
                "{count} more providers of different owners are needed, and {} offer functions",
                chosen.len()
            );
            return Err(
                Error::new(ErrorKind::NoMatch, why).hint("lower `nodes`, `min_stake` or `trust_tier`")
            );
        }
        Ok((0..count).map(|order| chosen.iter().copied().skip(order).step_by(count).collect()).collect())
    }

    async fn owner_of(&self, provider: u32) -> Result<Address> {
        let registry = self.client().chain().registry();
        registry.ownerOf(U256::from(provider)).call().await.or_call("cannot read a provider's owner")
    }
}

async fn serves_functions(provider: &Provider) -> bool {
    let Some(api) = api_of(provider) else { return false };
    let info = tokio::time::timeout(ANSWER_TIMEOUT, api.provider()).await;
    info.is_ok_and(|info| info.is_ok_and(|info| info.hosting.has(Hosting::FUNCTIONS)))
}
