//! Opens outbound connections through the provider's relay, and sends HTTP/1 requests (SS-11).
//!
//! The lease has no network, so the runner cannot connect to anything. Instead the provider's node, the *relay*, opens
//! idle connections to the runner. The runner takes one and names a host, and the relay either connects it there or
//! refuses.

use std::collections::VecDeque;
use std::error::Error;
use std::io;
use std::time::Duration;

use http::{Request, Response, Uri};
use hyper::body::{Body, Incoming};
use hyper_util::rt::TokioIo;
use iono_runner_api::Duplex;
use iono_runner_api::wire::{self, ConnectResult, Target};
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use crate::log::log;

/// Most idle connections of the relay that are kept.
const MAX_WAITING: usize = 16;
/// Time for a relay to appear and to connect.
const OPEN_TIME: Duration = Duration::from_secs(20);
/// The longest name that DNS allows.
const MAX_HOST_BYTES: usize = 255;

/// The connections that the relay keeps waiting here.
#[derive(Default)]
pub(crate) struct Outbound {
    waiting: Mutex<VecDeque<TcpStream>>,
    offered: Notify,
}

impl Outbound {
    pub(crate) fn offer(&self, stream: TcpStream) {
        let mut waiting = self.waiting.lock();
        waiting.push_front(stream);
        waiting.truncate(MAX_WAITING);
        self.offered.notify_waiters();
    }

    /// Connects to the host of a URL. A refusal is logged, and has the kind `PermissionDenied`.
    pub(crate) async fn open(&self, url: &Uri, default_port: u16) -> io::Result<TcpStream> {
        let host =
            url.host().filter(|host| host.len() <= MAX_HOST_BYTES).ok_or(io::ErrorKind::InvalidInput)?;
        let target = Target { host: host.into(), port: url.port_u16().unwrap_or(default_port) };
        let opened = timeout(OPEN_TIME, self.ask(&target)).await;
        let opened = opened.unwrap_or_else(|_| Err(io::Error::other("the provider's relay does not answer")));
        opened.inspect_err(|error| log!("no connection to {host}:{}: {error}", target.port))
    }

    async fn ask(&self, target: &Target) -> io::Result<TcpStream> {
        loop {
            let mut stream = self.take().await;
            if wire::send(&mut stream, target).await.is_err() {
                continue;
            }
            match wire::receive::<ConnectResult>(&mut stream).await {
                Ok(Ok(())) => return Ok(stream),
                Ok(Err(refusal)) => return Err(io::Error::new(io::ErrorKind::PermissionDenied, refusal)),
                // The relay has closed this one while it waited.
                Err(_) => {}
            }
        }
    }

    /// The newest connection, which is the least likely to have broken.
    async fn take(&self) -> TcpStream {
        loop {
            let offered = self.offered.notified();
            if let Some(stream) = self.waiting.lock().pop_front() {
                return stream;
            }
            offered.await;
        }
    }
}

/// Drives a connection. Dropping it closes the connection.
pub(crate) type Driver = AbortOnDropHandle<hyper::Result<()>>;

/// Sends one request on a connection to its server.
pub(crate) async fn send<B>(
    stream: impl Duplex + 'static,
    mut request: Request<B>,
) -> hyper::Result<(Response<Incoming>, Driver)>
where
    B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + 'static,
{
    // Only a proxy gets the scheme and host in the request's first line.
    let url = request.uri();
    let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
    *request.uri_mut() = format!("{}{query}", url.path()).parse().unwrap_or_default();
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let driver = AbortOnDropHandle::new(tokio::spawn(connection));
    Ok((sender.send_request(request).await?, driver))
}
