//! The findings of leases, which `iono status`, `iono ps`, `iono watch` and the portal all show. Nothing here does I/O.
//!
//! A *finding* is something that needs the tenant's attention, with a remedy. Its *level* rises when the matter gets
//! worse, so that it is reported again. A provider *drains* when it takes no new leases and extends none, as before
//! maintenance; its *notice* announces that.

mod providers;
mod workload;

use iono_health::{About, Finding, Kind, Severity};
use iono_lease_api::{LimitHit, Notice};
use iono_time::format::{format_span, format_timestamp};
use iono_time::{DAY, HOUR, unix_now};

use super::{LeaseDetails, LeaseOverview, LeaseSummary, ServiceSummary};
use crate::spending_keys::{RenewalState, RenewalStatus};

/// What decides about the findings of a lease that is active or paused.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct LeaseHealth {
    /// The lease's number.
    pub id: u64,
    /// The tenant's name for the lease.
    pub name: Option<String>,
    /// The service whose controller extends and replaces the lease.
    pub replica_of: Option<String>,
    /// The number of the lease's provider.
    pub provider: u32,
    /// Whether the lease is paused.
    pub is_paused: bool,
    /// The end of the lease's paid time, in unix seconds.
    pub ends_at: u64,
    /// The seconds until the end of the paid time, by the chain's clock.
    pub seconds_left: u64,
    /// Whether the end of the paid time is near enough for a finding, and no renewal will move it.
    pub ends_soon: bool,
    /// Why the lease will not be renewed although it is marked as renewing, and what to do.
    pub renewal_problem: Option<&'static str>,
    /// The notice of the lease's provider, if that drains.
    pub notice: Option<Notice>,
    /// The lease's services. There are none unless its provider has answered.
    pub services: Vec<ServiceSummary>,
    /// Why the lease's provider has not answered.
    pub provider_error: Option<String>,
    /// Whether the lease is billed, and its provider has no manifest.
    pub lacks_manifest: bool,
    /// The limits that the lease's replicas have reached.
    pub limits_hit: Vec<LimitHit>,
    /// When the lease's present series of crashes was first seen, in unix seconds. Only `iono watch` sets it, since it
    /// remembers what it saw before.
    pub crashing_since: Option<u64>,
}

impl LeaseHealth {
    /// The findings of some leases. A finding about a provider appears once, for all the leases at that provider.
    pub fn findings_of(leases: &[Self]) -> Vec<Finding> {
        leases.iter().flat_map(Self::own_findings).chain(Self::findings_of_providers(leases)).collect()
    }

    /// The findings of this lease and of its provider.
    pub fn findings(&self) -> Vec<Finding> {
        Self::findings_of(std::slice::from_ref(self))
    }

    /// The findings that are not about its provider.
    pub fn own_findings(&self) -> Vec<Finding> {
        let mut findings = Vec::from_iter(self.crash());
        findings.extend(self.restored());
        // The lease is a replica of a service. The service's controller extends and replaces it, and the findings of
        // the service say if that fails.
        if self.replica_of.is_some() {
            return findings;
        }
        findings.extend([self.ending(), self.renewal(), self.paused()].into_iter().flatten());
        findings.extend([self.missing_manifest(), self.down()].into_iter().flatten());
        findings.extend(self.limits());
        findings
    }

    /// Adds the state of the lease's renewal and its provider's notice, which decide whether it goes on after its paid
    /// time.
    #[must_use]
    pub fn with_outlook(self, renewal: Option<&RenewalStatus>, notice: Option<Notice>) -> Self {
        // A pause and a notice are findings of their own.
        let has_own_finding = |state| matches!(state, RenewalState::NotActive | RenewalState::ProviderDrains);
        let renewal = renewal.filter(|renewal| !has_own_finding(renewal.state));
        Self { renewal_problem: renewal.and_then(RenewalStatus::problem), notice, ..self }
    }

    /// Takes the services that the lease's provider has reported.
    pub fn note_services(&mut self, services: Vec<ServiceSummary>) {
        let is_billed = !self.is_paused && self.seconds_left > 0;
        // Every manifest has a service.
        self.lacks_manifest = is_billed && services.is_empty();
        self.services = services;
    }

    /// A lease as findings name it.
    pub fn about(id: u64, name: Option<&str>) -> About {
        let title = name.map_or_else(|| format!("lease {id}"), |name| format!("lease {id} ({name})"));
        About::new(format!("lease:{id}"), title)
    }

    fn finding(&self, kind: Kind, matter: &str, text: String, remedy: String) -> Finding {
        Self::about(self.id, self.shown_name()).finding(kind, matter, text, remedy)
    }

    fn shown_name(&self) -> Option<&str> {
        self.replica_of.as_deref().or(self.name.as_deref())
    }

