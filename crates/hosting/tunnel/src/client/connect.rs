//! Makes one connection to the gateway.

use std::net::SocketAddr;
use std::time::Duration;

use rustls_pki_types::ServerName;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::Shared;
use crate::link::Link;
use crate::read_ahead::ReadAhead;
use crate::wire::{Message, Role};
use crate::{KeepAlive, TunnelError, socket};

/// Timeout for one address. Short, because a name may have several addresses, and because the kernel retries an
/// old attempt less and less often: after an outage a new one succeeds sooner.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Connects, does the TLS handshake and sends the hello with the connection's role.
pub(super) async fn connect(shared: &Shared, role: Role, keep_alive: KeepAlive) -> Result<Link, TunnelError> {
    let limit = shared.limits.handshake_timeout;
    timeout(limit, try_connect(shared, role, keep_alive)).await.unwrap_or(Err(TunnelError::Timeout))
}

async fn try_connect(shared: &Shared, role: Role, keep_alive: KeepAlive) -> Result<Link, TunnelError> {
    let stream = connect_tcp(&shared.gateway).await?;
    socket::configure(&stream, keep_alive);
    let peer = stream.peer_addr()?;
    // The server is verified by its pin. The name is not checked, and rustls sends no SNI for an address.
    let tls = shared.connector.connect(ServerName::IpAddress(peer.ip().into()), ReadAhead::new(stream)).await;
    let tls = tls.map_err(|why| TunnelError::Handshake { peer: peer.to_string(), why })?;
    let mut link = Link::new(tls.into())?;
    link.send(&Message::Hello(role)).await?;
    Ok(link)
}

async fn connect_tcp(gateway: &str) -> Result<TcpStream, TunnelError> {
    let addresses: Vec<SocketAddr> = lookup_host(gateway).await?.collect();
    let mut last_error = TunnelError::Timeout;
    for address in addresses {
        match timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => return Ok(stream),
            Ok(Err(error)) => last_error = error.into(),
            Err(_) => last_error = TunnelError::Timeout,
        }
    }
    Err(last_error)
}
