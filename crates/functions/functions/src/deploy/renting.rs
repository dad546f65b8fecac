//! The first step of a *rollout*, which is one deployment or repair: finds a running lease for each node of the plan.
//! Leases that fit are kept, and the others are ordered from providers that are *drawn* at random. A node is named by
//! its index in the plan.
//!
//! Two rules limit the choice of providers:
//! - A secret that only some nodes get stays with the provider that has seen it, so that the owner can revoke it alone.
//!   Such a node is *bound* to that provider. Functions in format 1, the older format of definitions, only get a
//!   warning when this rule is broken.
//! - If the plan has a minimum stake, a provider must keep its *pledge*, its consent to be slashed for a false answer,
//!   unless the owner names the provider.

use std::time::Duration;

use futures::future::join_all;
use iono_bindings::LeaseWords;
use iono_client::keeper::{LeaseKeeper, Workload};
use iono_client::leases::lease_words;
use iono_client::order::ProviderFilter;
use iono_client::providers::Provider;
use iono_client::store::DeploymentRecord;
use iono_client::{Client, Error, ErrorKind, Event, OrderOptions, Result};
use iono_primitives::LeaseState;

use super::announcement::{Extension, PlannedSpending};
use super::secrets::{Place, own_secrets, place_of, stays_with};
use super::{Rollout, start};
use crate::backing::{Pledge, risks_stake};
use crate::leases::OpenLease;
use crate::life::is_paid;
use crate::manifest;
use crate::nodes::{ANSWER_TIMEOUT, api_of};
use crate::placement::draw_providers;

/// How often providers are drawn for the nodes that still lack a lease, and how often the provider of a bound
/// node is asked.
const MAX_ATTEMPTS: usize = 5;
/// How often the provider of an existing lease is asked before its node is replaced.
const PROBES: usize = 2;
const PAUSE_AFTER_PROBE: Duration = Duration::from_secs(1);

/// The lease that a node has got.
#[derive(Clone, Copy)]
struct Rented {
    lease: u64,
    provider: u32,
}

/// The open leases that fit a plan.
struct FittingLeases {
    /// The lease that each node keeps; `None` for a node that needs a new one.
    nodes: Vec<Option<Rented>>,
    /// What pays the kept leases for the wanted time.
    extensions: Vec<Extension>,
    /// The leases that are to be replaced only because their provider has withdrawn its pledge.
    unpledged: Vec<OpenLease>,
}

/// The leases of the plan's nodes, in their order. If a node gets none, the leases that no version needs are closed.
pub(super) async fn rent_nodes(rollout: &Rollout<'_>) -> Result<Vec<u64>> {
    resume_fitting_orders(rollout).await?;
    let FittingLeases { mut nodes, extensions, unpledged } = find_fitting_leases(rollout).await?;
    let kept: Vec<u64> = nodes.iter().flatten().map(|rented| rented.lease).collect();
    let orders = nodes.len() - kept.len();
    // Nodes are paid for joining a version, unless the planned version runs already.
    let has_started = orders == 0 && rollout.has_started(&kept).await?;
    let joining_nodes = if has_started { 0 } else { nodes.len() };
    rollout.announce(&PlannedSpending { extensions: &extensions, orders, joining_nodes }).await?;
    extend_all(rollout.function.client(), &extensions).await?;

    // Order the missing leases: first those of bound nodes, and then the others at drawn providers.
    let has_files = can_get_files(rollout, &nodes).await?;
    let failure = match order_bound_nodes(rollout, &mut nodes, has_files).await {
        Ok(()) => order_missing_leases(rollout, &mut nodes, has_files).await,
        Err(error) => Some(error),
    };
    if nodes.iter().all(Option::is_some) {
        return Ok(nodes.iter().flatten().map(|rented| rented.lease).collect());
    }

    give_up(rollout, &unpledged, failure).await
}

