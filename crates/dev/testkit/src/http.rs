//! Requests to the daemons of a test. `reqwest::get` reads all certificates of the system for each request, which keeps a
//! core busy when a test polls.

use reqwest::{Client, IntoUrl, Response};

/// A client for plain HTTP.
#[must_use]
pub fn client() -> Client {
    iono_http::client_builder().build().unwrap_or_default()
}

/// Sends a GET on a new connection.
///
/// # Errors
/// When the server does not answer.
pub async fn get(url: impl IntoUrl) -> reqwest::Result<Response> {
    client().get(url).send().await
}

/// Waits until the `/readyz` at `url` shows that a check fails for a reason with this text.
///
/// # Errors
/// With the last answer, if that does not happen in time.
pub async fn until_check_fails(url: &str, check: &str, reason: &str) -> anyhow::Result<()> {
    let read = async || get(url).await.ok()?.text().await.ok();
    let fails = async || {
        let report: serde_json::Value = serde_json::from_str(&read().await?).ok()?;
        report["checks"][check]["reason"].as_str()?.contains(reason).then_some(())
    };
    let what = format!("the check {check} to say {reason:?}");
    match crate::eventually(&what, std::time::Duration::from_secs(150), fails).await {
        Ok(()) => Ok(()),
        Err(error) => anyhow::bail!("{error}; {url} says {:?}", read().await),
    }
}

/// A whole number without labels at a daemon's `/metrics`; `None` when it is missing or the daemon does not answer.
pub async fn metric(url: &str, name: &str) -> Option<u64> {
    let text = get(url).await.ok()?.text().await.ok()?;
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}
