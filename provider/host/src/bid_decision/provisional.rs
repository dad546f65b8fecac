//! Refusals that are not final while their order takes bids.

use iono_lease_api::NoBidReason;

use crate::order::Decision;
use crate::reason::Reason;

/// The dimensions of refusals for lack of room, which a lost bid or the end of a lease can mend.
const ROOM: [&str; 8] =
    [NoBidReason::BUSY, "cpu", "memory", "storage", "gpu", "leases", "capacity", "light_node"];

/// Whether more free room could change this refusal.
#[must_use]
pub fn is_for_room(reason: &Reason) -> bool {
    ROOM.contains(&reason.dimension.as_str())
}

/// Whether an order with this decision is decided again.
#[must_use]
pub fn is_provisional(decision: &Decision) -> bool {
    matches!(decision, Decision::Decline { reason } if is_for_room(reason) || waits_for_turn(decision))
}

/// Whether a later block can change this decision, without any event.
#[must_use]
pub fn waits_for_turn(decision: &Decision) -> bool {
    matches!(decision, Decision::Decline { reason } if reason.dimension == NoBidReason::TURN)
}

/// The refusal of a host that would bid, were it not for its other bids.
#[must_use]
pub fn busy(shortage: &Reason) -> Reason {
    let describe = |details| {
        format!("its room is reserved for bids on other orders ({}: {details})", shortage.dimension)
    };
    Reason::new(NoBidReason::BUSY, describe(shortage.message.as_str()))
        .told_to_tenants_as(describe(shortage.public_message()))
}
