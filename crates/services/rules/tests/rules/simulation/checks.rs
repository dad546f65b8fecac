//! What must hold in every history. The checks compare a decision with the true state of the world.
//!
//! The largest number of leases is checked where an order lands, in `World::execute`.

use std::collections::{BTreeMap, BTreeSet};

use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{
    Action, Claim, CloseReason, Decision, Health, Observation, Phase, Settings, Version,
};
use iono_time::MINUTE;

use super::chain;
use super::chain::{Claimant, Stage};
use super::controller::{Controller, request_secs};
use super::market::{Conduct, Image, Seller};
use super::updates::UpdateChecks;
use super::world::{Event, Violation, World};

/// Time beyond a rule's own: decisions can be a minute apart, and transactions take time.
const SLACK_SECS: u64 = 3 * MINUTE;
/// A version has to be given up after two providers. One more is allowed, since a provider may have been unreachable
/// at the moment when its replica failed.
const MAX_FAILED_PROVIDERS: usize = 3;

/// What one run of a controller has done so far.
#[derive(Default)]
pub(super) struct Checks {
    closed: BTreeSet<LeaseId>,
    /// The replicas that it has seen serving.
    seen_serving: BTreeSet<LeaseId>,
    /// Since when each lease has been billed without serving, while the controller could have closed it.
    idle_since: BTreeMap<LeaseId, u64>,
    /// The providers at which it has seen a version fail to start, by version and attempt.
    failed_providers: BTreeMap<(Version, u64), BTreeSet<ProviderId>>,
    /// The number of the last order before the one that it has placed since its link was cut.
    ordered_in_partition_after: Option<u64>,
    /// The target and the settings of its last decision, if its link was cut then.
    partitioned_target: Option<(u32, Settings)>,
    updates: UpdateChecks,
}

impl Checks {
    pub(super) fn check(
        &mut self,
        controller: &Controller,
        observation: &Observation,
        decision: &Decision,
        world: &mut World,
    ) -> Result<(), Violation> {
        let claim = observation.chain.as_ref().map(|view| view.claim);
        let may_act =
            matches!(claim, Some(Claim::Ours | Claim::Ended)) && world.chain.key.is_valid(world.now);
        if !may_act && !decision.actions.is_empty() {
            return Err(format!(
                "a controller without the chain or its rights decides {:?}",
                decision.actions
            ));
        }
        if world.has_link() {
            self.ordered_in_partition_after = None;
        }
        check_money(decision, world)?;
        for action in &decision.actions {
            match *action {
                Action::Close { replica, reason } => {
                    self.check_close(replica, reason, controller, decision, world)?
                }
                Action::Order { version, .. } => self.check_order(version, world)?,
                Action::Extend { .. } if !world.has_link() => world.count(Event::ExtensionWhilePartitioned),
                Action::Extend { .. } | Action::Update { .. } | Action::SendManifest { .. } => {}
            }
        }
        self.updates.check(controller, decision, world)?;
        self.check_partitioned_target(decision, world)?;
        self.check_billing(may_act, observation, world)
    }

    /// An interruption that the world does not show, such as a jump of the clock, lets the controller begin anew.
    pub(super) fn excuse_billing(&mut self) {
        self.idle_since.clear();
    }

    /// A healthy replica is closed only with open eyes, after its requests, and while enough others serve.
    fn check_close(
        &mut self,
        id: LeaseId,
        reason: CloseReason,
        controller: &Controller,
        decision: &Decision,
        world: &mut World,
    ) -> Result<(), Violation> {
        if !self.closed.insert(id) {
            return Ok(());
        }
        world.count(Event::Close(reason));
        let rental = world.chain.rental(id).ok_or_else(|| format!("{id} is closed twice"))?;
        if let Some(provider) = rental.provider
            && reason == CloseReason::NeverStarted
            && world.has_link()
            && rental.workload.started_at.is_some()
            && world.seller(provider).conduct == Conduct::Honest
        {
            self.failed_providers
                .entry((rental.version, world.settings.attempt))
                .or_default()
                .insert(provider);
        }
        if world.health(rental) != Some(Health::Serving) || world.chain.claimant == Some(Claimant::Ended) {
            return Ok(());
        }
        if !world.has_link() {
            return Err(format!("the healthy replica {id} is closed while the controller's link is cut"));
        }
        let Some(draining_since) = controller.draining_since.get(&id) else {
            return Err(format!("the healthy replica {id} is closed without draining: {reason:?}"));
        };
        let is_busy = world.load > 0 && world.now < draining_since + request_secs(id);
        if is_busy && world.now < draining_since + world.settings.times.drain.as_secs() {
            return Err(format!("replica {id} is closed while it has time to finish a request"));
        }
        let others = world.healthy().filter(|other| !decision.draining.contains(&other.id)).count();
        let needed = decision.status.target.max(world.settings.min_replicas);
        if others < needed as usize {
            return Err(format!("the healthy replica {id} is closed while only {others} of {needed} serve"));
        }
        Ok(())
    }

