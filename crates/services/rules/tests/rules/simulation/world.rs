//! All that is outside the controllers, and how it moves on with time.

use std::collections::BTreeMap;

use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{Bidders, CloseReason, EndCause, Health, Problem, Settings, State, Version};
use rand::RngExt as _;
use rand::rngs::StdRng;

use super::chain;
use super::chain::{
    Call, Chain, Charge, Claimant, MAX_HOURLY_PRICE, ORDER_DEPOSIT, Rental, RunId, Stage, Transaction,
};
use super::faults::Fault;
use super::market::{CRASH_LIMIT_SECS, Conduct, Image, PROVIDER_GRACE_PERIOD_SECS, Seller, Workload};

/// The time at which each history begins.
pub(super) const START: u64 = 1_800_000_000;
const BIDDING_SECS: u64 = 6;
/// A lease that is not confirmed is closed after this long.
const CONFIRM_SECS: u64 = 65;
/// The gas of an order, in extensions.
const ORDER_TRANSACTIONS: u64 = 3;

/// Something that a run has to cover.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Event {
    Decision,
    Fault(Fault),
    State(State),
    Close(CloseReason),
    Order,
    VoidOrder,
    OrderWhilePartitioned,
    ExtensionWhilePartitioned,
    OrderOfKilledRunLanded,
    OrderOfOtherControllerRefused,
    MemoryLost,
    GoodVersionRejected,
    DataLost,
    OutageReported,
    PastOutageReported,
    SilentLook,
    UpdateInPlace,
    WayBackInPlace,
}

pub(super) type Tally = BTreeMap<Event, u64>;
/// A broken promise, in words.
pub(super) type Violation = String;

/// The times until which each outage lasts.
#[derive(Debug, Default)]
pub(super) struct Outages {
    pub(super) registry: u64,
    pub(super) capacity: u64,
    pub(super) rpc: u64,
    pub(super) blocks: u64,
    pub(super) sends: u64,
    pub(super) link: u64,
}

pub(super) struct World {
    pub(super) now: u64,
    pub(super) rng: StdRng,
    pub(super) settings: Settings,
    /// The image of each version, by its number.
    pub(super) images: Vec<Image>,
    /// The providers, by their number.
    pub(super) sellers: Vec<Seller>,
    pub(super) chain: Chain,
    pub(super) outages: Outages,
    /// Number of visitors' requests in flight.
    pub(super) load: u32,
    /// The runs whose last order has landed or failed, and whether it has landed.
    pub(super) receipts: BTreeMap<RunId, bool>,
    pub(super) tally: Tally,
    /// Whether nothing but updates happens in this history.
    pub(super) has_only_updates: bool,
    pub(super) is_traced: bool,
}

impl World {
    pub(super) fn count(&mut self, event: Event) {
        *self.tally.entry(event).or_default() += 1;
    }

    pub(super) fn trace(&self, what: std::fmt::Arguments) {
        if self.is_traced {
            println!("{:>7} {what}", self.now - START);
        }
    }

    pub(super) fn has_chain(&self) -> bool {
        self.now >= self.outages.rpc && self.now >= self.outages.blocks
    }

    pub(super) fn has_link(&self) -> bool {
        self.now >= self.outages.link
    }

    pub(super) fn image(&self, version: Version) -> Image {
        self.images[version.0 as usize]
    }

    pub(super) fn seller(&self, id: ProviderId) -> &Seller {
        &self.sellers[id.0 as usize]
    }

    /// The true health of a running lease.
    pub(super) fn health(&self, rental: &Rental) -> Option<Health> {
        let is_running = matches!(rental.stage, Stage::Running { ends_at } if self.now < ends_at);
        let seller = self.seller(rental.provider.filter(|_| is_running)?);
        Some(rental.workload.health(seller, self.now))
    }

    pub(super) fn healthy(&self) -> impl Iterator<Item = &Rental> {
        self.chain.rentals.iter().filter(|rental| self.health(rental) == Some(Health::Serving))
    }

