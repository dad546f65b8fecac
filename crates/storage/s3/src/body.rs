//! Reads the body of an upload, and verifies all that the request says about it.
//!
//! "The library" is `s3s`, which parses S3's requests. `aws-chunked` is S3's encoding of a body in chunks, which may
//! each be signed, and which checksums may follow as *trailers*.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use axum::body::Body;
use axum::http::HeaderMap;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_storage::{Staged, Vault};
use s3s::dto::StreamingBlob;
use s3s::{S3Error, S3Request, S3Result, s3_error};
use tokio_util::io::StreamReader;

use crate::checksums;
use crate::errors::not_written;
use crate::headers::text;
use crate::payload::{Payload, Sha256Check, sha256_mismatch};

/// Timeout for the next bytes of a body. A client that sends nothing for so long gives up its memory.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// Largest size of one chunk of a body. The library keeps each chunk of `aws-chunked` in memory until it is whole.
const MAX_CHUNK_BYTES: usize = 16 << 20;
const MD5_BYTES: usize = 16;

/// Counts the bytes that were received and not yet taken by an upload.
#[derive(Clone, Default)]
pub(crate) struct Unread(Arc<AtomicUsize>);

impl Unread {
    /// Has a body fail when the library holds more of it than one chunk may have.
    pub(crate) fn limit(self, body: Body) -> Body {
        let known_bytes = hyper::body::Body::size_hint(&body).exact();
        if known_bytes.is_some_and(|bytes| bytes <= MAX_CHUNK_BYTES as u64) {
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

    /// Notes that the library has passed on what it held.
    fn reset(&self) {
        self.0.store(0, Relaxed);
    }
}

/// Stages the body: encrypts it and uploads it to holders, for a commit that is still to come. Its object gets the
/// checksums that the request has sent or asked for, and that of `also_algorithm`.
pub(crate) async fn receive<T>(
    vault: &Arc<Vault>,
    request: &S3Request<T>,
    body: Option<StreamingBlob>,
    also_algorithm: Option<&str>,
) -> S3Result<Staged> {
    let headers = &request.headers;
    let mut hasher = checksums::hasher(&wanted_checksums(headers, also_algorithm)?);
    let stated_md5 = stated_md5(headers)?;
    let unread = request.extensions.get::<Unread>().cloned().unwrap_or_default();
    let (body, mut sha256_check) = choose_body(request, body);
    let chunks = Box::pin(stream::try_unfold(body, next_chunk)).map_err(io::Error::other);
    let data = StreamReader::new(chunks.inspect_ok(|chunk| {
        unread.reset();
        hasher.update(chunk);
        if let Some(check) = &mut sha256_check {
            check.update(chunk);
        }
    }));
    let mut staged = vault.stage(data, stated_size(headers), &|_| {}).await.map_err(not_written)?;

    if let Some(check) = sha256_check {
        check.finish()?;
    }
    if stated_md5.is_some_and(|md5| md5 != staged.object.etag) {
        return Err(s3_error!(BadDigest, "the body does not have its Content-MD5"));
    }
    let trailers = request.trailing_headers.as_ref().and_then(|trailers| trailers.take()).unwrap_or_default();
    for (name, computed) in checksums::finish(hasher) {
        verify_checksum(name, &computed, headers, &trailers)?;
        staged.object.headers.insert(name.to_owned(), computed);
    }
    metrics::counter!("iono_s3_received_bytes_total").increment(staged.object.size());
    Ok(staged)
}

/// Chooses from where the body is read. A request that states its body's SHA-256 has a `Payload`, from which the body
/// is taken directly instead of through the library. The caller then has to run the returned check of that hash.
fn choose_body<T>(
    request: &S3Request<T>,
    from_library: Option<StreamingBlob>,
) -> (Option<StreamingBlob>, Option<Sha256Check>) {
    let Some(payload) = request.extensions.get::<Payload>() else { return (from_library, None) };
    let (body, check) = payload.take();
    let body = s3s::Body::http_body_unsync(body);
    (Some(body.into()), Some(check))
}

/// The object's size as the request states it. With `aws-chunked`, the length of the body includes its framing, so the
/// object's is stated apart.
fn stated_size(headers: &HeaderMap) -> Option<u64> {
    let size = text(headers, "x-amz-decoded-content-length").or(text(headers, "content-length"))?;
    size.parse().ok()
}

/// The request's `Content-MD5` in hexadecimal digits, as an ETag has it.
fn stated_md5(headers: &HeaderMap) -> S3Result<Option<String>> {
    let Some(value) = text(headers, "content-md5") else { return Ok(None) };
    match BASE64_STANDARD.decode(value) {
        Ok(digest) if digest.len() == MD5_BYTES => Ok(Some(alloy_primitives::hex::encode(digest))),
        _ => Err(s3_error!(InvalidDigest, "Content-MD5 is no MD5 in base64")),
    }
}

/// Compares a computed checksum with each value that the client has sent before or after the body.
fn verify_checksum(name: &str, computed: &str, headers: &HeaderMap, trailers: &HeaderMap) -> S3Result {
    let is_announced = announced_trailers(headers).any(|announced| announced.eq_ignore_ascii_case(name));
    if is_announced && !trailers.contains_key(name) {
        return Err(s3_error!(IncompleteBody, "the trailer {name} is missing"));
    }
    let mut sent = headers.get_all(name).iter().chain(trailers.get_all(name));
    if sent.any(|sent| sent != computed) {
        return Err(s3_error!(BadDigest, "the body does not have its {name}"));
    }
    Ok(())
}

fn announced_trailers(headers: &HeaderMap) -> impl Iterator<Item = &str> {
    text(headers, "x-amz-trailer").into_iter().flat_map(|names| names.split(',')).map(str::trim)
}

/// The headers of the checksums to compute. A checksum that cannot be verified is refused.
fn wanted_checksums(headers: &HeaderMap, also_algorithm: Option<&str>) -> S3Result<Vec<&'static str>> {
    let names = headers.keys().map(|name| name.as_str()).chain(announced_trailers(headers));
    let mut algorithms: Vec<&str> = names.filter_map(|name| name.strip_prefix(checksums::PREFIX)).collect();
    // These headers have the same prefix, and are no checksums.
    algorithms.retain(|name| !["algorithm", "mode", "type"].contains(name));
    algorithms.extend(text(headers, checksums::SDK_ALGORITHM));
    algorithms.extend(also_algorithm);
    algorithms.into_iter().map(checksums::header_of).collect()
}

/// Returns the next chunk together with the rest of the body.
async fn next_chunk(body: Option<StreamingBlob>) -> S3Result<Option<(Bytes, Option<StreamingBlob>)>> {
    let Some(mut body) = body else { return Ok(None) };
    match tokio::time::timeout(STALL_TIMEOUT, body.try_next()).await {
        Ok(Ok(chunk)) => Ok(chunk.map(|chunk| (chunk, Some(body)))),
        Ok(Err(error)) => Err(unreadable(&error.to_string())),
        Err(_) => Err(s3_error!(RequestTimeout, "the body has stalled for 30 seconds")),
    }
}

/// S3's error for a body that cannot be read. The library does not export the types of these errors, so only their text
/// tells them apart. Its version is pinned.
fn unreadable(why: &str) -> S3Error {
    if why.contains("Sha256Mismatch") {
        sha256_mismatch()
    } else if why.contains("SignatureMismatch") {
        s3_error!(SignatureDoesNotMatch, "a chunk has a wrong signature")
    } else {
        s3_error!(IncompleteBody, "{why}")
    }
}
