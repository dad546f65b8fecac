//! Reports of the latest slots: results of providers, and votes of Slark operators (SP-42, SP-45).
//!
//! In a *challenge*, Slark operators check that a provider is online and has its hardware. A *slot* is the 24th part of
//! an era, and has one report with all its results. A *seat* is one vote about one provider in one slot; seats are
//! drawn among the operators.

use alloy::primitives::U256;
use iono_bindings::IChallengeManager::SlotReported;
pub use iono_challenge::Outcome;
use iono_challenge::{OperatorVotes, ProviderResult, SLOTS_PER_ERA};
use iono_error::Result;
use iono_primitives::ProviderId;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::slark;
use serde::Serialize;

/// Number of eras whose reports are read, the present one included.
pub const RECENT_ERAS: u64 = 7;
/// Number of a provider's results that are listed.
const LISTED_RESULTS: usize = 5;

/// What challenges have shown about a provider.
#[derive(Debug, Clone, Serialize)]
pub struct ProviderChallenges {
    /// Whether the provider has passed a challenge.
    pub verified: bool,
    /// Whether it is suspended until it passes one.
    pub suspended: bool,
    /// The contract's count of its failures.
    pub failures: u8,
    /// The contract's count of the challenges that it did not answer.
    pub silent: u8,
    /// The provider's latest results, newest first.
    pub latest: Vec<Challenge>,
    /// The chain's time of the reading, in unix seconds.
    #[serde(skip)]
    pub now: u64,
}

/// The result of one challenge.
#[derive(Debug, Clone, Serialize)]
pub struct Challenge {
    /// The start of the challenge's slot, in unix seconds.
    pub time: u64,
    /// How the challenge ended.
    pub outcome: Outcome,
    /// The resources that the provider lacked.
    pub missing: Vec<&'static str>,
    /// How long the provider took to respond.
    pub response_ms: u16,
    /// How fast the provider sends.
    pub download_mbps: u16,
    /// How fast the provider receives.
    pub upload_mbps: u16,
    /// The seats of the operators that checked the challenge.
    pub seats: u8,
    /// The seats that agreed with the result.
    pub agreeing: u8,
}

impl Challenge {
    fn new(time: u64, result: &ProviderResult) -> Self {
        Self {
            time,
            outcome: result.outcome,
            missing: iono_puzzle::resource::names(result.missing),
            response_ms: result.response_ms,
            download_mbps: result.download,
            upload_mbps: result.upload,
            seats: result.seats,
            agreeing: result.agreeing,
        }
    }
}

/// Reads what challenges have shown about a provider; `None` if the market has no challenges.
pub async fn of_provider(chain: &Chain, provider: u32) -> Result<Option<ProviderChallenges>> {
    let Ok(manager) = slark::challenges(chain) else { return Ok(None) };
    let unread = "cannot read the provider's challenges";
    let standing = manager.standingOf(U256::from(provider)).call().await.or_call(unread)?;
    let slot_seconds: u64 = manager.slotLength().call().await.or_call(unread)?.saturating_to();
    let reports = recent_reports(chain).await?;
    let newest_first = reports.iter().rev().filter_map(|report| {
        let result = report.results.iter().find(|result| result.provider == ProviderId(provider))?;
        Some(Challenge::new(report.slot.saturating_mul(slot_seconds), result))
    });
    let latest = newest_first.take(LISTED_RESULTS).collect();
    let (_, now) = chain.head().await?;
    Ok(Some(ProviderChallenges {
        verified: standing.verified,
        suspended: standing.suspended,
        failures: standing.failures.saturating_to(),
        silent: standing.silent.saturating_to(),
        latest,
        now,
    }))
}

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

/// The reports of the [`RECENT_ERAS`], oldest first.
pub(crate) async fn recent_reports(chain: &Chain) -> Result<Vec<SlotReport>> {
    let manager = slark::challenges(chain)?;
    let slot: u64 = manager.currentSlot().call().await.or_call("cannot read the slot")?.saturating_to();
    let registry = slark::registry(chain)?;
    let era: u64 = registry.currentEra().call().await.or_call("cannot read the era")?.saturating_to();
    let first_slot = slot.saturating_sub(RECENT_ERAS * SLOTS_PER_ERA);
    let first_era = era.saturating_sub(RECENT_ERAS).max(1);
    let events = chain.listed_events::<SlotReported>(*manager.address(), first_era..=era).await?;
    let recent = events.iter().filter(|(event, _)| event.slot >= U256::from(first_slot));
    Ok(recent.map(|(event, _)| SlotReport::new(event)).collect())
}
