//! Adds to the findings of leases what only a watcher knows: earlier crashes, ends, and how seldom it looks.

use std::time::Duration;

use iono_client::lease::LeaseHealth;
use iono_health::{Finding, Kind, Severity};
use iono_primitives::{CloseReason, LeaseId};
use iono_time::Timestamp;

use super::{Found, about};
use crate::history::History;
use crate::observation::{EndedLease, Job, LiveLease, Market};
use crate::subject::Subject;
use crate::text::date;

pub(super) fn of(market: &Market, jobs: &[Job], history: &History, min_notice: Duration) -> Found {
    let complete = |lease: &LiveLease| {
        let mut health = lease.health.clone();
        health.crashing_since =
            history.crashing_since(LeaseId(health.id), market.now).map(Timestamp::as_secs);
        let is_followed = jobs.iter().any(|job| job.has_process && job.leases.contains(&health.id));
        // A lease usually counts as ending soon in the last quarter of its time. For a short lease, that quarter could
        // fall between two looks, so the warning comes at least `min_notice` before the end.
        health.ends_soon |= !lease.will_renew && !is_followed && health.seconds_left < min_notice.as_secs();
        health
    };
    let mut leases: Vec<LeaseHealth> = market.leases.iter().map(complete).collect();
    let mut found = Vec::new();
    for lease in &leases {
        found.extend(
            lease.own_findings().into_iter().map(|finding| (subject_of(&finding, lease.id), finding)),
        );
    }
    leases.sort_by_key(|lease| lease.provider);
    for at_one in leases.chunk_by(|one, other| one.provider == other.provider) {
        found.extend(about(
            &Subject::Provider(at_one[0].provider),
            LeaseHealth::findings_of_providers(at_one),
        ));
    }
    found
}

fn subject_of(finding: &Finding, lease: u64) -> Subject {
    match finding.kind {
        Kind::Crash | Kind::Down | Kind::Restored => Subject::Workload(lease),
        _ => Subject::Lease(lease),
    }
}

/// The finding about an end that the tenant has not asked for.
pub(crate) fn of_end(end: &EndedLease) -> Finding {
    let id = end.id;
    let text = format!("it ended at {} at provider {}: {}", date(end.stopped_at), end.provider, end.reason);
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
    LeaseHealth::about(id.0, end.name.as_deref())
        .finding(Kind::Ended, "ended", text, remedy)
        .with_severity(severity)
}
