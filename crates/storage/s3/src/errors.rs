//! The vault's failures as S3's errors.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use iono_client::{Error, ErrorKind};
use iono_storage::{Condition, WriteError};
use iono_storage_api::Refusal;
use iono_vault::ObjectName;
use s3s::{S3Error, S3ErrorCode, s3_error};

use crate::names::UPLOADS;

pub(crate) fn failed(failure: Error) -> S3Error {
    let (code, status) = match failure.kind {
        ErrorKind::Funds => (S3ErrorCode::AccountProblem, StatusCode::FORBIDDEN),
        _ if failure.hint.as_deref() == Some(Refusal::NO_ROOM) => {
            (S3ErrorCode::Custom("InsufficientStorage".into()), StatusCode::INSUFFICIENT_STORAGE)
        }
        ErrorKind::Provider | ErrorKind::Rpc | ErrorKind::Timeout => {
            (S3ErrorCode::ServiceUnavailable, StatusCode::SERVICE_UNAVAILABLE)
        }
        _ => (S3ErrorCode::InternalError, StatusCode::INTERNAL_SERVER_ERROR),
    };
    let hint = failure.hint.map_or(String::new(), |hint| format!("; {hint}"));
    let mut error = S3Error::with_message(code, failure.message + &hint);
    error.set_status_code(status);
    error
}

/// Of a request that is not S3's.
pub(crate) struct Failure(pub(crate) StatusCode, pub(crate) String);

impl From<Error> for Failure {
    fn from(failure: Error) -> Self {
        match failure.kind {
            ErrorKind::Usage => return Self(StatusCode::BAD_REQUEST, failure.message),
            ErrorKind::NotFound => return Self(StatusCode::NOT_FOUND, failure.message),
            _ => {}
        }
        let error = failed(failure);
        Self(
            error.status_code().unwrap_or(StatusCode::INTERNAL_SERVER_ERROR),
            error.message().unwrap_or_default().to_owned(),
        )
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (self.0, Json(serde_json::json!({ "error": self.1 }))).into_response()
    }
}

pub(crate) fn not_written(failure: WriteError) -> S3Error {
    match failure {
        WriteError::Unmet(Condition::Exists(name)) => missing(&name),
        WriteError::Unmet(Condition::Empty(_)) => s3_error!(BucketNotEmpty, "the bucket has objects"),
        WriteError::Unmet(_) => precondition_failed(),
        WriteError::Freed => s3_error!(OperationAborted, "{failure}; try again"),
        WriteError::TooLarge(why) => s3_error!(EntityTooLarge, "{why}"),
        WriteError::Input(error) => {
            error.downcast::<S3Error>().unwrap_or_else(|error| s3_error!(IncompleteBody, "{error}"))
        }
        WriteError::Failed(failure) => failed(failure),
    }
}

pub(crate) fn missing(name: &ObjectName) -> S3Error {
    match name.to_string() {
        name if name.starts_with(ObjectName::BUCKETS) => s3_error!(NoSuchBucket, "there is no such bucket"),
        name if name.starts_with(UPLOADS) => s3_error!(NoSuchUpload, "there is no such upload"),
        _ => s3_error!(NoSuchKey, "there is no such key"),
    }
}

pub(crate) fn precondition_failed() -> S3Error {
    s3_error!(PreconditionFailed, "a condition of the request does not hold")
}
