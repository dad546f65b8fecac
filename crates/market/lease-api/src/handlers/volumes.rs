//! Snapshots of volumes, and their restore. The access log counts these requests as copies.

use axum::Extension;
use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse as _, Response};
use http::{StatusCode, header};
use iono_primitives::LeaseId;

use super::files::{TAR_MEDIA_TYPE, incoming, while_allowed};
use super::{Reply, SharedState};
use crate::peer::Peer;
use crate::request::Id;
use crate::{Action, query};

/// All persistent volumes as one tar archive; after the lease's end, those that are kept.
pub(crate) async fn snapshot(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
    RawQuery(text): RawQuery,
) -> Reply<Response> {
    let open = shared.open(&peer, lease.0, Action::CopyOut).await?;
    let stop = query::stop(text.as_deref())?;
    let archive = match open.action() {
        Action::CopyKept => shared.service.snapshot_kept(lease.0).await?,
        _ => shared.service.snapshot(lease.0, stop).await?,
    };
    let body = Body::from_stream(while_allowed(archive, open));
    Ok(([(header::CONTENT_TYPE, TAR_MEDIA_TYPE)], body).into_response())
}

/// Replaces a volume's content with its part of a snapshot, before the lease's first start.
pub(crate) async fn restore_volume(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
    RawQuery(text): RawQuery,
    body: Body,
) -> Reply<StatusCode> {
    let mut open = shared.open(&peer, lease.0, Action::CopyIn).await?;
    let volume = query::volume(text.as_deref())?;
    let archive = incoming(body, shared.limits.upload_bytes);
    tokio::select! {
        done = shared.service.restore_volume(lease.0, volume, archive) => done?,
        error = open.ended() => return Err(error),
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Lets a lease start that waits for its volumes.
pub(crate) async fn finish_restore(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
) -> Reply<StatusCode> {
    let _open = shared.open(&peer, lease.0, Action::CopyIn).await?;
    shared.service.finish_restore(lease.0).await?;
    Ok(StatusCode::NO_CONTENT)
}
