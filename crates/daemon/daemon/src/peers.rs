//! HTTP client for other operators. TLS is optional, since what operators send is signed.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use hyper_util::client::proxy::matcher::Matcher;
use iono_chain::read_body;
use iono_http::PublicResolver;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Body, Client, RequestBuilder, StatusCode, redirect};
use serde::{Deserialize, Serialize};

use crate::server::HEADER_TIMEOUT;

/// Largest response that is read from an operator, in bytes. It is enough for a signature or an error.
pub const MAX_ANSWER_BYTES: usize = 4096;

/// Sends requests to other operators; cheap to clone. It follows no redirects.
#[derive(Clone)]
pub struct Peers {
    client: Client,
    public_only: Option<Arc<PublicOnly>>,
}

/// How connections are kept to public addresses.
struct PublicOnly {
    /// The client for endpoints that are reached without a proxy. Its resolver refuses private addresses. Requests
    /// through a proxy use `Peers::client` instead, since the proxy itself may have a private address.
    direct: Client,
    proxies: Matcher,
}

/// An operator's answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerResponse {
    /// The operator accepted the request. This is the response's body, which is empty when it is too long.
    Taken(Vec<u8>),
    /// The operator refused the request.
    Refused {
        /// HTTP status.
        status: StatusCode,
        /// Code of the error, or the status when the answer has another format.
        error: String,
    },
}

#[derive(Deserialize)]
struct PeerErrorBody {
    error: String,
}

impl Peers {
    /// A client whose requests take at most `timeout`.
    ///
    /// # Errors
    /// When the system's TLS settings cannot be used.
    pub fn new(timeout: Duration) -> reqwest::Result<Self> {
        Ok(Self { client: builder(timeout).build()?, public_only: None })
    }

    /// [`Peers::new`] that refuses endpoints on private, loopback and link-local addresses, unless they are allowed.
    ///
    /// # Errors
    /// As [`Peers::new`].
    pub fn with_addresses(timeout: Duration, allows_private: bool) -> reqwest::Result<Self> {
        if allows_private {
            return Self::new(timeout);
        }
        let direct = builder(timeout).no_proxy().dns_resolver(Arc::new(PublicResolver)).build()?;
        let public_only = Some(Arc::new(PublicOnly { direct, proxies: Matcher::from_env() }));
        Ok(Self { public_only, ..Self::new(timeout)? })
    }

    /// Posts JSON to a path of an operator's endpoint, such as `/v1/shares`.
    ///
    /// # Errors
    /// When the operator cannot be reached; the error does not name its URL.
    pub async fn post(&self, endpoint: &str, path: &str, body: &impl Serialize) -> Result<PeerResponse> {
        self.post_json(endpoint, path, serde_json::to_vec(body)?).await
    }

    /// [`Peers::post`] of a text that is JSON already, for a long one that many operators get.
    ///
    /// # Errors
    /// As [`Peers::post`].
    pub async fn post_json(&self, endpoint: &str, path: &str, json: impl Into<Body>) -> Result<PeerResponse> {
        let post =
            |client: &Client, url| client.post(url).header(CONTENT_TYPE, "application/json").body(json);
        self.send(endpoint, path, MAX_ANSWER_BYTES, post).await
    }

    /// Sends the request that `request` makes for the URL, and reads at most `limit` bytes of the answer.
    ///
    /// # Errors
    /// As [`Peers::post`].
    pub async fn send(
        &self,
        endpoint: &str,
        path: &str,
        limit: usize,
        request: impl FnOnce(&Client, url::Url) -> RequestBuilder,
    ) -> Result<PeerResponse> {
        let url =
            format!("{}{path}", endpoint.trim_end_matches('/')).parse().context("its endpoint is no URL")?;
        let request = request(self.client_for(&url).await?, url);
        let response = request.send().await.map_err(reqwest::Error::without_url)?;
        let status = response.status();
        let body = read_body(response, limit.max(MAX_ANSWER_BYTES)).await.ok().flatten().unwrap_or_default();
        if status.is_success() {
            return Ok(PeerResponse::Taken(body));
        }
        let refusal = serde_json::from_slice::<PeerErrorBody>(&body);
        let error = refusal.map_or_else(|_| status.to_string(), |refusal| refusal.error);
        Ok(PeerResponse::Refused { status, error })
    }

    async fn client_for(&self, url: &url::Url) -> Result<&Client> {
        let Some(public_only) = &self.public_only else { return Ok(&self.client) };
        let is_proxied = public_only.proxies.intercept(&url.as_str().parse()?).is_some();
        iono_net::refuse_private(url.host_str().unwrap_or_default(), is_proxied).await?;
        Ok(if is_proxied { &self.client } else { &public_only.direct })
    }
}

fn builder(timeout: Duration) -> reqwest::ClientBuilder {
    // A request is lost if it meets the server's close of an idle connection, so the client gives those up first.
    let max_idle = HEADER_TIMEOUT / 2;
    iono_http::client_builder()
        .timeout(timeout)
        .pool_idle_timeout(max_idle)
        .redirect(redirect::Policy::none())
}

/// Whether the same request may be taken later: the operator may not have a block yet, or be overloaded.
#[must_use]
pub fn is_temporary(status: StatusCode) -> bool {
    status.is_server_error() || matches!(status, StatusCode::NOT_FOUND | StatusCode::TOO_MANY_REQUESTS)
}