    pub(super) fn send(&mut self, run: RunId, call: Call) {
        // Now and then a transaction waits for a lower price of gas.
        let delay_secs = if self.rng.random_ratio(1, 10) { 30 } else { self.rng.random_range(1..=4) };
        self.chain.pool.push_back(Transaction { run, call, lands_at: self.now + delay_secs });
    }

    pub(super) fn end(&mut self, id: LeaseId, cause: EndCause) {
        self.trace(format_args!("{id} ends: {cause:?}"));
        self.chain.end(id, cause, self.settings.times.lease.as_secs(), self.now);
    }

    /// Lets time pass. `live_runs` are the controllers that have not been killed.
    pub(super) fn advance(&mut self, secs: u64, live_runs: &[RunId]) -> Result<(), Violation> {
        self.now += secs;
        self.replace_containers();
        if self.now < self.outages.blocks {
            return Ok(());
        }
        self.end_conducts();
        let ids: Vec<LeaseId> = self.chain.rentals.iter().map(|rental| rental.id).collect();
        for (position, id) in ids.into_iter().enumerate().rev() {
            if let Some(cause) = self.advance_rental(position) {
                self.end(id, cause);
            }
        }
        let now = self.now;
        while let Some(transaction) = self.chain.pool.pop_front_if(|next| next.lands_at <= now) {
            self.execute(transaction, live_runs)?;
        }
        Ok(())
    }

    fn end_conducts(&mut self) {
        for position in 0..self.sellers.len() {
            let seller = &mut self.sellers[position];
            if seller.conduct == Conduct::Honest || self.now < seller.honest_at {
                continue;
            }
            let provider = seller.id;
            if std::mem::replace(&mut seller.conduct, Conduct::Honest) == Conduct::Draining {
                while let Some(rental) =
                    self.chain.rentals.iter().find(|rental| rental.provider == Some(provider))
                {
                    self.end(rental.id, EndCause::Provider(provider));
                }
            }
        }
    }

    /// Takes the next step of an order or a lease, or tells why it ends.
    fn advance_rental(&mut self, position: usize) -> Option<EndCause> {
        let rental = &self.chain.rentals[position];
        let secs = self.now - rental.since;
        let Some(provider) = rental.provider else {
            return if secs >= BIDDING_SECS { self.match_order(position) } else { None };
        };
        let seller = self.seller(provider);
        let running_secs = rental.workload.started_at.map_or(0, |time| self.now - time);
        match rental.stage {
            Stage::Running { ends_at } if self.now >= ends_at => Some(EndCause::Expired),
            Stage::Running { .. } => match rental.workload.health(seller, self.now) {
                Health::NotServing(Problem::Crashes)
                    if running_secs >= CRASH_LIMIT_SECS && !rental.workload.comes_and_goes() =>
                {
                    Some(EndCause::Workload(provider, Problem::Crashes))
                }
                _ if secs < PROVIDER_GRACE_PERIOD_SECS || !seller.answers() => None,
                Health::NotServing(problem @ Problem::ImageUnavailable) => {
                    Some(EndCause::Workload(provider, problem))
                }
                _ => rental.workload.started_at.is_none().then_some(EndCause::Other),
            },
            _ if seller.answers() => {
                self.confirm(position);
                None
            }
            _ => (secs >= CONFIRM_SECS).then_some(EndCause::Provider(provider)),
        }
    }

    /// The cheapest bid wins, so a provider that fails wins again unless the order keeps it out.
    fn match_order(&mut self, position: usize) -> Option<EndCause> {
        let rental = &mut self.chain.rentals[position];
        let may_bid = |seller: &&Seller| match &rental.bidders {
            Bidders::Only(ids) => ids.contains(&seller.id),
            Bidders::AllBut(ids) => !ids.contains(&seller.id),
        };
        let bidders = self.sellers.iter().filter(may_bid).filter(|seller| seller.bids());
        let winner =
            bidders.min_by_key(|seller| seller.hourly_price).filter(|_| self.now >= self.outages.capacity);
        let Some(winner) = winner else {
            self.count(Event::VoidOrder);
            return Some(EndCause::NoBids);
        };
        rental.stage = Stage::Pending;
        rental.since = self.now;
        rental.provider = Some(winner.id);
        rental.hourly_price = winner.hourly_price;
        None
    }

