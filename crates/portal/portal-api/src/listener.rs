//! A port of this machine, which no other machine can reach.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use iono_client::{Error, ErrorContext, ErrorKind, Result};
use iono_portal::Sessions;
use tokio::net::TcpListener;

pub(crate) struct LocalListener {
    socket: TcpListener,
    pub(crate) address: SocketAddr,
}

impl LocalListener {
    /// Listens on the loopback address. Port 0 stands for any free one.
    pub(crate) async fn bind(port: u16) -> Result<Self> {
        let wanted = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let socket = TcpListener::bind(wanted).await.map_err(|error| {
            Error::new(ErrorKind::Setup, format!("cannot listen on {wanted}: {error}"))
                .hint("is another `iono portal` or `iono serve` running? --port takes another port")
        })?;
        let address = socket.local_addr().or_fail(ErrorKind::Failed, "cannot read the server's address")?;
        Ok(Self { socket, address })
    }

    /// Answers requests until the future is dropped. Requests from other sites do not reach `api`.
    pub(crate) async fn serve(self, sessions: Arc<Sessions>, api: Router) {
        let router = iono_portal::router(self.address, sessions, api);
        iono_http::serve_unlimited(self.socket, router).await;
    }
}
