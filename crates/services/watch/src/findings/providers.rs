//! Findings about a provider, each of which stands for all the account's leases there.

use std::collections::BTreeMap;

use iono_time::DAY;

use super::nearness;
use crate::finding::{Finding, Kind, Severity, Subject};
use crate::observation::{LiveLease, Market};
use crate::text::{date, foreign};

/// Further leases are only counted.
const MAX_NAMED_LEASES: usize = 5;

pub(super) fn of(market: &Market) -> Vec<Finding> {
    let mut by_provider: BTreeMap<u32, Vec<&LiveLease>> = BTreeMap::new();
    // A controller moves its replicas away from such providers by itself.
    for lease in market.leases.iter().filter(|lease| !lease.is_replica) {
        by_provider.entry(lease.provider).or_default().push(lease);
    }
    let mut findings = Vec::new();
    for (provider, leases) in by_provider {
        findings.extend(silence(provider, &leases));
        findings.extend(notice(provider, &leases, market.now));
    }
    findings
}

fn silence(provider: u32, leases: &[&LiveLease]) -> Option<Finding> {
    let unanswered: Vec<&LiveLease> =
        leases.iter().copied().filter(|lease| lease.workload.is_err()).collect();
    let first = unanswered.first()?;
    let reason = first.workload.as_ref().err()?;
    let text =
        format!("provider {provider} does not answer for {}: {}", name_all(&unanswered), foreign(reason));
    let id = first.id;
    let remedy =
        format!("A lease is billed unless it is paused; `iono close {id}` works without the provider");
    let name = format!("provider:{provider}:silent");
    let finding = Finding::new(name, Kind::Provider, Subject::Provider(provider), text, remedy);
    Some(finding.with_severity(Severity::Critical).once_it_has_lasted())
}

fn notice(provider: u32, leases: &[&LiveLease], now: u64) -> Option<Finding> {
    let notice = leases.iter().find_map(|lease| lease.notice)?;
    let name = format!("provider:{provider}:notice");
    let first_end = leases.iter().map(|lease| lease.ends_at).min()?;
    if let Some((start, end)) = notice.maintenance_at.zip(notice.end_to_wait_for(first_end)) {
        let text = format!(
            "provider {provider} expects to be down from {} to {}, and {} will then go on",
            date(start),
            date(end),
            name_all(leases)
        );
        let remedy = "Wait: volumes stay, and downtime is not billed".to_owned();
        let finding = Finding::new(name, Kind::Notice, Subject::Provider(provider), text, remedy);
        return Some(finding.with_severity(Severity::Info));
    }
    let maintenance = notice.maintenance_at.map(|at| format!(" of maintenance at {}", date(at)));
    let text = format!(
        "provider {provider} has given notice{}, so {} cannot be extended or renewed",
        maintenance.unwrap_or_default(),
        name_all(leases)
    );
    let remedy = "Copy your data with `iono cp`, and deploy at another provider".to_owned();
    let finding = Finding::new(name, Kind::Notice, Subject::Provider(provider), text, remedy);
    let Some(maintenance_at) = notice.maintenance_at else { return Some(finding) };
    let seconds_left = maintenance_at.saturating_sub(now);
    // A time is news even if it is far away.
    Some(finding.with_level(1 + nearness(seconds_left)).critical_if(seconds_left < DAY))
}

fn name_all(leases: &[&LiveLease]) -> String {
    let named: Vec<String> = leases.iter().take(MAX_NAMED_LEASES).map(|lease| lease.id.to_string()).collect();
    let list = named.join(", ");
    match leases.len() {
        1 => format!("lease {list}"),
        count if count <= MAX_NAMED_LEASES => format!("leases {list}"),
        count => format!("leases {list} and {} more", count - MAX_NAMED_LEASES),
    }
}
