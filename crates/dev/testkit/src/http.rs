//! Requests to the daemons of a test. `reqwest::get` reads all certificates of the system for each request, which keeps a
//! core busy when a test polls.

use reqwest::{Client, ClientBuilder, IntoUrl, Response};

/// Prepares a client that trusts no certificate.
pub fn builder() -> ClientBuilder {
    Client::builder().tls_certs_only([])
}

/// A client for plain HTTP.
#[must_use]
pub fn client() -> Client {
    builder().build().unwrap_or_default()
}

/// Sends a GET on a new connection.
///
/// # Errors
/// When the server does not answer.
pub async fn get(url: impl IntoUrl) -> reqwest::Result<Response> {
    client().get(url).send().await
}

/// A whole number without labels at a daemon's `/metrics`; `None` when it is missing or the daemon does not answer.
pub async fn metric(url: &str, name: &str) -> Option<u64> {
    let text = get(url).await.ok()?.text().await.ok()?;
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}
