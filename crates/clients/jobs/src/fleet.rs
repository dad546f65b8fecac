//! Decides how many more leases a job needs, and when it closes those that have no task.
//!
//! A task *avoids* the providers at which it should not run: a retry those where it has failed, and a check, which
//! repeats a finished task for comparison, the one that gave the first result. A *spread* job has one lease for each of
//! its nodes. A *rental* is the journal's entry for one order and its lease.

use std::collections::BTreeMap;

use iono_primitives::ProviderId;

use crate::queue::WaitingTasks;
use crate::spec::JobSpec;

/// Whether waiting tasks need more leases, or why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Demand {
    /// The job has as many leases and open orders as it may have at a time.
    AtLimit,
    /// The tasks are retries or checks, and a busy lease may take them next. That saves the fee of an order.
    WaitForBusyLease,
    /// An order is open for each of the tasks.
    AlreadyOrdered,
    /// This many leases should be ordered now; at least one.
    Leases(usize),
}

/// A job's open orders and busy leases, each by the index of its rental.
pub(crate) struct Fleet {
    max_leases: usize,
    is_spread: bool,
    /// For each order whose lease is not ready yet, the providers that its tasks avoid.
    open_orders: BTreeMap<usize, Vec<ProviderId>>,
    /// For each lease that runs a task, its provider.
    busy_leases: BTreeMap<usize, ProviderId>,
}

impl Fleet {
    pub(crate) fn new(spec: &JobSpec) -> Self {
        Self {
            max_leases: spec.max_leases(),
            is_spread: spec.is_spread,
            open_orders: BTreeMap::new(),
            busy_leases: BTreeMap::new(),
        }
    }

    /// What tasks need that no idle lease could take: a lease each, as far as the job's limit allows.
    pub(crate) fn demand(&self, waiting: &WaitingTasks, idle_leases: usize) -> Demand {
        // The idle leases of a spread job are nodes that wait for the others. Those of any other job are at providers
        // that the tasks avoid, and do not count.
        let waiting_nodes = if self.is_spread { idle_leases } else { 0 };
        let counted = self.busy_leases.len() + self.open_orders.len() + waiting_nodes;
        let room = self.max_leases.saturating_sub(counted);
        if room == 0 {
            return Demand::AtLimit;
        }
        let has_suitable_lease =
            self.busy_leases.values().any(|provider| !waiting.avoided.contains(provider));
        if waiting.avoids_providers() && has_suitable_lease {
            return Demand::WaitForBusyLease;
        }
        let ordered = self.open_orders.values().filter(|avoided| **avoided == waiting.avoided).count();
        match waiting.count.saturating_sub(ordered) {
            0 => Demand::AlreadyOrdered,
            lacking => Demand::Leases(lacking.min(room)),
        }
    }

    /// A lease without a task is closed at once, unless tasks wait for an open order. If that order fails, the idle
    /// lease may be the only one that is left for them.
    pub(crate) fn keeps_idle_leases(&self, has_waiting_tasks: bool) -> bool {
        has_waiting_tasks && self.has_open_orders()
    }

    pub(crate) fn has_open_orders(&self) -> bool {
        !self.open_orders.is_empty()
    }

    pub(crate) fn busy_count(&self) -> usize {
        self.busy_leases.len()
    }

    pub(crate) fn busy_rentals(&self) -> impl Iterator<Item = usize> {
        self.busy_leases.keys().copied()
    }

    pub(crate) fn order_opened(&mut self, rental: usize, avoided: Vec<ProviderId>) {
        self.open_orders.insert(rental, avoided);
    }

    pub(crate) fn order_ended(&mut self, rental: usize) {
        self.open_orders.remove(&rental);
    }

    pub(crate) fn task_started(&mut self, rental: usize, provider: ProviderId) {
        self.busy_leases.insert(rental, provider);
    }

    pub(crate) fn task_ended(&mut self, rental: usize) {
        self.busy_leases.remove(&rental);
    }
}

#[cfg(test)]
mod tests;
