//! Keeps the direct orders of one keeper from competing with each other, and spreads them over providers.
//!
//! A direct order names one provider, which is chosen by the room in its published offer. That offer may not show the
//! keeper's other open orders yet, so orders at the same time would all choose the same room. Each therefore holds a
//! *booking*, which exists only in this process and counts against the provider's room. A provider has *declined* if it
//! has let a direct order end without a lease.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::watch;

/// How long a provider gets no direct order after it has let one become void.
const DECLINE_MEMORY: Duration = Duration::from_secs(120);
/// When so many providers have declined lately, their offers say little, and an auction finds a provider sooner.
const MAX_RECENT_DECLINES: usize = 3;

/// A provider that would take an order, by its published offer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Candidate {
    pub(crate) provider: u32,
    /// Number of such leases for which the provider has room.
    pub(crate) room: u64,
}

/// Where the next order goes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Destination<T> {
    Direct(T),
    /// All known room is taken by own open orders, so another order would only compete with them.
    AfterOpenOrders,
    Auction,
}

/// What a keeper's direct orders have met at one provider.
#[derive(Debug, Clone, Copy, Default)]
struct History {
    open_orders: u64,
    declined_at: Option<Instant>,
}

impl History {
    fn has_declined_lately(&self, now: Instant) -> bool {
        self.declined_at.is_some_and(|at| now.duration_since(at) < DECLINE_MEMORY)
    }
}

type Histories = BTreeMap<u32, History>;

/// The direct orders of a keeper and its clones.
#[derive(Debug, Clone, Default)]
pub(crate) struct Bookings(Arc<watch::Sender<Histories>>);

/// An open direct order's claim on room at its provider, until it is dropped.
#[derive(Debug)]
pub(crate) struct Booking {
    bookings: Bookings,
    provider: u32,
}

impl Bookings {
    /// Chooses among candidates, the best first, and books room at the chosen one.
    pub(crate) fn book(&self, best_first: &[Candidate]) -> Destination<Booking> {
        let mut destination = Destination::Auction;
        self.0.send_modify(|histories| {
            destination = match choose(histories, best_first, Instant::now()) {
                Destination::Direct(provider) => {
                    histories.entry(provider).or_default().open_orders += 1;
                    Destination::Direct(Booking { bookings: self.clone(), provider })
                }
                Destination::AfterOpenOrders => Destination::AfterOpenOrders,
                Destination::Auction => Destination::Auction,
            };
        });
        destination
    }

    pub(crate) async fn wait_for_open_orders(&self) {
        let mut changes = self.0.subscribe();
        // This fails only without a sender, and `self` is one.
        drop(changes.wait_for(|histories| !has_open_orders(histories)).await);
    }

    pub(crate) fn note_declined(&self, provider: u32) {
        let now = Instant::now();
        self.0.send_modify(|histories| histories.entry(provider).or_default().declined_at = Some(now));
    }
}

impl Booking {
    pub(crate) fn provider(&self) -> u32 {
        self.provider
    }
}

impl Drop for Booking {
    fn drop(&mut self) {
        self.bookings.0.send_modify(|histories| histories.entry(self.provider).or_default().open_orders -= 1);
    }
}

fn has_open_orders(histories: &Histories) -> bool {
    histories.values().any(|history| history.open_orders > 0)
}

/// Takes the best of the candidates that have the fewest open orders.
fn choose(histories: &Histories, best_first: &[Candidate], now: Instant) -> Destination<u32> {
    let recent_declines = histories.values().filter(|history| history.has_declined_lately(now)).count();
    if recent_declines >= MAX_RECENT_DECLINES {
        return Destination::Auction;
    }
    let history_of = |candidate: &Candidate| histories.get(&candidate.provider).copied().unwrap_or_default();
    let is_free = |candidate: &&Candidate| {
        let history = history_of(candidate);
        candidate.room > history.open_orders && !history.has_declined_lately(now)
    };
    match best_first.iter().filter(is_free).min_by_key(|candidate| history_of(candidate).open_orders) {
        Some(candidate) => Destination::Direct(candidate.provider),
        None if has_open_orders(histories) => Destination::AfterOpenOrders,
        None => Destination::Auction,
    }
}
