//! The findings of a vault, which `iono storage status`, `iono watch` and the portal all show. Nothing here does I/O.

use alloy_primitives::B256;
use iono_client::time::{format_span, format_timestamp};
use iono_health::{About, Finding, Kind, Severity, capitalised};
use iono_time::WEEK;

use crate::alarm::Alarm;
use crate::checkup::Checkup;
use crate::damage::Damage;
use crate::runs::Overdue;
use crate::status::Status;
use crate::vault::Vault;

/// The number of digits of a fund's id that stand for its vault in commands.
const FUND_DIGITS: usize = 8;

/// What decides about the findings of a vault.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct VaultHealth {
    short_id: String,
    name: Option<String>,
    /// Why and when holders will delete the vault.
    pub alarm: Option<Alarm>,
    /// What else is wrong with the vault.
    pub problem: Option<String>,
    is_locked: bool,
    damages: Vec<Damage>,
    overdue: Vec<Overdue>,
}

impl VaultHealth {
    /// A vault of which nothing bad is known. `name` is its owner's name for it.
    #[must_use]
    pub fn new(fund: B256, name: Option<&str>) -> Self {
        let mut short_id = format!("{fund:x}");
        short_id.truncate(FUND_DIGITS);
        Self {
            short_id,
            name: name.map(str::to_owned),
            alarm: None,
            problem: None,
            is_locked: false,
            damages: Vec::new(),
            overdue: Vec::new(),
        }
    }

    /// A vault as its opening has found it.
    #[must_use]
    pub fn of(vault: &Vault, name: Option<&str>) -> Self {
        let problem = vault.warning().map(str::to_owned);
        Self { alarm: vault.alarm().cloned(), problem, ..Self::new(vault.id, name) }
    }

    /// Adds what the vault's status tells.
    #[must_use]
    pub fn with_status(self, status: &Status) -> Self {
        if !status.needs_attention() {
            return self;
        }
        let problem = status.problem.as_deref().unwrap_or("some of its data has too few copies");
        Self { problem: Some(problem.to_owned()), ..self }
    }

    /// Adds what the vault's status tells, and whether its backups are damaged or late.
    #[must_use]
    pub fn with_checkup(self, checkup: &Checkup) -> Self {
        let is_locked = checkup.undo.is_locked;
        // No backup can run while the vault is locked, and the lock has a finding already.
        let overdue = if is_locked { Vec::new() } else { checkup.overdue.clone() };
        Self { is_locked, damages: checkup.damages.clone(), overdue, ..self.with_status(&checkup.status) }
    }

    /// The findings about what was written, or was not: large removals and overwrites, and overdue backups.
    #[must_use]
    pub fn backup_findings(&self, now: u64) -> Vec<Finding> {
        let damaged = self.damages.iter().map(|damage| self.damaged(*damage, now));
        damaged.chain(self.overdue.iter().map(|overdue| self.late(overdue))).collect()
    }

    /// The findings that need the owner's attention. `now` is in unix seconds.
    #[must_use]
    pub fn findings(&self, now: u64) -> Vec<Finding> {
        let unpaid = self.alarm.as_ref().map(|alarm| self.unpaid(alarm, now));
        let problem = self.problem.as_ref().map(|problem| self.needs_check("problem", problem));
        unpaid.into_iter().chain(self.backup_findings(now)).chain(problem).collect()
    }

    /// The finding that the vault cannot be opened, for this reason.
    #[must_use]
    pub fn unreadable(&self, reason: &str) -> Finding {
        self.needs_check("unreadable", reason).with_severity(Severity::Critical)
    }

    fn unpaid(&self, alarm: &Alarm, now: u64) -> Finding {
        let text = format!("holders may delete it from {} on: {}", date(alarm.deletes_at), alarm.cause);
        let finding = self.about().finding(Kind::VaultUnpaid, "unpaid", text, capitalised(&alarm.remedy));
        finding.with_deadline(alarm.deletes_at, now).critical_if(alarm.deletes_at < now + WEEK)
    }

    fn damaged(&self, damage: Damage, now: u64) -> Finding {
        let storage = format!("iono storage --vault {}", self.short_id);
        let rescue = format!("`{storage} rescue NEW_NAME --deposit AMOUNT`");
        let what = format!(
            "{} on {}, after commit {}",
            describe(damage),
            date(damage.began_at),
            damage.last_good_commit
        );
        let matter = format!("damaged:{}", damage.last_good_commit);
        if self.is_locked {
            let text = format!("{what}; the lock keeps the state before");
            let remedy = format!("{rescue} copies the last good state into a new vault");
            return self.about().finding(Kind::Vault, &matter, text, remedy).with_start(damage.began_at);
        }
        let text = format!("{what}; that can be undone until {}", date(damage.undo_until));
        let remedy = format!(
            "If you did not do that, run `{storage} lock` now, and then {rescue}. If you did, run `{storage} dismiss`"
        );
        let finding = self.about().finding(Kind::Vault, &matter, text, remedy).with_start(damage.began_at);
        finding.with_deadline(damage.undo_until, now).with_severity(Severity::Critical)
    }

    fn late(&self, overdue: &Overdue) -> Finding {
        let last_run = match overdue.finished_at {
            Some(time) => format!("its last run finished on {}", date(time)),
            None => "no run has finished yet".to_owned(),
        };
        // Whoever has the credential chooses the name, and it must not fake another line of a report.
        let folder = overdue.folder.replace(char::is_control, " ");
        let interval = format_span(overdue.interval_seconds);
        let text =
            format!("the backup of {folder} is overdue: it is expected every {interval}, and {last_run}");
        let remedy = format!(
            "Look at the machine that runs it, where a run may hang. If that backup has ended for good, run \
             `iono storage --vault {} dismiss` with the folder as its argument",
            self.short_id
        );
        self.about().finding(Kind::Vault, &format!("overdue:{folder}"), text, remedy)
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

fn describe(damage: Damage) -> String {
    let Damage { removed, overwritten, objects_before, .. } = damage;
    if damage.is_unreadable {
        "a commit that cannot be read was found".to_owned()
    } else if overwritten == 0 {
        format!("{removed} of {objects_before} objects were removed")
    } else if removed == 0 {
        format!("{overwritten} of {objects_before} objects were overwritten")
    } else {
        format!("{removed} of {objects_before} objects were removed and {overwritten} overwritten")
    }
}

fn date(unix_time: u64) -> String {
    format_timestamp(unix_time.saturating_mul(1_000))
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
