//! A slot whose providers are checked, or whose report is made.

use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::B256;
use iono_challenge::{Ballot, MAX_ENTRY_BYTES, Network, SlotPlan, SlotTimes, Slots};
use iono_quorum::{OperatorSet, aggregators};
use parking_lot::{Mutex, RwLock};
use serde::Serialize;
use tokio_util::sync::CancellationToken;

/// JSON of a ballot without its entries, and of an entry.
const BALLOT_BYTES: (usize, usize) = (2_048, MAX_ENTRY_BYTES);

/// One slot with one seed.
pub(crate) struct ActiveSlot {
    /// The block whose seed it has.
    pub(crate) first_block: u64,
    pub(crate) plan: SlotPlan,
    /// The state from which the plan was made.
    pub(crate) network: Network,
    pub(crate) times: SlotTimes,
    /// The set that signs the report.
    pub(crate) set: OperatorSet,
    /// Its members in the sequence in which they may submit the report.
    turns: Vec<u32>,
    /// Valid ballots by operator.
    ballots: Mutex<BTreeMap<u32, Ballot>>,
    /// Turns in which an operator has taken this operator's ballot, so that its report must count it.
    delivered_in: Mutex<BTreeSet<u64>>,
    /// The last turn in which this operator has begun to collect signatures; its report counts no later ballots.
    counted_in: Mutex<Option<u64>>,
    /// Cancelled when a re-org removes the first block.
    pub(crate) token: CancellationToken,
}

/// A slot as `GET /v1/slots/{slot}` shows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SlotStatus {
    slot: u64,
    seed: B256,
    era: u32,
    end: u64,
    /// Number of providers that are checked, and of those that have to solve a puzzle.
    providers: usize,
    challenged: usize,
    /// Operators whose ballots are here.
    ballots: Vec<u32>,
    /// The operator that may submit the report now; `None` while the slot lasts.
    submitter: Option<u32>,
}

impl ActiveSlot {
    /// `None` when the slot's era has no operators, or no provider is active.
    pub(crate) fn new(
        slots: &Slots,
        first_block: u64,
        plan: SlotPlan,
        network: Network,
        token: CancellationToken,
    ) -> Option<Self> {
        let set = network.operators.set_at(plan.era)?;
        if plan.targets.is_empty() {
            return None;
        }
        Some(Self {
            first_block,
            times: slots.times(plan.slot),
            turns: aggregators(&set, plan.seed),
            set,
            plan,
            network,
            ballots: Mutex::default(),
            delivered_in: Mutex::default(),
            counted_in: Mutex::default(),
            token,
        })
    }

    /// Number of the turn at a unix time, from 0; `None` before the end of the slot.
    pub(crate) fn turn_at(&self, time: u64) -> Option<u64> {
        Some(time.checked_sub(self.times.end)? / self.times.turn)
    }

    /// End of a turn in unix seconds.
    pub(crate) fn end_of(&self, turn: u64) -> u64 {
        self.times.end + (turn + 1) * self.times.turn
    }

    /// The operator that may submit the report in a turn.
    pub(crate) fn submitter(&self, turn: u64) -> u32 {
        self.turns[(turn % self.turns.len() as u64) as usize]
    }

    /// Keeps a valid ballot. Returns whether a report of this operator in this turn will count it.
    pub(crate) fn add_ballot(&self, ballot: Ballot, turn: Option<u64>) -> bool {
        // Both are locked, so that no ballot is added while they are counted.
        let (counted_in, mut ballots) = (self.counted_in.lock(), self.ballots.lock());
        ballots.insert(ballot.operator, ballot);
        turn.is_none() || *counted_in != turn
    }

    /// The ballots that the report of this turn counts; later ones are for the next turns.
    pub(crate) fn count_ballots(&self, turn: u64) -> Vec<Ballot> {
        let (mut counted_in, ballots) = (self.counted_in.lock(), self.ballots.lock());
        *counted_in = Some(turn);
        ballots.values().cloned().collect()
    }

    /// Whether the ballots of all members are here.
    pub(crate) fn has_all_ballots(&self) -> bool {
        self.ballots.lock().len() >= self.set.members.len()
    }

    /// Remembers that the submitter of this turn has taken this operator's ballot.
    pub(crate) fn set_delivered(&self, turn: u64) {
        self.delivered_in.lock().insert(turn);
    }

    /// Whether the submitter of this turn has taken this operator's ballot.
    pub(crate) fn was_delivered(&self, turn: u64) -> bool {
        self.delivered_in.lock().contains(&turn)
    }

    /// Longest possible JSON of one ballot, and of all together.
    fn ballot_bytes(&self) -> (usize, usize) {
        let (empty, entry) = BALLOT_BYTES;
        let votes: usize = self.plan.targets.values().map(|target| target.members().len()).sum();
        (empty + entry * self.plan.targets.len(), empty * (self.set.members.len() + 1) + entry * votes)
    }

    pub(crate) fn status(&self, now: u64) -> SlotStatus {
        SlotStatus {
            slot: self.plan.slot,
            seed: self.plan.seed,
            era: self.plan.era,
            end: self.times.end,
            providers: self.plan.targets.len(),
            challenged: self.plan.targets.values().filter(|target| target.task.is_some()).count(),
            ballots: self.ballots.lock().keys().copied().collect(),
            submitter: self.turn_at(now).map(|turn| self.submitter(turn)),
        }
    }
}

/// The slots that are under way, by number; cheap to read.
#[derive(Default)]
pub(crate) struct ActiveSlots(RwLock<BTreeMap<u64, std::sync::Arc<ActiveSlot>>>);

impl ActiveSlots {
    pub(crate) fn get(&self, slot: u64) -> Option<std::sync::Arc<ActiveSlot>> {
        self.0.read().get(&slot).cloned()
    }

    pub(crate) fn insert(&self, slot: std::sync::Arc<ActiveSlot>) {
        self.0.write().insert(slot.plan.slot, slot);
    }

    /// Removes slots and cancels their tasks, unless `keep` says otherwise.
    pub(crate) fn retain(&self, keep: impl Fn(&ActiveSlot) -> bool) {
        self.0.write().retain(|_, slot| {
            let keeps = keep(slot);
            if !keeps {
                slot.token.cancel();
            }
            keeps
        });
    }

    /// Longest body that can be a ballot, and a proposed report with all ballots.
    pub(crate) fn body_limits(&self) -> (usize, usize) {
        let limits = self.0.read().values().map(|slot| slot.ballot_bytes()).collect::<Vec<_>>();
        let largest = |limit: fn(&(usize, usize)) -> usize| limits.iter().map(limit).max().unwrap_or(0);
        (largest(|limits| limits.0), largest(|limits| limits.1))
    }
}
