//! The owner's API for links, by which others download a file; `docs/guides/sharing.md` describes it. The owner's S3
//! server has this API, and not the indexer, because a link's copy is encrypted on the owner's machine.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{delete, get};
use axum::{Json, Router};
use iono_http::ErrorResponse;
use iono_storage::{LinkInfo, LinkTerms, ObjectName, Source, Vault};
use iono_vault::FormatError;
use serde::Deserialize;

use crate::errors::{api_error, api_failure};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewLink {
    object: String,
    downloads: u32,
    seconds: u64,
}

/// The routes of the API for links. The caller checks the bearer token.
pub(crate) fn router<S>(vault: Arc<Vault>) -> Router<S> {
    Router::new()
        .route("/v1/links", get(list).post(create))
        .route("/v1/links/{id}", delete(revoke))
        .with_state(vault)
}

async fn list(State(vault): State<Arc<Vault>>) -> Result<Json<Vec<LinkInfo>>, ErrorResponse> {
    vault.catch_up().await.map_err(api_failure)?;
    vault.links().await.map(Json).map_err(api_failure)
}

async fn create(
    State(vault): State<Arc<Vault>>,
    Json(new): Json<NewLink>,
) -> Result<Json<LinkInfo>, ErrorResponse> {
    // Unlike its deserialisation, parsing a name refuses the vault's internal ones.
    let name: ObjectName = new.object.parse().map_err(bad_request)?;
    vault.catch_up().await.map_err(api_failure)?;
    let terms = LinkTerms { downloads: new.downloads, lifetime: new.seconds };
    let link = vault.share(&Source::Object(name), terms, &|_, _| {}).await.map_err(api_failure)?;
    Ok(Json(link))
}

async fn revoke(
    State(vault): State<Arc<Vault>>,
    Path(id): Path<String>,
) -> Result<StatusCode, ErrorResponse> {
    let id = id.parse().map_err(bad_request)?;
    vault.revoke_link(id).await.map_err(api_failure)?;
    Ok(StatusCode::NO_CONTENT)
}

fn bad_request(why: FormatError) -> ErrorResponse {
    api_error(StatusCode::BAD_REQUEST, &why.to_string())
}
