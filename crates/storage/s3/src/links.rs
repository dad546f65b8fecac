//! The owner's API for links; `docs/sharing.md` describes it. It is here because a link is encrypted on this machine.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{delete, get};
use axum::{Json, Router};
use iono_client::{Error, ErrorKind};
use iono_storage::{LinkInfo, LinkTerms, ObjectName, Source, Vault};
use serde::Deserialize;

use crate::errors::Failure;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewLink {
    object: String,
    downloads: u32,
    seconds: u64,
}

/// The caller checks the bearer token.
pub(crate) fn router<S>(vault: Arc<Vault>) -> Router<S> {
    Router::new()
        .route("/v1/links", get(list).post(create))
        .route("/v1/links/{id}", delete(revoke))
        .with_state(vault)
}

async fn list(State(vault): State<Arc<Vault>>) -> Result<Json<Vec<LinkInfo>>, Failure> {
    vault.catch_up().await?;
    Ok(Json(vault.links().await?))
}

async fn create(
    State(vault): State<Arc<Vault>>,
    Json(new): Json<NewLink>,
) -> Result<Json<LinkInfo>, Failure> {
    // Unlike its deserialisation, this refuses the vault's internal names.
    let name: ObjectName = new.object.parse().map_err(|why| Error::new(ErrorKind::Usage, why))?;
    vault.catch_up().await?;
    let terms = LinkTerms { downloads: new.downloads, lifetime: new.seconds };
    Ok(Json(vault.share(&Source::Object(name), terms, &|_, _| {}).await?))
}

async fn revoke(State(vault): State<Arc<Vault>>, Path(id): Path<String>) -> Result<StatusCode, Failure> {
    vault.revoke_link(id.parse().map_err(|why| Error::new(ErrorKind::Usage, why))?).await?;
    Ok(StatusCode::NO_CONTENT)
}
