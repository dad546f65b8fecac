//! Answers a request for a file, with ranges and conditions (RFC 9110).

use std::ops::Range;

use axum::body::Body;
use axum::http::header::{
    ACCEPT_RANGES, CONTENT_LENGTH, CONTENT_RANGE, ETAG, IF_NONE_MATCH, IF_RANGE, RANGE,
};
use axum::http::request::Parts;
use axum::http::{HeaderName, Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::failure::Failure;
use crate::range::{Wanted, parse_range};

/// So much of a file is read at a time. It is a whole number of blocks.
const WINDOW_BYTES: u64 = 1 << 20;

pub(crate) fn header(request: &Parts, name: HeaderName) -> Option<&str> {
    request.headers.get(name)?.to_str().ok()
}

/// Responds with a file, or with the range of it that the request asks for. `read` gets one window after the other, as
/// the client takes them. If the first fails, the response says why.
pub(crate) async fn respond<Reading: Future<Output = Result<Bytes, Failure>> + Send + 'static>(
    request: &Parts,
    size: u64,
    tag: &str,
    read: impl Fn(Range<u64>) -> Reading + Send + 'static,
) -> Result<Response, Failure> {
    if let Some(response) = not_modified(request, tag) {
        return Ok(response);
    }
    let etag = format!("\"{tag}\"");
    let part = match wanted_range(request, &etag, size) {
        Wanted::All => None,
        Wanted::Part(range) => Some(range),
        Wanted::Outside => {
            let headers = [(CONTENT_RANGE, format!("bytes */{size}"))];
            return Ok((StatusCode::RANGE_NOT_SATISFIABLE, headers).into_response());
        }
    };
    let range = part.clone().unwrap_or(0..size);
    let length = range.end - range.start;
    let body = if request.method == Method::HEAD {
        Body::empty()
    } else {
        let mut windows = stream::iter(windows_of(range)).then(read).boxed();
        let first = windows.try_next().await?;
        let all = stream::iter(first.map(Ok)).chain(windows);
        Body::from_stream(all.map_err(|failure| std::io::Error::other(failure.message)))
    };
    let headers = [(ETAG, etag), (ACCEPT_RANGES, "bytes".to_owned()), (CONTENT_LENGTH, length.to_string())];
    let Some(part) = part else { return Ok((headers, body).into_response()) };
    let content_range = [(CONTENT_RANGE, format!("bytes {}-{}/{size}", part.start, part.end - 1))];
    Ok((StatusCode::PARTIAL_CONTENT, headers, content_range, body).into_response())
}

/// The answer for a client that has this version already.
pub(crate) fn not_modified(request: &Parts, tag: &str) -> Option<Response> {
    let etag = format!("\"{tag}\"");
    client_has(request, &etag).then(|| (StatusCode::NOT_MODIFIED, [(ETAG, etag)]).into_response())
}

fn client_has(request: &Parts, etag: &str) -> bool {
    let Some(known) = header(request, IF_NONE_MATCH) else { return false };
    known.split(',').map(str::trim).any(|known| known == "*" || known.trim_start_matches("W/") == etag)
}

/// The range that a request asks for. A client that resumes the download of another version gets the whole file.
fn wanted_range(request: &Parts, etag: &str, size: u64) -> Wanted {
    let is_same_version = header(request, IF_RANGE).is_none_or(|known| known == etag);
    match header(request, RANGE) {
        Some(range) if is_same_version => parse_range(range, size),
        _ => Wanted::All,
    }
}

/// Cuts a range at the multiples of [`WINDOW_BYTES`].
fn windows_of(Range { start, end }: Range<u64>) -> impl Iterator<Item = Range<u64>> {
    let numbers = start / WINDOW_BYTES..end.div_ceil(WINDOW_BYTES);
    numbers.map(move |number| {
        let window_start = number * WINDOW_BYTES;
        window_start.max(start)..(window_start + WINDOW_BYTES).min(end)
    })
}
