//! Why the wanted version did not serve. The status names that after a rollback, when its containers are long gone.

use iono_service_rules::Version;
use serde::{Deserialize, Serialize};

/// What is known of the latest failure in one attempt with one version.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct WorkloadFailure {
    /// The version that has failed, and the description's counter of the owner's attempts at that time.
    attempt: Option<(Version, u64)>,
    /// Why the latest failed replica did not serve.
    pub(super) reason: Option<String>,
    /// The last lines of the log of the latest failed replica.
    pub(super) last_lines: Option<String>,
}

impl WorkloadFailure {
    /// Forgets the failure if it belongs to another version or attempt.
    pub(super) fn follow(&mut self, version: Version, attempt: u64) {
        if self.attempt != Some((version, attempt)) {
            *self = Self { attempt: Some((version, attempt)), ..Self::default() };
        }
    }

    pub(super) fn forget(&mut self) {
        self.reason = None;
        self.last_lines = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_lasts_until_another_version_or_attempt() {
        for (version, attempt, lasts) in [(1, 0, true), (2, 0, false), (1, 1, false)] {
            let mut failure = WorkloadFailure::default();
            failure.follow(Version(1), 0);
            failure.reason = Some("it ended with code 3".to_owned());
            failure.follow(Version(version), attempt);
            assert_eq!(failure.reason.is_some(), lasts, "version {version}, attempt {attempt}");
        }
    }
}
