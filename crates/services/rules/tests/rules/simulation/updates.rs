//! Updates in place: how a provider replaces a lease's containers, and what must hold while it does.

use std::collections::{BTreeMap, BTreeSet};

use iono_primitives::LeaseId;
use iono_service_rules::{Action, Decision, Health, Problem, Rollout, Version};

use super::chain::Rental;
use super::controller::{Controller, request_secs};
use super::market::{Image, Workload};
use super::world::{Event, Violation, World};

/// Requests get this long to finish before their containers are replaced.
const DRAIN_SECS: u64 = 10;
/// The longest time for which requests wait for one manifest, with two steps of a history beyond the rule's 90 seconds.
const MAX_HOLD_SECS: u64 = 90 + 2 * 9;

/// How far a provider has come with a manifest that replaces the one that it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Replacement {
    /// Only the chain knows of it.
    Unsent,
    /// The old containers run until this time.
    FetchingUntil(u64),
    /// The old containers go on, since the new ones cannot be made.
    Impossible(Problem),
}

/// Whether a version needs another lease, as one with a larger volume does. Its number stands in for chance.
pub(super) fn needs_another_lease(version: Version) -> bool {
    version.0 % 4 == 3
}

fn fetch_secs(version: Version) -> u64 {
    [0, 5, 120][version.0 as usize % 3]
}

impl Rental {
    /// What its provider says, if that answers with this health.
    pub(super) fn rollout(&self, health: Health) -> Rollout {
        match (self.replacement, health) {
            (_, Health::Unreachable) => Rollout::Unknown,
            _ if self.workload.started_at.is_none() => Rollout::Unknown,
            (Some(Replacement::Unsent), _) => Rollout::Unsent,
            (Some(Replacement::FetchingUntil(_)), _) => Rollout::Fetching,
            (Some(Replacement::Impossible(problem)), _) | (None, Health::NotServing(problem)) => {
                Rollout::Starting(problem)
            }
            (None, Health::Serving) => Rollout::Done,
        }
    }
}

impl World {
    /// The chain names another version for a lease.
    pub(super) fn agree_on(&mut self, id: LeaseId, version: Version) {
        if let Some(rental) = self.chain.rentals.iter_mut().find(|rental| rental.id == id) {
            rental.version = version;
            rental.replacement = Some(Replacement::Unsent);
            rental.updated_at = Some(self.now);
        }
    }

    /// When the latest update in place of a lease has had its time; `None` if the lease has had none.
    pub(super) fn update_due(&self, id: LeaseId) -> Option<u64> {
        let rental = self.chain.rental(id)?;
        Some(rental.updated_at? + fetch_secs(rental.version) + self.settings.times.update().as_secs())
    }

    /// A provider gets the manifest that the chain names.
    pub(super) fn send_manifest(&mut self, id: LeaseId) {
        let Some(rental) = self.chain.rental(id) else { return };
        let is_reached =
            self.has_link() && self.health(rental).is_some_and(|health| health != Health::Unreachable);
        if !is_reached || rental.replacement != Some(Replacement::Unsent) {
            return;
        }
        let replacement = match self.image(rental.version) {
            Image::NeverStarts(problem @ (Problem::ImageUnavailable | Problem::Refused)) => {
                Replacement::Impossible(problem)
            }
            _ => Replacement::FetchingUntil(self.now + fetch_secs(rental.version)),
        };
        for rental in self.chain.rentals.iter_mut().filter(|rental| rental.id == id) {
            rental.replacement = Some(replacement);
        }
    }

    /// Replaces the containers of the leases whose images have arrived.
    pub(super) fn replace_containers(&mut self) {
        for rental in &mut self.chain.rentals {
            if matches!(rental.replacement, Some(Replacement::FetchingUntil(time)) if time <= self.now) {
                let image = self.images[rental.version.0 as usize];
                rental.workload = Workload { image, started_at: Some(self.now), damage: None };
                rental.replacement = None;
            }
        }
    }
}

/// What one run of a controller has done about updates in place.
#[derive(Default)]
pub(super) struct UpdateChecks {
    /// The version of each lease when it was last seen.
    versions: BTreeMap<LeaseId, Version>,
    /// The versions that never start, and the attempts in which a lease has got them.
    tried: BTreeSet<(Version, u64)>,
    /// For how long each replica's requests have waited for a version, while the controller could see and act.
    held_secs: BTreeMap<(LeaseId, Version), u64>,
    checked_at: u64,
}

