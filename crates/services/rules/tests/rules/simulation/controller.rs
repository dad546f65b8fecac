//! One run of a controller: the loop around the rules, with the habits that the crate's first page lists.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_primitives::LeaseId;
use iono_service_rules::{
    Action, ChainView, Claim, Decision, Eligibility, Funds, Health, KeyState, LastOrder, Lease, Memory,
    Observation, Phase, Placement, Provider, Replica, Version, decide,
};
use iono_time::Timestamp;
use rand::RngExt as _;
use rand::seq::SliceRandom as _;

use super::chain;
use super::chain::{Call, Claimant, ORDER_DEPOSIT, Rental, RunId, Stage};
use super::market::{Conduct, Damage, Seller};
use super::updates::needs_another_lease;
use super::world::World;

/// Longest time from a start, or from the return of the link, until a replica is probed.
const MAX_PROBE_LAG_SECS: u64 = 19;
/// Longest time that a request takes.
const MAX_REQUEST_SECS: u64 = 200;

pub(super) struct Controller {
    pub(super) run: RunId,
    pub(super) memory: Memory,
    /// Whether it asks providers for room before it orders. Otherwise it knows only what the chain says of them.
    asks_providers: bool,
    /// What its clock is ahead by. It wraps around for a clock that is behind.
    pub(super) clock_error_secs: u64,
    /// Whether it is killed as soon as it has sent an order.
    pub(super) dies_after_ordering: bool,
    pub(super) is_dead: bool,
    started_at: u64,
    /// Since when it has been able to probe.
    probing_since: u64,
    last_order: LastOrder,
    /// Number of the chain's ended orders that it has reported.
    ended_seen: usize,
    /// Since when the gateway has kept requests from each draining replica.
    pub(super) draining_since: BTreeMap<LeaseId, u64>,
}

impl Controller {
    pub(super) fn start(run: RunId, memory: Memory, asks_providers: bool, world: &mut World) -> Self {
        world.send(run, Call::Claim);
        Self {
            run,
            memory,
            asks_providers,
            clock_error_secs: 0,
            dies_after_ordering: false,
            is_dead: false,
            started_at: world.now,
            probing_since: world.now,
            last_order: LastOrder::Settled,
            ended_seen: 0,
            draining_since: BTreeMap::new(),
        }
    }

    pub(super) fn has_claim(&self, world: &World) -> bool {
        world.chain.claimant == Some(Claimant::Run(self.run))
    }

    /// Reads and decides, unless its claim has not landed yet.
    pub(super) fn decide(&mut self, world: &mut World) -> Option<(Observation, Decision)> {
        if self.is_sending(world, |call| matches!(call, Call::Claim)) {
            return None;
        }
        let can_probe = world.has_link() && !world.chain.key.is_revoked;
        if !can_probe {
            self.probing_since = world.now;
        }
        if can_probe && world.has_chain() && self.has_claim(world) {
            send_manifests(world);
        }
        let observation = Observation {
            now: Timestamp::from_secs(world.now.wrapping_add(self.clock_error_secs)),
            uptime: Duration::from_secs(world.now - self.started_at),
            chain: world.has_chain().then(|| self.view(world, can_probe)),
            peak_requests: if world.has_link() { world.load } else { 0 },
            reaches_providers: world.has_link() && world.sellers.iter().any(Seller::answers),
            last_order: self.take_last_order(world),
        };
        let decision = decide(&world.settings, &observation, &mut self.memory);
        Some((observation, decision))
    }

    pub(super) fn act(&mut self, decision: &Decision, world: &mut World) {
        self.draining_since.retain(|id, _| decision.draining.contains(id) || decision.held.contains(id));
        for id in decision.draining.iter().chain(&decision.held) {
            self.draining_since.entry(*id).or_insert(world.now);
        }
        for action in &decision.actions {
            match *action {
                Action::Close { replica, .. } => self.send_once(world, replica, Call::Close { id: replica }),
                Action::Extend { replica, duration } => {
                    self.send_once(world, replica, Call::Extend { id: replica, secs: duration.as_secs() })
                }
                Action::Update { replica, version } => {
                    self.send_once(world, replica, Call::Update { id: replica, version })
                }
                Action::SendManifest { replica } => world.send_manifest(replica),
                Action::Order { version, ref placement } => {
                    self.last_order = self.order(world, version, placement)
                }
            }
        }
        self.is_dead = self.dies_after_ordering && self.last_order == LastOrder::Underway;
    }

    fn order(&self, world: &mut World, version: Version, placement: &Placement) -> LastOrder {
        let mut providers: Vec<Provider> =
            world.sellers.iter().map(|seller| self.describe(seller, world)).collect();
        providers.shuffle(&mut world.rng);
        let Some(bidders) = placement.bidders(&providers) else { return LastOrder::NoProvider };
        if world.now < world.outages.sends {
            return LastOrder::Failed;
        }
        world.send(self.run, Call::Order { version, bidders, max_leases: world.settings.max_leases() });
        LastOrder::Underway
    }

