//! The last pass of a daemon that ends. The workload of a lease that was closed a moment ago would otherwise run
//! unpaid until the next start.

use std::time::Duration;

use futures::future::join_all;
use iono_primitives::LeaseState;
use tracing::Instrument as _;

use super::Reconciler;
use crate::market::lease::Lease;
use crate::market::reader::ChainReader;
use crate::spans;

/// Time for each read of the chain. A slow chain must not hold up a restart.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// How often a step that is under way is looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Reconciler {
    /// Removes the workloads of the leases that are closed in the newest block.
    pub(super) async fn remove_closed(&self) {
        let mut leases = self.open_leases();
        leases.retain(|lease| !lease.removed);
        if leases.is_empty() || !self.node.view().caught_up {
            return;
        }
        let newest = tokio::time::timeout(READ_TIMEOUT, self.node.reader.at_newest()).await;
        let Ok(Ok(newest)) = newest else { return };
        let removals = leases.into_iter().map(|lease| {
            let span = spans::lease(lease.id);
            self.remove_if_closed(&newest, lease).instrument(span)
        });
        join_all(removals).await;
    }

    async fn remove_if_closed(&self, newest: &ChainReader, lease: Lease) {
        let id = lease.id;
        let Some(mut facts) = lease.facts else { return };
        let Ok(Ok(words)) = tokio::time::timeout(READ_TIMEOUT, newest.lease_words(id)).await else { return };
        if words.lease_state() != Some(LeaseState::Closed) {
            return;
        }
        facts.words = words;
        // A start that is under way ends when it sees these facts.
        self.node.market().change_lease(id, |lease| lease.facts = Some(facts.clone()));
        self.node.market().mark_stale(id);
        while self.progress().get(&id).is_some_and(|progress| progress.steps.busy) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let left = self.node.market().leases().get(&id).filter(|lease| !lease.removed).cloned();
        if let Some(lease) = left
            && let Err(error) = self.remove(&lease, &facts).await
        {
            tracing::warn!(lease = %id, %error, "the workload of a closed lease stays until the next start");
        }
    }
}
