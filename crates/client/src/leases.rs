//! Orders and leases as the contracts store them: their packed words, state and remaining time.

use alloy::primitives::U256;
use iono_bindings::{ILeaseBook, LeaseWords, OrderWords};
use iono_lease_api::MoneyWarning;
use iono_primitives::{LeaseId, LeaseState};

use crate::chain::{CallContext, Chain, topic};
use crate::error::{Error, ErrorKind, Result};

/// An order's packed words; its state is `None` when there is no such order.
pub async fn order_words(chain: &Chain, order: u64) -> Result<OrderWords> {
    let words =
        chain.order_book().orderWords(U256::from(order)).call().await.or_call("cannot read the order")?;
    Ok(OrderWords::read([words.word0, words.word1]))
}

/// A lease's packed words; its state is `None` when there is no such lease.
pub async fn lease_words(chain: &Chain, lease: u64) -> Result<LeaseWords> {
    let words =
        chain.lease_book().leaseWords(U256::from(lease)).call().await.or_call("cannot read the lease")?;
    Ok(LeaseWords::read([words.word0, words.word1]))
}

/// A lease's packed words; an error if it does not exist.
pub async fn existing_lease(chain: &Chain, lease: u64) -> Result<LeaseWords> {
    let words = lease_words(chain, lease).await?;
    match words.lease_state() {
        None | Some(LeaseState::None) => Err(not_found("lease", lease)),
        Some(_) => Ok(words),
    }
}

/// The error for an order or lease that does not exist.
pub fn not_found(what: &str, id: u64) -> Error {
    Error::new(ErrorKind::NotFound, format!("there is no {what} {id}")).hint("`iono ps --all` lists yours")
}

/// A lease's state, as shown in JSON and tables.
pub fn state_name(lease: &LeaseWords) -> &'static str {
    match lease.lease_state() {
        Some(LeaseState::Pending) => "pending",
        Some(LeaseState::Active) => "active",
        Some(LeaseState::Paused) => "paused",
        Some(LeaseState::Closed) => "closed",
        Some(LeaseState::None) | None => "unknown",
    }
}

/// Remaining paid seconds; `None` unless the lease is active or paused.
pub fn seconds_left(lease: &LeaseWords, now: u64) -> Option<u64> {
    matches!(lease.lease_state(), Some(LeaseState::Active | LeaseState::Paused))
        .then(|| lease.end.saturating_sub(now))
}

/// What a lease costs its tenant, with all fees.
pub struct Cost {
    /// Until now.
    pub spent: U256,
    /// Until its end.
    pub whole: U256,
}

/// Adds what is settled, and what the time since then costs. `locked` is the money that the lease holds for the rest.
pub async fn cost(chain: &Chain, lease: u64, words: &LeaseWords, locked: U256, now: u64) -> Result<Cost> {
    let settled = chain
        .all_events::<ILeaseBook::LeaseSettled>(chain.book.lease_book, [topic(lease), None, None])
        .await?;
    let settled: U256 = settled.iter().map(|(event, _)| event.net + event.fee + event.fizz).sum();
    let until = if words.stopped_at == 0 { now } else { words.stopped_at }.min(words.end);
    let unsettled = match words.settled_to {
        0 => 0,
        settled_to => until.saturating_sub(settled_to + u64::from(words.unbilled)),
    };
    let since = words.rate().extension_cost(0, unsettled, words.decimals, words.payer_fee);
    Ok(Cost { spent: settled + since, whole: settled + locked })
}

/// The warning for a lease whose paid time runs out soon.
pub fn money_warning(lease: u64, words: &LeaseWords, now: u64) -> Option<MoneyWarning> {
    MoneyWarning::for_lease(LeaseId(lease), seconds_left(words, now)?)
}
