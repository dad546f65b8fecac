//! Answers the question that a browser asks before a page of another origin may send an API key.
//!
//! That question never has the key. Passing it on would let anybody wake a replica, so the gateway agrees to every one.
//! This opens nothing: the request itself needs the key, and the replica's answer says whether the page may read it.

use bytes::Bytes;
use http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD, HeaderValue,
};
use http::{Method, Request, Response, StatusCode};

/// The allowed origin in answers to preflight requests. Browsers send no cookies where this is the allowed origin.
pub(crate) const ANY_ORIGIN: HeaderValue = HeaderValue::from_static("*");
/// How long a browser may cache the answer to a preflight request. Chromium keeps an answer for at most two hours.
const MAX_AGE_SECONDS: HeaderValue = HeaderValue::from_static("7200");

/// The answer to a preflight request, or `None` for any other request.
pub(crate) fn answer<B>(request: &Request<B>) -> Option<Response<Bytes>> {
    if request.method() != Method::OPTIONS {
        return None;
    }
    let method = request.headers().get(ACCESS_CONTROL_REQUEST_METHOD)?;
    let mut response = Response::new(Bytes::new());
    *response.status_mut() = StatusCode::NO_CONTENT;
    let headers = response.headers_mut();
    headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, ANY_ORIGIN);
    headers.insert(ACCESS_CONTROL_ALLOW_METHODS, method.clone());
    headers.insert(ACCESS_CONTROL_MAX_AGE, MAX_AGE_SECONDS);
    // A wildcard would not cover `Authorization`.
    if let Some(names) = request.headers().get(ACCESS_CONTROL_REQUEST_HEADERS) {
        headers.insert(ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    Some(response)
}
