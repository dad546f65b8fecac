//! Findings about a provider, each of which stands for all the leases there.

use std::collections::BTreeMap;

use iono_health::{About, Finding, Kind, Severity};
use iono_time::DAY;

use super::{LeaseHealth, date};

/// Largest number of leases that a finding names. It only counts the others.
const MAX_NAMED_LEASES: usize = 5;

impl LeaseHealth {
    /// The findings about the providers of some leases.
    pub fn findings_of_providers(leases: &[Self]) -> Vec<Finding> {
        let mut by_provider: BTreeMap<u32, Vec<&Self>> = BTreeMap::new();
        for lease in leases {
            by_provider.entry(lease.provider).or_default().push(lease);
        }
        let mut findings = Vec::new();
        for (provider, mut leases) in by_provider {
            let about = About::new(format!("provider:{provider}"), format!("provider {provider}"));
            findings.extend(silence(&about, &leases));
            // A controller moves its replicas away by itself.
            leases.retain(|lease| lease.replica_of.is_none());
            findings.extend(notice(&about, &leases));
        }
        findings
    }
}

fn silence(about: &About, leases: &[&LeaseHealth]) -> Option<Finding> {
    // A paused replica costs nothing, and its controller replaces it.
    let matters = |lease: &LeaseHealth| !lease.is_paused || lease.replica_of.is_none();
    let unanswered: Vec<&LeaseHealth> =
        leases.iter().copied().filter(|lease| lease.provider_error.is_some() && matters(lease)).collect();
    let first = unanswered.first()?;
    let text =
        format!("it does not answer for {}: {}", name_all(&unanswered), first.provider_error.as_ref()?);
    let remedy = match &first.replica_of {
        // A replica gets no advice to close it, since it may hold the only copy of its service's latest writes.
        Some(service) => format!(
            "The replica is billed meanwhile; `iono service status {service}` shows what its controller does about it"
        ),
        None => {
            format!(
                "A lease is billed unless it is paused; `iono close {}` gives it up with its data",
                first.id
            )
        }
    };
    let finding = about.finding(Kind::Provider, "silent", text, remedy);
    let has_own_lease = unanswered.iter().any(|lease| lease.replica_of.is_none());
    Some(finding.critical_if(has_own_lease).once_it_has_lasted())
}

fn notice(about: &About, leases: &[&LeaseHealth]) -> Option<Finding> {
    let (notice, now) = leases.iter().find_map(|lease| Some((lease.notice?, lease.now())))?;
    let first_end = leases.iter().map(|lease| lease.ends_at).min()?;
    let names = name_all(leases);
    // Short maintenance that is over before any of the leases ends is no reason to move.
    if let Some((start, end)) = notice.maintenance_at.zip(notice.end_to_wait_for(first_end)) {
        let text = format!(
            "it expects to be down from {} to {}, and {names} will then go on",
            date(start),
            date(end)
        );
        let remedy = "Wait: volumes stay, and downtime is not billed";
        return Some(about.finding(Kind::Notice, "notice", text, remedy).with_severity(Severity::Info));
    }
    let maintenance = notice.maintenance_at.map(|start| match notice.maintenance_until {
        Some(end) => format!(" of maintenance from {} to {}", date(start), date(end)),
        None => format!(" of maintenance at {}", date(start)),
    });
    let text = format!(
        "it has given notice{}, so {names} cannot be extended or renewed",
        maintenance.unwrap_or_default()
    );
    let remedy = "Copy your data with `iono cp`, and deploy at another provider";
    let finding = about.finding(Kind::Notice, "notice", text, remedy);
    let Some(maintenance_at) = notice.maintenance_at else { return Some(finding) };
    // A notice with a time gets a higher level than one without. So it is reported again when the provider names a
    // time, even if that is far away.
    let finding = finding.worse_by(1).with_deadline(maintenance_at, now);
    Some(finding.critical_if(maintenance_at.saturating_sub(now) < DAY))
}

fn name_all(leases: &[&LeaseHealth]) -> String {
    let name = |lease: &&LeaseHealth| match lease.shown_name() {
        Some(name) => format!("{} ({name})", lease.id),
        None => lease.id.to_string(),
    };
    let list = leases.iter().take(MAX_NAMED_LEASES).map(name).collect::<Vec<_>>().join(", ");
    match leases.len() {
        1 => format!("lease {list}"),
        count if count <= MAX_NAMED_LEASES => format!("leases {list}"),
        count => format!("leases {list} and {} more", count - MAX_NAMED_LEASES),
    }
}
