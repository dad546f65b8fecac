//! Reads the bodies of requests within limits on size and time.

use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::response::{IntoResponse, Response};
use futures::StreamExt as _;
use iono_records::{decode, encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout_at};

use crate::pace::request_deadline;
use crate::peer::MAX_BODY_BYTES;
use crate::service_error::{Code, ServiceError};

#[cfg(test)]
mod tests;

/// The largest body that is read before a handler has checked the caller.
const SMALL_BODY_BYTES: usize = 4 << 10;

/// A body in the encoding of `iono-records`. As a handler's argument it takes only a small one.
pub struct Record<T>(pub T);

impl<T: DeserializeOwned> Record<T> {
    /// Reads a body of at most `limit` bytes. A handler calls this after it has checked the caller, so that strangers
    /// cannot fill the memory.
    pub async fn read(body: Body, limit: usize) -> Result<T, ServiceError> {
        let bytes = read_body(body, limit.min(MAX_BODY_BYTES)).await?;
        Ok(decode(&bytes)?)
    }
}

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for Record<T> {
    type Rejection = ServiceError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ServiceError> {
        Self::read(request.into_body(), SMALL_BODY_BYTES).await.map(Self)
    }
}

impl<T: Serialize> IntoResponse for Record<T> {
    fn into_response(self) -> Response {
        encode(&self.0).into_response()
    }
}

/// A small body in JSON.
pub struct JsonBody<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for JsonBody<T> {
    type Rejection = ServiceError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ServiceError> {
        let bytes = read_body(request.into_body(), SMALL_BODY_BYTES).await?;
        serde_json::from_slice(&bytes).map(Self).map_err(|error| Code::Invalid.because(error))
    }
}

async fn read_body(body: Body, max_bytes: usize) -> Result<Vec<u8>, ServiceError> {
    let started = Instant::now();
    let mut chunks = body.into_data_stream();
    let mut bytes = Vec::new();
    loop {
        let next = timeout_at(request_deadline(started, bytes.len()), chunks.next()).await;
        let next = next.map_err(|_| Code::Invalid.because("the request is too slow"))?;
        match next {
            None => return Ok(bytes),
            Some(Ok(chunk)) if bytes.len() + chunk.len() <= max_bytes => bytes.extend_from_slice(&chunk),
            Some(_) => return Err(Code::Invalid.because("the request is too long or incomplete")),
        }
    }
}
