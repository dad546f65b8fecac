//! The table `[sharing]` of an indexer; deploy/indexer.toml explains each setting.

use std::net::SocketAddr;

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
        Ok(())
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
