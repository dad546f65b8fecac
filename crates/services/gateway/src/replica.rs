//! What the gateway is told about a replica.

use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;
use std::{fmt, io};

use async_trait::async_trait;
use http::uri::PathAndQuery;
use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::error::GatewayError;

/// Names a replica, for example by the number of its lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ReplicaId(pub u64);

impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A connection to a replica's HTTP port.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for S {}

/// Opens connections to one replica, for visitors and probes alike.
#[async_trait]
pub trait Connector: Send + Sync + 'static {
    /// Opens a connection. This runs on one of the gateway's threads, and can be dropped at any time.
    ///
    /// # Errors
    /// When the replica's port has not accepted it. The owner sees the text, and visitors do not.
    async fn connect(&self) -> io::Result<Box<dyn ByteStream>>;

    /// Whether what lies between the gateway and the replica answers. This is asked while the replica is too busy to
    /// answer a probe, so it must not need the replica.
    async fn reaches_provider(&self) -> bool {
        true
    }
}

#[async_trait]
impl Connector for SocketAddr {
    async fn connect(&self) -> io::Result<Box<dyn ByteStream>> {
        let stream = TcpStream::connect(self).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }
}

/// One replica of the service.
#[derive(Clone)]
pub struct Replica {
    /// The id by which the gateway knows the replica.
    pub id: ReplicaId,
    /// Opens connections to the replica.
    pub connector: Arc<dyn Connector>,
    /// The path that has to answer probes with 2xx or 3xx. Without one, `/` may answer with anything but 500, 502, 503
    /// and 504.
    pub probe_path: Option<ProbePath>,
    /// A header that is set on every request and probe.
    pub header: Option<ReplicaHeader>,
    /// Whether the replica only finishes its requests, and gets no new ones.
    pub is_draining: bool,
}

impl Replica {
    /// A replica that is probed at `/`, needs no header, and does not drain.
    #[must_use]
    pub fn new(id: ReplicaId, connector: Arc<dyn Connector>) -> Self {
        Self { id, connector, probe_path: None, header: None, is_draining: false }
    }
}

/// The path of a URL, with its query, at which a replica says whether it is ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbePath(pub(crate) Uri);

impl FromStr for ProbePath {
    type Err = GatewayError;

    fn from_str(text: &str) -> Result<Self, GatewayError> {
        let path = PathAndQuery::from_str(text).ok().filter(|_| text.starts_with('/'));
        path.map(|path| Self(path.into())).ok_or_else(|| GatewayError::ProbePath(text.to_owned()))
    }
}

/// A header with a secret that a replica asks for. It replaces a visitor's header of the same name.
#[derive(Debug, Clone)]
pub struct ReplicaHeader {
    name: HeaderName,
    value: HeaderValue,
}

impl ReplicaHeader {
    /// A header of any name.
    ///
    /// # Errors
    /// [`GatewayError::Header`].
    pub fn new(name: &str, value: &str) -> Result<Self, GatewayError> {
        let refused = || GatewayError::Header(name.to_owned());
        let mut value = HeaderValue::from_str(value).map_err(|_| refused())?;
        value.set_sensitive(true);
        Ok(Self { name: name.parse().map_err(|_| refused())?, value })
    }

    /// The header `Authorization: Bearer SECRET`.
    ///
    /// # Errors
    /// [`GatewayError::Header`].
    pub fn bearer(secret: &str) -> Result<Self, GatewayError> {
        Self::new("authorization", &format!("Bearer {secret}"))
    }

    pub(crate) fn set(&self, headers: &mut HeaderMap) {
        headers.insert(self.name.clone(), self.value.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probe_needs_a_path() {
        let cases = [("/health", true), ("/?ready=1", true), ("health", false), ("", false), ("/a b", false)];
        for (text, is_path) in cases {
            assert_eq!(text.parse::<ProbePath>().is_ok(), is_path, "{text}");
        }
    }

    #[test]
    fn a_headers_secret_is_never_printed() {
        let header = ReplicaHeader::bearer("hunter2").unwrap();
        let error = ReplicaHeader::bearer("hunter2\n").unwrap_err();
        assert!(!format!("{header:?} {error} {error:?}").contains("hunter2"));
    }
}
