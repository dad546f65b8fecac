//! Findings about what runs in a lease, as its provider tells it.

use iono_health::{Finding, Kind, Severity};
use iono_lease_api::{LastExit, LimitHit, Problem};

use super::{LeaseHealth, date};
use crate::event::describe_problem;
use crate::lease::ServiceSummary;

impl LeaseHealth {
    /// The service that has failed last, and how.
    pub fn last_crash(&self) -> Option<(&ServiceSummary, &LastExit)> {
        let exits = self.services.iter().filter_map(|service| Some((service, service.last_exit.as_ref()?)));
        exits.filter(|(_, exit)| exit.code != 0).max_by_key(|(_, exit)| exit.at_ms)
    }

    pub(super) fn crash(&self) -> Option<Finding> {
        let warning = self.services.iter().find_map(|service| service.crash_warning.as_ref());
        let text = match warning {
            // The provider's warning names the last exit, and says when the provider will close the lease.
            Some(warning) => warning.message.clone(),
            None => {
                let (service, exit) = self.last_crash().filter(|_| self.crashing_since.is_some())?;
                let time = date(exit.at_ms / 1_000);
                format!(
                    "service `{}` crashed at {time} with code {}; the provider says \"{}\"",
                    service.name, exit.code, exit.reason
                )
            }
        };
        let id = self.id;
        let remedy = format!("`iono logs {id}` and `iono events {id}` may show why");
        let finding = self.finding(Kind::Crash, "crash", text, remedy).critical_if(warning.is_some());
        // The time at which the crashes began serves as the level. So a later series of crashes has a higher level and
        // is reported again, even if the lease was never seen healthy between the two.
        Some(finding.worse_by(self.crashing_since.unwrap_or(0)))
    }

    pub(super) fn restored(&self) -> Option<Finding> {
        let restored_to = self.services.iter().find_map(|service| service.volumes_restored_to)?;
        let text = format!(
            "its volumes went back to {}, since its provider has restored a backup",
            date(restored_to)
        );
        let remedy =
            "What was written after that is lost; check the data, or restore a newer copy of your own";
        let finding = self.finding(Kind::Restored, "restored", text, remedy.to_owned());
        // The backup's time serves as the level, so that the restore of a later backup is reported again.
        Some(finding.worse_by(restored_to).with_severity(Severity::Critical))
    }

    pub(super) fn missing_manifest(&self) -> Option<Finding> {
        if !self.lacks_manifest {
            return None;
        }
        let text = "it is billed, but its provider has no manifest yet".to_owned();
        let remedy = format!(
            "If `iono deploy` was interrupted, `iono deploy --resume` sends it, and `iono close {}` ends the lease",
            self.id
        );
        Some(self.finding(Kind::Down, "no_manifest", text, remedy).once_it_has_lasted())
    }

    pub(super) fn down(&self) -> Option<Finding> {
        let mut problems: Vec<(Severity, String)> = self.services.iter().filter_map(problem_of).collect();
        problems.sort_by_key(|(severity, _)| std::cmp::Reverse(*severity));
        let (worst, _) = *problems.first()?;
        let texts: Vec<String> = problems.into_iter().map(|(_, text)| text).collect();
        let id = self.id;
        let remedy =
            format!("`iono logs {id}` may say more, and `iono close {id}` ends the lease and its bill");
        let finding = self.finding(Kind::Down, "down", texts.join("; "), remedy);
        Some(finding.with_severity(worst).once_it_has_lasted())
    }

    pub(super) fn limits(&self) -> Vec<Finding> {
        let of_limit = |hit: &LimitHit| {
            let remedy = format!("`iono stats {}` shows what it uses", self.id);
            self.finding(Kind::Down, &format!("limit:{}", hit.limit), hit.message.clone(), remedy)
        };
        self.limits_hit.iter().map(of_limit).collect()
    }
}

fn problem_of(service: &ServiceSummary) -> Option<(Severity, String)> {
    let problem = service.problem.as_ref()?;
    let severity = if problem.code == Problem::STARTING {
        Severity::Info
    } else if service.ready == 0 {
        Severity::Critical
    } else {
        Severity::Warning
    };
    Some((severity, describe_problem(&service.name, problem)))
}
