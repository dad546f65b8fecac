//! The findings of a vault, which `iono storage status`, `iono watch` and the portal all show. Nothing here does I/O.

use alloy::primitives::B256;
use iono_client::time::format_timestamp;
use iono_health::{About, Finding, Kind, Severity, capitalised};
use iono_time::WEEK;

use crate::alarm::Alarm;
use crate::status::Status;
use crate::vault::Vault;

/// So many digits of its fund's id stand for a vault in commands.
const FUND_DIGITS: usize = 8;

/// What decides about the findings of a vault.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct VaultHealth {
    short_id: String,
    name: Option<String>,
    /// Why and when holders will delete it.
    pub alarm: Option<Alarm>,
    /// What else is wrong with it.
    pub problem: Option<String>,
}

impl VaultHealth {
    /// A vault of which nothing bad is known. `name` is its owner's name for it.
    #[must_use]
    pub fn new(fund: B256, name: Option<&str>) -> Self {
        let mut short_id = format!("{fund:x}");
        short_id.truncate(FUND_DIGITS);
        Self { short_id, name: name.map(str::to_owned), alarm: None, problem: None }
    }

    /// A vault as its opening has found it.
    #[must_use]
    pub fn of(vault: &Vault, name: Option<&str>) -> Self {
        let problem = vault.warning().map(str::to_owned);
        Self { alarm: vault.alarm().cloned(), problem, ..Self::new(vault.id, name) }
    }

    /// Adds what its status tells.
    #[must_use]
    pub fn with_status(self, status: &Status) -> Self {
        if !status.needs_attention() {
            return self;
        }
        let problem = status.problem.as_deref().unwrap_or("some of its data has too few copies");
        Self { problem: Some(problem.to_owned()), ..self }
    }

    /// What needs its owner. `now` is in unix seconds.
    #[must_use]
    pub fn findings(&self, now: u64) -> Vec<Finding> {
        let unpaid = self.alarm.as_ref().map(|alarm| self.unpaid(alarm, now));
        let problem = self.problem.as_ref().map(|problem| self.needs_check("problem", problem));
        unpaid.into_iter().chain(problem).collect()
    }

    /// The finding that it cannot be opened, for this reason.
    #[must_use]
    pub fn unreadable(&self, reason: &str) -> Finding {
        self.needs_check("unreadable", reason).with_severity(Severity::Critical)
    }

    fn unpaid(&self, alarm: &Alarm, now: u64) -> Finding {
        let date = format_timestamp(alarm.deletes_at.saturating_mul(1_000));
        let text = format!("holders may delete it from {date} on: {}", alarm.cause);
        let finding = self.about().finding(Kind::VaultUnpaid, "unpaid", text, capitalised(&alarm.remedy));
        finding.with_deadline(alarm.deletes_at, now).critical_if(alarm.deletes_at < now + WEEK)
    }

    fn needs_check(&self, matter: &str, problem: &str) -> Finding {
        let remedy = format!("`iono storage --vault {} status` says more", self.short_id);
        self.about().finding(Kind::Vault, matter, problem, remedy).once_it_has_lasted()
    }

    fn about(&self) -> About {
        let name = self.name.as_ref().unwrap_or(&self.short_id);
        About::new(format!("vault:{}", self.short_id), format!("vault {name}"))
    }
}

#[cfg(test)]
mod tests {
    use iono_time::DAY;

    use super::*;

    #[test]
    fn a_deletion_and_a_problem_are_findings_of_their_own() {
        let describe = |finding: &Finding| format!("{} {:?}", finding.name, finding.severity);
        for (days_left, problem, expected) in [
            (None, None, ""),
            (Some(30), None, "vault:abababab:unpaid Warning"),
            (Some(6), Some("few copies"), "vault:abababab:unpaid Critical, vault:abababab:problem Warning"),
        ] {
            let mut health = VaultHealth::new(B256::repeat_byte(0xab), Some("photos"));
            health.problem = problem.map(str::to_owned);
            health.alarm = days_left.map(|days| Alarm {
                cause: String::new(),
                deletes_at: days * DAY,
                remedy: String::new(),
                is_closed: false,
            });
            assert_eq!(health.findings(0).iter().map(describe).collect::<Vec<_>>().join(", "), expected);
        }
    }
}
