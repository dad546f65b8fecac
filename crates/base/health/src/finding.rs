//! A finding: one thing that needs a tenant's attention, and what to do about it.

use std::fmt;

use iono_time::{DAY, HOUR};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A finding gets a higher level whenever less than one of these times is left until its deadline.
const DEADLINE_STAGES: [u64; 5] = [7 * DAY, 3 * DAY, DAY, 6 * HOUR, HOUR];

/// How urgent a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "FindingSeverity")]
pub enum Severity {
    /// Nothing has to be done.
    Info,
    /// Something is lost later unless the tenant acts.
    Warning,
    /// Something is lost now, or very soon.
    Critical,
}

/// What sort of thing a finding is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "FindingKind")]
#[non_exhaustive]
pub enum Kind {
    /// An escrow account, a spending key or a function's budget has little money.
    Funds,
    /// An account has little ether for gas.
    Ether,
    /// A spending key has nearly used its daily limit.
    Limit,
    /// A spending key expires soon, has expired, or was taken from its signer.
    Expiry,
    /// A lease that is marked as renewing will not be renewed.
    Renewal,
    /// The paid time of a lease or a function ends soon.
    Ending,
    /// A lease has ended, and its tenant has not closed it.
    Ended,
    /// A lease is paused.
    Paused,
    /// A container has crashed.
    Crash,
    /// A lease's workload does not run.
    Down,
    /// A provider has restored a lease's volumes from a backup.
    Restored,
    /// A provider does not answer.
    Provider,
    /// A provider has given notice, or the market has a successor.
    Notice,
    /// A service does not serve, has lost data, is in a bad state, or has no controller.
    Service,
    /// A job has not started, or its outputs wait to be fetched.
    Job,
    /// A function has stopped, or gives no results.
    Function,
    /// Holders are going to delete a vault.
    VaultUnpaid,
    /// A vault lacks copies or its indexer, or cannot be checked.
    Vault,
    /// The chain cannot be read.
    Chain,
    /// The message of `iono watch --test`.
    Test,
}

/// One thing that needs a tenant's attention.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "HealthFinding")]
#[non_exhaustive]
pub struct Finding {
    /// A name that stays the same for as long as the matter lasts, such as `lease:12:ending`.
    pub name: String,
    /// What sort of thing the finding is about.
    pub kind: Kind,
    /// How urgent the finding is.
    pub severity: Severity,
    /// The thing by the tenant's name for it, such as `service chat`.
    #[serde(default)]
    pub about: String,
    /// What is the matter, with its cause.
    pub text: String,
    /// What to do, with a command that helps.
    pub remedy: String,
    /// When something is lost unless the tenant acts, in unix seconds.
    pub deadline: Option<u64>,
    /// When the matter began, in unix seconds, if that is known.
    pub since: Option<u64>,
    /// A number that rises when the matter gets worse.
    pub level: u64,
    /// Whether the matter often passes by itself, so that it is worth an alarm only once it has lasted.
    pub may_pass: bool,
}

/// A thing that can have findings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct About {
    id: String,
    title: String,
}

impl About {
    /// The names of its findings begin with `id`, such as `lease:12`. People read the `title`, such as `lease 12 (web)`.
    pub fn new(id: impl Into<String>, title: impl Into<String>) -> Self {
        Self { id: id.into(), title: title.into() }
    }

    /// The name of this thing's finding about a matter. A thing that has only one finding leaves the matter empty.
    #[must_use]
    pub fn name_of(&self, matter: &str) -> String {
        if matter.is_empty() { self.id.clone() } else { format!("{}:{matter}", self.id) }
    }

    /// Creates a warning about this thing, which is reported without a grace period.
    pub fn finding(
        &self,
        kind: Kind,
        matter: &str,
        text: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Finding {
        Finding {
            name: self.name_of(matter),
            kind,
            severity: Severity::Warning,
            about: self.title.clone(),
            text: text.into(),
            remedy: remedy.into(),
            deadline: None,
            since: None,
            level: 0,
            may_pass: false,
        }
    }
}

impl Finding {
    /// Sets [`Self::severity`].
    #[must_use]
    pub fn with_severity(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }

    /// Makes the finding critical if `is_critical` holds.
    #[must_use]
    pub fn critical_if(self, is_critical: bool) -> Self {
        if is_critical { self.with_severity(Severity::Critical) } else { self }
    }

    /// Adds to [`Self::level`].
    #[must_use]
    pub fn worse_by(self, levels: u64) -> Self {
        Self { level: self.level.saturating_add(levels), ..self }
    }

    /// Sets [`Self::deadline`], and raises the level as that comes near. Both times are in unix seconds.
    #[must_use]
    pub fn with_deadline(self, deadline: u64, now: u64) -> Self {
        let seconds_left = deadline.saturating_sub(now);
        let passed_stages = DEADLINE_STAGES.iter().map(|stage| u64::from(seconds_left < *stage)).sum();
        Self { deadline: Some(deadline), ..self.worse_by(passed_stages) }
    }

    /// Sets [`Self::since`].
    #[must_use]
    pub fn with_start(self, since: u64) -> Self {
        Self { since: Some(since), ..self }
    }

    /// Sets [`Self::may_pass`].
    #[must_use]
    pub fn once_it_has_lasted(self) -> Self {
        Self { may_pass: true, ..self }
    }

    /// Whether the finding's name is `pattern`, or begins with it up to a colon.
    #[must_use]
    pub fn is_named(&self, pattern: &str) -> bool {
        self.name.strip_prefix(pattern).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'))
    }

    /// The thing, and what is the matter with it.
    #[must_use]
    pub fn headline(&self) -> String {
        // A watcher of 0.4.0 has stored its findings with the thing in their text.
        if self.about.is_empty() { self.text.clone() } else { format!("{}: {}", self.about, self.text) }
    }

    /// What is the matter and what to do, for a reader who knows which thing is meant.
    #[must_use]
    pub fn explanation(&self) -> String {
        capitalised(&sentences(&self.text, &self.remedy))
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&sentences(&self.headline(), &self.remedy))
    }
}

fn sentences(matter: &str, remedy: &str) -> String {
    format!("{}. {}.", matter.trim_end_matches('.'), remedy.trim_end_matches('.'))
}

/// Makes a clause the start of a sentence.
#[must_use]
pub fn capitalised(clause: &str) -> String {
    let mut characters = clause.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paused() -> Finding {
        About::new("lease:12", "lease 12 (web)").finding(Kind::Paused, "paused", "it is paused.", "Wait")
    }

    #[test]
    fn a_deadline_has_a_higher_level_at_each_stage() {
        let level = |seconds_left| paused().with_deadline(100 + seconds_left, 100).level;
        let levels = [30 * DAY, 6 * DAY, 2 * DAY, DAY - 1, 6 * HOUR, 2 * HOUR, 0].map(level);
        assert_eq!(levels, [0, 1, 2, 3, 3, 4, 5]);
    }

    #[test]
    fn a_name_stands_for_the_findings_below_it() {
        let patterns = ["lease", "lease:12", "lease:12:paused", "lease:1", "lease:12:p", ""];
        assert_eq!(patterns.map(|name| paused().is_named(name)), [true, true, true, false, false, false]);
    }

    #[test]
    fn it_reads_as_sentences_with_and_without_its_thing() {
        assert_eq!(paused().to_string(), "lease 12 (web): it is paused. Wait.");
        assert_eq!(paused().explanation(), "It is paused. Wait.");
    }
}
