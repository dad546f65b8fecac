//! Ways to reach a runner, and the HTTP/2 connection that requests share.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http_body_util::Full;
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::wire::{CONNECTION_WINDOW, STREAM_WINDOW};

const CONNECT_TIME: Duration = Duration::from_secs(20);
/// While a request is open, a silent connection gets a ping after this time, and as long again to answer.
const PING_TIME: Duration = Duration::from_secs(15);

/// A stream of bytes in both directions.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// A connection to a runner's port.
pub type Connection = Box<dyn Duplex>;

/// Opens connections to one runner. It may be slow.
#[async_trait]
pub trait Connector: Send + Sync {
    /// Opens another connection.
    async fn connect(&self) -> io::Result<Connection>;
}

#[async_trait]
impl Connector for SocketAddr {
    async fn connect(&self) -> io::Result<Connection> {
        let stream = TcpStream::connect(*self).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }
}

pub(crate) type Sender = SendRequest<Full<Bytes>>;

/// A connector and its shared connection.
pub(crate) struct Link {
    connector: Arc<dyn Connector>,
    shared: Mutex<Option<Sender>>,
}

impl Link {
    pub(crate) fn new(connector: Arc<dyn Connector>) -> Self {
        Self { connector, shared: Mutex::default() }
    }

    /// Opens a connection that is not shared.
    pub(crate) async fn connect(&self) -> io::Result<Connection> {
        timeout(CONNECT_TIME, self.connector.connect()).await?
    }

    /// The shared connection. It is opened again if it has broken.
    pub(crate) async fn sender(&self) -> io::Result<Sender> {
        let mut shared = timeout(CONNECT_TIME, self.shared.lock()).await?;
        if let Some(sender) = shared.as_ref().filter(|sender| !sender.is_closed()) {
            return Ok(sender.clone());
        }
        let stream = TokioIo::new(self.connect().await?);
        let mut builder = Builder::new(TokioExecutor::new());
        builder
            .timer(TokioTimer::new())
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .keep_alive_interval(PING_TIME)
            .keep_alive_timeout(PING_TIME);
        let (sender, connection) =
            timeout(CONNECT_TIME, builder.handshake(stream)).await?.map_err(io::Error::other)?;
        tokio::spawn(connection);
        Ok(shared.insert(sender).clone())
    }

    /// Has the next request open a new connection. Open requests keep theirs.
    pub(crate) fn reset(&self) {
        // The lock is held for long only by a task that is opening a new connection, so there is no need to wait for
        // it.
        if let Ok(mut shared) = self.shared.try_lock() {
            *shared = None;
        }
    }
}
