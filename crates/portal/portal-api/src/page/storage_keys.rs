//! The limited S3 keys of a vault.

use std::sync::Arc;

use axum::routing::{get, post};
use axum::{Json, Router};
use iono_s3::{LimitedKey, Permission};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::portal::Portal;
use super::storage::{Named, Open, object_name};
use crate::handler_error::Answered;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/vaults/{vault}/keys", get(list).post(add))
        .route("/api/vaults/{vault}/keys/revoke", post(revoke))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct StorageKey {
    name: String,
    access_key: String,
    /// The secret key, which only the response that has made the key has.
    secret_key: Option<String>,
    /// `read`, `write` or `append`.
    permission: &'static str,
    /// The bucket, and what the keys of its objects begin with.
    scope: String,
    created_at: u64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewKey {
    name: String,
    scope: String,
    permission: Permission,
}

impl From<LimitedKey> for StorageKey {
    fn from(key: LimitedKey) -> Self {
        Self {
            name: key.name,
            access_key: key.access_key,
            secret_key: None,
            permission: key.rights.permission.name(),
            scope: key.rights.scope.to_string(),
            created_at: key.created_at,
        }
    }
}

async fn list(Open(vault): Open) -> Answered<Vec<StorageKey>> {
    Ok(Json(LimitedKey::all(&vault).await?.into_iter().map(StorageKey::from).collect()))
}

async fn add(Open(vault): Open, Json(new): Json<NewKey>) -> Answered<StorageKey> {
    let key = LimitedKey::add(&vault, &new.name, object_name(&new.scope)?, new.permission).await?;
    let secret_key = Some(key.secret_key(&vault));
    Ok(Json(StorageKey { secret_key, ..key.into() }))
}

async fn revoke(Open(vault): Open, Json(Named { name }): Json<Named>) -> Answered<()> {
    Ok(Json(LimitedKey::named(&vault, &name).await?.revoke(&vault).await?))
}
