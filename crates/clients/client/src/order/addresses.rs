//! Leased addresses: an order cannot ask for them, so only providers that report enough free addresses may bid.

use std::time::Duration;

use iono_error::{Error, ErrorKind, Result};
use iono_manifest::{Deployment, Mode};
use iono_reader::chain::Chain;
use iono_reader::providers::Provider;

use crate::draft::{MAX_LISTED_PROVIDERS, ProviderFilter};
use crate::offers::{self, Offers};
use crate::screening::Screening;

/// Timeout of the second request to providers that did not answer in the usual time.
const SLOW_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits the order to providers with as many free addresses as the manifest asks for.
pub(super) async fn filter_providers(
    chain: &Chain,
    deployment: &Deployment,
    provider_filter: ProviderFilter,
    screening: &Screening,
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
    let may_bid =
        |provider: &&Provider| provider_filter.admits(provider.id) && !screening.barred.contains(provider.id);
    let bidders: Vec<&Provider> = all.iter().filter(may_bid).collect();
    let mut offers = offers::fetch(bidders.clone(), offers::ANSWER_TIMEOUT).await;
    if with_addresses(&offers, wanted).is_empty() {
        // A slow answer does not mean that there are none.
        let is_silent = |provider: &&Provider| offers.get(&provider.id).is_some_and(Result::is_err);
        let silent: Vec<&Provider> = bidders.into_iter().filter(is_silent).collect();
        offers.extend(offers::fetch(silent, SLOW_ANSWER_TIMEOUT).await);
    }
    let mut candidates = with_addresses(&offers, wanted);
    if candidates.is_empty() {
        let text = format!("no provider that may bid has {wanted} free addresses to lease");
        return Err(Error::new(ErrorKind::NoMatch, text)
            .hint("nothing was sent; without `ip` a port is reached at the provider's own address"));
    }
    // Prefer providers with the most free addresses: they most likely still have enough when the lease starts.
    candidates.sort_by_key(|(_, free)| std::cmp::Reverse(*free));
    Ok(ProviderFilter::Allowed(candidates.into_iter().take(MAX_LISTED_PROVIDERS).map(|(id, _)| id).collect()))
}

/// Providers with enough free addresses, and how many each has.
fn with_addresses(offers: &Offers, wanted: usize) -> Vec<(u32, usize)> {
    let free = offers.iter().filter_map(|(id, offer)| Some((*id, offer.as_ref().ok()?.addresses())));
    free.filter(|(_, free)| *free >= wanted).collect()
}
