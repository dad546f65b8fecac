//! The ports at which a provider's daemon serves tenants.

use std::net::{IpAddr, SocketAddr};

use anyhow::Result;

use crate::paths::{self, PORTS_PER_RANGE};

/// Ports of a provider that no other test uses.
#[derive(Debug, Clone)]
pub struct ProviderListeners {
    /// Address of its lease API.
    pub lease_api: SocketAddr,
    /// Port of its tenants' HTTP services on 127.0.0.1.
    pub http_port: u16,
    first_lease_port: u16,
}

impl ProviderListeners {
    /// Reserves the ports, with the lease API at this address of the machine.
    ///
    /// # Errors
    /// When too few ports are free.
    pub fn reserve(host: IpAddr) -> Result<Self> {
        Ok(Self {
            lease_api: SocketAddr::new(host, paths::free_port()?),
            http_port: paths::free_port()?,
            first_lease_port: paths::free_port_range()?,
        })
    }

    /// The settings of a provider that listens here, serves names below `domain`, and takes the devnet's tokens.
    #[must_use]
    pub fn settings(&self, domain: &str) -> String {
        let Self { lease_api, http_port, first_lease_port } = self;
        let last_lease_port = first_lease_port + PORTS_PER_RANGE - 1;
        format!(
            "[listen]\n\
             lease_api = '{lease_api}'\n\
             http = '127.0.0.1:{http_port}'\n\
             ports = '{first_lease_port}-{last_lease_port}'\n\
             [public]\n\
             endpoint = '{lease_api}'\n\
             domain = '{domain}'\n\
             tokens = [0, 1]\n"
        )
    }
}
