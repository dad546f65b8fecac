//! Counts the seconds that the chain bills although the tenant must not pay for them. The count needs no chain, so an
//! outage is given back later if nothing could be sent at the time.
//!
//! Each pass of the reconciler adds the time since the last one. Seconds are owed until a pause or a refund gives them
//! back. Those that the present pause does not cover are deferred, and are owed again when it ends. Seconds of a fault
//! that the tenant could have caused are also doubtful: a lease gets only an allowance of them, which a day without
//! downtime renews.
//!
//! No pass sees the time in which the machine was suspended or no daemon ran, so `count_sleep` and `count_absence` add
//! it afterwards.

use iono_primitives::LeaseState;
use iono_runtime::{ObservedLease, Replica, ReplicaState};
use iono_time::DAY;

use super::billing_decision::{BillingDecision, verdict};
use super::next::{LeaseSnapshot, Timeouts};
use crate::market::lease::Downtime;

/// What engines report for a container that they find dead after a crash of the machine. The time of that exit is
/// the time of the discovery.
const UNKNOWN_EXIT_CODE: i64 = 255;
/// Largest number of pauses for downtime that a tenant could have caused. Each pause costs the provider gas, so the
/// allowance of free time ends after these.
const MAX_DOUBTFUL_PAUSES: u32 = 3;
/// Smallest rest of a debt that is given back after the provider's own pause. A shorter one may be only the difference
/// of two clocks.
const MIN_REST_SECONDS: u64 = 60;
/// Shortest time that counts as a suspension of the machine. A smaller difference between the time of day and the time
/// awake comes from rounding.
const MIN_SLEEP_SECONDS: u64 = 5;

/// Whether the present moment is not to be billed.
#[must_use]
pub fn is_free(now: &LeaseSnapshot, timeouts: Timeouts) -> bool {
    let has_allowance = now.downtime.doubtful_seconds < timeouts.doubtful.as_secs()
        && now.downtime.doubtful_pauses <= MAX_DOUBTFUL_PAUSES;
    let follows_fault = now.downtime.is_down || now.state == LeaseState::Paused;
    match verdict(now) {
        BillingDecision::Billed => false,
        BillingDecision::ProviderFault => true,
        BillingDecision::Doubtful => has_allowance,
        BillingDecision::Starting => has_allowance && follows_fault,
    }
}

/// The count after `seconds` more in the present state.
#[must_use]
pub fn count(now: &LeaseSnapshot, seconds: u64, timeouts: Timeouts) -> Downtime {
    let mut downtime = Downtime { counted_at: now.host_now, ..now.downtime };
    if !matches!(now.state, LeaseState::Active | LeaseState::Paused) {
        return downtime;
    }
    let verdict = verdict(now);
    let seconds = before_end(now, seconds);
    // An outage lasts from the last process to the next. So the time of a start is kept aside: it becomes downtime if
    // the start ends in a fault, and stays billed otherwise.
    let since_last_served = std::mem::take(&mut downtime.starting_seconds) + seconds;
    downtime.has_run |= now.has_processes;
    downtime.is_down = is_free(now, timeouts);
    if downtime.is_down {
        downtime.last_down_at = now.host_now;
        downtime.owed_seconds += since_last_served;
        downtime.owed_until = now.host_now;
        if verdict != BillingDecision::ProviderFault {
            downtime.doubtful_seconds += since_last_served;
        }
    } else if verdict == BillingDecision::Starting {
        // A tenant's own registry can draw out a pull for hours before it fails, so only a limited part of a start can
        // become downtime.
        downtime.starting_seconds = since_last_served.min(timeouts.doubtful.as_secs() / 2);
    } else if now.host_now.saturating_sub(downtime.last_down_at) >= DAY {
        downtime.doubtful_seconds = 0;
        downtime.doubtful_pauses = 0;
    }
    // A killed workload is billed until the contract allows its close, and that wait is refunded afterwards. A tenant
    // whose other processes compute meanwhile gets none of it back.
    if now.has_processes {
        downtime.killed_seconds = 0;
    } else if now.was_killed && !downtime.is_down && now.state == LeaseState::Active {
        downtime.killed_seconds += seconds;
    }
    if now.state == LeaseState::Paused {
        // The first pass that sees a pause clears the owed seconds below, so only that pass finds any.
        let is_new_pause = now.downtime.owed_seconds > 0;
        let may_be_provoked = verdict != BillingDecision::ProviderFault
            && downtime.doubtful_seconds >= timeouts.pause.as_secs();
        downtime.doubtful_pauses += u32::from(is_new_pause && may_be_provoked);
        downtime.deferred_seconds += uncovered_seconds(now, downtime);
        downtime.owed_seconds = 0;
    } else {
        downtime.owed_seconds += std::mem::take(&mut downtime.deferred_seconds);
    }
    downtime
}

/// The part of what is owed that the present pause does not give back, and that a later one can.
fn uncovered_seconds(now: &LeaseSnapshot, downtime: Downtime) -> u64 {
    let refundable_seconds = now.paused_since.saturating_sub(now.settled_to + now.unbilled_seconds);
    let rest_after = |covered_until: u64| {
        let covered_seconds = covered_until.min(now.end).saturating_sub(now.paused_since);
        downtime.owed_seconds.saturating_sub(covered_seconds).min(refundable_seconds)
    };
    if now.paused_by_arbiter {
        // An arbiter has reasons of its own, so its pause covers only the downtime that lies in it.
        return rest_after(downtime.owed_until);
    }
    let rest_seconds = rest_after(latest_time(now));
    if rest_seconds < MIN_REST_SECONDS { 0 } else { rest_seconds }
}

