//! A connection to a replica's port without frames.

use axum::body::Body;
use futures::future::BoxFuture;
use http::header::{CONNECTION, UPGRADE};
use http::{Method, StatusCode};
use hyper_util::rt::TokioIo;
use iono_primitives::LeaseId;

use super::{Client, ClientError, pool};
use crate::forward_stream::PROTOCOL;
use crate::port_connection::PortConnection;
use crate::request::WEBSOCKET_EXPECTED;
use crate::{ReplicaPort, query};

impl Client {
    /// Connects to a port of a replica by an HTTP upgrade to plain bytes. This costs less than the WebSocket of
    /// [`Client::forward`], but cannot end one direction alone. Returns `None` if the provider's release has only the
    /// WebSocket. The caller limits the time.
    ///
    /// # Errors
    /// [`ClientError`].
    pub fn connect_port<'a>(
        &'a self,
        lease: LeaseId,
        port: &'a ReplicaPort,
    ) -> BoxFuture<'a, Result<Option<PortConnection>, ClientError>> {
        // An `async fn` is compiled in the crate that awaits it, and so is the code of the connection that it opens. The
        // box keeps both in this crate, which is optimised for speed.
        Box::pin(self.upgrade_to_port(lease, port))
    }

    async fn upgrade_to_port(
        &self,
        lease: LeaseId,
        port: &ReplicaPort,
    ) -> Result<Option<PortConnection>, ClientError> {
        let request = self
            .request(Method::GET, &format!("leases/{lease}/forward?{}", query::write_port(port)))
            .header(CONNECTION, "upgrade")
            .header(UPGRADE, PROTOCOL)
            .body(Body::empty())
            .map_err(|error| self.transport(&error))?;
        // A connection from the shared pool may belong to another thread, which every read would then have to wake.
        let own_pool = pool(&self.connector);
        let response = own_pool.request(request).await.map_err(|error| self.transport(&error))?;
        let status = response.status();
        if status == StatusCode::SWITCHING_PROTOCOLS {
            let upgraded = hyper::upgrade::on(response).await.map_err(|error| self.transport(&error))?;
            return Ok(Some(Box::new(TokioIo::new(upgraded))));
        }
        let refusal = ClientError::refused(status, &self.body(Body::new(response.into_body())).await?);
        if refusal.code() == Some(WEBSOCKET_EXPECTED) { Ok(None) } else { Err(refusal) }
    }
}
