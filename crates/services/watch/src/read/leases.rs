//! Reads the account's leases. The chain gives the state of all of them in a few requests, and only the providers of
//! those that run, or have just completed, are asked.
//!
//! `iono watch` calls this once in each *look*, which is one reading of the account. [`Market`] collects what the
//! present look finds, and [`History`] has what earlier looks have seen. A *wallet* is an escrow account, and a lease's
//! *words* are its packed state in the contract.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use iono_bindings::LeaseWords;
use iono_client::chain::CONCURRENT_READS;
use iono_client::funds::Access;
use iono_client::lease::{LeaseHealth, ServiceSummary};
use iono_client::spending_keys::{RenewalStatus, SpendingKey};
use iono_client::{Client, Result};
use iono_controller::groups;
use iono_primitives::{CloseReason, LeaseId, LeaseState, ProviderId, WalletId};
use iono_time::{DAY, Timestamp};

use crate::history::History;
use crate::observation::{EndedLease, LiveLease, Market};

const PROVIDER_TIMEOUT: Duration = Duration::from_secs(10);

/// What the chain says of a lease.
#[derive(Debug, PartialEq, Eq)]
enum Phase {
    Live,
    /// The lease has ended for this reason, and its billed time has ended at this time.
    Ended(CloseReason, Timestamp),
    /// The lease waits for its confirmation, or the tenant has closed it.
    Unwatched,
}

/// Adds the leases and their ends to `market`. Returns those of their wallets that the account owns itself.
pub(super) async fn read(
    client: &Client,
    keys: &[SpendingKey],
    history: &History,
    market: &mut Market,
) -> Result<BTreeSet<WalletId>> {
    let mut live = Vec::new();
    let mut wallets = BTreeSet::new();
    for record in client.order_records().await? {
        let id = record.order;
        let Some(words) = record.lease else { continue };
        match phase(&words, market.now) {
            Phase::Live => live.push((id, words)),
            Phase::Ended(reason, stopped_at) if !history.knows_end(LeaseId(id)) => {
                market.ends.push(EndedLease {
                    id: LeaseId(id),
                    name: None,
                    provider: ProviderId(words.provider),
                    is_replica: false,
                    reason,
                    stopped_at,
                });
            }
            Phase::Ended(..) | Phase::Unwatched => continue,
        }
        wallets.insert(words.wallet);
    }
    let replicas = replicas(keys, &wallets).await?;
    for end in &mut market.ends {
        end.is_replica = replicas.contains_key(&end.id);
    }
    if live.is_empty() {
        return Ok(BTreeSet::new());
    }

    let with_ended = false;
    let overview = client.lease_overview(with_ended).await?;
    let mut readings = Vec::new();
    let mut own_wallets = BTreeSet::new();
    for (id, words) in live {
        // A lease that has closed since is an end of the next look.
        let Some(summary) = overview.list.leases.iter().find(|summary| summary.order == id) else { continue };
        let Some(mut health) = overview.health_of(summary) else { continue };
        health.replica_of = replicas.get(&LeaseId(id)).cloned();
        let is_paid_by_spending_key = overview.key_names.contains_key(&words.wallet);
        if summary.access == Access::Owner && !is_paid_by_spending_key {
            own_wallets.insert(WalletId(words.wallet));
        }
        // The overview asks only the providers of the newest leases, so `live_lease` asks the others.
        let was_asked = summary.services.is_some() || summary.provider_error.is_some();
        let will_renew = overview.renewals.get(&id).is_some_and(RenewalStatus::will_renew);
        readings.push(live_lease(client, health, words, was_asked, will_renew));
    }
    market.leases = stream::iter(readings).buffered(CONCURRENT_READS).collect().await;
    Ok(own_wallets)
}

/// What the chain says of a lease. A lease past its deadline has ended also while nobody has closed it, as when its
/// provider is dead.
fn phase(words: &LeaseWords, now: Timestamp) -> Phase {
    let end = Timestamp::from_secs(words.end);
    match (words.lease_state(), words.close_reason()) {
        (Some(LeaseState::Active), _) if now >= end => Phase::Ended(CloseReason::Expired, end),
        (Some(LeaseState::Active | LeaseState::Paused), _) => Phase::Live,
        // For a pending lease, `end` is the deadline of the provider's confirmation.
        (Some(LeaseState::Pending), _) if now > end => Phase::Ended(CloseReason::NotConfirmed, end),
        (Some(LeaseState::Closed), Some(reason)) if reason != CloseReason::TenantClosed => {
            let stopped_at = if words.stopped_at == 0 { end } else { Timestamp::from_secs(words.stopped_at) };
            Phase::Ended(reason, stopped_at)
        }
        _ => Phase::Unwatched,
    }
}

/// The orders that controllers have placed for replicas in some wallets, with the names of their services.
async fn replicas(keys: &[SpendingKey], wallets: &BTreeSet<u64>) -> Result<BTreeMap<LeaseId, String>> {
    let mut orders = BTreeMap::new();
    for key in keys.iter().filter(|key| wallets.contains(&key.wallet())) {
        for group in key.groups().await? {
            if let Some(service) = groups::service_of(group) {
                let ids = key.orders_of(group, 0).await?;
                orders.extend(ids.into_iter().map(|id| (LeaseId(id), service.clone())));
            }
        }
    }
    Ok(orders)
}

/// Completes a live lease with its daily rent, and with its provider's answer unless that provider `was_asked` already.
async fn live_lease(
    client: &Client,
    mut health: LeaseHealth,
    words: LeaseWords,
    was_asked: bool,
    will_renew: bool,
) -> LiveLease {
    if !was_asked {
        match ask_provider(client, health.id).await {
            Ok(services) => health.note_services(services),
            Err(reason) => health.provider_error = Some(reason),
        }
    }
    let daily_rent = words.rate().extension_cost(0, DAY, words.decimals, words.payer_fee);
    LiveLease { health, wallet: WalletId(words.wallet), token: words.token, daily_rent, will_renew }
}

async fn ask_provider(client: &Client, lease: u64) -> Result<Vec<ServiceSummary>, String> {
    let answer = tokio::time::timeout(PROVIDER_TIMEOUT, client.lease(lease).services()).await;
    let services = answer.map_err(|_| "no answer in time".to_owned())?.map_err(|failure| failure.message)?;
    Ok(services.into_iter().map(ServiceSummary::from).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_has_ended_when_it_is_closed_by_others_or_past_its_end() {
        use CloseReason::{CrashLoop, Expired, NotConfirmed, TenantClosed};
        use LeaseState::{Active, Closed, Paused, Pending};
        let at = Timestamp::from_secs;
        for (state, reason, now, expected) in [
            (Active, CloseReason::None, 999, Phase::Live),
            (Active, CloseReason::None, 1_000, Phase::Ended(Expired, at(1_000))),
            (Paused, CloseReason::None, 2_000, Phase::Live),
            (Pending, CloseReason::None, 1_000, Phase::Unwatched),
            (Pending, CloseReason::None, 1_001, Phase::Ended(NotConfirmed, at(1_000))),
            (Closed, TenantClosed, 600, Phase::Unwatched),
            (Closed, CrashLoop, 600, Phase::Ended(CrashLoop, at(500))),
        ] {
            let words = LeaseWords {
                state: state.code(),
                reason: reason.code(),
                end: 1_000,
                stopped_at: 500,
                ..LeaseWords::default()
            };
            assert_eq!(phase(&words, at(now)), expected, "{state} {reason} at {now}");
        }
    }
}
