//! Checks that a request is from the Slark operator that its path names. An operator that was drawn to vote on this
//! provider in a slot has a *seat*, and sends its signature of that seat as a bearer token.

use std::sync::Arc;

use alloy_primitives::hex;
use axum::extract::{FromRequestParts, Path};
use http::header;
use http::request::Parts;
use serde::Deserialize;

use super::Reply;
use crate::guard::Shared;
use crate::peer::Peer;
use crate::{ApiError, ChallengeService};

/// The slot and the operator in a path, after [`ChallengeService::authenticate`].
pub(crate) struct ProvenSeat {
    pub(crate) slot: u64,
    pub(crate) operator: u32,
    pub(crate) service: Arc<dyn ChallengeService>,
    /// Whether the request had a signature. If the era's rules ask for none, a request without one passes too.
    pub(crate) is_signed: bool,
}

#[derive(Deserialize)]
struct Numbers {
    slot: u64,
    operator: u32,
}

impl FromRequestParts<Arc<Shared>> for ProvenSeat {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, shared: &Arc<Shared>) -> Result<Self, ApiError> {
        let bad = |_| ApiError::bad_request("the slot or the operator in the path is no number");
        let Path(Numbers { slot, operator }) = Path::from_request_parts(parts, shared).await.map_err(bad)?;
        let peer = parts.extensions.get::<Peer>().ok_or_else(|| ApiError::internal(&"no peer"))?;
        let service = Arc::clone(admit(shared, peer, 0)?);
        let token = parts.headers.get(header::AUTHORIZATION).map(|value| value.as_bytes());
        let signature = token.and_then(|token| hex::decode(token.strip_prefix(b"Bearer ")?).ok());
        service.authenticate(slot, operator, signature.as_deref()).await?;
        Ok(Self { slot, operator, service, is_signed: signature.is_some() })
    }
}

/// Counts a request that transfers `bytes`, and returns the service that answers it.
pub(super) fn admit<'a>(shared: &'a Shared, peer: &Peer, bytes: u64) -> Reply<&'a Arc<dyn ChallengeService>> {
    let service = shared.challenges.as_ref().ok_or_else(|| {
        ApiError::not_found("this server answers no challenges", "the provider's operator can enable them")
    })?;
    shared.limiter.check_challenge(peer.address().ip(), bytes)?;
    Ok(service)
}
