//! Reports of the latest slots: results of providers, and votes of Slark operators (SP-42, SP-45).

use alloy::primitives::U256;
use iono_bindings::IChallengeManager::SlotReported;
use iono_challenge::{OperatorVotes, ProviderResult, SLOTS_PER_ERA};
use iono_client::chain::{CallContext, Chain};
use iono_client::{Result, slark};

/// Number of eras that are read, the present one included.
pub(crate) const RECENT_ERAS: u64 = 7;

/// The report of one slot.
pub(crate) struct SlotReport {
    pub(crate) slot: u64,
    pub(crate) era: u32,
    pub(crate) results: Vec<ProviderResult>,
    pub(crate) votes: Vec<OperatorVotes>,
}

impl SlotReport {
    fn new(event: &SlotReported) -> Self {
        Self {
            slot: event.slot.saturating_to(),
            era: event.setEra.saturating_to(),
            results: event.results.as_chunks().0.iter().filter_map(ProviderResult::unpack).collect(),
            votes: event.votes.as_chunks().0.iter().map(OperatorVotes::unpack).collect(),
        }
    }
}

/// The reports of the latest [`RECENT_ERAS`], oldest first.
pub(crate) async fn recent(chain: &Chain) -> Result<Vec<SlotReport>> {
    let manager = slark::challenges(chain)?;
    let now: u64 = manager.currentSlot().call().await.or_call("cannot read the slot")?.saturating_to();
    let era: u64 =
        slark::registry(chain)?.currentEra().call().await.or_call("cannot read the era")?.saturating_to();
    let (first, eras) =
        (now.saturating_sub(RECENT_ERAS * SLOTS_PER_ERA), era.saturating_sub(RECENT_ERAS).max(1)..=era);
    let events = chain.listed_events::<SlotReported>(*manager.address(), eras).await?;
    let recent = events.iter().filter(|(event, _)| event.slot >= U256::from(first));
    Ok(recent.map(|(event, _)| SlotReport::new(event)).collect())
}
