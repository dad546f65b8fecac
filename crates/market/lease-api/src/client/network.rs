//! Private networks.

use axum::body::Body;
use http::Method;
use iono_primitives::LeaseId;

use super::{Client, ClientError};
use crate::{NetworkRequest, NetworkStatus};

impl Client {
    /// Joins a private network, or replaces the peers.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn join_network(
        &self,
        lease: LeaseId,
        request: &NetworkRequest,
    ) -> Result<NetworkStatus, ClientError> {
        self.answer(self.json(Method::PUT, &format!("leases/{lease}/network"), request)).await
    }

    /// The lease's state in its private network.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn network(&self, lease: LeaseId) -> Result<NetworkStatus, ClientError> {
        self.get(&format!("leases/{lease}/network")).await
    }

    /// Leaves the private network.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn leave_network(&self, lease: LeaseId) -> Result<(), ClientError> {
        let request = self.request(Method::DELETE, &format!("leases/{lease}/network")).body(Body::empty());
        self.send_and_read(request).await.map(drop)
    }
}
