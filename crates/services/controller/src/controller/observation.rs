//! Collects what the rules are told for one decision: the owner's settings, the chain, and the gateway's load.
//!
//! The *rules* decide without I/O which replicas to order, extend, update and close. Before each decision the
//! controller gives them [`Settings`] and an [`Observation`]. A *view* is the controller's latest read of the chain. A
//! *claim* is the entry in the spending key that names the one controller that may order for the service.

use std::time::Duration;

use iono_service_rules::{self as rules, ChainView, Funds, LastOrder, Observation, Settings, Times};
use iono_time::Timestamp;

use super::claim::ClaimStatus;
use super::schedule::MARKET_ANSWER_LIFE;
use super::view::View;
use super::{Controller, Ordering};

/// The number of leases beyond the largest number of replicas, while one is replaced.
const SURGE: u32 = 1;

impl Controller {
    pub(super) fn settings(&self) -> Settings {
        let replicas = &self.description.replicas;
        // The rules count in whole seconds.
        let handover_time = Duration::from_secs(self.data.handover_time().as_secs());
        Settings {
            wanted: self.releases.wanted().workload.version,
            fallback: self.releases.fallback_version(),
            attempt: self.description.attempt,
            min_replicas: replicas.min,
            max_replicas: replicas.max.max(replicas.min).max(1),
            surge: SURGE,
            requests_per_replica: replicas.requests_per_replica.max(1),
            has_volumes: self.description.snapshots.is_some(),
            times: Times { start: replicas.times.start + handover_time, ..replicas.times },
        }
    }

    /// Collects what the rules need for a decision. `None` while the controller lacks something that it will know in a
    /// moment, and without which it would decide wrongly.
    pub(super) fn observe(&mut self) -> Option<Observation> {
        let chain = match &self.view {
            Some(view) => Some(self.chain_view(view)?),
            // No read has failed, so a view is still to come.
            None if self.causes.chain.is_none() => return None,
            // The last read has failed, and the rules decide without the chain.
            None => None,
        };
        let last_order = match self.ordering {
            Ordering::Told(last_order) => last_order,
            // The order is in a block, but no view lists it yet.
            Ordering::Placed(_) => LastOrder::Underway,
        };
        // The rules have to hear of a failure exactly once.
        if matches!(last_order, LastOrder::NoProvider | LastOrder::Failed) {
            self.ordering = Ordering::Told(LastOrder::Settled);
        }
        self.load = self.gateway.take_load();
        Some(Observation {
            now: Timestamp::now(),
            uptime: self.started_at.elapsed(),
            chain,
            peak_requests: u32::try_from(self.load.peak).unwrap_or(u32::MAX),
            reaches_providers: self.market_answered.is_some_and(|at| at.elapsed() < MARKET_ANSWER_LIFE),
            last_order,
        })
    }

    /// What the rules are told of a view. `None` while the controller is about to send its claim.
    fn chain_view(&self, view: &View) -> Option<ChainView> {
        let key = view.key_state(self.secret.address());
        let claim = match self.claim.standing() {
            // The controller is about to send its claim, which makes it the only one that may order. It decides after
            // that.
            ClaimStatus::Unclaimed if view.can_send(self.secret.address()) => return None,
            // A controller that cannot send does nothing either way, and the rules then tell why.
            ClaimStatus::Ours | ClaimStatus::Unclaimed => rules::Claim::Ours,
            ClaimStatus::Other => rules::Claim::Other,
            ClaimStatus::Ended => rules::Claim::Ended,
        };

        // The reserve is left for renewing the lease of a hosted controller, so replicas cannot use it.
        let reserve = self.description.terms.reserve;
        let cost = self.order_cost.unwrap_or_default();
        let funds = Funds {
            limit_left: view.key.left().saturating_sub(reserve).saturating_to(),
            balance: view.key.free.saturating_sub(reserve).saturating_to(),
            order_reserve: cost.reserve,
            order_deposit: cost.deposit,
            transactions_left: view.transactions_left(),
        };
        let mut replicas = self.replicas.live(view, self.releases.to_order().workload.version);
        for replica in &mut replicas {
            // The rules must neither replace a replica that the controller has stopped for its data, nor count on one
            // that gets no requests.
            self.data.correct_health(replica);
            self.add_possible_updates(replica);
        }
        Some(ChainView { claim, key, funds, replicas, ended: self.replicas.ended() })
    }
}
