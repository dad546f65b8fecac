//! The response to a request that failed.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::json;

#[cfg(test)]
mod tests;

/// A status, and a body that says why a request failed. Handlers return it as their error.
///
/// A new server uses [`ErrorResponse::new`]. The other constructors are for interfaces that were released with
/// another body.
#[derive(Debug)]
pub struct ErrorResponse(Box<Response>);

impl ErrorResponse {
    /// Answers `{"error": code, "message": message}`. Programs match on the code, and people read the message.
    #[must_use]
    pub fn new(status: StatusCode, code: &str, message: &str) -> Self {
        Self::json(status, &json!({ "error": code, "message": message }))
    }

    /// Answers with a JSON document.
    #[must_use]
    pub fn json(status: StatusCode, document: &impl Serialize) -> Self {
        Self(Box::new((status, Json(document)).into_response()))
    }

    /// Answers with plain text.
    #[must_use]
    pub fn text(status: StatusCode, text: impl Into<String>) -> Self {
        Self(Box::new((status, text.into()).into_response()))
    }
}

impl IntoResponse for ErrorResponse {
    fn into_response(self) -> Response {
        *self.0
    }
}
