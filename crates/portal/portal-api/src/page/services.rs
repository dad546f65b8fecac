//! What the page reads of services and snapshots. Both belong to the key of `iono`.

use std::sync::Arc;

use axum::extract::{Path, Query};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use iono_operations::{LogOptions, SnapshotView, VaultChoice};

use super::portal::{Portal, WithKey};
use crate::handler_error::{Answered, HandlerError};

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/services", get(list))
        .route("/api/services/{service}", get(status))
        .route("/api/services/{service}/logs", get(log))
        .route("/api/service-gas", get(gas))
        .route("/api/snapshots", get(snapshots))
}

async fn list(WithKey(operations): WithKey) -> Result<Response, HandlerError> {
    Ok(Json(operations.services(false).await?).into_response())
}

async fn status(WithKey(operations): WithKey, Path(name): Path<String>) -> Result<Response, HandlerError> {
    Ok(Json(operations.service(&name).await?).into_response())
}

async fn log(
    WithKey(operations): WithKey,
    Path(name): Path<String>,
    Query(options): Query<LogOptions>,
) -> Result<Response, HandlerError> {
    Ok(Json(operations.service_log(&name, options).await?).into_response())
}

/// The most that the controller of a new service gets for gas, with its unit. It is `None` where a sponsor pays.
async fn gas(WithKey(operations): WithKey) -> Answered<Option<String>> {
    let usual = operations.client().gas_funder().await?.usual();
    Ok(Json((!usual.is_zero()).then(|| usual.to_string())))
}

async fn snapshots(
    WithKey(operations): WithKey,
    Query(vault): Query<VaultChoice>,
) -> Answered<Vec<SnapshotView>> {
    Ok(Json(operations.snapshots(vault).await?))
}