    fn confirm(&mut self, position: usize) {
        let lease_secs = self.settings.times.lease.as_secs();
        let rental = &mut self.chain.rentals[position];
        rental.stage = Stage::Running { ends_at: self.now + lease_secs };
        rental.since = self.now;
        let saved = chain::rent(MAX_HOURLY_PRICE - rental.hourly_price, lease_secs);
        self.chain.key.release(&mut rental.charge, saved);
        let rental = &self.chain.rentals[position];
        self.trace(format_args!("{} of {:?} runs at {:?}", rental.id, rental.version, rental.provider));
    }

    fn execute(&mut self, transaction: Transaction, live_runs: &[RunId]) -> Result<(), Violation> {
        let run = transaction.run;
        match transaction.call {
            Call::Claim => self.chain.claimant = Some(Claimant::Run(run)),
            Call::Order { version, bidders, max_leases } => {
                let has_landed = self.pay_gas(ORDER_TRANSACTIONS) && self.create_order(run, version, bidders);
                self.receipts.insert(run, has_landed);
                if has_landed && !live_runs.contains(&run) {
                    self.count(Event::OrderOfKilledRunLanded);
                }
                let open = self.chain.rentals.len();
                if has_landed && open > max_leases as usize {
                    return Err(format!(
                        "the service has {open} orders and leases, and may have {max_leases}"
                    ));
                }
            }
            Call::Extend { id, secs } if self.pay_gas(1) => self.extend(id, secs),
            Call::Close { id } if self.pay_gas(1) => self.end(id, EndCause::Other),
            Call::Update { id, version } if self.pay_gas(1) => self.agree_on(id, version),
            Call::Extend { .. } | Call::Update { .. } | Call::Close { .. } => {}
        }
        Ok(())
    }

    fn pay_gas(&mut self, transactions: u64) -> bool {
        let key = &mut self.chain.key;
        let can_send = key.is_valid(self.now) && key.transactions_left >= transactions;
        if can_send {
            key.transactions_left -= transactions;
        }
        can_send
    }

    fn create_order(&mut self, run: RunId, version: Version, bidders: Bidders) -> bool {
        if self.chain.claimant != Some(Claimant::Run(run)) {
            self.count(Event::OrderOfOtherControllerRefused);
            return false;
        }
        let mut charge = Charge::default();
        let reserve = chain::order_reserve(self.settings.times.lease.as_secs());
        if self.chain.key.balance < ORDER_DEPOSIT || !self.chain.key.lock(&mut charge, reserve, self.now) {
            return false;
        }
        self.count(Event::Order);
        self.chain.order_count += 1;
        let rental = Rental {
            id: LeaseId(self.chain.order_count),
            version,
            bidders,
            stage: Stage::Open,
            since: self.now,
            provider: None,
            hourly_price: 0,
            workload: Workload { image: self.image(version), started_at: None, damage: None },
            replacement: None,
            updated_at: None,
            charge,
        };
        self.chain.rentals.push(rental);
        true
    }

    fn extend(&mut self, id: LeaseId, secs: u64) {
        let Some(rental) = self.chain.rentals.iter_mut().find(|rental| rental.id == id) else { return };
        let is_draining =
            rental.provider.is_some_and(|id| self.sellers[id.0 as usize].conduct == Conduct::Draining);
        if let Stage::Running { ends_at } = &mut rental.stage
            && !is_draining
            && self.chain.key.lock(&mut rental.charge, chain::rent(rental.hourly_price, secs), self.now)
        {
            *ends_at += secs;
        }
    }
}
