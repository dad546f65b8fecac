//! The responses with which this operator refuses a request. The metrics count each one when it is made, so a handler
//! makes only the one that it sends.

use axum::http::StatusCode;
use iono_http::ErrorResponse;
use serde::de::DeserializeOwned;

/// Counts and makes a response, with a code for programs and a message for people.
pub(crate) fn counted(status: StatusCode, code: &'static str, message: impl AsRef<str>) -> ErrorResponse {
    metrics::counter!("iono_slark_refusals_total", "error" => code).increment(1);
    ErrorResponse::new(status, code, message.as_ref())
}

pub(crate) fn unknown_slot() -> ErrorResponse {
    counted(StatusCode::NOT_FOUND, "unknown_slot", "this slot, or its seed, is not known here (yet)")
}

pub(crate) fn not_member() -> ErrorResponse {
    counted(StatusCode::FORBIDDEN, "not_member", "this operator is not in the slot's set")
}

pub(crate) fn bad_body(message: impl AsRef<str>) -> ErrorResponse {
    counted(StatusCode::BAD_REQUEST, "bad_body", message)
}

/// Parses a body of JSON.
pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, ErrorResponse> {
    serde_json::from_slice(body).map_err(|error| bad_body(error.to_string()))
}
