//! The part of `iono provider show` about challenges: whether the provider is verified, and its latest results (SP-42).

use alloy::primitives::U256;
use iono_bindings::IChallengeManager::standingOfReturn;
use iono_challenge::{Outcome, ProviderResult};
use iono_client::chain::{CallContext, Chain};
use iono_client::{Result, slark, time};
use iono_primitives::ProviderId;
use serde::Serialize;

use crate::challenge_reports;

/// Number of results that are shown.
const SHOWN_RESULTS: usize = 5;
/// Names of the bits in a result's `missing`.
const RESOURCES: [&str; 4] = ["cpu", "memory", "disk", "gpu"];

/// What challenges have shown about a provider.
pub(super) struct ProviderChallenges {
    standing: standingOfReturn,
    /// The latest results with the start of their slot in unix seconds, newest first.
    results: Vec<(u64, ProviderResult)>,
    now: u64,
}

#[derive(Serialize)]
struct Challenge {
    time: u64,
    outcome: Outcome,
    missing: Vec<&'static str>,
    response_ms: u16,
    download_mbps: u16,
    upload_mbps: u16,
    seats: u8,
    agreeing: u8,
}

#[derive(Serialize)]
pub(super) struct ChallengeSummary {
    verified: bool,
    suspended: bool,
    failures: u8,
    silent: u8,
    latest: Vec<Challenge>,
}

impl ProviderChallenges {
    /// Reads them; `None` if the market has no challenges.
    pub(super) async fn load(chain: &Chain, provider: u32) -> Result<Option<Self>> {
        let Ok(manager) = slark::challenges(chain) else { return Ok(None) };
        let unread = "cannot read the provider's challenges";
        let standing = manager.standingOf(U256::from(provider)).call().await.or_call(unread)?;
        let length: u64 = manager.slotLength().call().await.or_call(unread)?.saturating_to();
        let reports = challenge_reports::recent(chain).await?;
        let results = reports.iter().rev().filter_map(|report| {
            let result = report.results.iter().find(|result| result.provider == ProviderId(provider))?;
            Some((report.slot.saturating_mul(length), *result))
        });
        let (results, (_, now)) = (results.take(SHOWN_RESULTS).collect(), chain.head().await?);
        Ok(Some(Self { standing, results, now }))
    }

    pub(super) fn summary(&self) -> ChallengeSummary {
        let result = |(time, result): &(u64, ProviderResult)| Challenge {
            time: *time,
            outcome: result.outcome,
            missing: missing(result),
            response_ms: result.response_ms,
            download_mbps: result.download,
            upload_mbps: result.upload,
            seats: result.seats,
            agreeing: result.agreeing,
        };
        ChallengeSummary {
            verified: self.standing.verified,
            suspended: self.standing.suspended,
            failures: self.standing.failures.saturating_to(),
            silent: self.standing.silent.saturating_to(),
            latest: self.results.iter().map(result).collect(),
        }
    }

    /// Lines for people.
    pub(super) fn pairs(&self) -> Vec<(&'static str, String)> {
        let standing = match &self.standing {
            standing if standing.suspended => "no: suspended until it passes a challenge",
            standing if standing.verified => "yes",
            _ => "not yet: it has not passed a challenge",
        };
        let results = self.results.iter().map(|(time, result)| {
            let ago = time::format_span(self.now.saturating_sub(*time));
            ("challenge", format!("{ago} ago: {}", describe(result)))
        });
        [("verified", standing.to_owned())].into_iter().chain(results).collect()
    }
}

fn missing(result: &ProviderResult) -> Vec<&'static str> {
    let lacks = |(bit, _): &(usize, &str)| result.missing >> bit & 1 == 1;
    RESOURCES.into_iter().enumerate().filter(lacks).map(|(_, name)| name).collect()
}

fn describe(result: &ProviderResult) -> String {
    match result.outcome {
        Outcome::Passed | Outcome::Verified => {
            format!("passed; it sends {} Mbit/s and receives {}", result.download, result.upload)
        }
        Outcome::Failed if result.missing == 0 => "was not ready".to_owned(),
        Outcome::Failed => format!("failed, without the registered {}", missing(result).join(", ")),
        Outcome::Down => "did not answer".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_name_what_is_missing() {
        let result = ProviderResult {
            provider: ProviderId(3),
            outcome: Outcome::Failed,
            missing: 0b1010,
            seats: 5,
            agreeing: 4,
            asked: [50; 4],
            response_ms: 130,
            download: 900,
            upload: 800,
        };
        assert_eq!(describe(&result), "failed, without the registered memory, gpu");
        let passed = describe(&ProviderResult { outcome: Outcome::Passed, ..result });
        assert_eq!(passed, "passed; it sends 900 Mbit/s and receives 800");
    }
}
