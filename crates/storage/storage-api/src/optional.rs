//! Requests that older holders and indexers do not know.

use std::time::Duration;

use iono_metered::peer::{MAX_BODY_BYTES, read_answer, too_slow};
use iono_metered::{Code, ServiceError};
use iono_vault::decode;
use reqwest::{RequestBuilder, StatusCode};
use serde::de::DeserializeOwned;
use tokio::time::timeout;

/// Sends a request and reads a record. Returns `None` if the server has no such route.
pub(crate) async fn send<T: DeserializeOwned>(
    request: RequestBuilder,
    response_timeout: Duration,
) -> Result<Option<T>, ServiceError> {
    let response = timeout(response_timeout, request.send()).await.map_err(|_| too_slow())?;
    let is_not_found = response.as_ref().is_ok_and(|response| response.status() == StatusCode::NOT_FOUND);
    match read_answer(response, MAX_BODY_BYTES).await {
        Ok(answer) => Ok(Some(decode(&answer)?)),
        // A missing vault has the same status, but a code of its own.
        Err(error) if is_not_found && error.code == Code::Unavailable => Ok(None),
        Err(error) => Err(error),
    }
}
