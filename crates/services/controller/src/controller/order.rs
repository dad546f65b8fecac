//! Places the order for one replica, at the providers that the rules prefer.
//!
//! The client lists the providers that could run the replica. The rules' `Placement` chooses among them, and the order
//! names its choice as an allow list or a deny list. A *direct* order goes to one of them, and an *auction* takes the
//! bids of all. A `Release` is a version of the workload with its highest price.
//!
//! This module also reads what an order costs, and tests whether the controller reaches any provider at all.

use std::collections::BTreeMap;

use alloy::primitives::{B256, U256};
use iono_bindings::IProviderRegistry::ownerOfCall;
use iono_bindings::profile_flags;
use iono_client::chain::Chain;
use iono_client::keeper::{Selection, Workload};
use iono_client::offers::ANSWER_TIMEOUT;
use iono_client::order::{ProviderFilter, SuitableProvider};
use iono_client::providers::Provider;
use iono_client::{Error, ErrorKind, OrderOptions, Result, offers, providers};
use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{self as rules, Bidders, Eligibility, Placement, Times};
use rand::seq::{IteratorRandom as _, SliceRandom as _};

use super::connection::Connection;
use super::releases::Release;
use super::view::profiles;
use crate::description::order_price;
use crate::orders::Order;
use crate::setup::market::quote;

/// The number of providers that are asked to see whether the controller's own link works.
const ASKED_PROVIDERS: usize = 4;
/// The providers to ask are taken from this many, since most of all that ever registered may have left.
const DRAWN_PROVIDERS: usize = 128;

/// What the order of one replica takes, in the token's smallest unit.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct OrderCost {
    /// The most that the order can cost, which is reserved in escrow.
    pub(super) reserve: u128,
    /// The free balance without which the market refuses it.
    pub(super) deposit: u128,
}

/// All that one order needs.
pub(super) struct OrderPlan {
    pub(super) release: Release,
    pub(super) times: Times,
    pub(super) placement: Placement,
    /// The providers that have a replica.
    pub(super) occupied: Vec<ProviderId>,
    /// The providers that have a replica and do not answer.
    pub(super) silent: Vec<ProviderId>,
    /// This controller's claim. The spending key's contract takes the order only while that claim is the latest.
    pub(super) claim: B256,
}

/// An order that is in a block.
#[derive(Debug, Clone, Copy)]
pub(super) struct PlacedOrder {
    pub(super) id: LeaseId,
    /// The only provider that may take it, if it is a direct order.
    pub(super) provider: Option<ProviderId>,
}

/// Why there is no order. The error is [`ErrorKind::NoMatch`] if no provider could take it.
pub(super) struct OrderFailure {
    pub(super) error: Error,
    /// Whether the order may have been sent all the same.
    pub(super) may_be_mined: bool,
}

pub(super) async fn cost(connection: &Connection, release: &Release, times: &Times) -> Result<OrderCost> {
    let price = order_price(connection.key.token().id, release.max_rate, times);
    let quote = quote(&connection.client, &release.workload.manifest.manifest(), price).await?;
    Ok(OrderCost {
        reserve: quote.reserve.units.saturating_to(),
        deposit: quote.min_deposit.units.max(quote.bracket.units).saturating_to(),
    })
}

/// Orders one replica, and returns when the order is in a block.
pub(super) async fn place(connection: &Connection, plan: OrderPlan) -> Result<PlacedOrder, OrderFailure> {
    let Connection { client, keeper, key, group, .. } = connection;
    let workload = &plan.release.workload;
    let mut client = client.ordering_in(key.wallet(), *group, plan.claim);
    if workload.manifest.placement.attested {
        client = client.attested_only();
    }
    let manifest = workload.manifest.manifest();
    // Asking a silent provider would delay the replacement of its replica by a timeout.
    // If no allowed provider is left, the empty allow list below lets nobody bid.
    let answering = workload.provider_filter().without(&numbers(&plan.silent));
    let mut options = OrderOptions {
        price: order_price(key.token().id, plan.release.max_rate, &plan.times),
        providers: answering.unwrap_or(ProviderFilter::Allowed(Vec::new())),
        ..OrderOptions::default()
    };
    let bidders = async {
        let suitable = client.suitable_providers(&manifest, &options).await?;
        choose_bidders(connection, &plan, &suitable).await
    };
    options.providers = bidders.await.map_err(|error| OrderFailure { error, may_be_mined: false })?;
    // Where an auction has found nobody, a single provider is not likely to do better.
    let selection = if plan.placement.follows_void_order() { Selection::Auction } else { Selection::Direct };
    let mut rental =
        keeper.with_client(&client).rental(Workload::new(manifest, options).selected_by(selection));
    match rental.place().await {
        // Nothing waits here for the lease. The controller later resumes the order as it would after a restart, so
        // there is only one way to a lease.
        Ok(order) => {
            Ok(PlacedOrder { id: LeaseId(order.id()), provider: rental.chosen_provider().map(ProviderId) })
        }
        Err(error) => Err(OrderFailure {
            may_be_mined: matches!(error.kind, ErrorKind::Timeout | ErrorKind::Rpc),
            error,
        }),
    }
}

