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

/// Lets a handler pass on an error of the client with `?`.
pub(crate) struct HandlerError {
    status: StatusCode,
    document: ErrorDocument,
}

/// A request that was refused or has failed.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ErrorDocument {
    /// What has failed, why, and what to do.
    pub(crate) error: Error,
}

impl HandlerError {
    pub(crate) fn new(status: StatusCode, error: Error) -> Self {
        Self { status, document: ErrorDocument { error } }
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
        Self::new(status, error)
    }
}

impl IntoResponse for HandlerError {
    fn into_response(self) -> Response {
        ErrorResponse::json(self.status, &self.document).into_response()
    }
}
