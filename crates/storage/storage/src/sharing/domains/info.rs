//! Tells an owner whether a domain works, and what to do if not.

use alloy_primitives::B256;
use iono_sharing::{DnsState, DomainName, DomainOverview, DomainStatus, SiteDomain, SiteName};
use serde::Serialize;

/// A site's own domain, for its owner.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct DomainInfo {
    /// The site's name within its vault.
    pub site: SiteName,
    /// Where the site is to be served.
    pub domain: DomainName,
    /// Whether the site is served at the domain, or else the first thing that the domain lacks.
    pub state: DomainState,
    /// When the certificate in use expires, in Unix seconds.
    pub certificate_expires: Option<u64>,
    /// What is wrong with the domain. A served domain has a problem while its renewal fails.
    pub problem: Option<String>,
    /// The records that the domain needs, for as long as it is to be served.
    pub records: Vec<DnsRecord>,
}

/// The first thing that a domain lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DomainState {
    /// The indexer does not have the domain.
    Missing,
    /// DNS gives the indexer no answer about the domain.
    Unknown,
    /// The domain's TXT record does not give it to the site.
    Unproven,
    /// The domain does not point to the indexer.
    Elsewhere,
    /// The domain has no valid certificate.
    Uncertified,
    /// The domain lacks nothing.
    Served,
}

/// A record that the owner enters in the domain's DNS.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct DnsRecord {
    /// The record's whole name.
    pub name: String,
    /// The record's type: `TXT` or `CNAME`.
    pub kind: &'static str,
    /// The record's text or target.
    pub value: String,
}

impl DomainInfo {
    /// `known` is `None` if the indexer serves no domains.
    pub(super) fn new(vault: B256, claim: SiteDomain, known: Option<&DomainOverview>) -> Self {
        let status = known.and_then(|known| known.domains.iter().find(|status| status.claim == claim));
        let SiteDomain { site, domain } = claim;
        let proof = DnsRecord { name: domain.proof_name(), kind: "TXT", value: site.label(vault) };
        let alias = known.map(|known| DnsRecord {
            name: domain.to_string(),
            kind: "CNAME",
            value: known.host.to_string(),
        });
        let problem = match (known, status) {
            (Some(known), Some(status)) => problem_of(status, &proof, &known.host),
            (Some(_), None) => {
                Some("the indexer does not have it; `iono storage recover` gives it back".to_owned())
            }
            (None, _) => Some("the indexer serves no own domains".to_owned()),
        };
        Self {
            site,
            domain,
            state: status.map_or(DomainState::Missing, state_of),
            certificate_expires: status.and_then(|status| status.certificate_expires),
            problem,
            records: [proof].into_iter().chain(alias).collect(),
        }
    }
}

fn state_of(status: &DomainStatus) -> DomainState {
    match status.dns {
        DnsState::Unanswered => DomainState::Unknown,
        DnsState::Unproven => DomainState::Unproven,
        DnsState::Elsewhere => DomainState::Elsewhere,
        DnsState::Right if status.certificate_expires.is_none() => DomainState::Uncertified,
        DnsState::Right => DomainState::Served,
    }
}

fn problem_of(status: &DomainStatus, proof: &DnsRecord, host: &DomainName) -> Option<String> {
    Some(match status.dns {
        DnsState::Unanswered => "DNS does not answer the indexer; check the domain's name servers".to_owned(),
        DnsState::Unproven => {
            format!("the TXT record of {} has to be {}, and no other", proof.name, proof.value)
        }
        DnsState::Elsewhere => format!("it has to point to {host}, and to no other address"),
        DnsState::Right => format!("it got no new certificate: {}", status.certificate_problem.as_ref()?),
    })
}
