//! The body of a visitor's request. A small one is kept, so that it can be sent again.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Either, Full};
use hyper::body::{Body as _, Incoming};
use iono_proxy::request_body::{AttemptBody, RequestBody};

use crate::delivery_error::DeliveryError;

/// Largest body that is kept in memory.
const MAX_KEPT_BYTES: u64 = 1 << 20;
/// The timeout for receiving all of a kept body, or each part of a streamed one.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(60);

/// The body of a request to a replica.
pub(crate) type OutgoingBody = Either<Full<Bytes>, AttemptBody>;

/// A request's body, shared by all attempts to send the request.
pub(crate) enum Upload {
    Kept(Bytes),
    /// The body is large or of unknown length, and is passed on as it comes.
    Streamed(Arc<RequestBody>),
}

impl Upload {
    /// Whether this body will be kept.
    pub(crate) fn keeps(body: &Incoming) -> bool {
        body.size_hint().exact().is_some_and(|bytes| bytes <= MAX_KEPT_BYTES)
    }

    pub(crate) async fn receive(body: Incoming, max_bytes: u64) -> Result<Self, DeliveryError> {
        if body.is_end_stream() {
            return Ok(Self::Kept(Bytes::new()));
        }
        if !Self::keeps(&body) {
            return Ok(Self::Streamed(RequestBody::new(body, max_bytes, UPLOAD_TIMEOUT)));
        }
        match tokio::time::timeout(UPLOAD_TIMEOUT, body.collect()).await {
            Ok(Ok(whole)) => Ok(Self::Kept(whole.to_bytes())),
            Ok(Err(_)) | Err(_) => Err(DeliveryError::BadRequest),
        }
    }

    /// The body for one attempt.
    pub(crate) fn attempt(&self) -> OutgoingBody {
        match self {
            Self::Kept(bytes) => Either::Left(Full::new(bytes.clone())),
            Self::Streamed(body) => Either::Right(body.attempt()),
        }
    }

    /// For how long nothing of the body has been passed on. A kept body has no such time of its own.
    pub(crate) fn idle_time(&self) -> Duration {
        match self {
            Self::Kept(_) => Duration::MAX,
            Self::Streamed(body) => body.activity.idle_time(),
        }
    }
}
