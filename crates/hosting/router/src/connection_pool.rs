//! The pool of HTTP connections to replicas. Idempotent requests reuse idle connections. Others get a new
//! connection, since a service may close an idle one at the moment of the request, which then could not be
//! sent again. gRPC uses HTTP/2.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use iono_proxy::request_body::AttemptBody;
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::time::Instant;

use crate::Limits;

/// How long an idle connection to a replica is kept: less than the keep-alive timeouts of common Python and JavaScript
/// servers.
const IDLE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Maximum number of idle connections to one port of a replica.
const MAX_IDLE: usize = 128;

/// Which connection a request uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectionMode {
    /// An idle connection, or a new one when there is none.
    Reuse,
    /// A new connection.
    New,
    /// An HTTP/2 connection, shared with other requests.
    Http2,
}

/// Why a request got no response.
#[derive(Debug)]
pub(crate) enum SendError {
    /// The connection could not be opened.
    Connect(io::Error),
    /// The connection was not accepted in time.
    ConnectTimeout,
    /// The connection broke.
    Broken(hyper::Error),
}

type Http1Sender = http1::SendRequest<AttemptBody>;
type Http2Sender = http2::SendRequest<AttemptBody>;

/// A connection in the pool.
struct IdleConnection<Sender> {
    sender: Sender,
    last_used: Instant,
}

impl<Sender> IdleConnection<Sender> {
    fn used_now(sender: Sender) -> Self {
        Self { sender, last_used: Instant::now() }
    }

    fn is_fresh(&self) -> bool {
        self.last_used.elapsed() < IDLE_TIMEOUT
    }
}

/// The idle connections, by the address of their replica's port. Comparing a few addresses is faster than hashing one.
#[derive(Default)]
struct IdleConnections {
    http1: BTreeMap<SocketAddr, Vec<IdleConnection<Http1Sender>>>,
    http2: BTreeMap<SocketAddr, IdleConnection<Http2Sender>>,
    /// The task that closes expired connections is running.
    cleanup_running: bool,
}

impl IdleConnections {
    fn expire(&mut self) {
        for senders in self.http1.values_mut() {
            senders.retain(|connection| connection.is_fresh() && !connection.sender.is_closed());
        }
        self.http1.retain(|_, senders| !senders.is_empty());
        // Dropping the sender does not stop requests in flight on the connection.
        self.http2.retain(|_, connection| connection.is_fresh() && !connection.sender.is_closed());
    }

    fn is_empty(&self) -> bool {
        self.http1.is_empty() && self.http2.is_empty()
    }
}

/// The connections of one worker.
pub(crate) struct ConnectionPool {
    idle: Mutex<IdleConnections>,
    connect_timeout: Duration,
    /// Runs the task that closes expired connections. Not the worker's own runtime: with such a short timer its
    /// thread would set the kernel's timer again for every request.
    runtime: Handle,
}

/// The connection that delivers a response. Dropping it returns the connection to the pool.
pub(crate) struct PooledConnection {
    pool: Arc<ConnectionPool>,
    to: SocketAddr,
    /// `None` for HTTP/2, whose shared connection stays in the pool.
    sender: Option<Http1Sender>,
}

impl Drop for PooledConnection {
    fn drop(&mut self) {
        if let Some(sender) = self.sender.take().filter(|sender| !sender.is_closed()) {
            self.pool.store_idle(|idle| {
                let senders = idle.http1.entry(self.to).or_default();
                if senders.len() < MAX_IDLE {
                    senders.push(IdleConnection::used_now(sender));
                }
            });
        }
    }
}

impl ConnectionPool {
    pub(crate) fn new(limits: &Limits) -> Arc<Self> {
        let idle = Mutex::default();
        let runtime = Handle::current();
        Arc::new(Self { idle, connect_timeout: limits.connect_timeout, runtime })
    }

    pub(crate) async fn send(
        self: &Arc<Self>,
        request: Request<AttemptBody>,
        to: SocketAddr,
        mode: ConnectionMode,
    ) -> Result<(Response<Incoming>, PooledConnection), SendError> {
        let pooled = |sender| PooledConnection { pool: Arc::clone(self), to, sender };
        if mode == ConnectionMode::Http2 {
            let mut sender = self.http2_sender(to).await?;
            sender.ready().await.map_err(SendError::Broken)?;
            let answer = sender.send_request(request).await.map_err(SendError::Broken)?;
            return Ok((answer, pooled(None)));
        }
        let reused = if mode == ConnectionMode::Reuse { self.take_idle(to) } else { None };
        let mut sender = match reused {
            Some(sender) => sender,
            None => self.connect_http1(to).await?,
        };
        let answer = sender.send_request(request).await.map_err(SendError::Broken)?;
        Ok((answer, pooled(Some(sender))))
    }

    /// The most recently used idle connection.
    fn take_idle(&self, to: SocketAddr) -> Option<Http1Sender> {
        let mut idle = self.idle.lock();
        let senders = idle.http1.get_mut(&to)?;
        let ready =
            senders.iter().rposition(|connection| connection.sender.is_ready() && connection.is_fresh())?;
        Some(senders.swap_remove(ready).sender)
    }

    /// Adds an idle connection, and starts the cleanup task if it does not run.
    fn store_idle(self: &Arc<Self>, add: impl FnOnce(&mut IdleConnections)) {
        let mut idle = self.idle.lock();
        add(&mut idle);
        if idle.cleanup_running || idle.is_empty() {
            return;
        }
        idle.cleanup_running = true;
        let pool = Arc::clone(self);
        self.runtime.spawn(async move {
            loop {
                tokio::time::sleep(IDLE_TIMEOUT / 3).await;
                let mut idle = pool.idle.lock();
                idle.expire();
                if idle.is_empty() {
                    idle.cleanup_running = false;
                    return;
                }
            }
        });
    }

    async fn connect(&self, to: SocketAddr) -> Result<TokioIo<TcpStream>, SendError> {
        match tokio::time::timeout(self.connect_timeout, TcpStream::connect(to)).await {
            Ok(Ok(stream)) => {
                stream.set_nodelay(true).map_err(SendError::Connect)?;
                Ok(TokioIo::new(stream))
            }
            Ok(Err(error)) if error.kind() == io::ErrorKind::TimedOut => Err(SendError::ConnectTimeout),
            Ok(Err(error)) => Err(SendError::Connect(error)),
            Err(_) => Err(SendError::ConnectTimeout),
        }
    }

    async fn connect_http1(&self, to: SocketAddr) -> Result<Http1Sender, SendError> {
        let stream = self.connect(to).await?;
        let (sender, connection) = http1::handshake(stream).await.map_err(SendError::Broken)?;
        // Errors of the connection also appear in its responses.
        tokio::spawn(async move { drop(connection.with_upgrades().await) });
        Ok(sender)
    }

    async fn http2_sender(self: &Arc<Self>, to: SocketAddr) -> Result<Http2Sender, SendError> {
        let existing = self.idle.lock().http2.get(&to).map(|connection| connection.sender.clone());
        let sender = match existing.filter(|sender| !sender.is_closed()) {
            Some(sender) => sender,
            None => {
                let mut builder = http2::Builder::new(TokioExecutor::new());
                builder.timer(TokioTimer::new());
                let connected = builder.handshake(self.connect(to).await?).await;
                let (sender, connection) = connected.map_err(SendError::Broken)?;
                tokio::spawn(async move { drop(connection.await) });
                sender
            }
        };
        self.store_idle(|idle| drop(idle.http2.insert(to, IdleConnection::used_now(sender.clone()))));
        Ok(sender)
    }
}
