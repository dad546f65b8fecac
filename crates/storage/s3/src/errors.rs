//! The vault's failures as the errors of S3 and of the file API.

use axum::http::StatusCode;
use iono_client::{Error, ErrorKind};
use iono_http::ErrorResponse;
use iono_storage::{Condition, WriteError};
use iono_storage_api::ServiceError;
use iono_vault::ObjectName;
use s3s::{S3Error, S3ErrorCode, s3_error};

use crate::names::{KEYS, UPLOADS};

/// Why the vault failed, as far as that tells a client whether to try again.
#[derive(Debug, Clone, Copy)]
enum Cause {
    /// The vault owes rent.
    Unpaid,
    /// The holders are full.
    NoRoom,
    /// Holders, the indexer or the chain do not answer now.
    Unavailable,
    Internal,
}

impl Cause {
    fn of(failure: &Error) -> Self {
        match failure.kind {
            ErrorKind::Funds => Self::Unpaid,
            ErrorKind::Provider if ServiceError::is_no_room(failure) => Self::NoRoom,
            ErrorKind::Provider | ErrorKind::Rpc | ErrorKind::Timeout => Self::Unavailable,
            _ => Self::Internal,
        }
    }

    fn status(self) -> StatusCode {
        match self {
            Self::Unpaid => StatusCode::FORBIDDEN,
            Self::NoRoom => StatusCode::INSUFFICIENT_STORAGE,
            Self::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            Self::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    fn s3_code(self) -> S3ErrorCode {
        match self {
            Self::Unpaid => S3ErrorCode::AccountProblem,
            Self::NoRoom => S3ErrorCode::Custom("InsufficientStorage".into()),
            Self::Unavailable => S3ErrorCode::ServiceUnavailable,
            Self::Internal => S3ErrorCode::InternalError,
        }
    }
}

/// S3's error for a failure of the vault.
pub(crate) fn failed(failure: Error) -> S3Error {
    let cause = Cause::of(&failure);
    let mut error = S3Error::with_message(cause.s3_code(), message_with_hint(failure));
    error.set_status_code(cause.status());
    error
}

/// S3's error for a write that was not made.
pub(crate) fn not_written(failure: WriteError) -> S3Error {
    match failure {
        WriteError::Unmet(Condition::Exists(name)) => missing(&name),
        WriteError::Unmet(Condition::Empty(_)) => {
            s3_error!(BucketNotEmpty, "the bucket has objects, versions or delete markers")
        }
        WriteError::Unmet(_) => precondition_failed(),
        WriteError::Freed => s3_error!(OperationAborted, "{failure}; try again"),
        WriteError::TooLarge(why) => s3_error!(EntityTooLarge, "{why}"),
        // The reader of a request's body passes its own errors through the vault.
        WriteError::Input(error) => match error.downcast::<S3Error>() {
            Ok(own) => own,
            Err(error) => s3_error!(IncompleteBody, "{error}"),
        },
        WriteError::Failed(failure) => failed(failure),
    }
}

/// S3's error for a bucket, an upload, a limited key or an object that is not there.
pub(crate) fn missing(name: &ObjectName) -> S3Error {
    let name = name.to_string();
    if name.starts_with(ObjectName::BUCKETS) {
        s3_error!(NoSuchBucket, "there is no such bucket")
    } else if name.starts_with(UPLOADS) {
        s3_error!(NoSuchUpload, "there is no such upload")
    } else if name.starts_with(KEYS) {
        s3_error!(InvalidAccessKeyId, "this key was revoked")
    } else {
        s3_error!(NoSuchKey, "there is no such key")
    }
}

pub(crate) fn precondition_failed() -> S3Error {
    s3_error!(PreconditionFailed, "a condition of the request does not hold")
}

/// An error of the APIs for files and links, which are not S3.
pub(crate) fn api_error(status: StatusCode, message: &str) -> ErrorResponse {
    ErrorResponse::json(status, &serde_json::json!({ "error": message }))
}

/// The error of these APIs for a failure of the vault.
pub(crate) fn api_failure(failure: Error) -> ErrorResponse {
    match failure.kind {
        ErrorKind::Usage => api_error(StatusCode::BAD_REQUEST, &failure.message),
        ErrorKind::NotFound => api_error(StatusCode::NOT_FOUND, &failure.message),
        _ => api_error(Cause::of(&failure).status(), &message_with_hint(failure)),
    }
}

fn message_with_hint(failure: Error) -> String {
    match failure.hint {
        Some(hint) => format!("{}; {hint}", failure.message),
        None => failure.message,
    }
}

#[cfg(test)]
mod tests;
