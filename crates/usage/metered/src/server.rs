//! The server of a holder, an indexer or an exit. Anybody can connect, with a key of their own.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use axum::extract::{FromRequest, Request};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use futures::StreamExt as _;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use iono_identity::{Pin, peer_server_config};
use iono_net::Counts;
use iono_telemetry::Shutdown;
use iono_vault::{PublicKey, decode, encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsAcceptor;

use crate::peer::{Dialer, MAX_BODY_BYTES, PATIENCE, transfer_time};
use crate::refusal::{Code, Refusal};

/// Within the usual limit of 1,024 open files.
const MAX_CONNECTIONS: usize = 900;
/// Of one IPv4 address or IPv6 network.
const MAX_CONNECTIONS_OF_CLIENT: usize = 128;
/// For a handshake, and for the next request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Of a body that strangers may send.
const SMALL_BODY_BYTES: usize = 4 << 10;

/// The key that the client of a request has proven.
#[derive(Debug, Clone, Copy)]
pub struct Caller(Pin);

impl Caller {
    /// Whether the client has this key.
    #[must_use]
    pub fn is(&self, key: &PublicKey) -> bool {
        Pin::of_ed25519(key.0) == self.0
    }

    /// Refuses a client that has none of these keys.
    pub fn require(&self, keys: &[PublicKey]) -> Result<(), Refusal> {
        let is_allowed = keys.iter().any(|key| self.is(key));
        if is_allowed { Ok(()) } else { Err(Code::Forbidden.because("this key may not use the vault")) }
    }
}

/// A body in the encoding of `iono-vault`.
pub struct Record<T>(pub T);

impl<T: DeserializeOwned> Record<T> {
    /// Reads a body of at most `limit` bytes. Handlers of large ones call it after they have checked the caller.
    pub async fn read(body: axum::body::Body, limit: usize) -> Result<T, Refusal> {
        Ok(decode(&read_body(body, limit).await?)?)
    }
}

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for Record<T> {
    type Rejection = Refusal;

    async fn from_request(request: Request, _: &S) -> Result<Self, Refusal> {
        Self::read(request.into_body(), SMALL_BODY_BYTES).await.map(Self)
    }
}

impl<T: Serialize> IntoResponse for Record<T> {
    fn into_response(self) -> Response {
        encode(&self.0).into_response()
    }
}

/// A small body in JSON.
pub struct JsonBody<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for JsonBody<T> {
    type Rejection = Refusal;

    async fn from_request(request: Request, _: &S) -> Result<Self, Refusal> {
        let bytes = read_body(request.into_body(), SMALL_BODY_BYTES).await?;
        serde_json::from_slice(&bytes).map(Self).map_err(|error| Code::Invalid.because(error))
    }
}

async fn read_body(body: axum::body::Body, limit: usize) -> Result<Vec<u8>, Refusal> {
    let (mut chunks, mut bytes, start) = (body.into_data_stream(), Vec::new(), Instant::now());
    loop {
        let next = timeout_at(start + PATIENCE + transfer_time(bytes.len()), chunks.next()).await;
        match next.map_err(|_| Code::Invalid.because("the request is too slow"))? {
            None => return Ok(bytes),
            Some(Ok(chunk)) if bytes.len() + chunk.len() <= limit.min(MAX_BODY_BYTES) => bytes.extend(chunk),
            Some(_) => return Err(Code::Invalid.because("the request is too long or incomplete")),
        }
    }
}

/// Serves with the dialer's key until the shutdown. Each request has its [`Caller`] as an extension.
pub async fn serve(
    listen: SocketAddr,
    dialer: &Dialer,
    routes: Router,
    shutdown: &Shutdown,
) -> anyhow::Result<()> {
    serve_up_to(MAX_CONNECTIONS, listen, dialer, routes, shutdown).await
}

/// As [`serve`], for a process that may open more files.
pub async fn serve_up_to(
    connections: usize,
    listen: SocketAddr,
    dialer: &Dialer,
    routes: Router,
    shutdown: &Shutdown,
) -> anyhow::Result<()> {
    let listener = TcpListener::bind(listen).await.with_context(|| format!("cannot listen at {listen}"))?;
    let tls = TlsAcceptor::from(Arc::new(peer_server_config(&dialer.identity, vec![b"http/1.1".to_vec()])?));
    let (all, by_client) = (Arc::new(Semaphore::new(connections)), Counts::default());
    let accepting = async move {
        loop {
            let (stream, peer) = iono_net::accept(&listener).await;
            let permits = (
                Arc::clone(&all).try_acquire_owned(),
                by_client.acquire(client_of(peer), MAX_CONNECTIONS_OF_CLIENT),
            );
            if let (Ok(_), Some(_)) = &permits {
                let connection = serve_connection(stream, tls.clone(), routes.clone());
                tokio::spawn(async move {
                    if let Err(error) = connection.await {
                        tracing::debug!(%peer, %error, "a connection failed");
                    }
                    drop(permits);
                });
            }
        }
    };
    let token = shutdown.token();
    shutdown.spawn("server", async move { token.run_until_cancelled(accepting).await.unwrap_or_default() });
    Ok(())
}

async fn serve_connection(stream: TcpStream, tls: TlsAcceptor, routes: Router) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let stream = timeout(IDLE_TIMEOUT, tls.accept(stream)).await??;
    let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let caller = Caller(certificate.and_then(|der| Pin::of_certificate(der)).context("no certificate")?);
    let mut http = hyper::server::conn::http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    Ok(http
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(routes.layer(Extension(caller))))
        .await?)
}

/// An IPv4 address, or the /64 of an IPv6 address.
#[must_use]
pub fn client_of(peer: SocketAddr) -> IpAddr {
    match peer.ip().to_canonical() {
        IpAddr::V6(address) => IpAddr::V6((address.to_bits() >> 64 << 64).into()),
        address => address,
    }
}
