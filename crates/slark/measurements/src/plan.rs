//! Whose GPUs are checked in a slot, and when.

use std::collections::BTreeMap;

use alloy_primitives::keccak256;
use iono_challenge::{Network, SlotPlan, SlotTimes};
use iono_primitives::{GpuModel, ProviderId};

/// A provider whose GPUs are checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GpuTarget {
    /// The operators that vote on it: those of its challenge in this slot. An operator appears once for each of its
    /// seats.
    pub seats: Vec<u32>,
    /// The model that it has registered.
    pub model: GpuModel,
    /// Cards that no lease held.
    pub free: u8,
}

/// When the parts of a check begin, in unix seconds. In a slot of an hour these are minutes 30, 35 and 45.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GpuTimes {
    /// When operators join and the cards fill their memory. The challenge of the processors is over by then.
    pub fills_at: u64,
    /// When all operators send their first nonces.
    pub asks_at: u64,
    /// When the provider ends the check.
    pub ends_at: u64,
}

impl GpuTimes {
    /// The times within a slot.
    #[must_use]
    pub fn of(slot: &SlotTimes) -> Self {
        let fills_at =
            slot.end.saturating_sub(6 * slot.turn).max(slot.answers_at.saturating_add(2 * slot.turn));
        let after = |turns: u64| fills_at.saturating_add(turns * slot.turn).min(slot.end);
        Self { fills_at: after(0), asks_at: after(1), ends_at: after(3) }
    }
}

/// The providers that have a task and free cards. `network` is the state from which the plan was made.
#[must_use]
pub fn gpu_targets(plan: &SlotPlan, network: &Network) -> BTreeMap<ProviderId, GpuTarget> {
    let challenged = plan.targets.iter().filter(|(_, target)| target.task.is_some());
    let targets = challenged.filter_map(|(id, target)| {
        let listed = network.provider(*id)?;
        let free = listed.capacity.gpus.min(u8::try_from(listed.profile.free_gpus).unwrap_or(u8::MAX));
        let model = listed.capacity.gpu_model;
        (free > 0).then(|| (*id, GpuTarget { seats: target.seats.clone(), model, free }))
    });
    targets.collect()
}

/// The seed of a provider's puzzles. It may be known early, since only the work on the nonces is timed.
#[must_use]
pub fn gpu_seed(slot: u64, provider: ProviderId) -> [u8; 32] {
    keccak256([&b"Ionosphere GPU check"[..], &slot.to_be_bytes(), &provider.0.to_be_bytes()].concat()).0
}

/// MiB of memory that a model's name promises; `None` when it names none.
#[must_use]
pub fn model_memory_mib(model: &GpuModel) -> Option<u64> {
    model.name().memory.map(|gib| u64::from(gib) << 10)
}
