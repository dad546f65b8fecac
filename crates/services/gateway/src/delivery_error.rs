//! Error responses of the gateway itself. They have the shape of OpenAI's, whose clients then show the message, and
//! repeat a request after `Retry-After`.

use bytes::Bytes;
use http::header::{self, HeaderValue};
use http::{Response, StatusCode};
use metrics::counter;
use serde_json::json;

use crate::preflight::ANY_ORIGIN;

/// The value of `Retry-After` in the gateway's own errors. A replica that was ordered needs some more seconds at least.
const RETRY_AFTER_SECONDS: HeaderValue = HeaderValue::from_static("10");

/// Why a request gets no answer from a replica. Visitors learn nothing about providers or leases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeliveryError {
    InvalidApiKey,
    BadRequest,
    BodyTooLarge,
    NoReplica,
    TooManyWaiting,
    ShuttingDown,
    ReplicaFailed,
    ReplicaTimeout,
}

impl DeliveryError {
    /// The status, the code that programs match on, and the message.
    fn describe(self) -> (StatusCode, &'static str, &'static str) {
        match self {
            Self::InvalidApiKey => (
                StatusCode::UNAUTHORIZED,
                "invalid_api_key",
                "This service needs a valid API key. Send it as `Authorization: Bearer KEY`.",
            ),
            Self::BadRequest => (
                StatusCode::BAD_REQUEST,
                "bad_request",
                "The request cannot be passed on: it is incomplete, has no host, or uses CONNECT.",
            ),
            Self::BodyTooLarge => (
                StatusCode::PAYLOAD_TOO_LARGE,
                "body_too_large",
                "The request's body is larger than this service allows. Send less at once.",
            ),
            Self::NoReplica => (
                StatusCode::SERVICE_UNAVAILABLE,
                "no_replica",
                "No replica of this service became ready in time. Try again shortly.",
            ),
            Self::TooManyWaiting => (
                StatusCode::SERVICE_UNAVAILABLE,
                "too_many_waiting",
                "Too many requests are waiting for a replica of this service. Try again shortly.",
            ),
            Self::ShuttingDown => (
                StatusCode::SERVICE_UNAVAILABLE,
                "shutting_down",
                "The gateway of this service is stopping. Try again shortly.",
            ),
            Self::ReplicaFailed => (
                StatusCode::BAD_GATEWAY,
                "replica_failed",
                "The service broke the connection before it answered. It may have carried out the request.",
            ),
            Self::ReplicaTimeout => (
                StatusCode::GATEWAY_TIMEOUT,
                "replica_timeout",
                "The service did not answer in time. It may have carried out the request.",
            ),
        }
    }

    pub(crate) fn into_response(self) -> Response<Bytes> {
        let (status, code, message) = self.describe();
        counter!("iono_gateway_refusals_total", "code" => code).increment(1);
        let kind = if status.is_client_error() { "invalid_request_error" } else { "server_error" };
        let document = json!({ "error": { "message": message, "type": kind, "param": null, "code": code } });
        let mut response = Response::new(Bytes::from(format!("{document}\n")));
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        // A page of another origin would otherwise see only that its request has failed.
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, ANY_ORIGIN);
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if status == StatusCode::SERVICE_UNAVAILABLE {
            headers.insert(header::RETRY_AFTER, RETRY_AFTER_SECONDS);
        }
        response
    }
}
