//! One history: its faults, the calm after them, and the steps in which its time passes.

mod inject;
mod setup;

use std::collections::BTreeSet;

use iono_service_rules::{Memory, State, Status, Trial, Version};
use iono_time::{DAY, HOUR, MINUTE};
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;

use super::chain::{Claimant, RunId};
use super::checks::Checks;
use super::controller::Controller;
use super::faults::Fault;
use super::market::{Conduct, Image};
use super::watch::Watch;
use super::world::{Event, Outages, START, Tally, Violation, World};

/// A service has this long to reach its target once the faults have stopped. That is the longest pause between orders,
/// a failed start at two providers, and an update of each replica in turn.
const RECOVERY_SECS: u64 = 2 * HOUR;
/// Steps are short for this long after something has happened.
const EVENTFUL_SECS: u64 = 40;

/// Which faults a history has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Plot {
    /// Any, also several at once.
    Chaos,
    /// One harmless kind again and again. The least number of replicas has to be healthy throughout.
    Harmless(Fault),
    /// Two days of more load than the daily limit pays for. The same has to hold.
    TightLimit,
}

pub(super) struct History {
    world: World,
    plot: Plot,
    /// The controllers that run, the newest one last.
    controllers: Vec<(Controller, Checks)>,
    runs: RunId,
    asks_providers: bool,
    /// What the newest controller has last written to its disk.
    saved_memory: Memory,
    /// When a killed controller is started again.
    restart_at: Option<u64>,
    /// When the owner mends the key, the limit and the funds.
    mend_at: Option<u64>,
    /// The last status of the controller that has the claim.
    status: Option<Status>,
    /// The version that was wanted at the time of that status.
    status_version: Version,
    eventful_until: u64,
    /// Number of replicas that have to be healthy after each step.
    min_healthy: usize,
    watch: Watch,
}

impl History {
    pub(super) fn secs(&self) -> u64 {
        self.world.now - START
    }

    pub(super) fn tally(&self) -> &Tally {
        &self.world.tally
    }

    pub(super) fn run(&mut self) -> Result<(), Violation> {
        self.world.trace(format_args!("{:?} {:?} {:?}", self.plot, self.world.settings, self.world.images));
        self.start_controller(Memory::default());
        if self.plot != Plot::Chaos {
            self.reach_target()?;
            // An update in place stops the only replica, and `updates` has the bounds of that.
            let is_updated_in_place = self.world.settings.has_volumes && self.world.has_only_updates;
            self.min_healthy =
                if is_updated_in_place { 0 } else { self.world.settings.min_replicas as usize };
        }
        self.suffer()?;
        self.stop_faults();
        self.reach_target()?;
        self.check_spread()?;
        self.stay_at_target()?;
        self.watch.check_calm()?;
        self.end_service()
    }

    fn suffer(&mut self) -> Result<(), Violation> {
        if self.plot == Plot::TightLimit {
            self.world.load = 1_000;
            return self.run_for(2 * DAY);
        }
        for _ in 0..self.world.rng.random_range(2..=12) {
            let (fault, pause_secs) = match self.plot {
                // The pause lets the service recover from each fault before the next one.
                Plot::Harmless(fault) => (fault, self.inject(fault) + 10 * MINUTE),
                Plot::Chaos | Plot::TightLimit => {
                    let fault = *Fault::ALL.choose(&mut self.world.rng).expect("there are faults");
                    self.inject(fault);
                    (fault, self.random_secs(&[10, MINUTE, 20 * MINUTE]))
                }
            };
            self.world.count(Event::Fault(fault));
            self.run_for(pause_secs)?;
        }
        Ok(())
    }

