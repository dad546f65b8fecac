//! Findings about one lease: its end, its renewal and its workload.

use iono_client::lease::ServiceSummary;
use iono_client::time::format_span;
use iono_lease_api::Problem;
use iono_primitives::CloseReason;
use iono_time::{DAY, HOUR};

use super::nearness;
use crate::finding::{Finding, Kind, Severity, Subject};
use crate::history::{History, last_crash};
use crate::observation::{EndedLease, LiveLease};
use crate::text::{date, foreign};

pub(super) fn of(lease: &LiveLease, history: &History, now: u64) -> Vec<Finding> {
    let services = lease.workload.as_deref().unwrap_or_default();
    let mut findings = Vec::from_iter(crash(lease.id, services, history, now));
    findings.extend(restored(lease.id, services));
    // Its controller extends and replaces a replica, and the service's state says if that fails.
    if lease.is_replica {
        return findings;
    }
    findings.extend(ending(lease, now));
    findings.extend(renewal(lease, now));
    findings.extend(paused(lease));
    findings.extend(down(lease.id, services));
    findings
}

fn ending(lease: &LiveLease, now: u64) -> Option<Finding> {
    if !lease.ends_soon || lease.is_paused {
        return None;
    }
    let id = lease.id;
    let seconds_left = lease.ends_at.saturating_sub(now);
    let text = format!("lease {id} ends in {}, at {}", format_span(seconds_left), date(lease.ends_at));
    let remedy = match lease.notice {
        Some(_) => "Its provider has given notice and extends no lease, so move it to another one".to_owned(),
        None => format!("`iono extend {id} 24h` pays for another day"),
    };
    let finding = Finding::new(format!("lease:{id}:ending"), Kind::Ending, Subject::Lease(id), text, remedy);
    Some(finding.with_level(nearness(seconds_left)).critical_if(seconds_left < HOUR))
}

fn renewal(lease: &LiveLease, now: u64) -> Option<Finding> {
    let problem = lease.renewal_problem?;
    let id = lease.id;
    let text = format!("lease {id} will not be renewed, and ends at {}: {problem}", date(lease.ends_at));
    let remedy =
        format!("`iono status {id}` shows the renewal, and `iono extend {id} 24h` pays for another day");
    let finding =
        Finding::new(format!("lease:{id}:renewal"), Kind::Renewal, Subject::Lease(id), text, remedy);
    Some(finding.critical_if(lease.ends_at.saturating_sub(now) < DAY))
}

fn paused(lease: &LiveLease) -> Option<Finding> {
    if !lease.is_paused {
        return None;
    }
    let id = lease.id;
    let text = format!("lease {id} at provider {} is paused, and is not billed", lease.provider);
    let remedy =
        format!("`iono status {id}` says why, and sends the manifest again if the provider has lost it");
    let finding = Finding::new(format!("lease:{id}:paused"), Kind::Paused, Subject::Lease(id), text, remedy);
    Some(finding.with_severity(Severity::Critical).once_it_has_lasted())
}

fn crash(id: u64, services: &[ServiceSummary], history: &History, now: u64) -> Option<Finding> {
    let crashing_since = history.crashing_since(id, now)?;
    let (service, exit) = last_crash(services)?;
    let mut text = format!(
        "\"{}\" of lease {id} crashed at {} with code {}; the provider says \"{}\"",
        foreign(&service.name),
        date(exit.at_ms / 1_000),
        exit.code,
        foreign(&exit.reason)
    );
    if let Some(warning) = &service.crash_warning {
        text += &format!(", and closes the lease after {} crashes in a row", warning.limit);
    }
    let remedy = format!("`iono logs {id}` and `iono events {id}` may show why");
    let finding = Finding::new(format!("lease:{id}:crash"), Kind::Crash, Subject::Workload(id), text, remedy);
    // A later series has a higher level, so it is reported even if no look fell between the two.
    Some(finding.with_level(crashing_since).critical_if(service.crash_warning.is_some()))
}

fn restored(id: u64, services: &[ServiceSummary]) -> Option<Finding> {
    let restored_to = services.iter().find_map(|service| service.volumes_restored_to)?;
    let text = format!(
        "the volumes of lease {id} went back to {}, since its provider has restored a backup",
        date(restored_to)
    );
    let remedy =
        "What was written after that is lost; check the data, or restore a newer copy of your own".to_owned();
    let finding =
        Finding::new(format!("lease:{id}:restored"), Kind::Restored, Subject::Workload(id), text, remedy);
    // The restore of a later backup is reported again.
    Some(finding.with_level(restored_to).with_severity(Severity::Critical))
}

fn down(id: u64, services: &[ServiceSummary]) -> Option<Finding> {
    let problems = services.iter().filter_map(|service| Some((service, service.problem.as_ref()?)));
    let (service, problem) = problems.max_by_key(|(service, problem)| severity_of(service, problem))?;
    let text = format!(
        "\"{}\" of lease {id} has {} of {} containers ready; the provider says \"{}\"",
        foreign(&service.name),
        service.ready,
        service.desired,
        foreign(&problem.message)
    );
    let remedy = format!("`iono logs {id}` may say more, and `iono close {id}` ends the lease and its bill");
    let finding = Finding::new(format!("lease:{id}:down"), Kind::Down, Subject::Workload(id), text, remedy);
    Some(finding.with_severity(severity_of(service, problem)).once_it_has_lasted())
}

fn severity_of(service: &ServiceSummary, problem: &Problem) -> Severity {
    if problem.code == Problem::STARTING {
        Severity::Info
    } else if service.ready == 0 {
        Severity::Critical
    } else {
        Severity::Warning
    }
}

/// The finding about an end that the tenant has not asked for.
pub(crate) fn of_end(end: &EndedLease) -> Finding {
    let id = end.id;
    let text =
        format!("lease {id} at provider {} ended at {}: {}", end.provider, date(end.stopped_at), end.reason);
    let remedy = match end.reason {
        CloseReason::Completed | CloseReason::Expired => {
            format!("If it had persistent volumes, `iono status {id}` says until when you can copy them")
        }
        CloseReason::CrashLoop | CloseReason::ImageUnavailable | CloseReason::PolicyViolation => {
            format!("`iono status {id}` may show why; correct that, and deploy it again")
        }
        _ => "Deploy it again".to_owned(),
    };
    let severity = if end.reason == CloseReason::Completed { Severity::Info } else { Severity::Critical };
    Finding::new(format!("lease:{id}:ended"), Kind::Ended, Subject::Lease(id), text, remedy)
        .with_severity(severity)
}
