//! Makes faults happen, and lets the owner mend those that need it.

use iono_service_rules::{EndCause, Memory};
use iono_time::{DAY, HOUR, MINUTE};
use rand::RngExt as _;
use rand::seq::{IndexedMutRandom as _, IndexedRandom as _};

use super::setup::{AMPLE_MONEY, AMPLE_TRANSACTIONS, bad_image, good_image};
use super::{EVENTFUL_SECS, History, Plot};
use crate::simulation::chain::{self, Charge, Claimant};
use crate::simulation::checks::Checks;
use crate::simulation::controller::Controller;
use crate::simulation::faults::Fault;
use crate::simulation::market::{Conduct, Damage, Image};
use crate::simulation::world::Event;

/// The notice that a provider gives in a harmless history: enough to move several slow replicas in turn.
const FAIR_NOTICE_SECS: u64 = 25 * MINUTE;

impl History {
    /// Makes a fault happen, and tells how long it lasts.
    pub(super) fn inject(&mut self, fault: Fault) -> u64 {
        let secs = self.duration_of(fault);
        let until = self.world.now + secs;
        self.world.trace(format_args!("{fault:?} for {secs} s"));
        self.eventful_until = self.world.now + EVENTFUL_SECS;
        let world = &mut self.world;
        match fault {
            Fault::ProviderDies => self.change_conduct(Conduct::Dead, until),
            Fault::ProviderHangs => self.change_conduct(Conduct::Hanging, until),
            Fault::ProviderDrains => self.change_conduct(Conduct::Draining, until),
            Fault::ProviderAnswersOnlyItself => self.change_conduct(Conduct::AnswersOnlyItself, until),
            Fault::ContainerHangs => self.damage_one(Damage::Hangs),
            Fault::ContainerComesAndGoes => self.damage_one(Damage::ComesAndGoes),
            Fault::AllContainersHang => {
                for rental in &mut world.chain.rentals {
                    rental.workload.damage = Some(Damage::Hangs);
                }
            }
            Fault::RegistryAway => world.outages.registry = until,
            Fault::NoCapacity => world.outages.capacity = until,
            Fault::RpcAway => world.outages.rpc = until,
            Fault::ChainHalts => world.outages.blocks = until,
            Fault::SendsFail => world.outages.sends = until,
            Fault::LinkCut => world.outages.link = until,
            Fault::Killed => self.kill(secs),
            Fault::KilledAfterOrdering => {
                if let Some((controller, _)) = self.controllers.last_mut() {
                    controller.dies_after_ordering = true;
                }
            }
            Fault::SecondController => self.start_controller(Memory::default()),
            Fault::ClockJumps => self.set_clock(secs),
            Fault::LimitLowered
            | Fault::BalanceWithdrawn
            | Fault::EtherLow
            | Fault::KeyRevoked
            | Fault::KeyExpires
            | Fault::KeyStolen => self.harm_key(fault, until),
            Fault::GoodUpdate => {
                let image = good_image(&world.settings, &mut world.rng);
                self.update(image);
            }
            Fault::UpdateNeverStarts => {
                let image = bad_image(&mut world.rng);
                self.update(image);
            }
            Fault::UpdateCrashesLater => self.update(Image::CrashesAfterAnswering),
            // A service with volumes has exactly one replica.
            Fault::RangeChanges if world.settings.has_volumes => {}
            Fault::RangeChanges => {
                world.settings.min_replicas = world.rng.random_range(0..=3);
                world.settings.max_replicas = world.rng.random_range(world.settings.min_replicas.max(1)..=5);
            }
            Fault::LoadChanges => world.load = world.rng.random_range(0..=2) * world.rng.random_range(0..=8),
            Fault::Burst => world.load = 500,
        }
        secs
    }

    fn duration_of(&mut self, fault: Fault) -> u64 {
        let paid_ahead_secs = self.world.settings.times.lease.as_secs() / 2;
        match (self.plot, fault) {
            (Plot::Harmless(_), Fault::ProviderDrains) => FAIR_NOTICE_SECS,
            (Plot::Harmless(_), Fault::LinkCut) => self.random_secs(&[MINUTE, 20 * MINUTE, 2 * HOUR]),
            // A controller that cannot act has to return before the paid time ends.
            (Plot::Harmless(_), _) => self.random_secs(&[MINUTE, (paid_ahead_secs - 5 * MINUTE).min(HOUR)]),
            (_, Fault::Killed) => self.random_secs(&[5, 5, MINUTE, HOUR]),
            _ => self.random_secs(&[MINUTE, 20 * MINUTE, 2 * HOUR]),
        }
    }