    /// Containers that hang stay so, and a provider may stay dead.
    fn stop_faults(&mut self) {
        let world = &mut self.world;
        world.trace(format_args!("the faults stop"));
        world.outages = Outages::default();
        let lost = world.sellers.iter().position(|seller| seller.conduct == Conduct::Dead);
        let has_others = world.sellers.len() > 1;
        for (position, seller) in world.sellers.iter_mut().enumerate() {
            seller.honest_at = if has_others && lost == Some(position) { u64::MAX } else { world.now };
        }
        world.load = world.rng.random_range(0..=3) * world.rng.random_range(0..=8);
        let has_good_version = world.image(world.settings.wanted).is_good()
            || world.settings.fallback.is_some_and(|version| world.image(version).is_good());
        if !has_good_version {
            self.inject(Fault::GoodUpdate);
        }
        for (controller, _) in &mut self.controllers {
            controller.dies_after_ordering = false;
        }
        self.restart_at = self.restart_at.map(|_| self.world.now);
        self.mend();
    }

    fn reach_target(&mut self) -> Result<(), Violation> {
        let deadline = self.world.now + RECOVERY_SECS;
        self.step()?;
        // An idle service has all the replicas that it needs also while its version is rejected.
        while !self.is_at_target() || self.is_good_version_rejected() {
            if self.world.now > deadline {
                let rentals = &self.world.chain.rentals;
                return Err(format!("the service is not at its target: {:?} {rentals:?}", self.status));
            }
            // Faults at two providers can make a good version look bad. The owner then follows the advice.
            if self.is_good_version_rejected() {
                self.world.count(Event::GoodVersionRejected);
                self.world.settings.attempt += 1;
                self.status = None;
            }
            self.step()?;
        }
        Ok(())
    }

    fn is_good_version_rejected(&self) -> bool {
        self.trial() == Trial::Rejected && self.world.image(self.world.settings.wanted).is_good()
    }

    /// Whether exactly the replicas that the load needs exist, and serve a good version, and `status` says so.
    fn is_at_target(&self) -> bool {
        let world = &self.world;
        let settings = &world.settings;
        let target = world.load.div_ceil(settings.requests_per_replica);
        let target = target.clamp(settings.min_replicas, settings.max_replicas) as usize;
        let is_wanted_good = world.image(settings.wanted).is_good();
        let version = if is_wanted_good { Some(settings.wanted) } else { settings.fallback };
        let sound = world
            .healthy()
            .filter(|rental| Some(rental.version) == version && rental.workload.damage.is_none())
            .filter(|rental| rental.replacement.is_none());
        let Some(status) = &self.status else { return false };
        let has_state = |state| status.state == state || status.also.contains(&state);
        let is_told = has_state(if target == 0 { State::Idle } else { State::Ready });
        let is_rollback_told = is_wanted_good != has_state(State::RolledBack) || target == 0;
        let is_exact = world.chain.rentals.len() == target && world.chain.pool.is_empty();
        is_exact && sound.count() == target && is_told && is_rollback_told
    }

    /// Where nothing has failed and providers abound, each replica has its own.
    fn check_spread(&self) -> Result<(), Violation> {
        let world = &self.world;
        let has_choice = world.sellers.len() >= world.settings.max_leases() as usize
            && matches!(self.plot, Plot::Harmless(fault) if fault != Fault::ProviderDrains);
        let providers: BTreeSet<_> = world.chain.rentals.iter().map(|rental| rental.provider).collect();
        if has_choice && providers.len() < world.chain.rentals.len() {
            return Err("two replicas share a provider without need".to_owned());
        }
        Ok(())
    }

    /// A service at its target keeps it through an extension, and orders only to part two replicas.
    fn stay_at_target(&mut self) -> Result<(), Violation> {
        self.min_healthy = self.world.chain.rentals.len();
        let is_shared =
            self.status.as_ref().is_some_and(|status| status.also.contains(&State::SharedProvider));
        let orders_before = self.world.chain.order_count;
        self.run_for(self.world.settings.times.lease.as_secs())?;
        if !is_shared && self.world.chain.order_count > orders_before {
            return Err("a service at its target places an order".to_owned());
        }
        Ok(())
    }

