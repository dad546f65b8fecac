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

/// What is read at a time; whole blocks.
const WINDOW: u64 = 1 << 20;

/// What a `Range` header asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wanted {
    /// Also for a header that is malformed or has several ranges.
    All,
    /// Not empty, and within the file.
    Part(Range<u64>),
    /// It has no byte of the file.
    Outside,
}

/// Reads a `Range` header for a file of this size.
#[must_use]
pub fn parse_range(header: &str, size: u64) -> Wanted {
    let number = |text: &str| {
        (!text.is_empty() && text.bytes().all(|c| c.is_ascii_digit()))
            .then(|| text.parse().unwrap_or(u64::MAX))
    };
    let read = || match header.strip_prefix("bytes=")?.split_once('-')? {
        ("", last) => Some(size.saturating_sub(number(last)?)..size),
        (first, "") => Some(number(first)?..size),
        (first, last) => {
            let (first, last) = (number(first)?, number(last)?);
            (first <= last).then(|| first..last.saturating_add(1).min(size))
        }
    };
    read().map_or(Wanted::All, |range| if range.is_empty() { Wanted::Outside } else { Wanted::Part(range) })
}

pub(crate) fn header(request: &Parts, name: HeaderName) -> Option<&str> {
    request.headers.get(name)?.to_str().ok()
}

/// `read` gets one window after the other, as the client takes them. If the first fails, the answer says why.
pub(crate) async fn respond<Reading: Future<Output = Result<Bytes, Failure>> + Send + 'static>(
    request: &Parts,
    size: u64,
    tag: &str,
    read: impl Fn(Range<u64>) -> Reading + Send + 'static,
) -> Result<Response, Failure> {
    let tag = format!("\"{tag}\"");
    let is_known = |known: &str| known == "*" || known.trim_start_matches("W/") == tag;
    if header(request, IF_NONE_MATCH).is_some_and(|known| known.split(',').map(str::trim).any(is_known)) {
        return Ok((StatusCode::NOT_MODIFIED, [(ETAG, tag)]).into_response());
    }
    let asked = header(request, RANGE).filter(|_| header(request, IF_RANGE).is_none_or(|known| known == tag));
    let (status, Range { start, end }) = match asked.map_or(Wanted::All, |text| parse_range(text, size)) {
        Wanted::All => (StatusCode::OK, 0..size),
        Wanted::Part(range) => (StatusCode::PARTIAL_CONTENT, range),
        Wanted::Outside => {
            let headers = [(CONTENT_RANGE, format!("bytes */{size}"))];
            return Ok((StatusCode::RANGE_NOT_SATISFIABLE, headers).into_response());
        }
    };
    let body = if request.method == Method::HEAD {
        Body::empty()
    } else {
        let mut windows = stream::iter(start / WINDOW..end.div_ceil(WINDOW))
            .then(move |number| read((number * WINDOW).max(start)..((number + 1) * WINDOW).min(end)))
            .boxed();
        let first = windows.try_next().await?;
        let all = stream::iter(first.map(Ok)).chain(windows);
        Body::from_stream(all.map_err(|failure| std::io::Error::other(failure.message)))
    };
    let part = (status == StatusCode::PARTIAL_CONTENT)
        .then(|| [(CONTENT_RANGE, format!("bytes {start}-{}/{size}", end - 1))]);
    let headers =
        [(ETAG, tag), (ACCEPT_RANGES, "bytes".to_owned()), (CONTENT_LENGTH, (end - start).to_string())];
    Ok((status, headers, part, body).into_response())
}
