//! Reads the body of an upload, and verifies all that the request says about it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, StatusCode};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_storage::{Staged, Vault};
use s3s::dto::StreamingBlob;
use s3s::{S3Error, S3ErrorCode, S3Request, S3Result, s3_error};
use tokio_util::io::StreamReader;

use crate::checksums;
use crate::errors::not_written;
use crate::headers::text;

/// A client that sends nothing for so long gives up its memory.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// The library keeps each chunk of `aws-chunked` in memory until it is whole.
const MAX_CHUNK_BYTES: usize = 16 << 20;

/// Counts the bytes that were received and not yet taken by an upload.
#[derive(Clone, Default)]
pub(crate) struct Unread(Arc<AtomicUsize>);

impl Unread {
    pub(crate) fn limit(self, body: Body) -> Body {
        if hyper::body::Body::size_hint(&body).exact().is_some_and(|bytes| bytes <= MAX_CHUNK_BYTES as u64) {
            return body;
        }
        Body::from_stream(body.into_data_stream().map(move |data| {
            let data = data.map_err(io::Error::other)?;
            if self.0.fetch_add(data.len(), Relaxed) > MAX_CHUNK_BYTES {
                return Err(io::Error::other("a chunk has more than 16 MiB"));
            }
            Ok(data)
        }))
    }
}

/// Stages the body. Its object gets the checksums that the request has sent or asked for, and `also`.
pub(crate) async fn receive<T>(
    vault: &Arc<Vault>,
    request: &S3Request<T>,
    body: Option<StreamingBlob>,
    also: Option<&str>,
) -> S3Result<Staged> {
    let (headers, wanted) = (&request.headers, wanted_checksums(&request.headers, also)?);
    let md5 = text(headers, "content-md5").map(|value| {
        let digest = BASE64_STANDARD.decode(value).ok().filter(|digest| digest.len() == 16);
        digest
            .map(alloy::hex::encode)
            .ok_or_else(|| s3_error!(InvalidDigest, "Content-MD5 is no MD5 in base64"))
    });
    let md5 = md5.transpose()?;
    let size = text(headers, "x-amz-decoded-content-length").or(text(headers, "content-length"));
    let (size, mut hasher) = (size.and_then(|size| size.parse().ok()), checksums::hasher(&wanted));
    let unread = request.extensions.get::<Unread>().cloned().unwrap_or_default();
    let chunks =
        Box::pin(stream::try_unfold(body, next_chunk)).map_err(io::Error::other).inspect_ok(|chunk| {
            unread.0.store(0, Relaxed);
            hasher.update(chunk);
        });
    let mut staged = vault.stage(StreamReader::new(chunks), size, &|_| {}).await.map_err(not_written)?;

    if md5.is_some_and(|md5| md5 != staged.object.etag) {
        return Err(s3_error!(BadDigest, "the body does not have its Content-MD5"));
    }
    let trailers = request.trailing_headers.as_ref().and_then(|trailers| trailers.take()).unwrap_or_default();
    for (name, value) in checksums::finish(hasher) {
        let is_announced = announced(headers).any(|other| other.eq_ignore_ascii_case(name));
        if is_announced && !trailers.contains_key(name) {
            return Err(s3_error!(IncompleteBody, "the trailer {name} is missing"));
        }
        if headers.get_all(name).iter().chain(trailers.get_all(name)).any(|sent| *sent != value) {
            return Err(s3_error!(BadDigest, "the body does not have its {name}"));
        }
        staged.object.headers.insert(name.to_owned(), value);
    }
    metrics::counter!("iono_s3_received_bytes_total").increment(staged.object.size());
    Ok(staged)
}

fn announced(headers: &HeaderMap) -> impl Iterator<Item = &str> {
    text(headers, "x-amz-trailer").into_iter().flat_map(|names| names.split(',')).map(str::trim)
}

/// One that cannot be verified is refused.
fn wanted_checksums(headers: &HeaderMap, also: Option<&str>) -> S3Result<Vec<&'static str>> {
    let names = headers.keys().map(|name| name.as_str()).chain(announced(headers));
    let sent = names.filter_map(|name| name.strip_prefix(checksums::PREFIX));
    let sent = sent.filter(|name| !["algorithm", "mode", "type"].contains(name));
    sent.chain(text(headers, "x-amz-sdk-checksum-algorithm")).chain(also).map(checksums::header_of).collect()
}

async fn next_chunk(body: Option<StreamingBlob>) -> S3Result<Option<(Bytes, Option<StreamingBlob>)>> {
    let Some(mut body) = body else { return Ok(None) };
    match tokio::time::timeout(STALL_TIMEOUT, body.try_next()).await {
        Ok(Ok(chunk)) => Ok(chunk.map(|chunk| (chunk, Some(body)))),
        Ok(Err(error)) => Err(unreadable(&error.to_string())),
        Err(_) => Err(s3_error!(RequestTimeout, "the body has stalled for 30 seconds")),
    }
}

/// The library does not export the types of these errors.
fn unreadable(why: &str) -> S3Error {
    if why.contains("Sha256Mismatch") {
        let code = S3ErrorCode::Custom("XAmzContentSHA256Mismatch".into());
        let mut error = S3Error::with_message(code, "the body does not have its x-amz-content-sha256");
        error.set_status_code(StatusCode::BAD_REQUEST);
        error
    } else if why.contains("SignatureMismatch") {
        s3_error!(SignatureDoesNotMatch, "a chunk has a wrong signature")
    } else {
        s3_error!(IncompleteBody, "{why}")
    }
}
