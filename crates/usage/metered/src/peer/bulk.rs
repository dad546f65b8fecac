//! A client for long answers, which reads its sockets in large steps.
//!
//! rustls asks its socket for one record of 16 KiB at a time, and each of these system calls can also send an
//! acknowledgement. A buffer between the two saves most of the calls. reqwest has no place for one, so this is the client
//! that reqwest is built on, with connections of our own.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::http::Uri;
use futures::future::BoxFuture;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector, dns};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use reqwest::{Body, Response};
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;
use tower::{Service, ServiceExt as _};

use super::{PEER_TIMEOUT, POOL_TIMEOUT};

/// The size of a connection's two buffers, one below TLS and one above it. Larger ones would not stay in the processor's
/// cache together.
const BUFFER_BYTES: usize = 128 << 10;

/// Sends GET requests to one server, and keeps their connections for the next ones.
pub(super) struct BulkClient(Client<Connector, String>);

impl BulkClient {
    /// Unless it `allows_private`, it uses only the public addresses of a name. A URL with an address is not checked.
    pub(super) fn new(tls: ClientConfig, allows_private: bool) -> Self {
        let connector = Connector { tls: Arc::new(tls).into(), allows_private };
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(POOL_TIMEOUT)
            .http1_max_buf_size(BUFFER_BYTES)
            .build(connector);
        Self(client)
    }

    /// Returns when the head of the answer has arrived. The caller has to set a time limit.
    pub(super) async fn get(&self, url: &str) -> anyhow::Result<Response> {
        let response = self.0.get(url.parse()?).await?;
        Ok(response.map(Body::wrap).into())
    }
}

#[derive(Clone)]
struct Connector {
    tls: TlsConnector,
    allows_private: bool,
}

impl Connector {
    async fn connect(self, url: Uri) -> anyhow::Result<BufferedTls> {
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let server_name = ServerName::try_from(host.to_owned())?;

        let resolver = tower::service_fn(move |name| resolve(name, self.allows_private));
        let mut tcp = HttpConnector::new_with_resolver(resolver);
        // Otherwise it refuses `https`, for which it has no TLS.
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(PEER_TIMEOUT));
        let socket = tcp.oneshot(url).await?.into_inner();

        let buffered = BufReader::with_capacity(BUFFER_BYTES, socket);
        let stream = self.tls.connect(server_name, buffered).await?;
        Ok(BufferedTls(TokioIo::new(stream)))
    }
}

impl Service<Uri> for Connector {
    type Response = BufferedTls;
    type Error = anyhow::Error;
    type Future = BoxFuture<'static, anyhow::Result<BufferedTls>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<anyhow::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        // The pool goes on connecting when its request has got another connection, so the request's limit is not enough.
        let connecting = tokio::time::timeout(PEER_TIMEOUT, self.clone().connect(url));
        Box::pin(async move { connecting.await? })
    }
}

async fn resolve(name: dns::Name, allows_private: bool) -> io::Result<std::vec::IntoIter<SocketAddr>> {
    let addresses = if allows_private {
        tokio::net::lookup_host((name.as_str(), 0)).await?.collect()
    } else {
        iono_net::resolve_public(name.as_str()).await?
    };
    Ok(addresses.into_iter())
}

/// A type of our own, for which the pool's trait can be implemented. It only passes calls on.
struct BufferedTls(TokioIo<TlsStream<BufReader<TcpStream>>>);

impl Connection for BufferedTls {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl Read for BufferedTls {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl Write for BufferedTls {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, data)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
