//! The table `[sharing]` of an indexer; deploy/indexer.toml explains each setting.

use std::net::SocketAddr;

use serde::Deserialize;
use url::{Host, Url};

/// Where and how much an indexer serves.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// For plain HTTP.
    pub listen: SocketAddr,
    /// The origin of links.
    pub links_url: Url,
    /// Sites are its subdomains.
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
        let is_origin = |url: &Url| {
            matches!(url.scheme(), "http" | "https")
                && url.as_str() == url.origin().ascii_serialization() + "/"
        };
        let is_within = |host: &str, domain: &str| format!(".{host}").ends_with(&format!(".{domain}"));
        let is_local = match self.links_url.host() {
            Some(Host::Domain(host)) => is_within(host, "localhost"),
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.is_loopback(),
            None => false,
        };
        if !is_origin(&self.links_url) || !is_origin(&self.sites_url) {
            return Err("sharing.links_url and sharing.sites_url are written https://HOST, without a path");
        }
        let sites = self.sites_url.domain().ok_or("sharing.sites_url needs a domain, not an address")?;
        if self.links_url.scheme() == "http" && !is_local {
            Err("sharing.links_url needs https, or browsers do not decrypt")
        } else if is_within(self.links_url.host_str().unwrap_or_default(), sites) {
            Err("sharing.links_url must be outside the domain of sharing.sites_url")
        } else {
            Ok(())
        }
    }
}