/// How long the machine was suspended between two passes. The time of day goes on meanwhile, and the monotonic clock,
/// which gives `awake_seconds`, does not.
#[must_use]
pub fn slept_seconds(passed_seconds: u64, awake_seconds: u64) -> u64 {
    let seconds = passed_seconds.saturating_sub(awake_seconds);
    if seconds < MIN_SLEEP_SECONDS { 0 } else { seconds }
}

/// The count after the machine was suspended for `seconds`. Its containers look as if they had run all the time.
#[must_use]
pub fn count_sleep(now: &LeaseSnapshot, seconds: u64) -> Downtime {
    let owed_seconds = now.downtime.owed_seconds + before_end(now, seconds);
    Downtime {
        owed_seconds,
        owed_until: now.host_now,
        is_down: true,
        last_down_at: now.host_now,
        ..now.downtime
    }
}

/// A pause whose end was sent. The chain may be billing again before the daemon can see that.
#[derive(Debug, Clone, Copy)]
pub struct EndingPause {
    /// When the pause began, by the chain's clock.
    pub since: u64,
    /// The lease's unbilled seconds without this pause.
    pub unbilled_seconds: u64,
}

impl EndingPause {
    /// Whether the lease's facts show that this pause is over.
    #[must_use]
    pub fn has_ended(self, now: &LeaseSnapshot) -> bool {
        now.state != LeaseState::Paused || now.unbilled_seconds > self.unbilled_seconds
    }

    /// Counts downtime like [`count`], while this pause is ending. Downtime is owed as if the pause were over. Once its
    /// end is known, what it covered is dropped.
    #[must_use]
    pub fn count(self, now: &LeaseSnapshot, seconds: u64, timeouts: Timeouts) -> Downtime {
        let deferred_seconds = now.downtime.deferred_seconds;
        if !self.has_ended(now) {
            let downtime = Downtime { deferred_seconds: 0, ..now.downtime };
            let counted =
                count(&LeaseSnapshot { state: LeaseState::Active, downtime, ..*now }, seconds, timeouts);
            return Downtime { deferred_seconds, ..counted };
        }
        let ended_at = self.since + now.unbilled_seconds.saturating_sub(self.unbilled_seconds);
        let mut downtime = count(now, seconds, timeouts);
        let billed_seconds = latest_time(now).saturating_sub(ended_at);
        downtime.owed_seconds = downtime.owed_seconds.min(deferred_seconds + billed_seconds);
        downtime
    }
}

/// The count that a daemon begins with: that of its database, or the `copy` if the database is new or from a backup.
/// By an old count, all the time that was served since would pass for the daemon's absence.
#[must_use]
pub fn last_count(now: &LeaseSnapshot, copy: Option<Downtime>) -> Downtime {
    let has_lost_records = now.start > 0 && now.records_since > now.start;
    let was_counted_before = now.downtime.counted_at > 0 || has_lost_records;
    let newer = copy.filter(|copy| was_counted_before && copy.counted_at > now.downtime.counted_at);
    newer.unwrap_or(now.downtime)
}

/// The count after the time in which no daemon ran. `needs_router` says that the workload has public URLs or ports,
/// which do not answer without the daemon.
#[must_use]
pub fn count_absence(
    now: &LeaseSnapshot,
    observed: Option<&ObservedLease>,
    needs_router: bool,
    timeouts: Timeouts,
) -> Downtime {
    let mut downtime = now.downtime;
    let left_at = downtime.counted_at;
    // The lease was never counted, so nothing tells since when the daemon was away.
    if left_at == 0 {
        return downtime;
    }
    let absent_seconds = before_end(now, now.host_now.saturating_sub(left_at));
    let was_unreachable = needs_router && absent_seconds > timeouts.pause.as_secs();
    let replicas = observed.into_iter().flat_map(|seen| &seen.services).flat_map(|seen| &seen.replicas);
    let engine_left_at = left_at.saturating_sub(now.clock_offset.as_secs());
    let engine_returned_at = engine_left_at + absent_seconds;
    let longest_run = replicas.map(|replica| seconds_run(replica, engine_left_at, engine_returned_at)).max();
    let served_seconds = if was_unreachable { 0 } else { longest_run.unwrap_or(0) };
    if served_seconds < absent_seconds {
        downtime.owed_seconds += absent_seconds - served_seconds;
        downtime.owed_until = now.host_now;
        downtime.is_down = true;
    }
    downtime
}

/// How long a replica is known to have run between two unix times on the engine's clock.
fn seconds_run(replica: &Replica, from: u64, to: u64) -> u64 {
    let Some(started_at_ms) = replica.started_at else { return 0 };
    let ended_at = match (replica.state, &replica.last_exit) {
        (ReplicaState::Ready | ReplicaState::Starting, _) => to,
        // A replica that could not be started again has lost the code of its last run.
        (ReplicaState::Exited | ReplicaState::Restarting, Some(exit)) if exit.code != UNKNOWN_EXIT_CODE => {
            to.min(exit.at / 1_000)
        }
        _ => return 0,
    };
    ended_at.saturating_sub(from.max(started_at_ms / 1_000))
}

/// The part of the last `seconds` that lies in the paid time.
fn before_end(now: &LeaseSnapshot, seconds: u64) -> u64 {
    let seconds_over = latest_time(now).saturating_sub(now.end);
    seconds.saturating_sub(seconds_over)
}

/// The best estimate of the present time. The newest known block is old while the chain cannot be reached, and for a
/// moment after that.
fn latest_time(now: &LeaseSnapshot) -> u64 {
    now.chain_now.max(now.host_now)
}

#[cfg(test)]
mod tests;
