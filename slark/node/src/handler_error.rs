//! Why a request to this operator is refused.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use iono_http::ErrorResponse;
use serde::de::DeserializeOwned;

/// A status, a code for programs and a message for people. Each one that is sent is counted in the metrics.
pub(crate) struct HandlerError {
    status: StatusCode,
    error: &'static str,
    message: String,
}

impl HandlerError {
    pub(crate) fn new(status: StatusCode, error: &'static str, message: impl Into<String>) -> Self {
        Self { status, error, message: message.into() }
    }

    pub(crate) fn unknown_slot() -> Self {
        Self::new(StatusCode::NOT_FOUND, "unknown_slot", "this slot, or its seed, is not known here (yet)")
    }

    pub(crate) fn not_member() -> Self {
        Self::new(StatusCode::FORBIDDEN, "not_member", "this operator is not in the slot's set")
    }

    pub(crate) fn bad_body(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad_body", message)
    }
}

impl IntoResponse for HandlerError {
    fn into_response(self) -> Response {
        metrics::counter!("iono_slark_refusals_total", "error" => self.error).increment(1);
        ErrorResponse::new(self.status, self.error, &self.message).into_response()
    }
}

/// Parses a body of JSON.
pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, HandlerError> {
    serde_json::from_slice(body).map_err(|error| HandlerError::bad_body(error.to_string()))
}
