//! The part of `iono provider show` about challenges: whether the provider is verified, and its latest results (SP-42).
//!
//! A challenge is a puzzle with which Slark nodes check that a provider has the hardware that it has registered.

use iono_client::time::format_span;
use iono_operators::challenges::{Challenge, Outcome, ProviderChallenges};

pub(super) fn pairs(challenges: &ProviderChallenges) -> Vec<(&'static str, String)> {
    let verified = if challenges.suspended {
        "no: suspended until it passes a challenge"
    } else if challenges.verified {
        "yes"
    } else {
        "not yet: it has not passed a challenge"
    };
    let mut pairs = vec![("verified", verified.to_owned())];
    for challenge in &challenges.latest {
        let ago = format_span(challenges.now.saturating_sub(challenge.time));
        pairs.push(("challenge", format!("{ago} ago: {}", describe(challenge))));
    }
    pairs
}

fn describe(challenge: &Challenge) -> String {
    match challenge.outcome {
        Outcome::Passed | Outcome::Verified => {
            format!(
                "passed; it sends {} Mbit/s and receives {}",
                challenge.download_mbps, challenge.upload_mbps
            )
        }
        Outcome::Failed if challenge.missing.is_empty() => "was not ready".to_owned(),
        Outcome::Failed => format!("failed, without the registered {}", challenge.missing.join(", ")),
        Outcome::Down => "did not answer".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_name_what_is_missing() {
        let challenge = Challenge {
            time: 0,
            outcome: Outcome::Failed,
            missing: vec!["memory", "gpu"],
            response_ms: 130,
            download_mbps: 900,
            upload_mbps: 800,
            seats: 5,
            agreeing: 4,
        };
        assert_eq!(describe(&challenge), "failed, without the registered memory, gpu");
        let passed = describe(&Challenge { outcome: Outcome::Passed, ..challenge });
        assert_eq!(passed, "passed; it sends 900 Mbit/s and receives 800");
    }
}
