//! The leases of a function's nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use iono_bindings::LeaseWords;
use iono_client::leases::existing_lease;
use iono_client::order::{Price, ProviderFilter};
use iono_client::providers::Provider;
use iono_client::{Error, ErrorKind, OrderOptions, Result};
use iono_primitives::{LeaseState, Rate};

use super::DeployOptions;
use crate::definition::Definition;
use crate::function::{Function, Version};
use crate::manifest::{self, Secrets};
use crate::nodes::{ANSWER_TIMEOUT, api_of};
use crate::project::Plan;

/// Draws of providers, each followed by orders if it finds enough.
const ATTEMPTS: usize = 5;
/// Seconds beyond the longest run that a replaced version keeps its leases.
const DRAIN_MARGIN: u64 = 5;
/// Seconds that it keeps them for each further confirmation of a request.
const DRAIN_BLOCK: u64 = 12;
/// The longest wait for that.
const MAX_DRAIN_WAIT: u64 = 60;
/// A new node may cost this many times the dearest old one.
const RENT_ROOM: u128 = 2;

impl Function {
    /// A running lease for each node of the plan.
    pub(super) async fn rent_nodes(&self, plan: &Plan, options: &DeployOptions<'_>) -> Result<Vec<u64>> {
        let mut nodes: Vec<Option<(u64, u32)>> = vec![None; plan.secrets.len()];
        for (lease, words) in self.open_leases().await? {
            let has_provider = nodes.iter().flatten().any(|(_, provider)| *provider == words.provider);
            if has_provider || options.replace.contains(&words.provider) || !self.is_serving(&words).await {
                continue;
            }
            let Some(secrets) = self.secrets_of(lease, &plan.definition).await else { continue };
            if let Some(node) =
                (0..nodes.len()).find(|node| nodes[*node].is_none() && plan.secrets[*node] == secrets)
            {
                nodes[node] = Some((lease, words.provider));
                self.extend(lease, &words, options.duration).await?;
            }
        }
        // Providers that have only missed an order are asked again when there are no others.
        let (mut failed, mut missed, mut failure) = (options.replace.clone(), Vec::new(), None);
        for _ in 0..ATTEMPTS {
            let open: Vec<usize> = (0..nodes.len()).filter(|node| nodes[*node].is_none()).collect();
            if open.is_empty() {
                break;
            }
            let taken: Vec<u32> = nodes
                .iter()
                .flatten()
                .map(|(_, provider)| *provider)
                .chain(failed.iter().chain(&missed).copied())
                .collect();
            let lists = match self.draw_providers(&plan.terms, open.len(), &taken, &options.providers).await {
                Ok(lists) => lists,
                Err(error) => {
                    failure.get_or_insert(error);
                    missed.clear();
                    continue;
                }
            };
            (options.progress)(&format!("renting {} of {} nodes", open.len(), nodes.len()));
            let orders = open
                .iter()
                .zip(&lists)
                .map(|(node, list)| self.rent(plan, *node, list.clone(), options.duration));
            let rented = join_all(orders.collect::<Vec<_>>()).await;
            for ((node, list), rented) in open.into_iter().zip(&lists).zip(rented) {
                match rented {
                    Ok(lease) => nodes[node] = Some(lease),
                    Err(error) => {
                        if error.kind == ErrorKind::NoMatch { &mut missed } else { &mut failed }.extend(list);
                        failure = Some(error);
                    }
                }
            }
        }
        match (nodes.iter().map(|node| node.map(|(lease, _)| lease)).collect::<Option<_>>(), failure) {
            (Some(leases), _) => Ok(leases),
            (None, failure) => {
                self.close_unused(options.progress).await?;
                Err(failure.unwrap_or_else(|| Error::new(ErrorKind::NoMatch, "no provider takes a node")))
            }
        }
    }

    async fn rent(&self, plan: &Plan, node: usize, providers: Vec<u32>, duration: u32) -> Result<(u64, u32)> {
        let token = Some(self.token.id.to_string());
        let options = OrderOptions {
            price: Price { token, max_rate: Some(plan.rent.clone()), duration: Some(duration) },
            providers: ProviderFilter::Allowed(providers),
            ..OrderOptions::default()
        };
        let manifest = manifest::for_order(self.id, &plan.definition, &plan.secrets[node]);
        let deployed = self.client().place_order(&manifest, &options).await?.wait().await?;
        Ok((deployed.lease, deployed.provider))
    }

    /// Does nothing for less than a hundredth.
    async fn extend(&self, lease: u64, words: &LeaseWords, duration: u32) -> Result<()> {
        let (_, now) = self.client().chain().head().await?;
        match u32::try_from((now + u64::from(duration)).saturating_sub(words.end)) {
            Ok(seconds) if seconds > duration / 100 => {
                self.client().lease(lease).extend(seconds).await.map(drop)
            }
            _ => Ok(()),
        }
    }

