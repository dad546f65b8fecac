//! The exit's own servers inside the tunnels: its API and the status page.
//!
//! Their sockets are in the namespace, so the host still accepts nothing from a device, and the page sees the
//! device's own address.

use std::net::{Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use axum::Router;
use iono_http::{ConnectionLimits, Server, WhenFull};
use iono_metered::{Dialer, server};
use socket2::SockRef;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::addresses::{API_PORT, STATUS_PAGE_PORT};
use super::namespace::Namespace;
use super::status_page;
use crate::exit::Exit;

/// The connection limits of the servers inside the tunnels. The firewall limits the connections of each pass. A limit
/// for each client would count all devices of IPv6 as one, since they share a network.
const LIMITS: ConnectionLimits = ConnectionLimits {
    total: 10_000,
    when_full: WhenFull::Close,
    per_client: usize::MAX,
    exempts_loopback: false,
};
/// How long the kernel tries to deliver an answer. Until then even a closed socket keeps the namespace alive, and with
/// it the port of the kernel's WireGuard, which a restarted exit needs.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The API as devices reach it.
#[derive(Clone)]
pub(crate) struct TunnelApi {
    /// Has the key that the API proves.
    pub(crate) dialer: Dialer,
    pub(crate) routes: Router,
}

/// Starts both servers. They end when the result is dropped.
pub(super) async fn start(inside: &Namespace, exit: &Arc<Exit>, api: TunnelApi) -> Result<JoinSet<()>> {
    let api_server = listen(inside, API_PORT).await?;
    let page_server = listen(inside, STATUS_PAGE_PORT).await?;
    let mut servers = JoinSet::new();
    servers.spawn(server::serve_on(api_server, &api.dialer, api.routes)?);
    servers.spawn(status_page::serve(page_server, Arc::clone(exit)));
    Ok(servers)
}

/// Listens for IPv4 and IPv6.
async fn listen(inside: &Namespace, port: u16) -> Result<Server> {
    let address = SocketAddr::from((Ipv6Addr::UNSPECIFIED, port));
    let bound = inside.call(move || std::net::TcpListener::bind(address)).await?;
    let listener = bound.with_context(|| format!("cannot listen at port {port} of the namespace"))?;
    // Connections inherit this from their listener.
    SockRef::from(&listener).set_tcp_user_timeout(Some(DELIVERY_TIMEOUT))?;
    listener.set_nonblocking(true)?;
    Ok(Server::new(TcpListener::from_std(listener)?, LIMITS))
}