    fn check_order(&mut self, version: Version, world: &mut World) -> Result<(), Violation> {
        let failed_providers =
            self.failed_providers.get(&(version, world.settings.attempt)).map_or(0, BTreeSet::len);
        if matches!(world.image(version), Image::NeverStarts(_)) && failed_providers >= MAX_FAILED_PROVIDERS {
            return Err(format!(
                "{version:?} is ordered again after it has failed at {failed_providers} providers"
            ));
        }
        let has_leases = world.chain.rentals.iter().any(|rental| world.health(rental).is_some());
        if world.has_link() || !has_leases {
            return Ok(());
        }
        world.count(Event::OrderWhilePartitioned);
        if let Some(last_before) = self.ordered_in_partition_after.replace(world.chain.order_count)
            && world
                .chain
                .rentals
                .iter()
                .any(|rental| rental.id.0 > last_before && rental.workload.started_at.is_none())
            && !world
                .chain
                .rentals
                .iter()
                .any(|rental| rental.id.0 > last_before && self.closed.contains(&rental.id))
        {
            return Err("a partitioned controller orders a second replacement".to_owned());
        }
        Ok(())
    }

    /// Visitors cannot reach a controller whose link is cut, which must not make the service shrink.
    fn check_partitioned_target(&mut self, decision: &Decision, world: &World) -> Result<(), Violation> {
        let is_partitioned = !world.has_link() && world.has_chain() && world.healthy().next().is_some();
        let target = decision.status.target;
        let present = is_partitioned.then(|| (target, world.settings.clone()));
        match std::mem::replace(&mut self.partitioned_target, present) {
            Some((before, settings))
                if is_partitioned && target < before && before > 1 && settings == world.settings =>
            {
                Err(format!("the target falls from {before} to {target} while the controller's link is cut"))
            }
            _ => Ok(()),
        }
    }

    /// No lease is billed long without serving, while its controller can see that and can close it.
    fn check_billing(
        &mut self,
        may_act: bool,
        observation: &Observation,
        world: &World,
    ) -> Result<(), Violation> {
        let can_see = world.has_link() && world.sellers.iter().any(Seller::answers);
        let can_send = world.chain.key.transactions_left > 0 && world.now >= world.outages.sends;
        if !(may_act && can_see && can_send) {
            self.idle_since.clear();
            return Ok(());
        }
        let times = &world.settings.times;
        for replica in observation.chain.iter().flat_map(|view| &view.replicas) {
            let Phase::Running(lease) = replica.phase else { continue };
            if lease.health == Health::Serving {
                self.seen_serving.insert(replica.id);
                self.idle_since.remove(&replica.id);
                continue;
            }
            let idle_since = *self.idle_since.entry(replica.id).or_insert(world.now);
            // An update in place has its own time, and the abandon time follows it.
            let update_due = world.update_due(replica.id).unwrap_or_default();
            let idle_secs = world.now.saturating_sub(idle_since.max(update_due));
            let has_served = self.seen_serving.contains(&replica.id);
            let allowed_secs = if has_served {
                times.abandon.as_secs()
            } else {
                times.abandon.as_secs().max(times.start.as_secs())
            };
            if idle_secs > allowed_secs + SLACK_SECS {
                return Err(format!(
                    "lease {} has been billed for {idle_secs} s without serving",
                    replica.id
                ));
            }
        }
        Ok(())
    }
}

/// The contract would refuse what is above the limit, but a decision must not even ask for it.
fn check_money(decision: &Decision, world: &World) -> Result<(), Violation> {
    let key = &world.chain.key;
    let mut amount = 0;
    for action in &decision.actions {
        match *action {
            Action::Order { .. } => amount += chain::order_reserve(world.settings.times.lease.as_secs()),
            Action::Extend { replica, duration } => {
                let secs = duration.as_secs();
                let rental =
                    world.chain.rental(replica).ok_or_else(|| format!("the ended {replica} is extended"))?;
                if matches!(rental.stage, Stage::Running { ends_at } if ends_at + secs > key.expires_at) {
                    return Err(format!("lease {replica} is extended beyond the key's expiry"));
                }
                amount += chain::rent(rental.hourly_price, secs);
            }
            Action::Close { .. } | Action::Update { .. } | Action::SendManifest { .. } => {}
        }
    }
    if amount > 0 && amount > key.limit_left(world.now).min(key.balance) {
        let left = key.limit_left(world.now);
        return Err(format!(
            "a decision locks {amount}, with {left} left of the limit and {} free",
            key.balance
        ));
    }
    Ok(())
}
