//! What a proxy gives to its listeners, and what they tell it about a client.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use hyper::body::{Body, Incoming};

use crate::body::BodyError;
use crate::headers::Forwarded;

/// Answers the requests of one worker's connections.
pub trait Handler: Send + Sync + 'static {
    /// The body of its responses.
    type Body: Body<Data = Bytes, Error = BodyError> + Send + 'static;

    /// Name of the gauge of open connections.
    const CONNECTIONS_METRIC: &'static str;
    /// Name of the counter of refused connections.
    const REFUSED_METRIC: &'static str;

    /// The limits that apply before a request reaches the handler.
    fn head_limits(&self) -> HeadLimits;

    /// Delays the TLS handshake for a host whose certificate is about to come.
    fn wait_for_certificate(&self, _host: &str) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }

    /// Answers one request.
    fn serve(
        &self,
        request: Request<Incoming>,
        peer: &Peer,
    ) -> impl Future<Output = Response<Self::Body>> + Send;
}

/// Limits on the head of a request.
#[derive(Debug, Clone, Copy)]
pub struct HeadLimits {
    /// Maximum size in bytes.
    pub bytes: usize,
    /// Maximum number of header fields.
    pub fields: usize,
    /// Timeout for receiving the head, counted from the connection or the previous response; also for a TLS handshake.
    pub timeout: Duration,
}

impl HeadLimits {
    /// The default limits, which are enough for browsers with many cookies on a slow line.
    pub const DEFAULT: Self = Self { bytes: 32 * 1024, fields: 100, timeout: Duration::from_secs(15) };
}

/// The client of a connection.
#[derive(Debug)]
pub struct Peer {
    /// `None` without TLS; else the server name of the TLS handshake, if the client sent one.
    pub tls: Option<Option<String>>,
    /// The headers that describe the client to a replica.
    pub forwarded: Forwarded,
}

impl Peer {
    pub(crate) fn new(address: SocketAddr, tls: Option<Option<String>>) -> Self {
        Self { forwarded: Forwarded::new(address.ip(), tls.is_some()), tls }
    }
}