    /// The chain's time, computed from the lease's end and the seconds that are left. After the end these are always 0,
    /// so this machine's clock is used.
    fn now(&self) -> u64 {
        match self.seconds_left {
            0 => unix_now().max(self.ends_at),
            seconds_left => self.ends_at.saturating_sub(seconds_left),
        }
    }

    fn ending(&self) -> Option<Finding> {
        if !self.ends_soon || self.is_paused {
            return None;
        }
        let text = format!("it ends in {}, at {}", format_span(self.seconds_left), date(self.ends_at));
        let remedy = match self.notice {
            Some(_) => {
                "Its provider has given notice and extends no lease, so move it to another one".to_owned()
            }
            None => format!("`iono extend {} 24h` pays for another day", self.id),
        };
        let finding = self.finding(Kind::Ending, "ending", text, remedy);
        Some(finding.with_deadline(self.ends_at, self.now()).critical_if(self.seconds_left < HOUR))
    }

    fn renewal(&self) -> Option<Finding> {
        let id = self.id;
        let text =
            format!("it will not be renewed, and ends at {}: {}", date(self.ends_at), self.renewal_problem?);
        let remedy =
            format!("`iono status {id}` shows the renewal, and `iono extend {id} 24h` pays for another day");
        let mut finding = self.finding(Kind::Renewal, "renewal", text, remedy);
        // `with_deadline` would raise the level as the end comes near. That is not wanted here, since `ending` reports
        // a near end as a finding of its own.
        finding.deadline = Some(self.ends_at);
        Some(finding.critical_if(self.seconds_left < DAY))
    }

    fn paused(&self) -> Option<Finding> {
        if !self.is_paused {
            return None;
        }
        let text = format!("it is paused at provider {}, and is not billed", self.provider);
        let remedy = format!(
            "`iono status {}` says why, and sends the manifest again if the provider has lost it",
            self.id
        );
        let finding = self.finding(Kind::Paused, "paused", text, remedy);
        Some(finding.with_severity(Severity::Critical).once_it_has_lasted())
    }
}

impl LeaseSummary {
    /// What decides about the lease's findings; `None` unless it is active or paused.
    pub fn health(&self) -> Option<LeaseHealth> {
        let mut health = LeaseHealth {
            id: self.order,
            name: self.name.clone(),
            provider: self.provider?,
            is_paused: self.state == "paused",
            ends_at: self.ends_at?,
            seconds_left: self.seconds_left?,
            ends_soon: self.warning.is_some(),
            provider_error: self.provider_error.clone(),
            ..LeaseHealth::default()
        };
        if let Some(services) = &self.services {
            health.note_services(services.clone());
        }
        Some(health)
    }

    /// Sentences about what needs the tenant's attention.
    pub fn warnings(&self) -> Vec<String> {
        self.health().as_ref().map(sentences).unwrap_or_default()
    }
}

impl LeaseDetails {
    /// What decides about the lease's findings; `None` unless it is active or paused.
    pub fn health(&self) -> Option<LeaseHealth> {
        let seconds_left = self.seconds_left?;
        let is_billed = self.state == "active" && seconds_left > 0;
        Some(LeaseHealth {
            id: self.lease,
            provider: self.provider,
            is_paused: self.state == "paused",
            ends_at: self.ends_at?,
            seconds_left,
            ends_soon: self.warning.is_some(),
            services: self.services.iter().flatten().cloned().map(ServiceSummary::from).collect(),
            provider_error: self.provider_error.as_ref().map(ToString::to_string),
            lacks_manifest: is_billed && self.services.is_some() && self.manifest_hash.is_none(),
            limits_hit: self.limits_hit.clone(),
            ..LeaseHealth::default()
        })
    }

    /// Sentences about what needs the tenant's attention. Of an ended lease they say which limits it has reached, or why
    /// its provider does not tell.
    pub fn warnings(&self) -> Vec<String> {
        let Some(health) = self.health() else {
            let limits = self.limits_hit.iter().map(|limit| limit.message.clone());
            return self.provider_error.iter().map(ToString::to_string).chain(limits).collect();
        };
        sentences(&health)
    }
}

impl LeaseOverview {
    /// [`LeaseSummary::health`] of one of its leases, with the renewal and the notice.
    pub fn health_of(&self, lease: &LeaseSummary) -> Option<LeaseHealth> {
        let notice = self.notices.get(&lease.order).copied();
        Some(lease.health()?.with_outlook(self.renewals.get(&lease.order), notice))
    }
}

fn sentences(health: &LeaseHealth) -> Vec<String> {
    health.findings().iter().map(ToString::to_string).collect()
}

fn date(unix_seconds: u64) -> String {
    format_timestamp(unix_seconds.saturating_mul(1_000))
}

#[cfg(test)]
mod tests;
