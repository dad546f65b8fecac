//! The record of accesses to a lease (SP-54).

use axum::extract::State;
use axum::{Extension, Json};
use iono_primitives::LeaseId;

use super::{Reply, SharedState};
use crate::peer::Peer;
use crate::request::Id;
use crate::{Action, LeaseAccesses};

/// Who has used the lease's API, or has tried to. It can be read after the lease's end too.
pub(crate) async fn accesses(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
) -> Reply<Json<LeaseAccesses>> {
    shared.admit(&peer, lease.0, Action::Events).await?;
    shared.audit.accesses(lease.0).await.map(Json)
}