    /// `iono service down` is interrupted after its claim, and the controller closes the rest.
    fn end_service(&mut self) -> Result<(), Violation> {
        self.min_healthy = 0;
        self.world.chain.claimant = Some(Claimant::Ended);
        self.run_for(3 * MINUTE)?;
        match self.world.chain.rentals.len() {
            0 => Ok(()),
            left => Err(format!("{left} leases are left after the end")),
        }
    }

    fn run_for(&mut self, secs: u64) -> Result<(), Violation> {
        let until = self.world.now + secs;
        while self.world.now < until {
            self.step()?;
        }
        Ok(())
    }

    fn step(&mut self) -> Result<(), Violation> {
        let is_eventful = self.world.now < self.eventful_until;
        let secs = self.world.rng.random_range(if is_eventful { 1..=9 } else { 45..=MINUTE });
        let live_runs: Vec<RunId> = self.controllers.iter().map(|(controller, _)| controller.run).collect();
        self.world.advance(secs, &live_runs)?;
        if self.mend_at.is_some_and(|time| self.world.now >= time) {
            self.mend();
        }
        if self.restart_at.is_some_and(|time| self.world.now >= time) {
            self.restart();
        }
        for position in 0..self.controllers.len() {
            self.turn(position)?;
        }
        if self.controllers.last().is_some_and(|(controller, _)| controller.is_dead) {
            self.kill(10);
        }
        self.watch.step(self.controllers.iter().map(|(controller, _)| controller), &mut self.world)?;
        match self.world.healthy().count() {
            healthy if healthy < self.min_healthy => {
                Err(format!("only {healthy} replicas are healthy, and {} should be", self.min_healthy))
            }
            _ => Ok(()),
        }
    }

    /// Lets one controller decide and act.
    fn turn(&mut self, position: usize) -> Result<(), Violation> {
        let world = &mut self.world;
        let (controller, checks) = &mut self.controllers[position];
        let Some((observation, decision)) = controller.decide(world) else { return Ok(()) };
        world.count(Event::Decision);
        if !decision.actions.is_empty() {
            world.trace(format_args!("run {}: {:?}", controller.run, decision.actions));
        }
        checks.check(controller, &observation, &decision, world)?;
        controller.act(&decision, world);
        self.watch.note_decision(controller.run, &decision);

        let is_holding = !decision.held.is_empty();
        let status = decision.status;
        if !controller.has_claim(world) {
            world.count(Event::State(status.state));
            return Ok(());
        }
        let is_changed = self.status.as_ref() != Some(&status);
        if is_changed {
            world.trace(format_args!("run {}: {status:?}", controller.run));
            for state in status.also.iter().chain([&status.state]) {
                world.count(Event::State(*state));
            }
        }
        // The disk is not always up to date.
        if is_changed && world.rng.random_bool(0.7) {
            self.saved_memory = controller.memory.clone();
        }
        if is_changed || is_holding || !world.chain.pool.is_empty() {
            self.eventful_until = world.now + EVENTFUL_SECS;
        }
        if status.trial == Trial::Proven {
            world.settings.fallback = Some(world.settings.wanted);
        }
        self.status = Some(status);
        self.status_version = world.settings.wanted;
        Ok(())
    }

    /// What the owner knows of the wanted version.
    fn trial(&self) -> Trial {
        let status = self.status.as_ref().filter(|_| self.status_version == self.world.settings.wanted);
        status.map_or(Trial::Untried, |status| status.trial)
    }

    /// `iono service up` with a new image.
    fn update(&mut self, image: Image) {
        let has_answered = matches!(self.trial(), Trial::Answered | Trial::Proven);
        let settings = &mut self.world.settings;
        if has_answered {
            settings.fallback = Some(settings.wanted);
        }
        settings.wanted = Version(self.world.images.len() as u64);
        settings.attempt += 1;
        self.world.images.push(image);
    }

    /// A time of up to one of these lengths.
    fn random_secs(&mut self, scales: &[u64]) -> u64 {
        let scale = *scales.choose(&mut self.world.rng).expect("a scale is given");
        self.world.rng.random_range(1..=scale)
    }
}
