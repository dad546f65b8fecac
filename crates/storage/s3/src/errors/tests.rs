use std::io;

use axum::response::IntoResponse as _;
use iono_storage_api::Code;

use super::*;
use crate::names::internal_name;

fn refused(code: Code) -> Error {
    code.because("why").into()
}

#[test]
fn each_failure_has_its_code_and_its_statuses() {
    for (failure, code, s3_status, api_status) in [
        (refused(Code::Unpaid), "AccountProblem", 403, 403),
        (refused(Code::Full), "InsufficientStorage", 507, 507),
        (refused(Code::Unavailable), "ServiceUnavailable", 503, 503),
        (Error::new(ErrorKind::Rpc, "why"), "ServiceUnavailable", 503, 503),
        (Error::new(ErrorKind::Timeout, "why"), "ServiceUnavailable", 503, 503),
        (Error::new(ErrorKind::Failed, "why"), "InternalError", 500, 500),
        (Error::new(ErrorKind::Usage, "why"), "InternalError", 500, 400),
        (Error::new(ErrorKind::NotFound, "why"), "InternalError", 500, 404),
    ] {
        let error = failed(failure.clone());
        assert_eq!(error.code().as_str(), code);
        assert_eq!(error.status_code().unwrap().as_u16(), s3_status, "{failure:?}");
        assert_eq!(api_failure(failure.clone()).into_response().status().as_u16(), api_status, "{failure:?}");
    }
}

#[test]
fn a_hint_follows_the_message() {
    assert_eq!(failed(Error::new(ErrorKind::Failed, "why").hint("how")).message(), Some("why; how"));
}

#[test]
fn a_write_says_what_stopped_it() {
    let object: ObjectName = "bucket/key".parse().unwrap();
    for (failure, code) in [
        (WriteError::Unmet(Condition::Exists(internal_name("/buckets/bucket"))), "NoSuchBucket"),
        (WriteError::Unmet(Condition::Exists(internal_name("/uploads/bucket/key"))), "NoSuchUpload"),
        (WriteError::Unmet(Condition::Exists(internal_name("/s3-keys/IONK"))), "InvalidAccessKeyId"),
        (WriteError::Unmet(Condition::Exists(object.clone())), "NoSuchKey"),
        (WriteError::Unmet(Condition::Empty(object.clone())), "BucketNotEmpty"),
        (WriteError::Unmet(Condition::Absent(object)), "PreconditionFailed"),
        (WriteError::Freed, "OperationAborted"),
        (WriteError::TooLarge("why"), "EntityTooLarge"),
        (WriteError::Input(io::Error::other("why")), "IncompleteBody"),
        (WriteError::Input(io::Error::other(s3_error!(RequestTimeout))), "RequestTimeout"),
        (WriteError::Failed(refused(Code::Full)), "InsufficientStorage"),
    ] {
        assert_eq!(not_written(failure).code().as_str(), code);
    }
}
