//! Reads the parts of a request. Each error says which part is wrong.

use axum::body::{Body, to_bytes};
use axum::extract::{FromRequestParts, Path, Request, WebSocketUpgrade};
use bytes::Bytes;
use futures::StreamExt as _;
use http::StatusCode;
use serde::de::DeserializeOwned;

use crate::{ApiError, ByteStream};

/// Maximum size of a request's JSON body, in bytes.
const MAX_JSON: usize = 16 * 1024;
/// The code of the refusal of a request that asks for no upgrade that the provider knows.
pub(crate) const WEBSOCKET_EXPECTED: &str = "websocket_expected";

/// An id in the path. Anything but a number gives an error response with a message.
pub(crate) struct Id<T>(pub(crate) T);

impl<T: std::str::FromStr, S: Send + Sync> FromRequestParts<S> for Id<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut http::request::Parts, state: &S) -> Result<Self, ApiError> {
        let bad = || ApiError::bad_request("the id in the path is no number");
        let Path(text) = Path::<String>::from_request_parts(parts, state).await.map_err(|_| bad())?;
        text.parse().map(Self).map_err(|_| bad())
    }
}

/// The WebSocket upgrade.
pub(crate) async fn upgrade(request: Request) -> Result<WebSocketUpgrade, ApiError> {
    let refused = |error: axum::extract::ws::rejection::WebSocketUpgradeRejection| {
        let hint = "connect with a WebSocket client (wss://)";
        ApiError::new(error.status(), WEBSOCKET_EXPECTED, error.body_text(), hint)
    };
    let (mut parts, _) = request.into_parts();
    WebSocketUpgrade::from_request_parts(&mut parts, &()).await.map_err(refused)
}

/// The whole body, of at most `limit` bytes.
pub(crate) async fn read(body: Body, limit: usize) -> Result<Bytes, ApiError> {
    to_bytes(body, limit).await.map_err(|_| {
        let message = format!("the body is larger than {limit} bytes or broke off");
        ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, "body_too_large", message, "send less")
    })
}

/// The body as JSON.
pub(crate) async fn json<T: DeserializeOwned>(body: Body) -> Result<T, ApiError> {
    let bytes = read(body, MAX_JSON).await?;
    serde_json::from_slice(&bytes).map_err(|error| ApiError::bad_request(format!("the body: {error}")))
}

/// Streams the body, up to `limit` bytes in total.
pub(crate) fn limit_size(body: Body, limit: u64) -> ByteStream {
    let mut left = limit;
    let pieces = body.into_data_stream().map(move |piece| {
        let piece = piece.map_err(|error| ApiError::bad_request(format!("the upload broke off: {error}")))?;
        left = left.checked_sub(piece.len() as u64).ok_or_else(|| {
            let message = format!("the archive is larger than {limit} bytes");
            ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, "body_too_large", message, "send it in parts")
        })?;
        Ok(piece)
    });
    pieces.boxed()
}
