//! What each reported slot means for a provider, and the record of its era (SP-5, SP-49, SP-50).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use iono_bindings::{Harm, ProviderEra, profile_flags};
use iono_challenge::{ListedProvider, Outcome, ProviderResult};
use iono_primitives::attributes::{Attributes, Compute, Connectivity};

use crate::leases::Activity;
use crate::math::{BP, mul_div};
use crate::tiers::{self, NO_RESPONSE, WORST};

/// Leases in a record whose tenants are compensated, so that a transaction has gas for it. The dearest come first.
const MAX_HARMS: usize = 50;
/// MiB that belong to a unit of capacity.
const UNIT_MEMORY: u128 = 4_096;

/// A provider in one slot.
#[derive(Debug, Clone)]
pub(crate) struct ProviderHour {
    is_up: bool,
    is_rewarded: bool,
    /// The second hour of an outage, without leases.
    is_outage: bool,
    /// The price of its leases, if it was offline with some.
    lost_fees: Option<u128>,
    /// `response_ms` is of this slot.
    has_passed: bool,
    response_ms: u16,
    tier: u8,
    attributes: u16,
    rating: u16,
    capacity: u32,
    stake: u32,
    fees: u128,
    completed: u32,
    failed: u32,
    pub(crate) seized: u128,
    pub(crate) harms: Vec<Harm>,
}

/// What earlier slots have shown about a provider.
#[derive(Debug, Clone, Default)]
pub(crate) struct ProviderHistory {
    /// Packed attributes that governance attested.
    pub(crate) attested: u16,
    /// Least registered capacity before and since the last report. A slot's task is drawn in that time, so a provider
    /// cannot register little for the task and much for the report.
    least_capacity: [Option<u32>; 2],
    /// The latest challenge that it passed, and its capacity then.
    passed: Option<(ProviderResult, u32)>,
    was_available: bool,
    /// Seconds and price by lease, in its failed slots in a row.
    harmed: BTreeMap<u64, (u32, u128)>,
}

impl ProviderHistory {
    /// Notes what the provider has registered now.
    pub(crate) fn note_capacity(&mut self, listed: &ListedProvider) {
        let now = capacity(listed);
        self.least_capacity[1] = Some(self.least_capacity[1].map_or(now, |least| least.min(now)));
    }

    /// Adds a slot whose report `listed` includes. `None` for a provider that was not checked.
    pub(crate) fn add_slot(
        &mut self,
        listed: &ListedProvider,
        result: Option<&ProviderResult>,
        activity: &Activity,
    ) -> Option<ProviderHour> {
        let registered = self.least_capacity.into_iter().flatten().fold(capacity(listed), u32::min);
        self.least_capacity = [self.least_capacity[1], Some(capacity(listed))];
        let was_available = std::mem::take(&mut self.was_available);
        if result.is_none() && !listed.is_active() {
            return None;
        }
        let outcome = result.map(|result| result.outcome);
        let has_passed = matches!(outcome, Some(Outcome::Passed | Outcome::Verified));
        if has_passed {
            self.passed = result.map(|result| (*result, registered));
            self.harmed.clear();
        } else if outcome == Some(Outcome::Failed) {
            for running in activity.running.iter().filter(|running| !running.on_light_node) {
                let (seconds, price) = self.harmed.entry(running.lease).or_default();
                (*seconds, *price) = (seconds.saturating_add(running.seconds), *price + running.price);
            }
        }
        let (standing, profile) = (listed.standing, listed.profile);
        // Reports do not name the providers that only had to answer heartbeats, and did.
        let is_up = has_passed || (outcome.is_none() && !standing.suspended && standing.failures == 0);
        let takes_orders = profile.flags & (profile_flags::DRAINING | profile_flags::BARRED) == 0;
        self.was_available = is_up && standing.verified && takes_orders;
        let is_deployed_down = outcome == Some(Outcome::Down) && !activity.running.is_empty();
        let capacity = self.passed.map_or(0, |(_, proven)| proven.min(registered));
        Some(ProviderHour {
            is_up,
            // The first hour after an interruption earns nothing.
            is_rewarded: was_available && self.was_available,
            is_outage: standing.silent == 2 && !is_deployed_down,
            lost_fees: is_deployed_down.then(|| activity.running.iter().map(|running| running.price).sum()),
            has_passed,
            response_ms: self.passed.map_or(NO_RESPONSE, |(result, _)| result.response_ms),
            tier: profile.trust_tier,
            attributes: self.attributes(capacity),
            rating: tiers::rating(profile.rating),
            capacity,
            stake: profile.stake,
            fees: activity.fees,
            completed: activity.completed,
            failed: activity.failed,
            seized: 0,
            harms: Vec::new(),
        })
    }