async fn choose_bidders(
    connection: &Connection,
    plan: &OrderPlan,
    suitable: &[SuitableProvider],
) -> Result<ProviderFilter> {
    let mut eligible = eligibilities(suitable, plan);
    if let Some(host) = host_provider(connection).await? {
        spare_host(&mut eligible, host, &plan.occupied);
    }
    let providers = describe(connection.client.chain(), eligible).await?;
    Ok(match plan.placement.bidders(&providers).ok_or_else(|| no_provider(suitable))? {
        Bidders::Only(ids) => ProviderFilter::Allowed(numbers(&ids)),
        Bidders::AllBut(ids) if ids.is_empty() => ProviderFilter::Anyone,
        Bidders::AllBut(ids) => ProviderFilter::Denied(numbers(&ids)),
    })
}

/// The providers as the client takes them.
fn numbers(providers: &[ProviderId]) -> Vec<u32> {
    providers.iter().map(|id| id.0).collect()
}

/// A provider whose price is unknown is expected to bid.
fn would_bid(provider: &SuitableProvider) -> bool {
    let is_known_too_dear = provider.is_within_max_rate == Some(false);
    provider.has_room && !is_known_too_dear
}

/// The providers that matter for an order, in a random sequence. A later entry replaces an earlier one, so a provider
/// that has a replica can bid if it is suitable, and one that the owner has denied never can.
fn eligibilities(suitable: &[SuitableProvider], plan: &OrderPlan) -> Vec<(ProviderId, Eligibility)> {
    let mut all = BTreeMap::new();
    all.extend(plan.occupied.iter().map(|id| (*id, Eligibility::CannotBid)));
    for provider in suitable {
        let eligibility = if would_bid(provider) { Eligibility::CanBid } else { Eligibility::CannotBid };
        all.insert(ProviderId(provider.id), eligibility);
    }
    all.extend(plan.release.workload.denied.iter().map(|id| (ProviderId(*id), Eligibility::Denied)));
    let mut all = Vec::from_iter(all);
    all.shuffle(&mut rand::rng());
    all
}

/// The provider at which the controller itself runs, if it is hosted.
async fn host_provider(connection: &Connection) -> Result<Option<ProviderId>> {
    Ok(connection.host().await?.as_ref().and_then(Order::provider))
}

/// Keeps a new replica away from the provider of a hosted controller. The loss of one provider should not take the
/// controller and a replica at once. So the host's provider gets a replica only when all others have one.
fn spare_host(providers: &mut [(ProviderId, Eligibility)], host: ProviderId, occupied: &[ProviderId]) {
    let is_free = |(id, eligibility): &(ProviderId, Eligibility)| {
        *eligibility == Eligibility::CanBid && *id != host && !occupied.contains(id)
    };
    if providers.iter().any(is_free)
        && let Some((_, eligibility)) = providers.iter_mut().find(|(id, _)| *id == host)
    {
        *eligibility = Eligibility::Denied;
    }
}

/// Adds the owner and the region of each provider.
async fn describe(
    chain: &Chain,
    mut providers: Vec<(ProviderId, Eligibility)>,
) -> Result<Vec<rules::Provider>> {
    // The owner may have denied a number that no provider has yet.
    let count = providers::count(chain).await?;
    providers.retain(|(id, _)| id.0 <= count);
    let ids: Vec<ProviderId> = providers.iter().map(|(id, _)| *id).collect();
    let calls = ids.iter().map(|id| ownerOfCall { id: U256::from(id.0) }).collect();
    let owners = chain.view_all(chain.book.provider_registry, calls).await?;
    let profiles = profiles(chain, &ids).await?;
    let mut described = Vec::new();
    for ((id, eligibility), (owner, profile)) in providers.into_iter().zip(owners.into_iter().zip(profiles)) {
        described.push(rules::Provider {
            id,
            owner: owner.into_array(),
            region: profile.region,
            eligibility,
        });
    }
    Ok(described)
}

fn no_provider(suitable: &[SuitableProvider]) -> Error {
    let full = suitable.iter().filter(|provider| !provider.has_room).count();
    let dear = suitable.iter().filter(|provider| provider.has_room && !would_bid(provider)).count();
    let why = format!(
        "of {} providers that answer and could run a replica, {full} have no room, and {dear} ask more than the highest price",
        suitable.len()
    );
    Error::new(ErrorKind::NoMatch, why)
}

/// Whether any of a few random providers answers. The provider of a hosted controller does not count, since that
/// answers also when its link to the world is cut.
pub(super) async fn reaches_market(connection: &Connection) -> Result<bool> {
    let chain = connection.client.chain();
    let host = host_provider(connection).await?;
    let count = providers::count(chain).await?;
    let drawn = (1..=count).map(ProviderId).sample(&mut rand::rng(), DRAWN_PROVIDERS);
    let mut present = profiles(chain, &drawn).await?;
    let in_market = profile_flags::ACTIVE | profile_flags::STAKED;
    present.retain(|profile| profile.flags & in_market == in_market && Some(ProviderId(profile.id)) != host);
    present.shuffle(&mut rand::rng());
    let mut asked = Vec::new();
    for profile in present.iter().take(ASKED_PROVIDERS) {
        asked.push(Provider::load(chain, profile.id).await?);
    }
    Ok(offers::fetch(&asked, ANSWER_TIMEOUT).await.values().any(Result::is_ok))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hosts_provider_gets_a_replica_last() {
        let [host, other, full] = [1, 2, 3].map(ProviderId);
        for (occupied, expected) in [(&[][..], Eligibility::Denied), (&[other][..], Eligibility::CanBid)] {
            let mut providers =
                [(host, Eligibility::CanBid), (other, Eligibility::CanBid), (full, Eligibility::CannotBid)];
            spare_host(&mut providers, host, occupied);
            assert_eq!(providers[0], (host, expected));
        }
    }
}
