//! The table `[sharing]` of an indexer; deploy/indexer.toml explains each setting.

use std::net::SocketAddr;
use std::path::PathBuf;

use iono_acme::AuthoritySettings;
use iono_sharing::DomainName;
use serde::Deserialize;
use url::{Host, Url};

/// Where and how much an indexer serves.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The address at which the server takes plain HTTP.
    pub listen: SocketAddr,
    /// The origin of links.
    pub links_url: Url,
    /// The origin of which each site is a subdomain.
    pub sites_url: Url,
    /// What all links and sites of a vault may serve in a day.
    #[serde(default = "default_daily_gib")]
    pub daily_gib: u32,
    /// With this table, sites can have domains of their own.
    pub domains: Option<DomainSettings>,
}

/// Where the own domains of sites are served, and who issues their certificates.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DomainSettings {
    /// The name to which owners point their domains.
    pub host: DomainName,
    /// The address that gets the connections to port 80 of that name.
    pub listen_http: SocketAddr,
    /// The address that gets the connections to port 443 of that name.
    pub listen_https: SocketAddr,
    /// Whether the operator agrees to the certificate authority's terms of service.
    #[serde(default)]
    pub agree_to_terms: bool,
    /// The URL of the authority's directory. The default is that of Let's Encrypt.
    pub directory: Option<Url>,
    /// An e-mail address for the authority's notices.
    pub contact: Option<String>,
    /// A PEM file with the root certificate of a private authority's own server.
    pub root_certificate: Option<PathBuf>,
    /// The resolver that is asked in place of those in /etc/resolv.conf.
    pub resolver: Option<SocketAddr>,
}

impl DomainSettings {
    pub(crate) fn authority(&self) -> AuthoritySettings {
        AuthoritySettings {
            directory: self.directory.clone().map_or(AuthoritySettings::default().directory, String::from),
            contact: self.contact.clone(),
            root_certificate: self.root_certificate.clone(),
        }
    }
}

fn default_daily_gib() -> u32 {
    1_000
}

impl Settings {
    /// Refuses origins at which links would not work, or that a site could share with them.
    pub fn check(&self) -> Result<(), &'static str> {
        if !is_origin(&self.links_url) || !is_origin(&self.sites_url) {
            return Err("sharing.links_url and sharing.sites_url are written https://HOST, without a path");
        }
        let sites = self.sites_url.domain().ok_or("sharing.sites_url needs a domain, not an address")?;
        if self.links_url.scheme() == "http" && !is_local(&self.links_url) {
            return Err("sharing.links_url needs https, or browsers do not decrypt");
        }
        if is_within(self.links_url.host_str().unwrap_or_default(), sites) {
            return Err("sharing.links_url must be outside the domain of sharing.sites_url");
        }
        if self.domains.as_ref().is_some_and(|domains| !domains.agree_to_terms) {
            return Err(
                "read the certificate authority's terms, and set sharing.domains.agree_to_terms = true",
            );
        }
        Ok(())
    }

    /// Whether the indexer serves links, or the subdomains of sites, under this name.
    pub(crate) fn reserves(&self, host: &str) -> bool {
        self.links_url.host_str() == Some(host)
            || self.sites_url.domain().is_some_and(|sites| is_within(host, sites))
    }
}

/// Whether the URL has a scheme, a host and a port, and nothing else.
fn is_origin(url: &Url) -> bool {
    matches!(url.scheme(), "http" | "https") && url.as_str() == url.origin().ascii_serialization() + "/"
}

/// Whether the host is this domain or one of its subdomains.
fn is_within(host: &str, domain: &str) -> bool {
    host == domain || host.ends_with(&format!(".{domain}"))
}

/// Browsers give pages of the same machine their cryptography without TLS.
fn is_local(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(host)) => is_within(host, "localhost"),
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}
