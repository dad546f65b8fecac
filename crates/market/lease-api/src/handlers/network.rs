//! A lease's place in a private network.

use axum::body::Body;
use axum::extract::State;
use axum::{Extension, Json};
use http::StatusCode;
use iono_primitives::LeaseId;

use super::{Reply, SharedState};
use crate::Action;
use crate::peer::Peer;
use crate::request::{Id, json};
#[cfg(test)]
use crate::schemas::Failed;
use crate::types::*;

/// Joins a private network, or replaces the peers.
#[cfg_attr(test, utoipa::path(put, path = "/v1/leases/{lease}/network", tag = "lease",
    params(("lease" = u64, Path)), request_body = NetworkRequest,
    responses((status = 200, description = "Joined", body = NetworkStatus), Failed)))]
pub(crate) async fn join_network(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
    body: Body,
) -> Reply<Json<NetworkStatus>> {
    shared.admit(&peer, lease.0, Action::Network).await?;
    shared.service.join_network(lease.0, json(body).await?).await.map(Json)
}

/// The lease's addresses in its private network, and the peers that answer.
#[cfg_attr(test, utoipa::path(get, path = "/v1/leases/{lease}/network", tag = "lease",
    params(("lease" = u64, Path)),
    responses((status = 200, description = "Its state", body = NetworkStatus), Failed)))]
pub(crate) async fn network(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
) -> Reply<Json<NetworkStatus>> {
    shared.admit(&peer, lease.0, Action::Status).await?;
    shared.service.network(lease.0).await.map(Json)
}

/// Leaves the private network.
#[cfg_attr(test, utoipa::path(delete, path = "/v1/leases/{lease}/network", tag = "lease",
    params(("lease" = u64, Path)), responses((status = 204, description = "It is in none"), Failed)))]
pub(crate) async fn leave_network(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
) -> Reply<StatusCode> {
    shared.admit(&peer, lease.0, Action::Network).await?;
    shared.service.leave_network(lease.0).await?;
    Ok(StatusCode::NO_CONTENT)
}
