//! A failure of the client as an HTTP response, with the document that a command writes for it with `--json`.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use iono_client::{Error, ErrorKind};
use iono_http::ErrorResponse;
use schemars::JsonSchema;
use serde::Serialize;

/// What a handler returns.
pub(crate) type Answered<T> = Result<Json<T>, HandlerError>;

/// Lets a handler pass on an error of the client with `?`. [`ErrorResponse`] cannot convert from that error itself,
/// since this crate defines neither type.
pub(crate) struct HandlerError(ErrorResponse);

/// A request that was refused or has failed.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ErrorDocument {
    /// What has failed, why, and what to do.
    pub(crate) error: Error,
}

/// Answers an error with another status than the one that follows from its kind.
pub(crate) fn error_response(status: StatusCode, error: Error) -> ErrorResponse {
    ErrorResponse::json(status, &ErrorDocument { error })
}

impl From<ErrorResponse> for HandlerError {
    fn from(response: ErrorResponse) -> Self {
        Self(response)
    }
}

impl From<Error> for HandlerError {
    fn from(error: Error) -> Self {
        let status = match error.kind {
            ErrorKind::Usage | ErrorKind::Manifest => StatusCode::BAD_REQUEST,
            ErrorKind::NotFound => StatusCode::NOT_FOUND,
            ErrorKind::Rpc | ErrorKind::Provider | ErrorKind::Timeout => StatusCode::BAD_GATEWAY,
            _ => StatusCode::CONFLICT,
        };
        Self(error_response(status, error))
    }
}

impl IntoResponse for HandlerError {
    fn into_response(self) -> Response {
        self.0.into_response()
    }
}