/// Ends a rollout in which some node has got no lease, and so always fails. No version is published, so it stops paying
/// for the new leases. It keeps the current version alive by extending the leases that were to be replaced for their
/// pledge.
async fn give_up(rollout: &Rollout<'_>, unpledged: &[OpenLease], failure: Option<Error>) -> Result<Vec<u64>> {
    rollout.function.node_leases().close_unused(rollout.options.progress).await?;
    let failure = failure.unwrap_or_else(|| Error::new(ErrorKind::NoMatch, "no provider takes a node"));
    let providers = extend_serving_leases(rollout, unpledged).await?;
    if providers.is_empty() {
        return Err(failure);
    }
    let providers = providers.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    Err(failure.hint(format!("nodes whose pledge is withdrawn were extended; repeat this later, or accept them with --providers {providers}")))
}

/// Finishes the orders that an interrupted deployment of the same plan has placed, so that no node is rented twice.
async fn resume_fitting_orders(rollout: &Rollout<'_>) -> Result<()> {
    let Rollout { function, plan, .. } = rollout;
    let mut records = function.client().unfinished().await?;
    records.retain(|record| {
        let Ok(salted) = record.salted() else { return false };
        let secrets = manifest::secrets_if_equal(function.id, &plan.definition, salted.manifest());
        secrets.is_some_and(|secrets| plan.secrets.contains(&secrets))
    });
    match function.client().resume_records(records, OrderOptions::default().timeout).await {
        Err(error) if error.kind == ErrorKind::Rpc => Err(error),
        // The client reports each order that fails, and its node gets a new one.
        _ => Ok(()),
    }
}

/// Keeps the current version's nodes alive while nobody replaces them. Returns their providers.
async fn extend_serving_leases(rollout: &Rollout<'_>, leases: &[OpenLease]) -> Result<Vec<u32>> {
    let function = rollout.function;
    let current = function.record(function.info.current).await?;
    let (_, now) = function.client().chain().head().await?;
    let mut providers = Vec::new();
    let mut extensions = Vec::new();
    for lease in leases {
        if current.nodes.iter().any(|node| node.lease == lease.id) {
            extensions.extend(Extension::of(lease, rollout.options.duration, now));
            providers.push(lease.words.provider);
        }
    }
    rollout.announce(&PlannedSpending { extensions: &extensions, ..PlannedSpending::default() }).await?;
    extend_all(function.client(), &extensions).await?;
    Ok(providers)
}

/// Gives each node an open lease with its code and its secrets, if there is one.
async fn find_fitting_leases(rollout: &Rollout<'_>) -> Result<FittingLeases> {
    let Rollout { function, plan, options, .. } = rollout;
    let mut nodes: Vec<Option<Rented>> = vec![None; plan.secrets.len()];
    let mut extensions = Vec::new();
    let mut unpledged = Vec::new();
    let (_, now) = function.client().chain().head().await?;
    for lease in function.node_leases().open().await? {
        let provider = lease.words.provider;
        let provider_has_node = nodes.iter().flatten().any(|rented| rented.provider == provider);
        if provider_has_node || !may_keep_lease(rollout, &lease.words, now).await {
            continue;
        }
        if has_lost_workload(function.client(), lease.id).await {
            continue;
        }
        let Some(secrets) = function.node_leases().secrets(lease.id, &plan.definition).await else {
            continue;
        };
        // The pledge of a kept node is checked too. Otherwise a provider could withdraw it as soon as it is drawn.
        let needs_pledge = !plan.terms.minStake.is_zero() && !options.providers.contains(&provider);
        if needs_pledge && function.pledge_of(provider).await? == Pledge::Withdrawn {
            unpledged.push(lease);
            continue;
        }
        let fits = |node: &usize| nodes[*node].is_none() && plan.secrets[*node] == secrets;
        if let Some(node) = (0..nodes.len()).find(fits) {
            nodes[node] = Some(Rented { lease: lease.id, provider });
            extensions.extend(Extension::of(&lease, options.duration, now));
        }
    }
    Ok(FittingLeases { nodes, extensions, unpledged })
}

