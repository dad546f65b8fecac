//! Blobs of the lease's escrow account. The access log counts these requests as copies into the lease.

use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::{Extension, Json};
use futures::StreamExt as _;
use http::StatusCode;
use iono_primitives::LeaseId;

use super::files::incoming;
use super::{Reply, SharedState};
use crate::batches::batches;
use crate::peer::Peer;
use crate::request::Id;
#[cfg(test)]
use crate::schemas::{ArchiveBody, Failed};
use crate::types::*;
use crate::{Action, gzip, query};

/// How much of some blobs the provider has from the lease's escrow account.
#[cfg_attr(test, utoipa::path(get, path = "/v1/leases/{lease}/blobs", tag = "lease",
    params(("lease" = u64, Path), ("digest" = Vec<String>, Query, description = "once per blob")),
    responses((status = 200, description = "Their states", body = BlobStates), Failed)))]
pub(crate) async fn blob_states(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
    RawQuery(text): RawQuery,
) -> Reply<Json<BlobStates>> {
    shared.admit(&peer, lease.0, Action::CopyIn).await?;
    shared.service.blob_states(lease.0, query::digests(text.as_deref())?).await.map(Json)
}

/// Uploads the bytes of a blob from `offset` on.
#[cfg_attr(test, utoipa::path(put, path = "/v1/leases/{lease}/blobs", tag = "lease",
    params(("lease" = u64, Path), ("digest" = String, Query), ("size" = u64, Query),
        ("offset" = Option<u64>, Query), ("gzip" = Option<bool>, Query)),
    request_body(content = inline(ArchiveBody), content_type = "application/octet-stream"),
    responses((status = 204, description = "Complete and verified"), Failed)))]
pub(crate) async fn put_blob(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
    RawQuery(text): RawQuery,
    body: Body,
) -> Reply<StatusCode> {
    let mut open = shared.open(&peer, lease.0, Action::CopyIn).await?;
    let upload = query::blob_upload(text.as_deref())?;
    let sent = incoming(body, shared.limits.upload_bytes);
    let plain = if upload.gzip { gzip::decompress(sent) } else { sent };
    tokio::select! {
        done = shared.service.put_blob(lease.0, upload, batches(plain).boxed()) => done?,
        error = open.ended() => return Err(error),
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Unpacks a blob, which is a tar archive, below `path`.
#[cfg_attr(test, utoipa::path(post, path = "/v1/leases/{lease}/blobs/unpack", tag = "lease",
    params(("lease" = u64, Path), ("digest" = String, Query), FilePath),
    responses((status = 204, description = "Unpacked"), Failed)))]
pub(crate) async fn copy_in_blob(
    State(shared): SharedState,
    Extension(peer): Extension<Peer>,
    lease: Id<LeaseId>,
    RawQuery(text): RawQuery,
) -> Reply<StatusCode> {
    let mut open = shared.open(&peer, lease.0, Action::CopyIn).await?;
    let copy = query::blob_copy(text.as_deref())?;
    tokio::select! {
        done = shared.service.copy_in_blob(lease.0, copy.target, copy.digest) => done?,
        error = open.ended() => return Err(error),
    }
    Ok(StatusCode::NO_CONTENT)
}
