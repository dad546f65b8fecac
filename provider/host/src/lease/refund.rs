//! Decides which downtime is refunded by naming its time to `LeaseBook`, because a pause cannot give it back. It is a
//! pure function of a lease's snapshot.
//!
//! The usual way to give back billed downtime, the debt, is a pause that is dated back. But a pause needs an open
//! lease, cannot begin in settled time, and always reaches up to the present. So a refund is needed if the lease is
//! closed, if somebody has settled the downtime, or if the downtime ended long ago.

use std::time::Duration;

use iono_primitives::LeaseState;
use iono_time::Timestamp;

use super::next::{LeaseSnapshot, Timeouts};
use crate::market::lease::{Downtime, Refund};

/// The longest delay after which downtime is still given back by a pause. A pause that comes later than this after its
/// downtime covers other time. If Slark nodes have proven that downtime, the settlement would then refund it again.
const MAX_PAUSE_DELAY: Duration = Duration::from_mins(5);

/// Returns the lease's count of downtime, with any debt that no pause can give back moved into its `refund` field. This
/// process has watched the lease without a break since `watched_since`, by this machine's clock.
pub(super) fn plan(now: &LeaseSnapshot, watched_since: Timestamp, timeouts: Timeouts) -> Downtime {
    // The planned refund may have been sent already. It has to stay the same, so that a restart repeats exactly that
    // call, which the contract pays only once.
    if now.downtime.refund.is_some() {
        return now.downtime;
    }
    // After the restore of an old backup, time that was served and settled looks like an absence of the daemon. So
    // settled time is refunded only if this process has seen the downtime itself.
    let earliest = now.settled_to.min(chain_time(now, watched_since)).max(now.start);
    // A refund costs gas, so it has the same minimum as a pause.
    let min_length = timeouts.min_debt();
    match now.state {
        LeaseState::Active => plan_while_active(now, earliest, min_length),
        LeaseState::Closed => {
            let debt = debt_at_close(now);
            let refund = Refund { from: debt.from.max(earliest), ..debt };
            let refund = (refund.length() >= min_length).then_some(refund);
            Downtime { refund, ..now.downtime.without_debt() }
        }
        _ => now.downtime,
    }
}

fn plan_while_active(now: &LeaseSnapshot, earliest: Timestamp, min_length: Duration) -> Downtime {
    let billed_to = now.chain_now.min(now.end);
    let owed = owed_range(now);
    let refund = Refund { from: owed.from.max(earliest), to: owed.to.min(billed_to) };

    let is_settled = refund.from + min_length <= now.settled_to;
    let is_late = refund.to + MAX_PAUSE_DELAY < billed_to;
    // A refund of settled time is paid as later seconds for free. Until those are over, there is no billed time into
    // which a pause could be dated back.
    let is_prepaid = now.settled_to + now.unbilled > billed_to;
    let needs_refund = is_settled || (!now.downtime.is_down && (is_late || is_prepaid));
    if !needs_refund || refund.length() < min_length {
        return now.downtime;
    }
    let still_owed = owed.to.saturating_duration_since(refund.to);
    Downtime { refund: Some(refund), ..now.downtime.with_owed(still_owed) }
}

/// All that a closed lease is owed. Downtime after the end of its billing has cost nothing.
fn debt_at_close(now: &LeaseSnapshot) -> Refund {
    // For a closed lease, `paused_since` is the time at which its billing stopped.
    let billed_to = now.paused_since;
    let owed = owed_range(now);
    let owed = Refund { to: owed.to.min(billed_to), ..owed };
    // `deferred` is downtime that a pause did not cover, and `killed` is time that was billed for a killed workload.
    // Only their lengths are known. If there is any such time, the refund names a range of the whole debt's length that
    // ends with the billing.
    let undated = now.downtime.deferred + now.downtime.killed;
    if undated.is_zero() {
        return owed;
    }
    Refund { from: billed_to - (owed.length() + undated), to: billed_to }
}

/// The owed seconds, as if they had come in one piece.
fn owed_range(now: &LeaseSnapshot) -> Refund {
    let to = chain_time(now, now.downtime.owed_until).min(now.end);
    Refund { from: to - now.downtime.owed(), to }
}

/// Converts a time of this machine to the chain's clock. A chain that seems to be behind this machine only has no new
/// block, so that difference is not applied.
fn chain_time(now: &LeaseSnapshot, host_time: Timestamp) -> Timestamp {
    host_time + now.chain_now.saturating_duration_since(now.host_now)
}

#[cfg(test)]
mod tests;