/// Whether a lease is still good for a node at this unix time, apart from its manifest and its provider's pledge.
async fn may_keep_lease(rollout: &Rollout<'_>, lease: &LeaseWords, now: u64) -> bool {
    let owner_wants_it_replaced = rollout.options.replace.contains(&lease.provider);
    if !is_paid(lease, now) || owner_wants_it_replaced {
        return false;
    }
    // If the owner asks for renewal, a lease has to be in the escrow account that pays for renewals.
    if !rollout.payer.may_keep(lease.wallet) {
        return false;
    }
    can_serve(rollout.function.client(), lease, rollout.plan.terms.minStake.to()).await
}

/// Whether new nodes would get the function's files: from this machine, or from a node that is kept.
async fn can_get_files(rollout: &Rollout<'_>, kept: &[Option<Rented>]) -> Result<bool> {
    let Rollout { function, plan, .. } = rollout;
    let this_machine_has_files = plan.paths.len() == plan.definition.files().len();
    if this_machine_has_files {
        return Ok(true);
    }
    let latest = function.version(function.info.latest).await?;
    for (node, on_chain) in function.nodes(&latest).await?.iter().zip(&latest.record.nodes) {
        let is_kept = kept.iter().flatten().any(|rented| rented.lease == on_chain.lease);
        if is_kept && !start::lacks_files(node).await {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A node that only the provider with its secrets may take.
struct Bound {
    node: usize,
    provider: u32,
}

/// The nodes without a lease whose own secrets a provider has seen, and which that provider can take.
async fn bound_nodes(rollout: &Rollout<'_>, nodes: &[Option<Rented>]) -> Result<Vec<Bound>> {
    let Rollout { function, plan, options, .. } = rollout;
    let may_be_bound = |node: &usize| nodes[*node].is_none() && !own_secrets(&plan.secrets, *node).is_empty();
    let candidates: Vec<usize> = (0..nodes.len()).filter(may_be_bound).collect();
    if candidates.is_empty() {
        return Ok(Vec::new());
    }
    let informed_providers = function.node_leases().informed_providers().await?;
    let mut taken: Vec<u32> = nodes.iter().flatten().map(|rented| rented.provider).collect();
    let mut bound = Vec::new();
    for node in candidates {
        match place_of(&plan.secrets, node, &informed_providers, &taken, &options.replace) {
            Place::Anywhere => {
                // The node may be free only because of `--replace`. Its secret then reaches another provider, so warn.
                if let Place::At(provider) = place_of(&plan.secrets, node, &informed_providers, &taken, &[]) {
                    warn_of_move(rollout, node, provider, "--replace names it");
                }
            }
            Place::BlockedBy(provider) => {
                allow_move(rollout, node, provider, "the secrets of two nodes are mixed")?;
            }
            Place::At(provider) => {
                if let Some(why) = obstacle_at(rollout, provider, &taken).await? {
                    allow_move(rollout, node, provider, why)?;
                    continue;
                }
                taken.push(provider);
                bound.push(Bound { node, provider });
            }
        }
    }
    Ok(bound)
}

/// Why this provider cannot take a node, if that is so.
async fn obstacle_at(rollout: &Rollout<'_>, provider: u32, taken: &[u32]) -> Result<Option<&'static str>> {
    let Rollout { function, plan, options, .. } = rollout;
    let is_named = options.providers.contains(&provider);
    if !is_named && !options.providers.is_empty() {
        return Ok(Some("--providers does not name it"));
    }
    let needs_pledge = !is_named && !plan.terms.minStake.is_zero();
    if needs_pledge && function.pledge_of(provider).await? == Pledge::Withdrawn {
        return Ok(Some("it has withdrawn its pledge"));
    }
    match draw_providers(function, plan, 1, taken, &[provider], rollout.payer.renews).await {
        Ok(_) => Ok(None),
        Err(error) if error.kind == ErrorKind::NoMatch => {
            Ok(Some("it does not answer, or does not meet the terms"))
        }
        Err(error) => Err(error),
    }
}

/// Decides whether a node's own secret may go from `provider`, which has seen it, to another provider. In format 2 that
/// is an error. In format 1 it is only a warning, since the owners of such functions rely on unattended repairs that
/// replace a node.
fn allow_move(rollout: &Rollout<'_>, node: usize, provider: u32, why: &str) -> Result<()> {
    if !rollout.plan.definition.is_first_format() {
        return Err(stays_with(node, provider, why));
    }
    warn_of_move(rollout, node, provider, why);
    Ok(())
}

fn warn_of_move(rollout: &Rollout<'_>, node: usize, provider: u32, why: &str) {
    rollout.function.client().emit(Event::SecretMoves { node: node + 1, provider, why: why.to_owned() });
}

/// Orders the leases of the bound nodes.
async fn order_bound_nodes(
    rollout: &Rollout<'_>,
    nodes: &mut [Option<Rented>],
    has_files: bool,
) -> Result<()> {
    let bound = bound_nodes(rollout, nodes).await?;
    if bound.is_empty() {
        return Ok(());
    }
    if !has_files {
        return Err(start::files_are_lost());
    }
    (rollout.options.progress)(&format!("renting {} nodes where their secrets are", bound.len()));
    let orders: Vec<_> = bound.iter().map(|bound| order_bound_node(rollout, bound)).collect();
    for (bound, rented) in bound.iter().zip(join_all(orders).await) {
        nodes[bound.node] = rented?;
    }
    Ok(())
}

/// A provider may miss an order, so it is asked several times. With `None`, another provider may take the node.
async fn order_bound_node(rollout: &Rollout<'_>, bound: &Bound) -> Result<Option<Rented>> {
    for _ in 0..MAX_ATTEMPTS {
        match order(rollout, bound.node, vec![bound.provider]).await {
            Ok(rented) => return Ok(Some(rented)),
            Err(error) if error.kind == ErrorKind::NoMatch => {}
            Err(error) if error.kind == ErrorKind::Funds => return Err(error),
            // In format 1, the node goes to another provider instead.
            Err(_) if rollout.plan.definition.is_first_format() => break,
            Err(error) => return Err(error),
        }
    }
    allow_move(rollout, bound.node, bound.provider, "it starts no lease")?;
    Ok(None)
}

/// Orders leases for the nodes without one. Returns the error that best explains why a node may still have none.
async fn order_missing_leases(
    rollout: &Rollout<'_>,
    nodes: &mut [Option<Rented>],
    has_files: bool,
) -> Option<Error> {
    let Rollout { function, plan, options, .. } = rollout;
    // The providers that the owner wants replaced, and those whose order has failed. They are never drawn again.
    let mut excluded = options.replace.clone();
    // Providers that have only missed an order are asked again when there are no others.
    let mut without_bid: Vec<u32> = Vec::new();
    let mut failure = None;
    for _ in 0..MAX_ATTEMPTS {
        let missing: Vec<usize> = (0..nodes.len()).filter(|node| nodes[*node].is_none()).collect();
        if missing.is_empty() {
            break;
        }
        let mut taken: Vec<u32> = nodes.iter().flatten().map(|rented| rented.provider).collect();
        taken.extend(&excluded);
        taken.extend(&without_bid);
        let drawn =
            draw_providers(function, plan, missing.len(), &taken, &options.providers, rollout.payer.renews);
        let bidders = match drawn.await {
            Ok(bidders) => bidders,
            Err(error) => {
                failure.get_or_insert(error);
                without_bid.clear();
                continue;
            }
        };
        if !has_files {
            return Some(start::files_are_lost());
        }

        (options.progress)(&format!("renting {} of {} nodes", missing.len(), nodes.len()));
        let orders: Vec<_> = missing
            .iter()
            .zip(&bidders)
            .map(|(node, bidders)| order(rollout, *node, bidders.clone()))
            .collect();
        for (index, result) in join_all(orders).await.into_iter().enumerate() {
            let node = missing[index];
            let error = match result {
                Ok(rented) => {
                    nodes[node] = Some(rented);
                    continue;
                }
                Err(error) => error,
            };
            if error.kind == ErrorKind::NoMatch {
                without_bid.extend(&bidders[index]);
            } else if may_try_another_provider(rollout, node) {
                excluded.extend(&bidders[index]);
            } else {
                return Some(error);
            }
            failure = Some(error);
        }
    }
    failure
}

/// Whether a node may go to another provider after its order has failed. The first provider may have seen the node's
/// own secrets by then, so a node that has some may not, except in format 1.
fn may_try_another_provider(rollout: &Rollout<'_>, node: usize) -> bool {
    rollout.plan.definition.is_first_format() || own_secrets(&rollout.plan.secrets, node).is_empty()
}

/// Orders one node's lease from one of these providers, and waits until it runs.
async fn order(rollout: &Rollout<'_>, node: usize, bidders: Vec<u32>) -> Result<Rented> {
    let Rollout { function, plan, .. } = rollout;
    rollout.announce_order().await?;
    let order_options = OrderOptions {
        price: rollout.order_price(),
        providers: ProviderFilter::Allowed(bidders),
        wallet: rollout.payer.wallet(),
        ..OrderOptions::default()
    };
    let manifest = manifest::for_order(function.id, &plan.definition, &plan.secrets[node]);
    // The order offers the owner's highest rate. That must not be lowered to a provider's listed price, since a repair
    // reads it back from the nodes' orders. So the order is an auction: in a direct order, the provider could ask all
    // of that rate.
    let workload = Workload::new(manifest, order_options);
    // Each order has a keeper of its own. No two nodes have a bidder in common, so the orders need no coordination.
    let mut rental = LeaseKeeper::new(&without_announcements(function.client())).rental(workload);
    let error = match rental.run(|_| Ok(())).await {
        Ok(deployed) => return Ok(Rented { lease: deployed.lease, provider: deployed.provider }),
        Err(error) => error,
    };
    // If the failed order had become a lease, its provider may have seen the node's own secrets.
    if let Some(record) = rental.record()
        && !own_secrets(&plan.secrets, node).is_empty()
        && let Some(provider) = save_record_if_matched(function.client(), record).await?
    {
        allow_move(rollout, node, provider, &error.message)?;
    }
    Err(error)
}

/// A client that announces no prices. The price of one order would pass for that of the whole rollout.
fn without_announcements(client: &Client) -> Client {
    let reporter = client.clone();
    client.reporting_to(move |event| {
        if !matches!(event, Event::CostAnnounced { .. }) {
            reporter.emit(event);
        }
    })
}

/// Stores the record of a failed order if it became a lease, and returns the lease's provider. The client would drop
/// such a record, but it is the only trace of which provider has seen the node's secrets.
async fn save_record_if_matched(client: &Client, record: &DeploymentRecord) -> Result<Option<u32>> {
    let Some(order) = record.order else { return Ok(None) };
    let provider = lease_words(client.chain(), order).await?.provider;
    if provider == 0 {
        return Ok(None);
    }
    let finished = DeploymentRecord { done: true, ..record.clone() };
    client.store().save_deployment(&finished).await?;
    Ok(Some(provider))
}

async fn extend_all(client: &Client, extensions: &[Extension]) -> Result<()> {
    for extension in extensions {
        client.lease(extension.lease).extend(extension.seconds).await?;
    }
    Ok(())
}

/// Whether a lease is active, and its provider has the stake and answers.
async fn can_serve(client: &Client, lease: &LeaseWords, min_stake_spon: u32) -> bool {
    if lease.lease_state() != Some(LeaseState::Active) {
        return false;
    }
    let Ok(provider) = Provider::load(client.chain(), lease.provider).await else { return false };
    if risks_stake(client.chain(), &provider, min_stake_spon).await == Ok(false) {
        return false;
    }
    let Some(api) = api_of(&provider) else { return false };
    for _ in 0..PROBES {
        if let Ok(Ok(_)) = tokio::time::timeout(ANSWER_TIMEOUT, api.provider()).await {
            return true;
        }
        tokio::time::sleep(PAUSE_AFTER_PROBE).await;
    }
    false
}

/// Whether the provider says that it has no manifest for a lease, as after the loss of its disk. It should pause such a
/// lease, but may not have done so yet. Silence is no sign of a loss.
async fn has_lost_workload(client: &Client, lease: u64) -> bool {
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, client.lease(lease).services()).await;
    matches!(answer, Ok(Ok(services)) if services.is_empty())
}
