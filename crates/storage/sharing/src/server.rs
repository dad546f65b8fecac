//! The public HTTP server. The `Host` of a request decides between links and a site, so they never share an origin.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::header::HOST;
use axum::http::uri::Authority;
use axum::http::{HeaderValue, Request};
use axum::response::{IntoResponse as _, Response};
use hyper::body::Incoming;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use iono_net::Counts;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::failure::Failure;
use crate::service::Sharing;
use crate::{link_routes, site_routes};

/// Each may hold a window of a file in memory.
const MAX_CONNECTIONS: usize = 512;
/// Of one IPv4 address or IPv6 network. Loopback is the operator's proxy, and has no limit of its own.
const MAX_CONNECTIONS_OF_CLIENT: usize = 64;
/// For the head of a request, and for a client that takes no data.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_BUFFER_BYTES: usize = 64 << 10;

impl Sharing {
    /// Serves links and sites until it is dropped.
    pub async fn serve(self: Arc<Self>, listener: TcpListener) {
        let (links, by_client) = (link_routes::routes(Arc::clone(&self)), Counts::default());
        let mut connections = JoinSet::new();
        loop {
            let (stream, peer) = iono_net::accept(&listener).await;
            while connections.try_join_next().is_some() {}
            let limit = if peer.ip().to_canonical().is_loopback() {
                MAX_CONNECTIONS
            } else {
                MAX_CONNECTIONS_OF_CLIENT
            };
            let permit = by_client.acquire(client_of(peer), limit);
            if permit.is_none() || connections.len() >= MAX_CONNECTIONS {
                metrics::counter!("iono_indexer_sharing_refused_connections_total").increment(1);
                continue;
            }
            let connection = Arc::clone(&self).serve_connection(stream, links.clone());
            connections.spawn(async move {
                if let Err(error) = connection.await {
                    tracing::debug!(%error, "a visitor's connection failed");
                }
                drop(permit);
            });
        }
    }

    async fn serve_connection(self: Arc<Self>, stream: TcpStream, links: Router) -> std::io::Result<()> {
        stream.set_nodelay(true)?;
        #[cfg(target_os = "linux")]
        socket2::SockRef::from(&stream).set_tcp_user_timeout(Some(IDLE_TIMEOUT))?;
        let mut http = hyper::server::conn::http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT).max_buf_size(MAX_BUFFER_BYTES);
        let service = service_fn(move |request| Arc::clone(&self).answer(links.clone(), request));
        http.serve_connection(TokioIo::new(stream), service).await.map_err(std::io::Error::other)
    }

    async fn answer(
        self: Arc<Self>,
        links: Router,
        request: Request<Incoming>,
    ) -> Result<Response, Infallible> {
        let host = request.headers().get(HOST).and_then(|host| Authority::try_from(host.as_bytes()).ok());
        let host = host.map(|host| host.host().to_ascii_lowercase()).unwrap_or_default();
        let is_links = self.settings.as_ref().is_some_and(|own| own.links_url.host_str() == Some(&host));
        let sites = self.settings.as_ref().and_then(|own| own.sites_url.domain());
        let label = host.split_once('.').filter(|(_, domain)| Some(*domain) == sites).map(|(label, _)| label);
        let (kind, mut response) = match label {
            Some(label) => ("site", site_routes::serve(self, label.to_owned(), request.into_parts().0).await),
            None if is_links => ("link", TowerToHyperService::new(links).call(request).await?),
            None => ("other", Failure::NOT_FOUND.into_response()),
        };
        response.headers_mut().insert("x-content-type-options", HeaderValue::from_static("nosniff"));
        // Turns `document.domain` off, with which two sites could share an origin.
        response.headers_mut().insert("origin-agent-cluster", HeaderValue::from_static("?1"));
        let status = response.status().as_str().to_owned();
        metrics::counter!("iono_indexer_sharing_requests_total", "kind" => kind, "status" => status)
            .increment(1);
        Ok(response)
    }
}

fn client_of(peer: SocketAddr) -> IpAddr {
    match peer.ip().to_canonical() {
        IpAddr::V6(address) => IpAddr::V6((address.to_bits() >> 64 << 64).into()),
        address => address,
    }
}
