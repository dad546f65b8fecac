//! Leased addresses: an order cannot ask for them, so only providers that report enough free addresses may bid.

use iono_manifest::{Deployment, Mode};

use crate::chain::Chain;
use crate::draft::{MAX_LISTED_PROVIDERS, ProviderFilter};
use crate::error::{Error, ErrorKind, Result};
use crate::offers;
use crate::providers::Provider;

/// Limits the order to providers with as many free addresses as the manifest asks for.
pub(super) async fn filter_providers(
    chain: &Chain,
    deployment: &Deployment,
    provider_filter: ProviderFilter,
) -> Result<ProviderFilter> {
    let wanted = deployment.endpoints.len();
    if wanted == 0 {
        return Ok(provider_filter);
    }
    if deployment.mode == Mode::Fizz {
        return Err(Error::new(
            ErrorKind::Manifest,
            "light nodes have no addresses to lease; leave `endpoints` out",
        ));
    }
    let all = Provider::all(chain).await?;
    let may_bid = |provider: &&Provider| match &provider_filter {
        ProviderFilter::Anyone => true,
        ProviderFilter::Allowed(ids) => ids.contains(&provider.id),
        ProviderFilter::Denied(ids) => !ids.contains(&provider.id),
    };
    let bidders: Vec<&Provider> = all.iter().filter(may_bid).collect();
    let offers = offers::fetch(chain, bidders, offers::ANSWER_TIMEOUT).await;
    let free = offers.into_iter().filter_map(|(id, offer)| Some((id, offer.ok()?.addresses())));
    let mut candidates: Vec<(u32, usize)> = free.filter(|(_, free)| *free >= wanted).collect();
    if candidates.is_empty() {
        let text = format!("no provider that may bid has {wanted} free addresses to lease");
        return Err(Error::new(ErrorKind::NoMatch, text)
            .hint("nothing was sent; without `ip` a port is reached at the provider's own address"));
    }
    // Prefer providers with the most free addresses: they most likely still have enough when the lease starts.
    candidates.sort_by_key(|(_, free)| std::cmp::Reverse(*free));
    Ok(ProviderFilter::Allowed(candidates.into_iter().take(MAX_LISTED_PROVIDERS).map(|(id, _)| id).collect()))
}
