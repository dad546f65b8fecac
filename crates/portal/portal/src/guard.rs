//! Refuses requests of other pages: by host (DNS rebinding), by origin, and by a token that only the page has.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::header::{self, HeaderMap, HeaderName, HeaderValue};
use http::{StatusCode, Uri};

use crate::{Sessions, TOKEN_HEADER, refuse};

/// The Content Security Policy. The page loads nothing from elsewhere. The terminal and the editor need styles in the
/// page. The hash is that of the script in `index.html`, and the browser's test of lost requests fails if it is out of
/// date.
const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self' \
    'sha256-qh0rAvusx/Xdd7cy1yoLKq23lH/DJ45BYMEAiFD1N+s='; connect-src 'self'; \
    style-src 'self' 'unsafe-inline'; img-src 'self' data:; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'";
const RESPONSE_HEADERS: [(HeaderName, &str); 6] = [
    (header::CONTENT_SECURITY_POLICY, CONTENT_POLICY),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin-allow-popups"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
];

pub(crate) struct Guard {
    host: String,
    origin: String,
    sessions: Arc<Sessions>,
}

impl Guard {
    pub(crate) fn new(address: SocketAddr, sessions: Arc<Sessions>) -> Self {
        Self { host: address.to_string(), origin: format!("http://{address}"), sessions }
    }

    fn refusal(&self, uri: &Uri, headers: &HeaderMap) -> Option<(StatusCode, &'static str)> {
        let is_only = |name: HeaderName, expected: &str| {
            let mut values = headers.get_all(name).iter();
            values.next().is_some_and(|value| value == expected) && values.next().is_none()
        };
        if !is_only(header::HOST, &self.host) {
            return Some((StatusCode::MISDIRECTED_REQUEST, "this server has another address"));
        }
        if headers.contains_key(header::ORIGIN) && !is_only(header::ORIGIN, &self.origin) {
            return Some((StatusCode::FORBIDDEN, "another page may not use this server"));
        }
        let needs_session = uri.path().starts_with("/api/") && uri.path() != "/api/session";
        if needs_session && !token(headers).is_some_and(|token| self.sessions.has(token)) {
            return Some((
                StatusCode::UNAUTHORIZED,
                "this page has no session any more: open the link that `iono portal` printed last",
            ));
        }
        None
    }
}

/// The token of a session. A WebSocket has no headers of its own, so one of its protocols carries it.
fn token(headers: &HeaderMap) -> Option<&str> {
    let text = |name| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
    text(HeaderName::from_static(TOKEN_HEADER)).or_else(|| {
        let protocols = text(header::SEC_WEBSOCKET_PROTOCOL)?.split(',');
        protocols.filter_map(|protocol| protocol.trim().strip_prefix("session.")).next()
    })
}

pub(crate) async fn check(State(guard): State<Arc<Guard>>, request: Request, next: Next) -> Response {
    let mut response = match guard.refusal(request.uri(), request.headers()) {
        Some((status, message)) => refuse(status, message),
        None => next.run(request).await,
    };
    for (name, value) in RESPONSE_HEADERS {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}
