//! Snapshots of volumes, and their restore. The access log counts these requests as copies.

use axum::Extension;
use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse as _, Response};
use http::{StatusCode, header};
use iono_primitives::LeaseId;

use super::files::{TAR_MEDIA_TYPE, incoming, while_allowed};
use super::{Reply, SharedState};
#[cfg(test)]
use crate::ReplicaVolume;
use crate::peer::Peer;
use crate::request::Id;
#[cfg(test)]
use crate::schemas::{ArchiveBody, Failed};
use crate::{Action, query};

/// All persistent volumes as one tar archive; after the lease's end, those that are kept.
#[cfg_attr(test, utoipa::path(post, path = "/v1/leases/{lease}/snapshot", tag = "lease",
    params(("lease" = u64, Path),
        ("stop" = Option<bool>, Query, description = "stops the workload until the response ends")),
    responses((status = 200, description = "The archive", body = inline(ArchiveBody), content_type = "application/x-tar"),
        Failed)))]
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
#[cfg_attr(test, utoipa::path(put, path = "/v1/leases/{lease}/restore", tag = "lease",
    params(("lease" = u64, Path), ReplicaVolume),
    request_body(content = inline(ArchiveBody), content_type = "application/x-tar"),
    responses((status = 204, description = "Restored"), Failed)))]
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
#[cfg_attr(test, utoipa::path(post, path = "/v1/leases/{lease}/restore", tag = "lease",
    params(("lease" = u64, Path)), responses((status = 204, description = "It starts"), Failed)))]
pub(crate) async fn finish_restore(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
) -> Reply<StatusCode> {
    let _open = shared.open(&peer, lease.0, Action::CopyIn).await?;
    shared.service.finish_restore(lease.0).await?;
    Ok(StatusCode::NO_CONTENT)
}
