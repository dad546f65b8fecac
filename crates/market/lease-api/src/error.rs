//! Error responses of the lease API, each with a stable code, a message and a hint.

use std::borrow::Cow;

use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use iono_http::ErrorResponse;
use iono_identity::Refusal;
use serde::{Deserialize, Serialize};

/// Body of all error responses. Also the last line of a failed stream, as `{"error": …}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ErrorBody {
    /// Stable name for programs.
    #[cfg_attr(test, schemars(extend("example" = "expired")))]
    pub code: Cow<'static, str>,
    /// What failed and why.
    pub message: String,
    /// What the caller can do about the error.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub hint: String,
}

impl std::fmt::Display for ErrorBody {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)?;
        if !self.hint.is_empty() {
            write!(f, "; {}", self.hint)?;
        }
        Ok(())
    }
}

/// An error response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{body}")]
pub struct ApiError {
    /// The HTTP status.
    pub status: StatusCode,
    /// The response's body.
    pub body: ErrorBody,
    /// Seconds to wait before a retry.
    pub retry_after: Option<u32>,
}

impl ApiError {
    /// Creates an error.
    #[must_use]
    pub fn new(
        status: StatusCode,
        code: &'static str,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        let body = ErrorBody { code: code.into(), message: message.into(), hint: hint.into() };
        Self { status, body, retry_after: None }
    }

    /// 400: the request cannot be understood.
    #[must_use]
    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad_request", message, "see /v1/openapi.json")
    }

    /// 403: the caller is known and has no right to this.
    #[must_use]
    pub fn forbidden(code: &'static str, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, code, message, hint)
    }

    /// 404: a service, replica or path does not exist.
    #[must_use]
    pub fn not_found(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, "not_found", message, hint)
    }

    /// 409: not possible in the lease's current state.
    #[must_use]
    pub fn conflict(code: &'static str, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, code, message, hint)
    }

    /// 409 with a reason that was given before.
    #[must_use]
    pub fn because(reason: ErrorBody) -> Self {
        Self { status: StatusCode::CONFLICT, body: reason, retry_after: None }
    }

    /// 410: the lease has ended.
    #[must_use]
    pub fn lease_closed(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(StatusCode::GONE, "lease_closed", message, hint)
    }

    /// 501: the provider lacks a feature.
    #[must_use]
    pub fn unsupported() -> Self {
        Self::new(
            StatusCode::NOT_IMPLEMENTED,
            "unsupported",
            "this provider does not offer that",
            "see /v1/provider",
        )
    }

    /// 422: well-formed, but invalid or inconsistent with the chain.
    #[must_use]
    pub fn unprocessable(code: &'static str, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, code, message, hint)
    }

    /// 503: a dependency of the provider does not respond; a retry after `seconds` may succeed.
    #[must_use]
    pub fn unavailable(code: &'static str, message: impl Into<String>, seconds: u32) -> Self {
        let error = Self::new(StatusCode::SERVICE_UNAVAILABLE, code, message, "try again in a few seconds");
        Self { retry_after: Some(seconds), ..error }
    }

    /// 500: an internal error. The cause is only written to the provider's log.
    #[must_use]
    pub fn internal(cause: &dyn std::fmt::Display) -> Self {
        tracing::error!(%cause, "lease API request failed");
        let message = "the provider failed; its log has the cause";
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message, "try again, or tell the provider")
    }

    /// 503: the provider is restarting; workloads keep running.
    pub(crate) fn draining() -> Self {
        Self::unavailable("draining", "this provider is restarting; the workload goes on", 5)
    }
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        let status = StatusCode::from_u16(refusal.status()).unwrap_or(StatusCode::UNAUTHORIZED);
        let error = Self::new(status, refusal.code(), refusal.to_string(), refusal.hint());
        Self { retry_after: refusal.is_transient().then_some(2), ..error }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let mut response = ErrorResponse::json(self.status, &self.body).into_response();
        if let Some(seconds) = self.retry_after {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        response
    }
}
