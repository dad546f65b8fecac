//! Connections to holders and indexers, which are not trusted: answers are limited in size and time.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use iono_identity::{Pin, ServerIdentity, peer_client_config};
use iono_vault::{Endpoint, PublicKey, SigningKey, decode, encode};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Method, RequestBuilder, redirect};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::refusal::{Code, Refusal};
use crate::types::MAX_BODY_BYTES;

/// Shorter than the server's, so that no request meets a connection that is being closed.
const POOL_TIMEOUT: Duration = Duration::from_secs(15);
/// A request may take this time, and a second more for each [`MIN_SPEED`] bytes that have been sent or received.
pub(crate) const PATIENCE: Duration = Duration::from_secs(15);
const MIN_SPEED: usize = 16 << 10;
const MAX_MESSAGE_CHARS: usize = 400;

/// Connects with one key.
#[derive(Clone)]
pub struct Dialer {
    pub(crate) identity: ServerIdentity,
    pub(crate) key: Arc<SigningKey>,
    pub(crate) allows_private: bool,
}

impl Dialer {
    /// Without `allows_private` it refuses loopback and private addresses, which strangers could name to a daemon.
    pub fn new(key: &SigningKey, allows_private: bool) -> Result<Self, Refusal> {
        let identity =
            ServerIdentity::from_ed25519(key.seed()).map_err(|error| Code::Invalid.because(error))?;
        Ok(Self { identity, key: Arc::new(key.clone()), allows_private })
    }

    /// What others know it by.
    #[must_use]
    pub fn key(&self) -> PublicKey {
        self.key.public()
    }

    pub(crate) fn peer(&self, endpoint: &Endpoint) -> Result<Peer, Refusal> {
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

#[derive(Clone)]
pub(crate) struct Peer {
    http: reqwest::Client,
    base: Arc<str>,
}

impl Peer {
    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.http.request(method, format!("{}{path}", self.base))
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Refusal> {
        Ok(decode(&self.get_bytes(path, MAX_BODY_BYTES).await?)?)
    }

    pub(crate) async fn get_bytes(&self, path: &str, limit: usize) -> Result<Bytes, Refusal> {
        let response = timeout(PATIENCE, self.request(Method::GET, path).send()).await;
        read_answer(response.map_err(|_| too_slow())?, limit).await
    }

    /// `patience` is for the server's work.
    pub(crate) async fn post<T: DeserializeOwned>(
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

pub(crate) async fn read_answer(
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
pub(crate) fn printable(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(MAX_MESSAGE_CHARS).collect()
}

pub(crate) fn transfer_time(bytes: usize) -> Duration {
    Duration::from_secs((bytes / MIN_SPEED) as u64)
}

pub(crate) fn too_slow() -> Refusal {
    Code::Unavailable.because("it does not answer in time")
}

fn no_connection(error: reqwest::Error) -> Refusal {
    Code::Unavailable.because(anyhow::Error::new(error.without_url()).root_cause())
}
