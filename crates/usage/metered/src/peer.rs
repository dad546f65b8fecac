//! Connections to holders, indexers and exits. They are not trusted, so their answers are limited in size and time.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use iono_http::PublicResolver;
use iono_identity::{Pin, ServerIdentity, peer_client_config};
use iono_records::{Endpoint, PublicKey, SigningKey, decode, encode};
use reqwest::{Method, RequestBuilder, Response, StatusCode, redirect};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout, timeout_at};
use url::{Host, Url};

use self::bulk::BulkClient;
pub use crate::pace::PEER_TIMEOUT;
use crate::pace::{answer_deadline, transfer_time};
use crate::service_error::{Code, ServiceError};

mod bulk;
#[cfg(test)]
mod tests;

/// The largest record in a request or an answer. It has room for a commit of a vault and two pages of a list.
pub const MAX_BODY_BYTES: usize = 6 << 20;
/// The largest answer in JSON.
const MAX_JSON_BYTES: usize = 256 << 10;
/// An answer that may have so many bytes is worth a connection of the [`BulkClient`].
const MIN_BULK_BYTES: usize = 512 << 10;
/// A client drops an idle connection before the server does, so that no request meets one that is being closed.
const POOL_TIMEOUT: Duration = Duration::from_secs(15);
/// The longest text of a stranger that is shown or logged.
const MAX_MESSAGE_CHARS: usize = 400;

/// Makes connections in which this side proves one key.
#[derive(Clone)]
pub struct Dialer {
    pub(crate) identity: ServerIdentity,
    /// The secret of [`Dialer::key`].
    pub secret: Arc<SigningKey>,
    pub(crate) allows_private: bool,
}

impl Dialer {
    /// Makes a dialer for a key. Unless it `allows_private`, it refuses loopback and private addresses, so that a
    /// stranger who names an endpoint cannot make a daemon call into its own network.
    pub fn new(key: &SigningKey, allows_private: bool) -> Result<Self, ServiceError> {
        let identity =
            ServerIdentity::from_ed25519(key.seed()).map_err(|error| Code::Invalid.because(error))?;
        Ok(Self { identity, secret: Arc::new(key.clone()), allows_private })
    }

    /// Returns the key by which servers know this side.
    #[must_use]
    pub fn key(&self) -> PublicKey {
        self.secret.public()
    }

    /// Prepares requests to an endpoint, which has to prove its key. Nothing is sent before the first request.
    pub fn peer(&self, endpoint: &Endpoint) -> Result<Peer, ServiceError> {
        let base = format!("https://{}/v1/", endpoint.address());
        let base = Url::parse(&base).map_err(|error| unusable(endpoint, error))?;
        if !self.allows_private && names_private_address(&base) {
            return Err(unusable(endpoint, "it is no public address"));
        }
        let accepted_keys = vec![Pin::of_ed25519(endpoint.key.0)];
        let tls = peer_client_config(accepted_keys, &self.identity, vec![b"http/1.1".to_vec()])
            .map_err(|error| unusable(endpoint, error))?;
        let bulk = BulkClient::new(tls.clone(), self.allows_private);
        let mut builder = reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .no_proxy()
            .redirect(redirect::Policy::none())
            .connect_timeout(PEER_TIMEOUT)
            .pool_idle_timeout(POOL_TIMEOUT);
        if !self.allows_private {
            builder = builder.dns_resolver(Arc::new(PublicResolver));
        }
        let http = builder.build().map_err(|error| unusable(endpoint, error))?;
        Ok(Peer { http, bulk: Arc::new(bulk), base: base.as_str().into() })
    }
}

fn names_private_address(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => !iono_net::is_public(address.into()),
        Some(Host::Ipv6(address)) => !iono_net::is_public(address.into()),
        // The resolver checks the addresses of a name, each time that it connects.
        Some(Host::Domain(_)) | None => false,
    }
}

fn unusable(endpoint: &Endpoint, reason: impl Display) -> ServiceError {
    Code::Invalid.because(format_args!("{}: {reason}", endpoint.address()))
}

/// Sends requests to one server. Their paths lie below `/v1/`.
#[derive(Clone)]
pub struct Peer {
    http: reqwest::Client,
    bulk: Arc<BulkClient>,
    base: Arc<str>,
}

