//! The contracts: a spending key with its daily limit and its group, orders, and leases.

use std::collections::VecDeque;

use iono_primitives::{LeaseId, ProviderId};
use iono_service_rules::{Bidders, EndCause, Ended, Version};
use iono_time::HOUR;

use super::market::Workload;
use super::updates::Replacement;

/// An amount counts against the limit in its own hour and in the 24 after it.
const COUNTED_HOURS: u64 = 25;
pub(super) const MATCH_FEE: u128 = 50_000;
/// The highest price of the service's orders, for an hour.
pub(super) const MAX_HOURLY_PRICE: u128 = 300_000;
/// The free balance without which the market refuses an order.
pub(super) const ORDER_DEPOSIT: u128 = 15_000_000;

/// The name under which one run of a controller claims the service.
pub(super) type RunId = u32;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Claimant {
    Run(RunId),
    Thief,
    Ended,
}

#[derive(Debug)]
pub(super) enum Call {
    Claim,
    /// `max_leases` is that of the settings under which it was decided.
    Order {
        version: Version,
        bidders: Bidders,
        max_leases: u32,
    },
    Extend {
        id: LeaseId,
        secs: u64,
    },
    Update {
        id: LeaseId,
        version: Version,
    },
    Close {
        id: LeaseId,
    },
}

#[derive(Debug)]
pub(super) struct Transaction {
    pub(super) run: RunId,
    pub(super) call: Call,
    pub(super) lands_at: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Open,
    Pending,
    Running { ends_at: u64 },
}

/// An order, or its lease.
#[derive(Debug)]
pub(super) struct Rental {
    pub(super) id: LeaseId,
    pub(super) version: Version,
    pub(super) bidders: Bidders,
    pub(super) stage: Stage,
    /// When it reached its stage.
    pub(super) since: u64,
    pub(super) provider: Option<ProviderId>,
    pub(super) hourly_price: u128,
    pub(super) workload: Workload,
    /// How far its provider has come with its version, if it still runs the containers of another.
    pub(super) replacement: Option<Replacement>,
    /// When the chain last named another version for it.
    pub(super) updated_at: Option<u64>,
    /// What counts against the limit for it, in the latest hour in which it has locked money.
    pub(super) charge: Charge,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Charge {
    hour: u64,
    amount: u128,
}

#[derive(Debug)]
pub(super) struct Key {
    pub(super) daily_limit: u128,
    pub(super) balance: u128,
    /// The signer's ether, in extensions.
    pub(super) transactions_left: u64,
    pub(super) expires_at: u64,
    pub(super) is_revoked: bool,
    counted: Vec<Charge>,
}

#[derive(Debug)]
pub(super) struct Chain {
    pub(super) key: Key,
    pub(super) claimant: Option<Claimant>,
    /// All controllers have one signer, so their transactions land in the order of its nonces.
    pub(super) pool: VecDeque<Transaction>,
    pub(super) rentals: Vec<Rental>,
    pub(super) ended: Vec<Ended>,
    pub(super) order_count: u64,
}

impl Key {
    pub(super) fn new(daily_limit: u128, balance: u128, transactions_left: u64) -> Self {
        Self {
            daily_limit,
            balance,
            transactions_left,
            expires_at: u64::MAX,
            is_revoked: false,
            counted: Vec::new(),
        }
    }

    pub(super) fn is_valid(&self, now: u64) -> bool {
        !self.is_revoked && now < self.expires_at
    }

    pub(super) fn limit_left(&self, now: u64) -> u128 {
        let counting = self.counted.iter().filter(|charge| now / HOUR < charge.hour + COUNTED_HOURS);
        self.daily_limit.saturating_sub(counting.map(|charge| charge.amount).sum())
    }

    /// Locks an amount for the rental with this charge; false if the limit or the balance forbids it.
    pub(super) fn lock(&mut self, charge: &mut Charge, amount: u128, now: u64) -> bool {
        if amount > self.limit_left(now) || amount > self.balance {
            return false;
        }
        let hour = now / HOUR;
        self.balance -= amount;
        match self.counted.last_mut() {
            Some(last) if last.hour == hour => last.amount += amount,
            _ => self.counted.push(Charge { hour, amount }),
        }
        if charge.hour != hour {
            *charge = Charge { hour, amount: 0 };
        }
        charge.amount += amount;
        true
    }

    /// What comes back stops counting, but only as far as the rental's latest charge goes.
    pub(super) fn release(&mut self, charge: &mut Charge, amount: u128) {
        self.balance += amount;
        let uncounted = amount.min(charge.amount);
        charge.amount -= uncounted;
        if let Some(counted) = self.counted.iter_mut().find(|counted| counted.hour == charge.hour) {
            counted.amount -= uncounted;
        }
    }
}

impl Chain {
    pub(super) fn new(key: Key) -> Self {
        Self {
            key,
            claimant: None,
            pool: VecDeque::new(),
            rentals: Vec::new(),
            ended: Vec::new(),
            order_count: 0,
        }
    }

    pub(super) fn rental(&self, id: LeaseId) -> Option<&Rental> {
        self.rentals.iter().find(|rental| rental.id == id)
    }

    /// Ends an order or a lease, and frees what it has not used.
    pub(super) fn end(&mut self, id: LeaseId, cause: EndCause, lease_secs: u64, now: u64) {
        let Some(position) = self.rentals.iter().position(|rental| rental.id == id) else { return };
        let mut rental = self.rentals.remove(position);
        let unused = match rental.stage {
            Stage::Open => order_reserve(lease_secs),
            Stage::Pending => rent(MAX_HOURLY_PRICE, lease_secs),
            Stage::Running { ends_at } => rent(rental.hourly_price, ends_at.saturating_sub(now)),
        };
        self.key.release(&mut rental.charge, unused);
        self.ended.push(Ended { id, version: rental.version, cause });
    }
}

pub(super) fn rent(hourly_price: u128, secs: u64) -> u128 {
    hourly_price * u128::from(secs) / u128::from(HOUR)
}

pub(super) fn order_reserve(lease_secs: u64) -> u128 {
    rent(MAX_HOURLY_PRICE, lease_secs) + MATCH_FEE
}
