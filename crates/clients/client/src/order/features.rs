//! Keys of manifests and other features that not all providers have. An order cannot ask for them, so only providers that
//! state them may bid.

use std::time::Duration;

use futures::{StreamExt as _, stream};
use iono_lease_api::{Hosting, ProviderInfo, SaltedManifest};
use iono_manifest::{Deployment, Mode};
use rand::seq::SliceRandom as _;

use crate::client::Client;
use crate::draft::{MAX_LISTED_PROVIDERS, OrderDraft, ProviderFilter};
use crate::error::{Error, ErrorKind, Result};
use crate::manifest::new_keys;
use crate::market::eligibility::eligible_providers;
use crate::offers::{ANSWER_TIMEOUT, MAX_ASKED, ProviderOffer};
use crate::providers::Provider;
use crate::remote::{self, RemoteLease};
use crate::time::format_span;

/// If none of those that answered in the usual time serves the manifest.
const SLOW_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// What a provider has to state of itself, beside the keys of the manifest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Needs {
    /// That leases can join private networks.
    pub private_network: bool,
    /// That it keeps volumes for so many seconds after a lease's end.
    pub kept_volumes_seconds: u64,
}

impl Needs {
    /// Whether a machine's statement meets them.
    pub fn are_met_by(&self, hosting: &Hosting) -> bool {
        (!self.private_network || hosting.has(Hosting::PRIVATE_NETWORK))
            && hosting.keeps_volumes_seconds >= self.kept_volumes_seconds
    }

    fn describe(&self, version: u16) -> String {
        let all = [
            Hosting::manifest_feature(version).map(|_| format!("serves {}", new_keys(version))),
            self.private_network.then(|| "has private networks".to_owned()),
            (self.kept_volumes_seconds > 0)
                .then(|| format!("keeps volumes for {}", format_span(self.kept_volumes_seconds))),
        ];
        all.into_iter().flatten().collect::<Vec<_>>().join(" and ")
    }
}

/// Who may bid for a draft.
pub(super) async fn serving_providers(
    client: &Client,
    deployment: &Deployment,
    draft: &OrderDraft,
    needs: Needs,
) -> Result<ProviderFilter> {
    let feature = Hosting::manifest_feature(deployment.manifest_version());
    if feature.is_none() && needs == Needs::default() {
        return Ok(draft.provider_filter.clone());
    }
    let all = Provider::all(client.chain()).await?;
    let (mut eligible, _) = eligible_providers(&all, draft);
    if eligible.is_empty() {
        // The check of availability tells why.
        return Ok(draft.provider_filter.clone());
    }
    eligible.shuffle(&mut rand::rng());
    for timeout in [ANSWER_TIMEOUT, SLOW_ANSWER_TIMEOUT] {
        let asked: Vec<_> =
            eligible.iter().take(MAX_ASKED).map(|provider| ask(client, provider, timeout)).collect();
        let answers: Vec<_> =
            stream::iter(asked).buffer_unordered(remote::CONCURRENT_REQUESTS).collect().await;
        let mut serving: Vec<_> = answers
            .into_iter()
            .flatten()
            .filter(|(_, info)| match deployment.mode {
                Mode::Fizz => {
                    feature.iter().all(|feature| info.hosting.light_node_features.contains(feature))
                }
                _ => {
                    feature.iter().all(|feature| info.hosting.has(feature)) && needs.are_met_by(&info.hosting)
                }
            })
            .map(|(id, info)| (id, ProviderOffer::read(&info)))
            .collect();
        // Those with room first, in random order: a list price binds nobody.
        serving.sort_by_key(|(id, offer)| {
            (
                offer.missing_capacity(&draft.plan.resources).is_some(),
                eligible.iter().position(|known| known.id == *id),
            )
        });
        let serving: Vec<u32> = serving.into_iter().map(|(id, _)| id).collect();
        if !serving.is_empty() {
            let others =
                eligible.iter().map(|provider| provider.id).filter(|id| !serving.contains(id)).collect();
            return Ok(narrow(&draft.provider_filter, serving, others));
        }
    }
    Err(Error::new(
        ErrorKind::NoMatch,
        format!("no provider that may bid {}", needs.describe(deployment.manifest_version())),
    )
    .hint("nothing was sent; `iono market --json` shows each provider's features"))
}

async fn ask(client: &Client, provider: &Provider, timeout: Duration) -> Option<(u32, ProviderInfo)> {
    let info = remote::query_provider(provider, timeout, |api| async move {
        if client.is_public_only() { api.public_only() } else { api }.provider().await
    });
    Some((provider.id, info.await.ok()?))
}

/// The filter that keeps the others out, and lets as many as possible bid.
fn narrow(filter: &ProviderFilter, mut serving: Vec<u32>, mut others: Vec<u32>) -> ProviderFilter {
    if others.is_empty() {
        return filter.clone();
    }
    others.extend(filter.ids());
    if !matches!(filter, ProviderFilter::Allowed(_)) && others.len() <= MAX_LISTED_PROVIDERS {
        return ProviderFilter::Denied(others);
    }
    serving.truncate(MAX_LISTED_PROVIDERS);
    ProviderFilter::Allowed(serving)
}

/// Closes a lease that went to a machine that cannot run it, such as one that has joined since the order.
pub(super) async fn close_if_unserved(
    client: &Client,
    remote: &RemoteLease,
    manifest: &SaltedManifest,
) -> Result<()> {
    let Some(feature) = Hosting::manifest_feature(manifest.manifest().version) else { return Ok(()) };
    if remote.hosting().await.map_or(true, |hosting| hosting.has(&feature)) {
        return Ok(());
    }
    client.lease(remote.lease.0).close().await?;
    let keys = new_keys(manifest.manifest().version);
    let why = format!("lease {} went to a provider that lacks {keys}, and is closed", remote.lease);
    Err(Error::new(ErrorKind::NoMatch, why).hint("deploy again"))
}

#[cfg(test)]
mod tests {
    use super::ProviderFilter::{Allowed, Anyone, Denied};
    use super::*;

    #[test]
    fn only_those_that_serve_the_manifest_may_bid() {
        assert_eq!(narrow(&Anyone, vec![1, 2], vec![]), Anyone);
        assert_eq!(narrow(&Denied(vec![4]), vec![1, 2], vec![3]), Denied(vec![3, 4]));
        assert_eq!(narrow(&Allowed(vec![1, 3]), vec![1], vec![3]), Allowed(vec![1]));
        assert_eq!(narrow(&Anyone, (1..20).collect(), (20..29).collect()), Allowed((1..9).collect()));
    }
}
