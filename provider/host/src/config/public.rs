//! The `[public]` section and the `[[certificate]]` tables: what is published about this provider, and the names
//! under which it is reached.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;

use iono_lease_api::AbusePolicy;
use iono_primitives::Region;
use iono_primitives::attributes::{Compliance, Compute, Connectivity};
use serde::{Deserialize, Serialize};

use super::{AcceptedTokens, ConfigError};

/// What the registry publishes about this provider.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Public {
    /// `host:port` under which tenants reach the lease API.
    pub endpoint: String,
    /// Domain whose `*.domain` resolves to this provider; services get `<service>-<lease>.<domain>`.
    pub domain: String,
    /// Public port of `http`, if it differs from the listening port.
    #[serde(default)]
    pub http_port: Option<u16>,
    /// Public port of `https`, if it differs from the listening port.
    #[serde(default)]
    pub https_port: Option<u16>,
    /// PEM file with the certificate chain for `*.domain`; without it services are served over plain HTTP only.
    #[serde(default)]
    pub certificate: Option<PathBuf>,
    /// PEM file with the private key of `certificate`.
    #[serde(default)]
    pub certificate_key: Option<PathBuf>,
    /// Where the machine is located.
    #[serde(default)]
    pub region: Region,
    /// Addresses of this machine that leases can have for themselves.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub addresses: BTreeSet<IpAddr>,
    /// The accepted payment tokens.
    #[serde(default)]
    pub tokens: AcceptedTokens,
    /// Compute tier (SP-5) as the owner says; measured when left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compute: Option<Compute>,
    /// Connectivity tier as the owner says.
    #[serde(default = "default_connectivity")]
    pub connectivity: Connectivity,
    /// Standards for which the provider is audited.
    #[serde(default)]
    pub compliance: BTreeSet<Compliance>,
    /// The mail address or HTTPS URL at which others report abuse by tenants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub abuse_contact: Option<String>,
    /// The HTTPS URL of the terms under which this provider rents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terms: Option<String>,
}

/// The certificate of a tenant's own host name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HostCertificate {
    /// The name, or `*.name` for all names one level below it.
    pub host: String,
    /// PEM file with the certificate chain.
    pub chain: PathBuf,
    /// PEM file with the certificate's private key.
    pub key: PathBuf,
}

impl Default for Public {
    fn default() -> Self {
        Self {
            endpoint: String::new(),
            domain: String::new(),
            addresses: BTreeSet::new(),
            http_port: None,
            https_port: None,
            certificate: None,
            certificate_key: None,
            region: Region::default(),
            tokens: AcceptedTokens::default(),
            compute: None,
            connectivity: default_connectivity(),
            compliance: BTreeSet::new(),
            abuse_contact: None,
            terms: None,
        }
    }
}

/// The lowest tier, which every connection reaches.
fn default_connectivity() -> Connectivity {
    Connectivity::Low
}

fn wrong(key: &'static str, why: &str) -> Result<(), ConfigError> {
    Err(ConfigError::Value { key, why: why.to_owned() })
}

/// Whether a text is a lower-case DNS name.
fn is_dns_name(name: &str) -> bool {
    let label = |label: &str| {
        let known = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
        !label.is_empty() && label.len() <= 63 && label.bytes().all(known)
    };
    name.len() <= 253 && name.split('.').all(label)
}

impl Public {
    pub(super) fn validate(&self) -> Result<(), ConfigError> {
        if self.certificate.is_some() != self.certificate_key.is_some() {
            return wrong("public.certificate", "name both the certificate and its key, or none");
        }
        let port = self.endpoint.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
        if self.endpoint.len() > 128 || port.is_none_or(|port| port == 0) {
            return wrong("public.endpoint", "write host:port, at most 128 bytes");
        }
        if self.domain.len() > 180 || !is_dns_name(&self.domain) {
            return wrong("public.domain", "write a lower-case DNS name, such as apps.example.org");
        }
        if !self.tokens.is_valid() {
            return wrong(
                "public.tokens",
                "name at least one token, by its symbol, its address or its number below 48",
            );
        }
        if self.abuse_contact.as_deref().is_some_and(|text| !AbusePolicy::is_contact(text)) {
            return wrong("public.abuse_contact", "write a mail address or an https URL, at most 150 bytes");
        }
        if self.terms.as_deref().is_some_and(|text| !AbusePolicy::is_url(text)) {
            return wrong("public.terms", "write an https URL, at most 150 bytes");
        }
        Ok(())
    }

    /// The abuse contact and the terms, as the lease API publishes them.
    #[must_use]
    pub fn abuse_policy(&self) -> AbusePolicy {
        AbusePolicy { abuse_contact: self.abuse_contact.clone(), terms: self.terms.clone() }
    }

    /// The endpoint's host: a name or an address.
    #[must_use]
    pub fn endpoint_host(&self) -> &str {
        let host = self.endpoint.rsplit_once(':').map_or("", |(host, _)| host);
        host.trim_start_matches('[').trim_end_matches(']')
    }

    /// Keys that still have a name reserved for examples (RFC 2606) from the template. Tenants could not reach
    /// this provider under them.
    #[must_use]
    pub fn placeholder_keys(&self) -> Vec<&'static str> {
        let names = [("public.endpoint", self.endpoint_host()), ("public.domain", &self.domain)];
        names.into_iter().filter(|(_, name)| is_example(name)).map(|(key, _)| key).collect()
    }
}

fn is_example(name: &str) -> bool {
    let reserved = ["example", "example.org", "example.com", "example.net"];
    reserved.iter().any(|reserved| {
        name.strip_suffix(reserved).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
    })
}

impl HostCertificate {
    pub(super) fn validate(&self) -> Result<(), ConfigError> {
        if is_dns_name(self.host.strip_prefix("*.").unwrap_or(&self.host)) {
            return Ok(());
        }
        wrong("certificate.host", "write a lower-case DNS name, or *. and one")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::template::TEMPLATE;
    use crate::config::{Config, Role};

    #[test]
    fn the_templates_names_are_placeholders() {
        let config: Config = toml::from_str(TEMPLATE).unwrap();
        assert_eq!(config.public.placeholder_keys(), ["public.endpoint", "public.domain"]);
        let with = |endpoint: &str, domain: &str| Public {
            endpoint: endpoint.to_owned(),
            domain: domain.to_owned(),
            ..config.public.clone()
        };
        assert!(with("[2001:db8::7]:8443", "myexample.org").placeholder_keys().is_empty());
        assert_eq!(with("[2001:db8::7]:8443", "a.b").endpoint_host(), "2001:db8::7");
        assert_eq!(with("203.0.113.7:1", "apps.example").placeholder_keys(), ["public.domain"]);
    }

    #[test]
    fn certificates_of_hosts_are_tables() {
        let table = "[[certificate]]\nhost = '*.shop.test'\nchain = '/c'\nkey = '/k'\n";
        let config =
            Config::parse(Role::Provider, "t", &format!("{TEMPLATE}\n{table}{table}"), [], &[]).unwrap();
        assert_eq!(config.certificates.len(), 2);
        assert_eq!(config.certificates[0].host, "*.shop.test");
        let unknown = format!("{TEMPLATE}\n{table}port = 1\n");
        assert!(
            Config::parse(Role::Provider, "t", &unknown, [], &[]).unwrap_err().to_string().contains("port")
        );
    }
}