impl UpdateChecks {
    pub(super) fn check(
        &mut self,
        controller: &Controller,
        decision: &Decision,
        world: &mut World,
    ) -> Result<(), Violation> {
        let is_update =
            |action: &Action| matches!(action, Action::Update { .. } | Action::SendManifest { .. });
        if !world.settings.has_volumes
            && (!decision.held.is_empty() || decision.actions.iter().any(is_update))
        {
            return Err("a replica without volumes is updated in place".to_owned());
        }
        for action in &decision.actions {
            match *action {
                Action::Update { version, .. } if Some(version) == world.settings.fallback => {
                    world.count(Event::WayBackInPlace);
                }
                Action::Update { version, .. } if needs_another_lease(version) => {
                    return Err(format!("{version:?} is put into a lease that does not take it"));
                }
                Action::Update { .. } => world.count(Event::UpdateInPlace),
                Action::SendManifest { replica } => check_drain(replica, controller, world)?,
                Action::Order { version, .. } if is_moved_needlessly(version, world) => {
                    return Err(format!("the data moves for {version:?}, which its lease takes"));
                }
                Action::Close { .. } | Action::Extend { .. } | Action::Order { .. } => {}
            }
        }
        self.check_single_try(controller, world)?;
        self.check_holds(decision, world)
    }

    /// A version that never starts gets into a running lease once for each `up`. A superseded run does not answer for
    /// what its successor does, which may have started without a memory.
    fn check_single_try(&mut self, controller: &Controller, world: &World) -> Result<(), Violation> {
        for rental in &world.chain.rentals {
            let earlier = self.versions.insert(rental.id, rental.version);
            let is_updated =
                controller.has_claim(world) && earlier.is_some_and(|earlier| earlier != rental.version);
            let is_bad = matches!(world.image(rental.version), Image::NeverStarts(_));
            if is_updated && is_bad && !self.tried.insert((rental.version, world.settings.attempt)) {
                return Err(format!("{:?} takes the service down a second time", rental.version));
            }
        }
        Ok(())
    }

    fn check_holds(&mut self, decision: &Decision, world: &World) -> Result<(), Violation> {
        let passed_secs = world.now - std::mem::replace(&mut self.checked_at, world.now);
        self.held_secs.retain(|(id, _), _| decision.held.contains(id));
        for rental in world.chain.rentals.iter().filter(|rental| decision.held.contains(&rental.id)) {
            let is_seen =
                world.has_link() && world.has_chain() && world.health(rental) != Some(Health::Unreachable);
            let secs = self.held_secs.entry((rental.id, rental.version));
            let secs =
                *secs.and_modify(|secs| *secs = if is_seen { *secs + passed_secs } else { 0 }).or_default();
            if secs > MAX_HOLD_SECS {
                return Err(format!("requests have waited for {secs} s at replica {}", rental.id));
            }
        }
        Ok(())
    }
}

fn is_moved_needlessly(version: Version, world: &World) -> bool {
    let has_replica = !world.chain.rentals.is_empty();
    world.settings.has_volumes && world.has_only_updates && has_replica && !needs_another_lease(version)
}

/// Containers that serve are replaced only after the gateway has stopped sending them requests, and those that they have
/// are over or have had their time.
fn check_drain(id: LeaseId, controller: &Controller, world: &World) -> Result<(), Violation> {
    let rental = world.chain.rental(id).ok_or_else(|| format!("the ended {id} gets a manifest"))?;
    // Among other faults, the drain may have been that of an earlier run, or be cut short by the end of the version's time.
    if !world.has_only_updates || world.health(rental) != Some(Health::Serving) {
        return Ok(());
    }
    let Some(since) = controller.draining_since.get(&id) else {
        return Err(format!("the containers of replica {id} are replaced while it gets requests"));
    };
    let needed_secs = if world.load > 0 { request_secs(id).min(DRAIN_SECS) } else { 0 };
    if world.now < since + needed_secs {
        return Err(format!("the containers of replica {id} are replaced while it has time for a request"));
    }
    Ok(())
}
