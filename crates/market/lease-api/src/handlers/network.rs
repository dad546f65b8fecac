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
use crate::types::*;

/// Joins a private network, or replaces the peers.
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
pub(crate) async fn network(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
) -> Reply<Json<NetworkStatus>> {
    shared.admit(&peer, lease.0, Action::Status).await?;
    shared.service.network(lease.0).await.map(Json)
}

/// Leaves the private network.
pub(crate) async fn leave_network(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
) -> Reply<StatusCode> {
    shared.admit(&peer, lease.0, Action::Network).await?;
    shared.service.leave_network(lease.0).await?;
    Ok(StatusCode::NO_CONTENT)
}