    /// Mostly hits a provider that has a replica.
    fn change_conduct(&mut self, conduct: Conduct, until: u64) {
        let world = &mut self.world;
        let used = world.chain.rentals.choose(&mut world.rng).and_then(|rental| rental.provider);
        let position = match used {
            Some(provider) if world.rng.random_bool(0.8) => provider.0 as usize,
            _ => world.rng.random_range(0..world.sellers.len()),
        };
        world.trace(format_args!("provider {position} is hit"));
        world.sellers[position].conduct = conduct;
        world.sellers[position].honest_at = until;
    }

    fn damage_one(&mut self, damage: Damage) {
        if let Some(rental) = self.world.chain.rentals.choose_mut(&mut self.world.rng) {
            rental.workload.damage = Some(damage);
        }
    }

    fn set_clock(&mut self, secs: u64) {
        let error_secs = if self.world.rng.random_bool(0.5) { secs } else { secs.wrapping_neg() };
        if let Some((controller, checks)) = self.controllers.last_mut() {
            controller.clock_error_secs = error_secs;
            checks.excuse_billing();
        }
    }

    fn harm_key(&mut self, fault: Fault, until: u64) {
        self.mend_at = Some(until);
        let world = &mut self.world;
        let key = &mut world.chain.key;
        let few_orders =
            world.rng.random_range(0..3 * chain::order_reserve(world.settings.times.lease.as_secs()));
        match fault {
            Fault::LimitLowered => key.daily_limit = key.daily_limit - key.limit_left(world.now) + few_orders,
            Fault::BalanceWithdrawn => key.balance = few_orders,
            Fault::EtherLow => key.transactions_left = world.rng.random_range(0..30),
            Fault::KeyRevoked => key.is_revoked = true,
            Fault::KeyExpires => key.expires_at = world.now + world.rng.random_range(0..HOUR),
            _ => self.steal(),
        }
    }

    fn steal(&mut self) {
        let world = &mut self.world;
        let key = &mut world.chain.key;
        key.daily_limit = key.daily_limit.min(AMPLE_MONEY / 100);
        key.lock(&mut Charge::default(), key.limit_left(world.now), world.now);
        if let Some(rental) = world.chain.rentals.first() {
            world.end(rental.id, EndCause::Other);
        }
        if world.rng.random_bool(0.5) {
            world.chain.claimant = Some(Claimant::Thief);
        }
    }

    /// The owner gives the key its rights and funds, and starts the controller again if a thief has claimed the
    /// service.
    pub(super) fn mend(&mut self) {
        self.world.trace(format_args!("the owner mends the key"));
        self.mend_at = None;
        let key = &mut self.world.chain.key;
        key.daily_limit = AMPLE_MONEY;
        key.balance = AMPLE_MONEY;
        key.transactions_left = AMPLE_TRANSACTIONS;
        key.expires_at = self.world.now + 30 * DAY;
        key.is_revoked = false;
        if self.world.chain.claimant == Some(Claimant::Thief) {
            self.kill(0);
        }
    }

    /// Kills the newest controller. What it has sent stays on its way.
    pub(super) fn kill(&mut self, down_secs: u64) {
        self.world.trace(format_args!("the controller is killed"));
        self.controllers.pop();
        self.status = None;
        self.restart_at = Some(self.world.now + down_secs);
    }

    pub(super) fn restart(&mut self) {
        let memory = if self.world.rng.random_ratio(1, 3) {
            self.world.count(Event::MemoryLost);
            Memory::default()
        } else {
            let file = serde_json::to_vec(&self.saved_memory).expect("a memory can be written");
            serde_json::from_slice(&file).expect("a memory can be read")
        };
        self.start_controller(memory);
    }

    /// Starts a run beside at most one older one.
    pub(super) fn start_controller(&mut self, memory: Memory) {
        if self.controllers.len() > 1 {
            self.controllers.remove(0);
        }
        self.runs += 1;
        self.restart_at = None;
        self.status = None;
        self.eventful_until = self.world.now + EVENTFUL_SECS;
        self.world.trace(format_args!("run {} starts; memory: {}", self.runs, memory != Memory::default()));
        self.watch.follow(self.runs, memory != Memory::default());
        let controller = Controller::start(self.runs, memory, self.asks_providers, &mut self.world);
        self.controllers.push((controller, Checks::default()));
    }
}
