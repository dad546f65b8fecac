//! What holders, the indexer and the exit have in common: an address on this machine, and a key that pays for gas.

use std::net::{Ipv4Addr, SocketAddr};

use iono_error::{Error, ErrorKind, Result};

use crate::daemon::Daemon;
use crate::keys;
use crate::network::Network;

/// The address at which a daemon listens. It is the same at every start.
pub(super) fn listen_address(network: &mut Network, name: &str) -> Result<SocketAddr> {
    let port = network.port(&format!("{name} listen"))?;
    Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
}

/// Gives a daemon a key and ether. Returns the endpoint by which others name it, as `KEY@HOST:PORT`.
pub(super) async fn initialise(network: &Network, name: &str, daemon: &Daemon) -> Result<String> {
    let account = keys::ensure(&network.folder().daemon(name), "hot-key").await?;
    network.fund(account).await?;
    let printed = daemon.command(&["init"]).await?;
    let Some(endpoint) = printed["endpoint"].as_str() else {
        return Err(Error::new(ErrorKind::Setup, format!("`init` of {name} has printed no endpoint"))
            .hint("install the same release of it as of `iono`"));
    };
    Ok(endpoint.to_owned())
}
