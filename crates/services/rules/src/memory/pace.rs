//! Pauses between orders that lead to nothing. Each order costs gas and may cost a match fee, so a controller that kept
//! ordering at once would use up the service's money.
//!
//! There are three kinds of setback, each with its own count: a void order got no bid, an unplaced order did not reach
//! the chain, and a failed start is a replica that failed before it had served for five minutes. After that time a
//! replica is established. The service is complete while as many sound replicas serve as should.
//!
//! Two further pauses hold only in their own case: one while the controller is partitioned, so that nobody answers it,
//! and one after failed handovers, in which a new replica did not get the volumes of the old one.

use iono_time::{DAY, HOUR, MINUTE};
use serde::{Deserialize, Serialize};

use super::track::PROOF_SECS;
use crate::state::State;

/// So many setbacks of one kind are followed by the next order at once, since another provider is likely to do better.
const SETBACKS_WITHOUT_PAUSE: u32 = 2;
/// The first pause before an order after setbacks. Each further one is twice as long.
const FIRST_PAUSE_SECS: u64 = 15;
const MAX_PAUSE_SECS: u64 = 30 * MINUTE;
/// Longest pause after orders that could not be placed. An order that is not placed rarely costs gas, so it is tried
/// more often.
const MAX_UNPLACED_PAUSE_SECS: u64 = 2 * MINUTE;
/// The pause after no provider was found. Looking costs no gas, so it does not grow.
const SEARCH_PAUSE_SECS: u64 = 15;
/// Time between two replacements that a partitioned controller orders.
const PARTITION_PAUSE_SECS: u64 = HOUR;
/// The first replica that gets no data may be at a bad provider. After so many, the cause is likely to be elsewhere.
const FAILED_HANDOVERS_BEFORE_PAUSE: u32 = 2;
/// The first pause after failed handovers. A replica that waits for data costs a lease, stops of the primary and copies
/// in the vault, so these pauses are long. Each is twice as long as the one before.
const FIRST_HANDOVER_PAUSE_SECS: u64 = HOUR;
const MAX_HANDOVER_PAUSE_SECS: u64 = DAY;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Pace {
    /// Number of new replicas that have failed since the service was last complete for a while.
    failed_starts: u32,
    /// Number of orders that could not be placed since the last match.
    unplaced_orders: u32,
    /// Number of orders without a bid since the last match.
    pub(crate) void_orders: u32,
    /// Seconds until the next order.
    pause_secs: u64,
    /// Seconds until the next order if the controller is partitioned.
    #[serde(rename = "blind_pause_secs")]
    partition_pause_secs: u64,
    /// Number of new replicas that were given up while they waited for data, since the service was last complete.
    failed_handovers: u32,
    /// Seconds until the next order if a replica serves.
    handover_pause_secs: u64,
    /// Seconds for which the service has been complete.
    complete_secs: u64,
    /// The reason for the last pause, until an order overcomes it.
    pub(crate) obstacle: Option<State>,
}

impl Pace {
    pub(crate) fn pass(&mut self, secs: u64) {
        self.pause_secs = self.pause_secs.saturating_sub(secs);
        self.partition_pause_secs = self.partition_pause_secs.saturating_sub(secs);
        self.handover_pause_secs = self.handover_pause_secs.saturating_sub(secs);
    }

    pub(crate) fn is_paused(&self, is_partitioned: bool) -> bool {
        self.pause_secs > 0 || (is_partitioned && self.partition_pause_secs > 0)
    }

    /// Whether a replica that serves is left in its place for now.
    pub(crate) fn is_handover_paused(&self) -> bool {
        self.handover_pause_secs > 0
    }

    pub(crate) fn do_handovers_keep_failing(&self) -> bool {
        self.failed_handovers >= FAILED_HANDOVERS_BEFORE_PAUSE
    }

    pub(crate) fn note_failed_handover(&mut self) {
        self.failed_handovers = self.failed_handovers.saturating_add(1);
        let Some(doublings) = self.failed_handovers.checked_sub(FAILED_HANDOVERS_BEFORE_PAUSE) else {
            return;
        };
        let secs = FIRST_HANDOVER_PAUSE_SECS.saturating_mul(2u64.saturating_pow(doublings));
        self.handover_pause_secs = secs.min(MAX_HANDOVER_PAUSE_SECS);
    }

    pub(crate) fn note_void_order(&mut self) {
        self.void_orders = self.void_orders.saturating_add(1);
        self.pause_after(self.void_orders, MAX_PAUSE_SECS, State::NoCapacity);
    }

    pub(crate) fn note_unplaced_order(&mut self) {
        self.unplaced_orders = self.unplaced_orders.saturating_add(1);
        self.pause_after(self.unplaced_orders, MAX_UNPLACED_PAUSE_SECS, State::OrdersFail);
    }

    pub(crate) fn note_failed_start(&mut self) {
        // Several replicas can fail of one cause, which must not double the pause for each of them.
        if self.pause_secs > 0 {
            return;
        }
        self.failed_starts = self.failed_starts.saturating_add(1);
        self.pause_after(self.failed_starts, MAX_PAUSE_SECS, State::StartsFail);
    }

    pub(crate) fn note_no_provider(&mut self) {
        self.pause_secs = self.pause_secs.max(SEARCH_PAUSE_SECS);
        self.obstacle = Some(State::NoCapacity);
    }

    pub(crate) fn note_match(&mut self) {
        self.void_orders = 0;
        self.unplaced_orders = 0;
        // A match shows that orders are placed and get bids. It does not show that the new replica will start.
        self.obstacle.take_if(|obstacle| *obstacle != State::StartsFail);
    }

    /// Notes that an established replica is lost. The loss of an established replica is worth one order at once,
    /// whatever became of earlier ones.
    pub(crate) fn note_loss(&mut self) {
        self.pause_secs = 0;
    }

    /// A lease that was ordered while the controller was partitioned has not ended the partition.
    pub(crate) fn note_empty_lease(&mut self) {
        self.partition_pause_secs = PARTITION_PAUSE_SECS;
    }

    /// Forgets the setbacks once the service has been complete for so long that its new replicas are established.
    pub(crate) fn note_completeness(&mut self, is_complete: bool, watched_secs: u64) {
        if !is_complete {
            self.complete_secs = 0;
            return;
        }
        self.obstacle = None;
        self.failed_handovers = 0;
        self.handover_pause_secs = 0;
        self.complete_secs += watched_secs;
        if self.complete_secs >= PROOF_SECS {
            *self = Self::default();
        }
    }

    fn pause_after(&mut self, setbacks: u32, max_secs: u64, obstacle: State) {
        let Some(doublings) = setbacks.checked_sub(SETBACKS_WITHOUT_PAUSE + 1) else { return };
        let secs = FIRST_PAUSE_SECS.saturating_mul(2u64.saturating_pow(doublings));
        self.pause_secs = self.pause_secs.max(secs.min(max_secs));
        self.obstacle = Some(obstacle);
    }
}
