//! Makes an order's short list of allowed or of denied providers, from what they state and from the screening.
//!
//! The *screening* goes by what others have found about a provider: a *barred* one may not bid, and a *doubted* one only
//! if nobody else is likely to.

use std::collections::BTreeSet;

use iono_error::{Error, ErrorKind, Result};
use iono_manifest::Deployment;
use rand::seq::SliceRandom as _;

use super::{Requirements, SearchResult};
use crate::client::Client;
use crate::draft::{MAX_LISTED_PROVIDERS, OrderDraft, ProviderFilter};
use crate::market::eligibility::eligible_providers;
use crate::screening::Screening;

/// The list of allowed or denied providers for an order: its own list, narrowed by the screening and by what providers
/// state. It is an error if that leaves nobody.
pub(in crate::order) async fn serving_providers(
    client: &Client,
    deployment: &Deployment,
    draft: &OrderDraft,
    requirements: &Requirements<'_>,
    screening: &Screening,
) -> Result<ProviderFilter> {
    if requirements.suits_everybody() && screening.is_clear() {
        return Ok(draft.provider_filter.clone());
    }
    let candidates = draft.provider_filter.load(client.chain()).await?;
    let (mut eligible, _) = eligible_providers(&candidates, draft);
    if eligible.is_empty() && !screening.needs_allow_list {
        // The check of availability tells why.
        return Ok(draft.provider_filter.clone());
    }

    // Leave out the providers that the screening bars.
    let admitted_by_contract: BTreeSet<u32> = eligible.iter().map(|provider| provider.id).collect();
    eligible.retain(|provider| !screening.barred.contains(provider.id));
    if eligible.is_empty() {
        return Err(screening.refusal());
    }
    screening.barred.report(client);
    let mut screened_out: Vec<u32> = screening.barred.0.keys().copied().collect();

    eligible.shuffle(&mut rand::rng());

    // Ask the providers. The doubted ones are asked only if no other is likely to bid.
    let mut undoubted = eligible.clone();
    undoubted.retain(|provider| !screening.doubted.contains(provider.id));
    let mut found = requirements.search_among(client, &undoubted).await;
    if found.has_likely_bidder {
        screening.doubted.report(client);
        screened_out.extend(screening.doubted.0.keys());
    } else if undoubted.len() < eligible.len() {
        // The marks of strangers must not leave a tenant without a provider.
        found = requirements.search_among(client, &eligible).await;
    }

    // Refuse the order if nobody can serve it.
    let SearchResult { serving, left_out, .. } = found;
    if serving.is_empty() && (left_out.0.len() == eligible.len() || !requirements.needs_statement()) {
        return Err(left_out.refusal());
    }
    left_out.report(client);
    if serving.is_empty() {
        let lacking = requirements.needs.describe(deployment, requirements.images, client.renewable_only);
        return Err(Error::new(ErrorKind::NoMatch, format!("no provider that may bid {lacking}"))
            .hint("nothing was sent; `iono market --json` shows each provider's features"));
    }

    // Make the order's list. `kept_out` are the providers that could bid now, and must not.
    if screening.needs_allow_list {
        return Ok(allow_best(serving));
    }
    let mut kept_out: BTreeSet<u32> =
        screened_out.iter().copied().filter(|id| admitted_by_contract.contains(id)).collect();
    if !requirements.suits_everybody() {
        kept_out.extend(eligible.iter().map(|provider| provider.id).filter(|id| !serving.contains(id)));
    }
    let filter = narrow(&draft.provider_filter, serving, kept_out.into_iter().collect());
    Ok(deny_in_spare_places(filter, &screened_out))
}

/// The filter that keeps `others` out, and lets as many as possible bid. It denies them if they fit into a list, and
/// else allows only the best of `serving`.
pub(super) fn narrow(filter: &ProviderFilter, serving: Vec<u32>, mut others: Vec<u32>) -> ProviderFilter {
    if others.is_empty() {
        return filter.clone();
    }
    others.extend(filter.ids());
    if !matches!(filter, ProviderFilter::Allowed(_)) && others.len() <= MAX_LISTED_PROVIDERS {
        return ProviderFilter::Denied(others);
    }
    allow_best(serving)
}

/// Also keeps out the `screened_out` providers that cannot bid now, since they could change that while the order is open.
/// They only get the places that a list of denied providers has left, and never force a list of allowed ones. Otherwise
/// a few providers with marks of false ends and without stake would limit every order of the market to eight bidders.
fn deny_in_spare_places(filter: ProviderFilter, screened_out: &[u32]) -> ProviderFilter {
    if screened_out.is_empty() {
        return filter;
    }
    if let ProviderFilter::Allowed(ids) = filter {
        return ProviderFilter::Allowed(ids.into_iter().filter(|id| !screened_out.contains(id)).collect());
    }
    let further = screened_out.iter().filter(|id| filter.admits(**id));
    ProviderFilter::Denied(filter.ids().iter().chain(further).copied().take(MAX_LISTED_PROVIDERS).collect())
}

pub(super) fn allow_best(mut serving: Vec<u32>) -> ProviderFilter {
    serving.truncate(MAX_LISTED_PROVIDERS);
    ProviderFilter::Allowed(serving)
}

#[cfg(test)]
mod tests {
    use super::ProviderFilter::{Allowed, Anyone, Denied};
    use super::*;

    #[test]
    fn thousands_of_unwanted_providers_that_cannot_bid_leave_the_order_open() {
        let screened_out: Vec<u32> = (1..=10_000).collect();
        assert_eq!(
            deny_in_spare_places(Denied(vec![2, 900]), &screened_out),
            Denied(vec![2, 900, 1, 3, 4, 5, 6, 7])
        );
        assert_eq!(deny_in_spare_places(Anyone, &[5]), Denied(vec![5]));
        assert_eq!(deny_in_spare_places(Anyone, &[]), Anyone);
        assert_eq!(deny_in_spare_places(Allowed(vec![1, 5]), &[5]), Allowed(vec![1]));
    }

    #[test]
    fn only_those_that_serve_the_manifest_may_bid() {
        assert_eq!(narrow(&Anyone, vec![1, 2], vec![]), Anyone);
        assert_eq!(narrow(&Denied(vec![4]), vec![1, 2], vec![3]), Denied(vec![3, 4]));
        assert_eq!(narrow(&Allowed(vec![1, 3]), vec![1], vec![3]), Allowed(vec![1]));
        assert_eq!(narrow(&Anyone, (1..20).collect(), (20..29).collect()), Allowed((1..9).collect()));
    }
}
