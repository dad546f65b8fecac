//! Decides whether a job sends an order for a lease that it needs, to whom, and what follows if the order fails.
//!
//! The scheduler asks after every step: when an order has ended, a task has ended, or a lease is closed. There is no
//! timer. So a job orders again at once whenever [`Fleet::demand`](crate::fleet::Fleet::demand) wants a lease for
//! waiting tasks, unless one of the reasons in [`NoOrder`] holds. [`Consequence`] says how failures lead to those.
//!
//! A job that cannot order goes on with the leases that it has. Tasks that find no other provider than one that they
//! avoid are retried anywhere, and their checks are dropped. For lack of a lease a job fails, with
//! [`Supply::last_obstacle`], only when tasks wait and no order, task or close is under way; a spread job does so as
//! soon as it lacks a node and cannot order. The scheduler also ends a job at once if its workload cannot run, or if
//! outputs cannot be fetched.

use std::collections::BTreeSet;

use iono_client::order::ProviderFilter;
use iono_client::{Error, ErrorKind, U256};
use iono_primitives::ProviderId;

use crate::budget::{OrderPrice, Prepayment};
use crate::spec::{JobSpec, Terms};

/// A job stops ordering when this many different providers have failed it, and no task has ended in between on a lease
/// that stayed usable. Each of their leases has cost a fee.
const MAX_FAILED_PROVIDERS_IN_A_ROW: u32 = 3;
/// How often a job orders again for each of its leases after a failure of the RPC, until a task has run. Each time may
/// cost a fee.
const RPC_RETRIES_PER_LEASE: usize = 2;

/// An order that the job has decided to send.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OrderPlan {
    pub(crate) bidders: ProviderFilter,
    pub(crate) prepayment: Prepayment,
    /// The providers that the tasks avoid for which it is sent.
    pub(crate) avoided: Vec<ProviderId>,
}

/// Why a job does not order a lease that it needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NoOrder {
    /// The job orders nothing more in this run.
    StoppedOrdering,
    /// An order for tasks that avoid the same providers was open to all others, and nobody took it. The job asks
    /// again after [`Supply::provider_failed`] or [`Supply::lease_closed`].
    NobodyBids,
    /// What is left of the budget does not pay for the shortest order. A lease that is closed early, or that is cheaper
    /// than reserved, gives money back.
    BudgetTooSmall,
    /// Each provider that the tenant allows has failed the job, or is avoided by the tasks.
    NoProviderLeft,
}

/// How far an order came that gave no lease for tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The order was not placed, or got no match.
    Unmatched,
    /// The order got a lease, which did not become ready.
    Leased { provider: ProviderId },
}

/// What follows from an order that gave no lease for tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Consequence {
    /// The failure is none of a provider or of the market, such as a lack of funds. From now on
    /// [`NoOrder::StoppedOrdering`] holds, and the leases that the job has go on.
    StopOrdering,
    /// The RPC has failed, and not yet too often. The job orders again from the same providers.
    OrderAgain,
    /// The job orders again without this provider, unless it is the third in a row: [`Supply::provider_failed`].
    AvoidProvider(ProviderId),
    /// Nobody at all took the order: [`NoOrder::NobodyBids`] for these tasks.
    WaitForRoom,
}

/// Why tasks got no lease, as the tenant is told.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// An order or a lease has failed.
    Failure(Error),
    BudgetTooSmall {
        needed: U256,
        left: U256,
    },
    NoProviderLeft,
}

/// What a job has learnt about the market in this run. A resumed job starts anew.
pub(crate) struct Supply {
    terms: Terms,
    is_spread: bool,
    /// No order goes to these again. The latest is first, since an order can deny only a few.
    failed_providers: Vec<ProviderId>,
    failed_providers_in_a_row: u32,
    rpc_retries: usize,
    max_rpc_retries: usize,
    /// The lists of avoided providers for which [`NoOrder::NobodyBids`] holds.
    without_bids: BTreeSet<Vec<ProviderId>>,
    /// Whether a task has run to its end, which shows that the image works.
    has_run_a_task: bool,
    stopped_ordering_for: Option<Obstacle>,
    latest_obstacle: Obstacle,
}

impl Supply {
    pub(crate) fn new(spec: &JobSpec) -> Self {
        Self {
            terms: spec.terms.clone(),
            is_spread: spec.is_spread,
            failed_providers: Vec::new(),
            failed_providers_in_a_row: 0,
            rpc_retries: 0,
            max_rpc_retries: RPC_RETRIES_PER_LEASE * spec.max_leases(),
            without_bids: BTreeSet::new(),
            has_run_a_task: false,
            stopped_ordering_for: None,
            latest_obstacle: Obstacle::NoProviderLeft,
        }
    }

