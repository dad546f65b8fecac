//! The requests that the indexer answers for a vault's owner.

use std::sync::Arc;

use alloy::primitives::{Address, B256};
use axum::body::Body;
use axum::extract::{Path, Query, State};
use axum::routing::{get, post};
use axum::{Extension, Router};
use iono_storage_api::server::{Caller, Record};
use iono_storage_api::{
    Acknowledgements, IndexerInfo, KnownUndoTime, MAX_BODY_BYTES, Notice, PiecesByProvider, Pinning,
    ServiceError, SliceCount, Snapshots, VaultState,
};
use iono_vault::{Signed, SignedDescriptor, SignedUndoTime, Snapshot};
use serde::Deserialize;

use crate::node::Node;
use crate::undo;

type Shared = State<Arc<Node>>;
type HandlerResult<T> = Result<Record<T>, ServiceError>;

#[derive(Deserialize)]
struct Asker {
    owner: Address,
}

#[derive(Deserialize)]
struct After {
    after: B256,
}

pub(crate) fn routes(node: Arc<Node>) -> Router {
    Router::new()
        .route("/v1/indexer", get(info))
        .route("/v1/vaults/{vault}", get(state).post(register))
        .route("/v1/vaults/{vault}/slices", get(slices))
        .route("/v1/vaults/{vault}/commits", post(append))
        .route("/v1/vaults/{vault}/promises", post(promises))
        .route("/v1/vaults/{vault}/snapshots", get(snapshots).post(add_snapshot))
        .route("/v1/vaults/{vault}/undo-time", get(undo_time).post(take_undo_time))
        .route("/v1/vaults/{vault}/pinning", get(pinning))
        .route("/v1/vaults/{vault}/notices", get(notices).post(change_notices))
        .route("/v1/vaults/{vault}/skip-silent", post(skip_silent))
        .with_state(node)
}

async fn info(State(node): Shared, Query(asker): Query<Asker>) -> Record<IndexerInfo> {
    Record(IndexerInfo {
        manager: node.parts.sender.address(),
        accepts_owner: node.parts.settings.accepts(asker.owner),
        fee: node.parts.settings.fee,
    })
}

async fn register(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    Record(signed): Record<SignedDescriptor>,
) -> HandlerResult<()> {
    node.register(caller, id, signed).await.map(Record)
}

async fn state(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
) -> HandlerResult<VaultState> {
    node.find_for(caller, id)?.state().await.map(Record)
}

async fn slices(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
) -> HandlerResult<SliceCount> {
    let managed = node.find_for(caller, id)?;
    managed.vault.index.pieces.count_slices().await.map(Record)
}

async fn promises(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    body: Body,
) -> HandlerResult<PiecesByProvider> {
    let managed = node.find_for(caller, id)?;
    let commit = Record::read(body, MAX_BODY_BYTES).await?;
    managed.journal.promises(commit).await.map(Record)
}

async fn snapshots(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
) -> HandlerResult<Snapshots> {
    let managed = node.find_for(caller, id)?;
    managed.vault.index.snapshots.get().await.map(Record)
}

async fn add_snapshot(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    Record(signed): Record<Signed<Snapshot>>,
) -> HandlerResult<()> {
    let managed = node.find_for(caller, id)?;
    managed.journal.add_snapshot(&signed).await.map(Record)
}

async fn undo_time(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
) -> HandlerResult<KnownUndoTime> {
    let managed = node.find_for(caller, id)?;
    Ok(Record(KnownUndoTime { signed: managed.vault.index.undo.signed_time().await? }))
}

async fn take_undo_time(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    Record(signed): Record<SignedUndoTime>,
) -> HandlerResult<()> {
    let managed = node.find_for(caller, id)?;
    undo::take(&managed.vault, &signed).await.map(Record)
}

async fn pinning(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
) -> HandlerResult<Pinning> {
    let managed = node.find_for(caller, id)?;
    Ok(Record(Pinning { is_active: managed.vault.index.undo.time().await?.is_locked }))
}

async fn notices(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    Query(page): Query<After>,
) -> HandlerResult<Vec<Notice>> {
    let managed = node.find_for(caller, id)?;
    managed.vault.index.undo.notices(page.after).await.map(Record)
}

async fn change_notices(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    body: Body,
) -> HandlerResult<()> {
    let managed = node.find_for(caller, id)?;
    let change = Record::read(body, MAX_BODY_BYTES).await?;
    managed.vault.index.undo.change_notices(&change).await.map(Record)
}

async fn skip_silent(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    Record(()): Record<()>,
) -> HandlerResult<()> {
    let managed = node.find_for(caller, id)?;
    managed.vault.index.commits.allow_skipping_silent_holders(true).await.map(Record)
}

async fn append(
    State(node): Shared,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    body: Body,
) -> HandlerResult<Acknowledgements> {
    // The caller is checked before the body is read, since a commit can be large.
    let managed = node.find_for(caller, id)?;
    let commit = Record::read(body, MAX_BODY_BYTES).await?;
    managed.append(commit).await.map(Record)
}
