//! Requests to the API server: their timeout, their errors, and the two ways to change an object.

use std::fmt::Debug;
use std::time::Duration;

use iono_runtime::RuntimeError;
use iono_runtime::error::with_causes;
use kube::api::{Api, Patch, PatchParams};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Field manager for server-side apply. It owns all our fields, so fields that are left out are removed.
const FIELD_MANAGER: &str = "ionosphere";
/// Timeout of a request; streams have none.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Translates an error of the API server.
pub(crate) fn to_runtime_error(error: kube::Error) -> RuntimeError {
    match error {
        kube::Error::Api(status) => match status.code {
            404 => RuntimeError::NotFound(status.message),
            // The API server is running but cannot answer this request now.
            401 | 408 | 429 | 500..=599 => RuntimeError::Unreachable(status.message),
            403 | 400 | 413 | 422 => RuntimeError::Refused(status.message),
            _ => RuntimeError::Engine(status.message),
        },
        kube::Error::SerdeError(error) => RuntimeError::Engine(format!("an answer makes no sense: {error}")),
        error => RuntimeError::Unreachable(with_causes(&error)),
    }
}

/// Treats "not found" as success, for objects that may have been deleted already.
pub(crate) fn ignore_not_found<T>(result: Result<T, RuntimeError>) -> Result<(), RuntimeError> {
    match result {
        Ok(_) | Err(RuntimeError::NotFound(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Awaits a request with [`REQUEST_TIMEOUT`] and translates its error.
pub(crate) async fn api_call<T>(answer: impl Future<Output = kube::Result<T>>) -> Result<T, RuntimeError> {
    metrics::counter!("iono_kubernetes_requests_total").increment(1);
    match tokio::time::timeout(REQUEST_TIMEOUT, answer).await {
        Ok(answer) => answer.map_err(to_runtime_error),
        Err(_) => Err(RuntimeError::Unreachable(format!("no answer within {} s", REQUEST_TIMEOUT.as_secs()))),
    }
}

/// Creates an object or replaces all fields that were applied before, by server-side apply.
pub(crate) async fn apply<K, T>(api: &Api<K>, name: &str, object: &T) -> Result<K, RuntimeError>
where
    K: Clone + DeserializeOwned + Debug,
    T: Serialize + Debug,
{
    let params = PatchParams::apply(FIELD_MANAGER).force();
    api_call(api.patch(name, &params, &Patch::Apply(object))).await
}

/// Changes only the given fields of an existing object.
pub(crate) async fn merge<K>(api: &Api<K>, name: &str, fields: &Value) -> Result<K, RuntimeError>
where
    K: Clone + DeserializeOwned + Debug,
{
    let params = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
    api_call(api.patch(name, &params, &Patch::Merge(fields))).await
}
