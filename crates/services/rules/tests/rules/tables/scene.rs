//! A service whose observation a test changes by hand. Nothing carries out the decisions.
//!
//! The tables name leases and providers by plain numbers and count in seconds, which keeps their rows short.

use std::time::Duration;

use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{
    Action, Bidders, ChainView, Claim, CloseReason, Decision, Eligibility, EndCause, Ended, Funds, Health,
    KeyState, LastOrder, Lease, Memory, Observation, Phase, Problem, Provider, Replica, Rollout, Settings,
    State, Times, Version, decide,
};
use iono_time::{Timestamp, YEAR, days};

pub(super) const OLD: Version = Version(1);
pub(super) const NEW: Version = Version(2);
pub(super) const HANGS: Health = Health::NotServing(Problem::NoAnswer);
pub(super) const CRASHES: Health = Health::NotServing(Problem::Crashes);
/// What an hour of each replica costs.
pub(super) const HOURLY_COST: u128 = 100;
pub(super) const ORDER_RESERVE: u128 = 1_000;

pub(super) struct Scene {
    pub(super) settings: Settings,
    pub(super) memory: Memory,
    pub(super) view: ChainView,
    pub(super) now: u64,
    pub(super) has_chain: bool,
    pub(super) reaches_providers: bool,
    pub(super) requests: u32,
    pub(super) last_order: LastOrder,
    last_id: u64,
}

impl Scene {
    /// A service of a proven version that has its least number of replicas. Replica 1 is at provider 1, and so on.
    pub(super) fn steady(min_replicas: u32, max_replicas: u32) -> Self {
        let mut scene = Self::empty(min_replicas, max_replicas);
        scene.settings.fallback = Some(OLD);
        for provider in 1..=min_replicas {
            let id = scene.add(OLD, provider, Health::Serving);
            scene.lease(id).age = days(2);
        }
        assert_eq!(scene.actions_within(20), []);
        scene
    }

    /// A service that has never had a replica.
    pub(super) fn empty(min_replicas: u32, max_replicas: u32) -> Self {
        let settings = Settings {
            wanted: OLD,
            fallback: None,
            attempt: 0,
            min_replicas,
            max_replicas,
            surge: 1,
            requests_per_replica: 4,
            has_volumes: false,
            times: Times::default(),
        };
        let funds = Funds {
            limit_left: 1_000_000,
            balance: 1_000_000,
            order_reserve: ORDER_RESERVE,
            order_deposit: 5_000,
            transactions_left: 1_000,
        };
        let key = KeyState::Valid { time_left: Duration::from_secs(YEAR) };
        Self {
            settings,
            memory: Memory::default(),
            view: ChainView { claim: Claim::Ours, key, funds, replicas: Vec::new(), ended: Vec::new() },
            now: 1_800_000_000,
            has_chain: true,
            reaches_providers: true,
            requests: 0,
            last_order: LastOrder::Settled,
            last_id: 0,
        }
    }

    /// Adds a lease that has just begun.
    pub(super) fn add(&mut self, version: Version, provider: u32, health: Health) -> u64 {
        let lease = Lease {
            provider: ProviderId(provider),
            age: Duration::ZERO,
            time_left: Duration::from_hours(6),
            hourly_cost: HOURLY_COST,
            can_extend: true,
            has_notice: false,
            health,
            requests: 0,
            rollout: Rollout::Done,
            takes_wanted: true,
            takes_fallback: true,
        };
        self.add_in(version, Phase::Running(lease))
    }

    pub(super) fn add_in(&mut self, version: Version, phase: Phase) -> u64 {
        self.last_id += 1;
        self.view.replicas.push(Replica { id: LeaseId(self.last_id), version, phase });
        self.last_id
    }

    pub(super) fn replica(&mut self, id: u64) -> &mut Replica {
        self.view.replicas.iter_mut().find(|replica| replica.id == LeaseId(id)).expect("the replica is open")
    }

    pub(super) fn lease(&mut self, id: u64) -> &mut Lease {
        let Phase::Running(lease) = &mut self.replica(id).phase else { panic!("{id} is not running") };
        lease
    }

    pub(super) fn set_all(&mut self, health: Health) {
        for replica in &mut self.view.replicas {
            if let Phase::Running(lease) = &mut replica.phase {
                lease.health = health;
            }
        }
    }

    pub(super) fn cut_link(&mut self) {
        self.set_all(Health::Unreachable);
        self.reaches_providers = false;
    }

