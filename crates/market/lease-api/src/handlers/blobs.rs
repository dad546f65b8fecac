//! Blobs of the lease's escrow account. The access log counts these requests as copies into the lease.
//!
//! A *blob* is a file, such as an image's layer, that is named by its SHA-256. The provider caches it for the escrow
//! account, so later leases need no second upload.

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
use crate::types::*;
use crate::{Action, gzip, query};

/// How much of some blobs the provider has from the lease's escrow account.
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