    /// Plans the first of `orders` orders for tasks that avoid some providers.
    pub(crate) fn plan_order(
        &mut self,
        avoided: &[ProviderId],
        orders: usize,
        price: &OrderPrice,
        budget_left: U256,
    ) -> Result<OrderPlan, NoOrder> {
        if self.stopped_ordering_for.is_some() {
            return Err(NoOrder::StoppedOrdering);
        }
        if self.without_bids.contains(avoided) {
            return Err(NoOrder::NobodyBids);
        }
        // Some nodes of a spread job are of no use without the others.
        let fewest_orders = if self.is_spread { orders } else { 1 };
        let needed = price.shortest_order_cost() * U256::from(fewest_orders);
        if budget_left < needed {
            self.latest_obstacle = Obstacle::BudgetTooSmall { needed, left: budget_left };
            return Err(NoOrder::BudgetTooSmall);
        }
        let excluded = [avoided, &self.failed_providers].concat();
        let bidders = self.terms.filter(&excluded).ok_or(NoOrder::NoProviderLeft)?;
        let prepayment = price.prepayment(budget_left, orders).ok_or(NoOrder::BudgetTooSmall)?;
        Ok(OrderPlan { bidders, prepayment, avoided: avoided.to_vec() })
    }

    /// Notes that an order gave no lease for tasks.
    pub(crate) fn order_failed(&mut self, plan: OrderPlan, stage: Stage, error: Error) -> Consequence {
        let consequence = self.consequence(stage, error.kind);
        match consequence {
            Consequence::StopOrdering => self.give_up(Obstacle::Failure(error)),
            Consequence::OrderAgain => self.rpc_retries += 1,
            Consequence::AvoidProvider(provider) => self.provider_failed(provider, error),
            Consequence::WaitForRoom => {
                self.without_bids.insert(plan.avoided);
                self.latest_obstacle = Obstacle::Failure(error);
            }
        }
        consequence
    }

    fn consequence(&self, stage: Stage, failure: ErrorKind) -> Consequence {
        if failure == ErrorKind::Rpc && self.rpc_retries < self.max_rpc_retries {
            return Consequence::OrderAgain;
        }
        let may_work_elsewhere = match failure {
            ErrorKind::NoMatch | ErrorKind::Provider | ErrorKind::Timeout => true,
            // A container that does not start is the fault of its image, unless that has run before.
            ErrorKind::Workload => self.has_run_a_task,
            _ => false,
        };
        if !may_work_elsewhere {
            return Consequence::StopOrdering;
        }
        match stage {
            Stage::Leased { provider } => Consequence::AvoidProvider(provider),
            Stage::Unmatched => Consequence::WaitForRoom,
        }
    }

    /// Notes that a provider has not started a lease, or has stopped serving it. A task that fails by its own exit code
    /// is no failure of its provider.
    pub(crate) fn provider_failed(&mut self, provider: ProviderId, error: Error) {
        // The lease has to be replaced, so it is worth asking again for all tasks.
        self.without_bids.clear();
        if !self.failed_providers.contains(&provider) {
            self.failed_providers.insert(0, provider);
            self.failed_providers_in_a_row += 1;
        }
        self.latest_obstacle = Obstacle::Failure(error);
        if self.failed_providers_in_a_row >= MAX_FAILED_PROVIDERS_IN_A_ROW {
            self.give_up(self.latest_obstacle.clone());
        }
    }

    /// Notes that a task has run to its end, with any exit code, on a lease that goes on. This does not undo giving up.
    pub(crate) fn task_ended_on_usable_lease(&mut self) {
        self.has_run_a_task = true;
        self.rpc_retries = 0;
        self.failed_providers_in_a_row = 0;
    }

    /// Notes that the job has closed a lease. Its provider has room again, so the job asks again for the tasks that
    /// avoid nobody.
    pub(crate) fn lease_closed(&mut self) {
        let no_avoided_providers = Vec::new();
        self.without_bids.remove(&no_avoided_providers);
    }

    /// The providers whose room would help; `None` if the job orders from nobody any more.
    pub(crate) fn remaining_providers(&self) -> Option<ProviderFilter> {
        if self.stopped_ordering_for.is_some() {
            return None;
        }
        self.terms.filter(&self.failed_providers)
    }

    /// Notes that the job has waited, and that a provider has room now.
    pub(crate) fn room_appeared(&mut self) {
        self.without_bids.clear();
    }

    /// Why tasks are left without a lease: the reason for giving up, or else the latest one.
    pub(crate) fn last_obstacle(&self) -> &Obstacle {
        self.stopped_ordering_for.as_ref().unwrap_or(&self.latest_obstacle)
    }

    /// The first reason stays.
    fn give_up(&mut self, obstacle: Obstacle) {
        self.stopped_ordering_for.get_or_insert(obstacle);
    }
}

#[cfg(test)]
mod tests;