    /// Ends a replica. All later views list it as ended.
    pub(super) fn end(&mut self, id: u64, cause: EndCause) {
        let version = self.replica(id).version;
        self.view.replicas.retain(|replica| replica.id != LeaseId(id));
        self.view.ended.push(Ended { id: LeaseId(id), version, cause });
    }

    /// An order of the wanted version that ends before any view has shown it open.
    pub(super) fn lose_order(&mut self, cause: EndCause) {
        let id = self.add_in(self.settings.wanted, Phase::Ordered);
        self.end(id, cause);
    }

    pub(super) fn restart(&mut self) {
        let file = serde_json::to_vec(&self.memory).expect("a memory can be written");
        self.memory = serde_json::from_slice(&file).expect("a memory can be read");
    }

    /// Decides without letting time pass.
    pub(super) fn decide(&mut self) -> Decision {
        let observation = Observation {
            now: Timestamp::from_secs(self.now),
            uptime: Duration::from_secs(self.now),
            chain: self.has_chain.then(|| self.view.clone()),
            peak_requests: self.requests,
            reaches_providers: self.reaches_providers,
            last_order: self.last_order,
        };
        if self.last_order != LastOrder::Underway {
            self.last_order = LastOrder::Settled;
        }
        decide(&self.settings, &observation, &mut self.memory)
    }

    /// Decides now and then each second, and returns the last decision.
    pub(super) fn after(&mut self, secs: u64) -> Decision {
        let mut decision = self.decide();
        for _ in 0..secs {
            self.now += 1;
            decision = self.decide();
        }
        decision
    }

    /// Decides now and then each second, and tells after how many seconds a decision passes the test.
    pub(super) fn secs_until(&mut self, max_secs: u64, test: impl Fn(&Decision) -> bool) -> Option<u64> {
        for secs in 0..=max_secs {
            if test(&self.decide()) {
                return Some(secs);
            }
            self.now += 1;
        }
        None
    }

    pub(super) fn secs_until_order(&mut self, max_secs: u64) -> Option<u64> {
        self.secs_until(max_secs, |decision| ordered(decision).is_some())
    }

    pub(super) fn secs_until_close(&mut self, max_secs: u64) -> Option<u64> {
        self.secs_until(max_secs, |decision| !closed(decision).is_empty())
    }

    /// The first actions within this time.
    pub(super) fn actions_within(&mut self, secs: u64) -> Vec<Action> {
        match self.secs_until(secs, |decision| !decision.actions.is_empty()) {
            Some(_) => self.decide().actions,
            None => Vec::new(),
        }
    }

    pub(super) fn state(&mut self) -> State {
        self.decide().status.state
    }

    /// Who may bid for the order of the next decision, in this market.
    pub(super) fn bidders(&mut self, market: &[Provider]) -> Option<Bidders> {
        let Some(Action::Order { placement, .. }) = self.decide().actions.pop() else {
            panic!("nothing is ordered")
        };
        placement.bidders(market)
    }
}

/// Providers from 1 on, each with an owner and a region of its own.
pub(super) fn market(size: u16) -> Vec<Provider> {
    let provider = |id: u16| {
        let mut owner = [0; 20];
        owner[..2].copy_from_slice(&id.to_be_bytes());
        Provider { id: ProviderId(id.into()), owner, region: id, eligibility: Eligibility::CanBid }
    };
    (1..=size).map(provider).collect()
}

pub(super) fn only(providers: &[u32]) -> Option<Bidders> {
    Some(Bidders::Only(providers.iter().copied().map(ProviderId).collect()))
}

pub(super) fn ordered(decision: &Decision) -> Option<Version> {
    decision.actions.iter().find_map(|action| match action {
        Action::Order { version, .. } => Some(*version),
        _ => None,
    })
}

pub(super) fn closed(decision: &Decision) -> Vec<(u64, CloseReason)> {
    let close = |action: &Action| match *action {
        Action::Close { replica, reason } => Some((replica.0, reason)),
        _ => None,
    };
    decision.actions.iter().filter_map(close).collect()
}

pub(super) fn extended(decision: &Decision) -> Vec<(u64, u64)> {
    let extension = |action: &Action| match *action {
        Action::Extend { replica, duration } => Some((replica.0, duration.as_secs())),
        _ => None,
    };
    decision.actions.iter().filter_map(extension).collect()
}
