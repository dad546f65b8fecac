//! Asks a provider itself. Its endpoint and the pins of its certificate come from the registry, so the answer is its own.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_identity::{ClientIdentity, Pin};
use iono_lease_api::{Client as ApiClient, ClientError};

use crate::providers::Provider;

const SERVICES_TIMEOUT: Duration = Duration::from_secs(10);

/// Asks a provider for its services besides leases: `KEY@HOST:PORT` by name.
///
/// A daemon sets `public_only`, since a stranger could register an endpoint inside the daemon's private network.
pub async fn services_of(provider: &Provider, public_only: bool) -> Result<BTreeMap<String, String>> {
    let ask = async |api: ApiClient| {
        let api = if public_only { api.public_only() } else { api };
        api.provider().await
    };
    let info = query_provider(provider, SERVICES_TIMEOUT, ask).await;
    info.map(|info| info.services).map_err(|why| {
        Error::new(ErrorKind::Provider, format!("provider {} does not answer: {why}", provider.id))
    })
}

/// A client for a provider's lease API; without an identity it can use public routes only.
pub fn provider_client(provider: &Provider, identity: Option<&ClientIdentity>) -> Result<ApiClient> {
    let pins = provider.pins().into_iter().map(Pin).collect();
    ApiClient::new(&provider.record.endpoint, pins, identity).or_fail(
        ErrorKind::Provider,
        format_args!("provider {} has an endpoint that cannot be used", provider.id),
    )
}

/// Sends one public request to a provider, without retries and for at most `timeout`; the error says why there is
/// no answer.
pub async fn query_provider<T, F: Future<Output = Result<T, ClientError>>>(
    provider: &Provider,
    timeout: Duration,
    query: impl FnOnce(ApiClient) -> F,
) -> std::result::Result<T, String> {
    let answer = async {
        let client = provider_client(provider, None).map_err(|failure| failure.message)?;
        query(client.once()).await.map_err(|error| error.to_string())
    };
    match tokio::time::timeout(timeout, answer).await {
        Ok(answer) => answer,
        Err(_) => Err(format!("no answer within {}", humantime::format_duration(timeout))),
    }
}