impl Peer {
    /// Begins a request. It has no time limit, so the caller has to set one.
    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.http.request(method, format!("{}{path}", self.base))
    }

    /// Reads a record.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ServiceError> {
        let answer = send(self.request(Method::GET, path), PEER_TIMEOUT, MAX_BODY_BYTES).await?;
        Ok(decode(&answer)?)
    }

    /// Begins to read an answer of at most `limit` bytes.
    pub async fn get_chunks(&self, path: &str, limit: usize) -> Result<Chunks, ServiceError> {
        let response = timeout(PEER_TIMEOUT, self.begin_get(path, limit)).await.map_err(|_| too_slow())??;
        Chunks::of_success(response, limit).await
    }

    async fn begin_get(&self, path: &str, limit: usize) -> Result<Response, ServiceError> {
        if limit < MIN_BULK_BYTES {
            return self.request(Method::GET, path).send().await.map_err(no_connection);
        }
        let url = format!("{}{path}", self.base);
        self.bulk.get(&url).await.map_err(|error| Code::Unavailable.because(error.root_cause()))
    }

    /// Sends a request, and reads an answer in JSON. The server has `response_timeout` to begin its answer.
    pub async fn json<T: DeserializeOwned>(
        request: RequestBuilder,
        response_timeout: Duration,
    ) -> Result<T, ServiceError> {
        let answer = send(request, response_timeout, MAX_JSON_BYTES).await?;
        serde_json::from_slice(&answer)
            .map_err(|error| Code::Invalid.because(printable(&format!("the answer cannot be read: {error}"))))
    }

    /// Sends a record, and reads one. The server has `response_timeout` for its work, besides the time for the upload.
    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
        response_timeout: Duration,
    ) -> Result<T, ServiceError> {
        let body = encode(body);
        let head_timeout = response_timeout + transfer_time(body.len());
        let request = self.request(Method::POST, path).body(body);
        let answer = send(request, head_timeout, MAX_BODY_BYTES).await?;
        Ok(decode(&answer)?)
    }
}

async fn send(
    request: RequestBuilder,
    head_timeout: Duration,
    max_bytes: usize,
) -> Result<Bytes, ServiceError> {
    let response = timeout(head_timeout, request.send()).await.map_err(|_| too_slow())?;
    read_answer(response, max_bytes).await
}

/// Reads a body of at most `limit` bytes. If the status is no success, the body is the server's refusal.
pub async fn read_answer(response: reqwest::Result<Response>, limit: usize) -> Result<Bytes, ServiceError> {
    let response = response.map_err(no_connection)?;
    Chunks::of_success(response, limit).await?.read_all().await
}

/// The body of an answer, as it arrives.
pub struct Chunks {
    response: Response,
    started: Instant,
    received_bytes: usize,
    max_bytes: usize,
}

impl Chunks {
    async fn of_success(response: Response, max_bytes: usize) -> Result<Self, ServiceError> {
        let status = response.status();
        let body = Self { response, started: Instant::now(), received_bytes: 0, max_bytes };
        if status.is_success() { Ok(body) } else { Err(refusal_in(status, &body.read_all().await?)) }
    }

    /// Returns the next bytes, or `None` at the end. It fails if they come too slowly, or exceed the limit.
    pub async fn next_chunk(&mut self) -> Result<Option<Bytes>, ServiceError> {
        let deadline = answer_deadline(self.started, self.received_bytes, Instant::now());
        let next = timeout_at(deadline, self.response.chunk()).await.map_err(|_| too_slow())?;
        let Some(chunk) = next.map_err(no_connection)? else { return Ok(None) };
        self.received_bytes += chunk.len();
        if self.received_bytes > self.max_bytes {
            return Err(Code::Invalid.because("the answer is too long"));
        }
        Ok(Some(chunk))
    }

    async fn read_all(mut self) -> Result<Bytes, ServiceError> {
        let announced_bytes = self.response.content_length().unwrap_or(0) as usize;
        let mut body = Vec::with_capacity(announced_bytes.min(self.max_bytes));
        while let Some(chunk) = self.next_chunk().await? {
            body.extend_from_slice(&chunk);
        }
        Ok(body.into())
    }
}

/// Reads why a server refused a request. If the body does not say so, the status has to.
fn refusal_in(status: StatusCode, body: &[u8]) -> ServiceError {
    match serde_json::from_slice::<ServiceError>(body) {
        Ok(error) => error.code.because(printable(&error.message)),
        Err(_) => Code::Unavailable.because(status),
    }
}

/// Makes a stranger's text safe for a terminal or a log: short, and without control characters.
#[must_use]
pub fn printable(text: &str) -> String {
    text.chars().filter(|character| !character.is_control()).take(MAX_MESSAGE_CHARS).collect()
}

/// Returns the failure of a server that has exceeded its time.
#[must_use]
pub fn too_slow() -> ServiceError {
    Code::Unavailable.because("it does not answer in time")
}

/// The error for a failed connection. Only the innermost cause tells a user something, such as "Connection refused".
fn no_connection(error: reqwest::Error) -> ServiceError {
    let error = anyhow::Error::new(error.without_url());
    Code::Unavailable.because(error.root_cause())
}