    async fn is_serving(&self, words: &LeaseWords) -> bool {
        let Ok(provider) = Provider::load(self.client().chain(), words.provider).await else { return false };
        let Some(api) = api_of(&provider).filter(|_| words.lease_state() == Some(LeaseState::Active)) else {
            return false;
        };
        for _ in 0..2 {
            if tokio::time::timeout(ANSWER_TIMEOUT, api.provider()).await.is_ok_and(|info| info.is_ok()) {
                return true;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        false
    }

    async fn secrets_of(&self, lease: u64, definition: &Definition) -> Option<Secrets> {
        let agreed = self.client().lease(lease).manifest().await.ok()?;
        manifest::secrets_if_equal(self.id, definition, agreed.manifest.manifest())
    }

    /// What new nodes of a version get. One whose own manifest is lost gets the secrets of another.
    pub(super) async fn secrets_and_rent(&self, version: &Version) -> Result<(Vec<Secrets>, String)> {
        let (mut found, mut rate) = (Vec::new(), 0);
        for node in &version.record.nodes {
            found.push(self.secrets_of(node.lease, &version.definition).await);
            rate = rate.max(existing_lease(self.client().chain(), node.lease).await?.rate().0);
        }
        let other = found.iter().flatten().next().cloned();
        let other =
            other.or_else(|| version.definition.secrets.is_empty().then(Secrets::new)).ok_or_else(|| {
                Error::new(ErrorKind::NotFound, "neither this machine nor a node has the function's secrets")
                    .hint("run `iono fn deploy` in its folder")
            })?;
        let secrets = found.into_iter().map(|own| own.unwrap_or_else(|| other.clone())).collect();
        Ok((secrets, Rate(rate * RENT_ROOM).hourly()))
    }

    /// Its leases that are not closed: those of its latest versions first, then others that this machine has ordered.
    pub(crate) async fn open_leases(&self) -> Result<Vec<(u64, LeaseWords)>> {
        let (chain, latest) = (self.client().chain(), self.record(self.info.latest).await?);
        let mut leases: Vec<u64> = latest.nodes.iter().map(|node| node.lease).collect();
        for version in [self.info.current, latest.previous] {
            leases.extend(self.record(version).await?.nodes.iter().map(|node| node.lease));
        }
        let (records, id) = (self.client().store().deployments().await?, self.id.to_string());
        let own = records.iter().filter(|record| {
            (record.chain_id, record.order_book) == (chain.book.chain_id, chain.book.order_book)
                && record.manifest.contains(&format!(r#""--function","{id}""#))
        });
        leases.extend(own.filter_map(|record| record.order));
        let (mut seen, mut open) = (BTreeSet::new(), Vec::new());
        for lease in leases.into_iter().filter(|lease| seen.insert(*lease)).collect::<Vec<_>>() {
            let words = iono_client::leases::lease_words(chain, lease).await?;
            if !matches!(words.lease_state(), None | Some(LeaseState::None | LeaseState::Closed)) {
                open.push((lease, words));
            }
        }
        Ok(open)
    }

    /// Closes the leases that no version needs. Returns those that only an earlier one still needs.
    pub(crate) async fn close_unused(&self, progress: &(dyn Fn(&str) + Sync)) -> Result<Vec<u64>> {
        let (latest, current) = (self.record(self.info.latest).await?, self.record(self.info.current).await?);
        let (mut unused, mut old) = (Vec::new(), Vec::new());
        for (lease, _) in self.open_leases().await? {
            if current
                .nodes
                .iter()
                .chain(latest.nodes.iter().filter(|_| latest.endsAt == 0))
                .all(|node| node.lease != lease)
            {
                unused.push(lease);
            } else if latest.nodes.iter().all(|node| node.lease != lease) {
                old.push(lease);
            }
        }
        // Calls that began in the version that has ended last may still run.
        let ended = if latest.endsAt == 0 { latest.previous } else { self.info.latest };
        if !unused.is_empty() && !ended.is_zero() {
            let (ended, (_, now)) = (self.version(ended).await?, self.client().chain().head().await?);
            let confirming = DRAIN_BLOCK * u64::from(ended.definition.confirmations - 1);
            let until = ended.record.endsAt + confirming + u64::from(ended.definition.seconds) + DRAIN_MARGIN;
            let wait = if ended.record.startsAt == 0 { 0 } else { until.saturating_sub(now) };
            if wait > MAX_DRAIN_WAIT {
                return Ok([old, unused].concat());
            }
            progress("waiting for open calls");
            tokio::time::sleep(Duration::from_secs(wait)).await;
        }
        for lease in unused {
            progress(&format!("closing lease {lease}"));
            self.client().lease(lease).close().await?;
        }
        Ok(old)
    }
}
