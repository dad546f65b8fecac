//! A client's request on its way to replicas. Each attempt gets a request of its own, since a connection consumes it.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use http::header::{self, HeaderValue};
use http::{Request, Version, request};
use hyper::body::Incoming;
use hyper::upgrade::OnUpgrade;
use iono_proxy::headers::{self, Forwarded};
use iono_proxy::request_body::{AttemptBody, RequestBody};

use crate::config::HttpOptions;
use crate::connection_pool::ConnectionMode;

/// What all attempts to send one request share.
pub(crate) struct ReplicaRequest<'a> {
    /// The head as the client sent it.
    head: request::Parts,
    /// The host name that the request is for.
    pub(crate) host: &'a str,
    /// The headers that describe the client; `None` if the request's own ones are passed on.
    forwarded: Option<&'a Forwarded>,
    /// The protocol that the client wants to upgrade to.
    upgrade: Option<HeaderValue>,
    /// The client's connection after that upgrade.
    pub(crate) client_side: Option<OnUpgrade>,
    pub(crate) body: Arc<RequestBody>,
    /// Which connection the first attempt at each replica uses.
    pub(crate) mode: ConnectionMode,
}

impl<'a> ReplicaRequest<'a> {
    pub(crate) fn new(
        mut request: Request<Incoming>,
        host: &'a str,
        forwarded: Option<&'a Forwarded>,
        options: &HttpOptions,
    ) -> Self {
        let upgrade =
            headers::upgrade_of(request.headers()).filter(|_| request.version() == Version::HTTP_11);
        let client_side = upgrade.is_some().then(|| hyper::upgrade::on(&mut request));
        let (mut head, body) = request.into_parts();
        // The extensions concern only the client's connection.
        head.extensions.clear();
        let body = RequestBody::new(body, options.max_body_size, Duration::from_millis(options.send_timeout));
        let mode = connection_mode(&head, options);
        Self { head, host, forwarded, upgrade, client_side, body, mode }
    }

    /// Whether the request may be sent again after a replica has got it. The body is not stored, so that is never the
    /// case once its upload has begun.
    pub(crate) fn may_repeat(&self) -> bool {
        self.head.method.is_idempotent() && !self.body.started()
    }

    /// The request for one attempt, in which the headers for the replica's connection replace those for the client's.
    pub(crate) fn attempt(&mut self) -> Result<Request<AttemptBody>, http::Error> {
        // The copy stays, and the original is sent. It has room for more headers, and hyper reuses it for the response.
        let copy = self.head.clone();
        let mut head = mem::replace(&mut self.head, copy);
        headers::prepare_for_replica(&mut head, self.forwarded, self.upgrade.clone());
        // HTTP/2 names the host only in the URI.
        if !head.headers.contains_key(header::HOST) {
            head.headers.insert(header::HOST, HeaderValue::from_str(self.host)?);
        }
        let mut host_in_uri = None;
        if self.mode == ConnectionMode::Http2 {
            // gRPC requires this header.
            head.headers.insert(header::TE, HeaderValue::from_static("trailers"));
            host_in_uri = head.headers.get(header::HOST);
        }
        head.uri = headers::replica_uri(&head.uri, host_in_uri)?;
        head.version = Version::HTTP_11;
        Ok(Request::from_parts(head, self.body.attempt()))
    }
}

/// Which connection to a replica a request uses. An idle connection may be closed just as the request is sent, so only
/// a request that may be repeated reuses one.
fn connection_mode(head: &request::Parts, options: &HttpOptions) -> ConnectionMode {
    if headers::is_grpc(head.version, &head.headers) {
        ConnectionMode::Http2
    } else if head.method.is_idempotent() && options.retries_enabled() {
        ConnectionMode::Reuse
    } else {
        ConnectionMode::New
    }
}
