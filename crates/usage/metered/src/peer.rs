//! Connections to holders, indexers and exits, which are not trusted: answers are limited in size and time.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use iono_identity::{Pin, ServerIdentity, peer_client_config};
use iono_vault::{Commit, Endpoint, PublicKey, SigningKey, decode, encode};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Method, RequestBuilder, redirect};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::refusal::{Code, Refusal};

/// Of a body that is no piece: a commit, and two pages of a list.
pub const MAX_BODY_BYTES: usize = Commit::MAX_BYTES + (2 << 20);
/// Of an answer in JSON.
const MAX_JSON_BYTES: usize = 256 << 10;
/// Shorter than the server's, so that no request meets a connection that is being closed.
const POOL_TIMEOUT: Duration = Duration::from_secs(15);
/// A request may take this time, and a second more for each 16 KiB that have been sent or received.
pub const PATIENCE: Duration = Duration::from_secs(15);
const MIN_SPEED: usize = 16 << 10;
const MAX_MESSAGE_CHARS: usize = 400;

/// Connects with one key.
#[derive(Clone)]
pub struct Dialer {
    pub(crate) identity: ServerIdentity,
    /// The secret of [`Dialer::key`].
    pub secret: Arc<SigningKey>,
    pub(crate) allows_private: bool,
}

impl Dialer {
    /// Without `allows_private` it refuses loopback and private addresses, which strangers could name to a daemon.
    pub fn new(key: &SigningKey, allows_private: bool) -> Result<Self, Refusal> {
        let identity =
            ServerIdentity::from_ed25519(key.seed()).map_err(|error| Code::Invalid.because(error))?;
        Ok(Self { identity, secret: Arc::new(key.clone()), allows_private })
    }

    /// What others know it by.
    #[must_use]
    pub fn key(&self) -> PublicKey {
        self.secret.public()
    }

    /// Accepts only the endpoint's key. It connects at the first request.
    pub fn peer(&self, endpoint: &Endpoint) -> Result<Peer, Refusal> {
        let unusable = |error: &dyn std::fmt::Display| {
            Code::Invalid.because(format_args!("{}: {error}", endpoint.address()))
        };
        let base: url::Url =
            format!("https://{}/v1/", endpoint.address()).parse().map_err(|error| unusable(&error))?;
        let address = base.host_str().unwrap_or_default().trim_matches(['[', ']']).parse();
        if !self.allows_private && address.is_ok_and(|address| !iono_net::is_public(address)) {
            return Err(unusable(&"it is no public address"));
        }
        let tls = peer_client_config(
            vec![Pin::of_ed25519(endpoint.key.0)],
            &self.identity,
            vec![b"http/1.1".to_vec()],
        );
        let mut builder = reqwest::Client::builder()
            .tls_backend_preconfigured(tls.map_err(|error| unusable(&error))?)
            .no_proxy()
            .redirect(redirect::Policy::none())
            .connect_timeout(PATIENCE)
            .pool_idle_timeout(POOL_TIMEOUT);
        if !self.allows_private {
            builder = builder.dns_resolver(Arc::new(PublicResolver));
        }
        Ok(Peer { http: builder.build().map_err(|error| unusable(&error))?, base: base.as_str().into() })
    }
}

struct PublicResolver;

impl Resolve for PublicResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(
            async move { Ok(Box::new(iono_net::resolve_public(name.as_str()).await?.into_iter()) as Addrs) },
        )
    }
}

/// One server. Paths are below `/v1/`.
#[derive(Clone)]
pub struct Peer {
    http: reqwest::Client,
    base: Arc<str>,
}

impl Peer {
    /// A request without a time limit.
    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.http.request(method, format!("{}{path}", self.base))
    }

    /// Reads a record.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Refusal> {
        Ok(decode(&self.get_bytes(path, MAX_BODY_BYTES).await?)?)
    }

    /// Reads at most `limit` bytes.
    pub async fn get_bytes(&self, path: &str, limit: usize) -> Result<Bytes, Refusal> {
        let response = timeout(PATIENCE, self.request(Method::GET, path).send()).await;
        read_answer(response.map_err(|_| too_slow())?, limit).await
    }

    /// Sends a request, and reads an answer in JSON. `patience` is for the server's work.
    pub async fn json<T: DeserializeOwned>(
        request: RequestBuilder,
        patience: Duration,
    ) -> Result<T, Refusal> {
        let response = timeout(patience, request.send()).await.map_err(|_| too_slow())?;
        serde_json::from_slice(&read_answer(response, MAX_JSON_BYTES).await?)
            .map_err(|error| Code::Invalid.because(printable(&format!("the answer cannot be read: {error}"))))
    }

    /// Sends a record, and reads one. `patience` is for the server's work.
    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
        patience: Duration,
    ) -> Result<T, Refusal> {
        let body = encode(body);
        let limit = patience + transfer_time(body.len());
        let response = timeout(limit, self.request(Method::POST, path).body(body).send()).await;
        Ok(decode(&read_answer(response.map_err(|_| too_slow())?, MAX_BODY_BYTES).await?)?)
    }
}

/// The body of a success, or the refusal.
pub async fn read_answer(
    response: reqwest::Result<reqwest::Response>,
    limit: usize,
) -> Result<Bytes, Refusal> {
    let (mut response, mut body, start) =
        (response.map_err(no_connection)?, Vec::new(), tokio::time::Instant::now());
    body.reserve((response.content_length().unwrap_or(0) as usize).min(limit));
    loop {
        let deadline = (start + transfer_time(body.len())).min(tokio::time::Instant::now()) + PATIENCE;
        let next = tokio::time::timeout_at(deadline, response.chunk()).await.map_err(|_| too_slow())?;
        let Some(chunk) = next.map_err(no_connection)? else { break };
        if body.len() + chunk.len() > limit {
            return Err(Code::Invalid.because("the answer is too long"));
        }
        body.extend_from_slice(&chunk);
    }
    if response.status().is_success() {
        return Ok(body.into());
    }
    let refusal =
        serde_json::from_slice(&body).unwrap_or_else(|_| Code::Unavailable.because(response.status()));
    Err(Refusal { message: printable(&refusal.message), ..refusal })
}

/// A stranger's text, for a terminal or a log.
#[must_use]
pub fn printable(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(MAX_MESSAGE_CHARS).collect()
}

pub(crate) fn transfer_time(bytes: usize) -> Duration {
    Duration::from_secs((bytes / MIN_SPEED) as u64)
}

/// For a server that has exceeded its time.
#[must_use]
pub fn too_slow() -> Refusal {
    Code::Unavailable.because("it does not answer in time")
}

fn no_connection(error: reqwest::Error) -> Refusal {
    Code::Unavailable.because(anyhow::Error::new(error.without_url()).root_cause())
}
