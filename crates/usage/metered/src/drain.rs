//! Whether a holder is leaving. Its indexers ask that, and so does its provider, which links no other part of storage.

use iono_records::SigningKey;
use reqwest::Method;
use serde::{Deserialize, Serialize};

use crate::peer::{Dialer, PEER_TIMEOUT, Peer};
use crate::service_error::ServiceError;

/// A holder's answer to `GET /v1/drain`, in JSON. Holders of 0.3.0 do not know that request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrainState {
    /// The holder asks that its pieces are moved.
    pub is_draining: bool,
    /// The number of vaults that have not released it.
    pub vaults: usize,
}

impl DrainState {
    /// Asks a holder.
    pub async fn ask(holder: &Peer) -> Result<Self, ServiceError> {
        Peer::json(holder.request(Method::GET, "drain"), PEER_TIMEOUT).await
    }

    /// Asks the holder that a provider's own configuration names, which may have a private address.
    pub async fn of_own_holder(endpoint: &str) -> Result<Self, ServiceError> {
        let holder = Dialer::new(&SigningKey::random(), true)?.peer(&endpoint.parse()?)?;
        Self::ask(&holder).await
    }
}