    fn describe(&self, seller: &Seller, world: &World) -> Provider {
        let has_offer = world.has_link() && seller.answers() && world.now >= world.outages.capacity;
        let can_bid = seller.conduct != Conduct::Draining && (has_offer || !self.asks_providers);
        Provider {
            id: seller.id,
            owner: [seller.owner; 20],
            region: seller.region,
            eligibility: if can_bid { Eligibility::CanBid } else { Eligibility::CannotBid },
        }
    }

    fn send_once(&self, world: &mut World, replica: LeaseId, call: Call) {
        let is_for_replica = |call: &Call| matches!(call, Call::Close { id } | Call::Extend { id, .. } | Call::Update { id, .. } if *id == replica);
        if !self.is_sending(world, is_for_replica) && world.now >= world.outages.sends {
            world.send(self.run, call);
        }
    }

    fn is_sending(&self, world: &World, test: impl Fn(&Call) -> bool) -> bool {
        world.chain.pool.iter().any(|transaction| transaction.run == self.run && test(&transaction.call))
    }

    fn take_last_order(&mut self, world: &mut World) -> LastOrder {
        if self.last_order == LastOrder::Underway && world.has_chain() {
            self.last_order = match world.receipts.remove(&self.run) {
                Some(true) => LastOrder::Settled,
                Some(false) => LastOrder::Failed,
                None => LastOrder::Underway,
            };
        }
        let last_order = self.last_order;
        if last_order != LastOrder::Underway {
            self.last_order = LastOrder::Settled;
        }
        last_order
    }

    fn view(&mut self, world: &mut World, can_probe: bool) -> ChainView {
        // Some of the ended orders are listed again.
        let first_ended = self.ended_seen.saturating_sub(world.rng.random_range(0..2));
        self.ended_seen = world.chain.ended.len();
        let key = &world.chain.key;
        ChainView {
            claim: match world.chain.claimant {
                Some(Claimant::Ended) => Claim::Ended,
                _ if self.has_claim(world) => Claim::Ours,
                _ => Claim::Other,
            },
            key: match key.expires_at.saturating_sub(world.now) {
                _ if key.is_revoked => KeyState::Revoked,
                0 => KeyState::Expired,
                secs_left => KeyState::Valid { time_left: Duration::from_secs(secs_left) },
            },
            funds: Funds {
                limit_left: key.limit_left(world.now),
                balance: key.balance,
                order_reserve: chain::order_reserve(world.settings.times.lease.as_secs()),
                order_deposit: ORDER_DEPOSIT,
                transactions_left: key.transactions_left,
            },
            replicas: world
                .chain
                .rentals
                .iter()
                .map(|rental| self.replica(rental, world, can_probe))
                .collect(),
            ended: world.chain.ended[first_ended..].to_vec(),
        }
    }

    fn replica(&self, rental: &Rental, world: &World, can_probe: bool) -> Replica {
        let phase = match (rental.provider, rental.stage) {
            (None, _) => Phase::Ordered,
            (Some(provider), Stage::Open | Stage::Pending) => Phase::Pending(provider),
            (Some(provider), Stage::Running { ends_at }) => {
                let seller = world.seller(provider);
                let is_draining = seller.conduct == Conduct::Draining;
                let is_probed = can_probe && world.now > self.probing_since + probe_lag_secs(rental.id);
                let has_drained = self
                    .draining_since
                    .get(&rental.id)
                    .is_some_and(|since| world.now >= since + request_secs(rental.id));
                let health =
                    if is_probed { rental.workload.health(seller, world.now) } else { Health::Unreachable };
                Phase::Running(Lease {
                    provider,
                    age: Duration::from_secs(world.now - rental.since),
                    time_left: Duration::from_secs(ends_at.saturating_sub(world.now)),
                    hourly_cost: rental.hourly_price,
                    can_extend: !is_draining,
                    has_notice: is_draining && is_probed,
                    health,
                    requests: if has_drained { 0 } else { world.load.min(1) },
                    rollout: rental.rollout(health),
                    takes_wanted: !needs_another_lease(world.settings.wanted),
                    takes_fallback: true,
                })
            }
        };
        Replica { id: rental.id, version: rental.version, phase }
    }
}

/// The number of a replica stands in for chance here and below, so that each replica keeps its own delays.
fn probe_lag_secs(id: LeaseId) -> u64 {
    id.0 * 7 % MAX_PROBE_LAG_SECS
}

/// How long the requests of a replica take.
pub(super) fn request_secs(id: LeaseId) -> u64 {
    id.0 * 37 % MAX_REQUEST_SECS
}

fn send_manifests(world: &mut World) {
    for rental in &mut world.chain.rentals {
        let provider_answers = rental.provider.is_some_and(|id| world.sellers[id.0 as usize].answers());
        let is_running = matches!(rental.stage, Stage::Running { .. });
        if is_running && provider_answers && rental.workload.started_at.is_none() {
            rental.workload.started_at = Some(world.now);
            if world.now < world.outages.registry {
                rental.workload.damage = Some(Damage::NoImage);
            }
        }
    }
}
