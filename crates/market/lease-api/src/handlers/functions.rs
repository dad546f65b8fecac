//! The handler of trusted functions.

use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Path, State};
use bytes::Bytes;

use crate::guard::Shared;
use crate::peer::Peer;
use crate::{ApiError, MAX_FUNCTION_REQUEST};

pub(crate) async fn answer(
    State(shared): State<Arc<Shared>>,
    Extension(peer): Extension<Peer>,
    Path((version, operation)): Path<(String, String)>,
    body: Body,
) -> Result<Bytes, ApiError> {
    let service = shared.functions.get().ok_or_else(ApiError::unsupported)?;
    let version =
        version.parse().map_err(|_| ApiError::bad_request("a version has 64 hexadecimal digits"))?;
    let read = axum::body::to_bytes(body, MAX_FUNCTION_REQUEST);
    let Ok(Ok(body)) = tokio::time::timeout(shared.limits.request_timeout, read).await else {
        return Err(ApiError::bad_request(format!("send at most {MAX_FUNCTION_REQUEST} bytes, in time")));
    };
    tokio::select! {
        answer = service.answer(peer.address().ip(), version, &operation, body) => answer,
        () = shared.draining.cancelled() => Err(ApiError::draining()),
    }
}
