//! Verifies the `x-amz-content-sha256` of an upload, by which the request's signature covers its body.
//!
//! The S3 library does that too. But on a processor without instructions for SHA-256 its hasher is less than half as
//! fast as that of aws-lc, and costs more than all else that the server does with an upload. That hasher cannot be
//! replaced or turned off. So the handler of an upload takes the body from a request extension, before the library
//! reads it, and verifies it with aws-lc. The library verifies the bodies of all other requests.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use aws_lc_rs::digest::{self, SHA256, SHA256_OUTPUT_LEN};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode, header};
use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use parking_lot::Mutex;
use s3s::header::X_AMZ_CONTENT_SHA256;
use s3s::{S3Error, S3ErrorCode, S3Result};

use crate::headers::text;

/// The body of a request that states its SHA-256. The library reads it, unless an upload takes it first.
#[derive(Clone)]
pub(crate) struct Payload {
    body: Arc<Mutex<Body>>,
    stated_sha256: [u8; SHA256_OUTPUT_LEN],
}

impl Payload {
    /// Makes the body available as an extension too, if the request states its hash and its length.
    pub(crate) fn share(request: Request) -> Request {
        let Some(stated_sha256) = stated_sha256(request.headers()) else { return request };
        // The library decides whether an upload may come without a length.
        if !request.headers().contains_key(header::CONTENT_LENGTH) {
            return request;
        }
        let (mut head, body) = request.into_parts();
        let payload = Self { body: Arc::new(Mutex::new(body)), stated_sha256 };
        head.extensions.insert(payload.clone());
        Request::from_parts(head, Body::new(payload))
    }

    /// Returns the body, which nobody has verified, and the check that all its bytes have to pass.
    pub(crate) fn take(&self) -> (Body, Sha256Check) {
        let body = std::mem::take(&mut *self.body.lock());
        let check = Sha256Check { hasher: digest::Context::new(&SHA256), stated: self.stated_sha256 };
        (body, check)
    }
}

impl HttpBody for Payload {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut *self.body.lock()).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.lock().is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.lock().size_hint()
    }
}

/// Compares a body with the hash that its request states.
pub(crate) struct Sha256Check {
    hasher: digest::Context,
    stated: [u8; SHA256_OUTPUT_LEN],
}

impl Sha256Check {
    pub(crate) fn update(&mut self, chunk: &[u8]) {
        self.hasher.update(chunk);
    }

    pub(crate) fn finish(self) -> S3Result {
        if self.hasher.finish().as_ref() == self.stated { Ok(()) } else { Err(sha256_mismatch()) }
    }
}

pub(crate) fn sha256_mismatch() -> S3Error {
    let code = S3ErrorCode::Custom("XAmzContentSHA256Mismatch".into());
    let mut error = S3Error::with_message(code, "the body does not have its x-amz-content-sha256");
    error.set_status_code(StatusCode::BAD_REQUEST);
    error
}

/// The SHA-256 that a request states for its body. It is `None` for a body that is unsigned or signed in chunks. A
/// repeated header is left to the library too, since the signature may cover another value than the first.
fn stated_sha256(headers: &HeaderMap) -> Option<[u8; SHA256_OUTPUT_LEN]> {
    if headers.get_all(X_AMZ_CONTENT_SHA256).iter().count() != 1 {
        return None;
    }
    let digits = text(headers, X_AMZ_CONTENT_SHA256.as_str())?;
    alloy_primitives::hex::decode_to_array(digits).ok()
}

#[cfg(test)]
mod tests;
