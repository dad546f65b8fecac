//! Tracing spans for the work on one order or one lease.
//!
//! `RUST_LOG='[lease{id=35}]=debug'` shows everything that a daemon does for lease 35. A lease has the number of its
//! order, so `[order{id=35}]=debug` shows the bidding that led to it.

use iono_primitives::{LeaseId, OrderId};
use tracing::Span;

/// The span for deciding on an order, bidding on it, and reading its outcome.
#[must_use]
pub fn order(id: OrderId) -> Span {
    tracing::info_span!("order", id = id.0)
}

/// The span for work on a lease, from its confirmation to the removal of its workload.
#[must_use]
pub fn lease(id: LeaseId) -> Span {
    tracing::info_span!("lease", id = id.0)
}