    /// The leases that ran in the failed slots for which the provider is slashed now.
    pub(crate) fn take_harms(&mut self) -> Vec<Harm> {
        let mut harmed: Vec<_> = std::mem::take(&mut self.harmed).into_iter().collect();
        harmed.sort_by_key(|(_, (_, price))| Reverse(*price));
        harmed.into_iter().take(MAX_HARMS).map(|(lease, (secs, _))| Harm { lease, secs }).collect()
    }

    /// The better of what was measured and what was attested. The owner's own statement does not count.
    fn attributes(&self, capacity: u32) -> u16 {
        let mut tiers = Attributes::read(self.attested.into());
        if let Some((result, _)) = self.passed {
            tiers.compute = tiers.compute.max(Some(Compute::of(0, capacity / 1_000)));
            // A result has the speeds as the operators see them.
            tiers.connectivity =
                tiers.connectivity.max(Some(Connectivity::of(result.upload, result.download)));
        }
        tiers.packed() as u16
    }
}

/// Thousandths of units. The scarcer resource counts, so the parts of a machine never sum to more than the whole.
fn capacity(listed: &ListedProvider) -> u32 {
    listed.capacity.cpu.min(mul_div(listed.capacity.memory.into(), 1_000, UNIT_MEMORY) as u32)
}

/// The record of a provider's hours in an era with `reports` reports; `None` if it could have no consequences.
pub(crate) fn record(provider: u32, hours: &[&ProviderHour], reports: usize) -> Option<ProviderEra> {
    let last = hours.last()?;
    let sum = |value: &dyn Fn(&ProviderHour) -> u128| hours.iter().map(|hour| value(hour)).sum::<u128>();
    // The last hour's value if no hour counts.
    let average = |counts: fn(&ProviderHour) -> bool, value: fn(&ProviderHour) -> u32| {
        let total = sum(&|hour| if counts(hour) { value(hour).into() } else { 0 });
        total.checked_div(sum(&|hour| counts(hour).into())).map_or(value(last), |average| average as u32)
    };
    let (completed, failed) = (sum(&|hour| hour.completed.into()), sum(&|hour| hour.failed.into()));
    let record = ProviderEra {
        provider,
        tier: last.tier,
        attributes: last.attributes,
        capacity: average(|hour| hour.is_rewarded, |hour| hour.capacity),
        stake: average(|hour| hour.is_rewarded, |hour| hour.stake),
        rewardedHours: sum(&|hour| hour.is_rewarded.into()) as u8,
        uptime: mul_div(BP, sum(&|hour| hour.is_up.into()), reports as u128) as u16,
        completion: (BP * completed).checked_div(completed + failed).unwrap_or(BP) as u16,
        responseMs: average(|hour| hour.has_passed, |hour| hour.response_ms.into()) as u16,
        rating: last.rating,
        fees: sum(&|hour| hour.fees),
        outages: sum(&|hour| hour.is_outage.into()) as u8,
        deployedDownHours: sum(&|hour| hour.lost_fees.is_some().into()) as u8,
        lostFees: sum(&|hour| hour.lost_fees.unwrap_or(0)),
        seized: sum(&|hour| hour.seized),
        harms: hours.iter().flat_map(|hour| &hour.harms).take(MAX_HARMS).cloned().collect(),
    };
    let has_left = record.tier == WORST && record.uptime == 0;
    (!has_left || record.lostFees != 0 || record.seized != 0).then_some(record)
}
