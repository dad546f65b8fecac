//! The public HTTP server. The `Host` of a request decides between links and a site, so they never share an origin.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::http::header::HOST;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue};
use axum::response::{IntoResponse as _, Response};
use iono_http::{Connection, ConnectionLimits, Http1, Protocol, Server, WhenFull};
use rustls::ServerConfig;
use tokio::net::TcpListener;
use tower::ServiceExt as _;

use crate::failure::Failure;
use crate::service::Sharing;
use crate::settings::Settings;
use crate::{link_routes, site_routes};

/// The connection limits of the public server. Each connection may hold a window of a file in memory. Loopback is the
/// operator's proxy, which brings many clients.
const LIMITS: ConnectionLimits =
    ConnectionLimits { total: 512, when_full: WhenFull::Close, per_client: 64, exempts_loopback: true };
/// How long the head of a request is waited for, and a client that takes no data.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
const PROTOCOL: Protocol =
    Protocol::Http1(Http1 { header_timeout: IDLE_TIMEOUT, max_buffer_bytes: Some(64 << 10) });

/// What a request's host stands for.
#[derive(Debug, PartialEq, Eq)]
enum Origin {
    Links,
    Site { label: String },
    Unknown,
}

impl Origin {
    /// Finds what a host stands for. `host` is in lower case, and has no port.
    fn of(host: &str, settings: &Settings) -> Self {
        if let Some((label, domain)) = host.split_once('.')
            && settings.sites_url.domain() == Some(domain)
        {
            return Self::Site { label: label.to_owned() };
        }
        if settings.links_url.host_str() == Some(host) { Self::Links } else { Self::Unknown }
    }

    fn metric_label(&self) -> &'static str {
        match self {
            Self::Links => "link",
            Self::Site { .. } => "site",
            Self::Unknown => "other",
        }
    }
}

impl Sharing {
    /// Serves links and sites until the future is dropped.
    pub async fn serve(self: Arc<Self>, listener: TcpListener) {
        let links = link_routes::routes(Arc::clone(&self));
        let router =
            Router::new().fallback(move |request: Request| answer(Arc::clone(&self), links.clone(), request));
        serve_public(listener, router, None).await;
    }
}

/// Serves strangers within the limits. It never returns.
pub(crate) async fn serve_public(listener: TcpListener, router: Router, tls: Option<Arc<ServerConfig>>) {
    let count_refusal = || metrics::counter!("iono_indexer_sharing_refused_connections_total").increment(1);
    let mut server = Server::new(listener, LIMITS).on_refusal(count_refusal);
    server.serve_with(move |connection| serve_connection(connection, router.clone(), tls.clone())).await;
}

async fn serve_connection(
    connection: Connection,
    router: Router,
    tls: Option<Arc<ServerConfig>>,
) -> io::Result<()> {
    // Without this, a client that takes no data would keep its window in memory for ever.
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(&connection.stream).set_tcp_user_timeout(Some(IDLE_TIMEOUT))?;
    match tls {
        Some(config) => connection.accept_tls(config, HANDSHAKE_TIMEOUT).await?.serve(router, PROTOCOL).await,
        None => connection.serve(router, PROTOCOL).await,
    }
}

async fn answer(sharing: Arc<Sharing>, links: Router, request: Request) -> Response {
    let origin = match (host_of(request.headers()), &sharing.settings) {
        (Some(host), Some(settings)) => Origin::of(&host, settings),
        _ => Origin::Unknown,
    };
    let kind = origin.metric_label();
    let response = match origin {
        Origin::Links => links.oneshot(request).await.into_response(),
        Origin::Site { label } => {
            let (head, _) = request.into_parts();
            site_routes::serve(sharing, label, head).await
        }
        Origin::Unknown => Failure::NOT_FOUND.into_response(),
    };
    finish(response, kind)
}

/// Adds the headers that every answer has, and counts it.
pub(crate) fn finish(mut response: Response, kind: &'static str) -> Response {
    response.headers_mut().insert("x-content-type-options", HeaderValue::from_static("nosniff"));
    // This turns `document.domain` off, with which two sites could share an origin.
    response.headers_mut().insert("origin-agent-cluster", HeaderValue::from_static("?1"));
    let status = response.status().as_str().to_owned();
    metrics::counter!("iono_indexer_sharing_requests_total", "kind" => kind, "status" => status).increment(1);
    response
}

pub(crate) fn host_of(headers: &HeaderMap) -> Option<String> {
    let authority = Authority::try_from(headers.get(HOST)?.as_bytes()).ok()?;
    Some(authority.host().to_ascii_lowercase())
}
