//! The vaults of the key of `iono`. A browser's wallet can have none, since a vault's keys follow from a private key.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{FromRequestParts, Path, Query};
use axum::http::header;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_health::Finding;
use iono_storage::{
    Entry, LinkInfo, LinkTerms, Listing, ObjectName, SiteInfo, Source, Status, Vault, VaultHealth, Writer,
};
use iono_time::unix_now;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use tokio_util::io::StreamReader;

use super::portal::Portal;
use crate::handler_error::{Answered, HandlerError};

/// Largest number of names in one page of a folder.
const PAGE: usize = 200;

/// The vaults that are open, by name.
type Vaults = Arc<Mutex<BTreeMap<String, Arc<Vault>>>>;

/// The routes of the pages for vaults. `others` are further routes that [`Open`] a vault.
pub(super) fn routes(others: Router<Arc<Portal>>) -> Router<Arc<Portal>> {
    others
        .route("/api/vaults/{vault}", get(status))
        .route("/api/vaults/{vault}/files", get(list))
        .route("/api/vaults/{vault}/file", get(download).post(upload))
        .route("/api/vaults/{vault}/remove", post(remove))
        .route("/api/vaults/{vault}/shared", get(shared).post(share))
        .route("/api/vaults/{vault}/revoke", post(revoke))
        .layer(Extension(Vaults::default()))
}

/// The vault of a request, with all that has been written so far.
pub(super) struct Open(pub(super) Arc<Vault>);

impl FromRequestParts<Arc<Portal>> for Open {
    type Rejection = HandlerError;

    async fn from_request_parts(parts: &mut Parts, portal: &Arc<Portal>) -> Result<Self, HandlerError> {
        let Path(name) = Path::<String>::from_request_parts(parts, portal).await.map_err(usage)?;
        let vaults = parts.extensions.get::<Vaults>().cloned().unwrap_or_default();
        let mut vaults = vaults.lock().await;
        if !vaults.contains_key(&name) {
            let vault = Vault::open(&portal.machine.vault_access(name.clone()).await?).await?;
            vaults.insert(name.clone(), Arc::new(vault));
        }
        let vault = Arc::clone(&vaults[&name]);
        drop(vaults);
        vault.catch_up().await?;
        Ok(Self(vault))
    }
}

/// A vault on its page.
#[derive(Serialize, JsonSchema)]
pub(super) struct ShownVault {
    #[serde(flatten)]
    status: Status,
    /// What needs the attention of the vault's owner.
    findings: Vec<Finding>,
}

/// A page of a folder.
#[derive(Serialize, JsonSchema)]
pub(super) struct Folder {
    folders: Vec<String>,
    files: Vec<Entry>,
    next: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Shared {
    links: Vec<LinkInfo>,
    sites: Vec<SiteInfo>,
}

#[derive(Deserialize)]
struct Place {
    prefix: String,
    after: String,
}

#[derive(Deserialize)]
pub(super) struct Named {
    pub(super) name: String,
}

#[derive(Deserialize)]
struct NewLink {
    name: String,
    downloads: u32,
    seconds: u64,
}

fn usage(why: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::Usage, why)
}

/// Parses an object's name, and refuses the vault's internal names.
pub(super) fn object_name(text: &str) -> Result<ObjectName> {
    text.parse().map_err(usage)
}

async fn status(Path(name): Path<String>, Open(vault): Open) -> Answered<ShownVault> {
    let checkup = vault.checkup().await?;
    // The vault stays open, so what its opening has found is out of date.
    let mut health = VaultHealth::new(checkup.status.fund, Some(&name)).with_checkup(&checkup);
    health.alarm = vault.read_alarm().await.unwrap_or_default();
    Ok(Json(ShownVault { findings: health.findings(unix_now()), status: checkup.status }))
}

async fn list(Open(vault): Open, Query(Place { prefix, after }): Query<Place>) -> Answered<Folder> {
    let prefix = prefix.trim_start_matches('/');
    let page =
        vault.page(Listing { prefix, delimiter: "/", after: &after, limit: PAGE, suffix_bytes: 0 }).await?;
    Ok(Json(Folder { folders: page.prefixes, files: page.entries, next: page.next }))
}

/// Sends a file as plain bytes, so that no browser runs it with the rights of the page.
async fn download(Open(vault): Open, Query(Named { name }): Query<Named>) -> Result<Response, HandlerError> {
    let missing = || Error::new(ErrorKind::NotFound, format!("there is no object {name}"));
    let object = vault.object(&object_name(&name)?).await?.ok_or_else(missing)?;
    let size = object.size();
    let mut chunks = vault.read_object(object, 0..size);
    // The first chunk is read before the response begins, so that an early failure still becomes an error response.
    let body = Body::from_stream(stream::iter(chunks.try_next().await?.map(Ok)).chain(chunks));
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, size.to_string()),
    ];
    Ok((headers, body).into_response())
}

async fn upload(Open(vault): Open, Query(Named { name }): Query<Named>, body: Body) -> Answered<()> {
    let data = StreamReader::new(body.into_data_stream().map_err(std::io::Error::other));
    let mut writer = Writer::new(Arc::clone(&vault)).await?;
    writer.put(object_name(&name)?, data, &|_| {}).await?;
    writer.flush().await?;
    // The file is stored, so the page does not wait for this. If it fails, the next upload tries again.
    tokio::spawn(async move { vault.tidy().await });
    Ok(Json(()))
}

async fn remove(Open(vault): Open, Json(Named { name }): Json<Named>) -> Answered<()> {
    vault.remove(&object_name(&name)?, false).await?;
    // The file is removed even if the compaction fails, so the page does not wait for it.
    tokio::spawn(async move { vault.compact().await });
    Ok(Json(()))
}

async fn shared(Open(vault): Open) -> Answered<Shared> {
    Ok(Json(Shared { links: vault.links().await?, sites: vault.sites().await? }))
}

async fn share(Open(vault): Open, Json(new): Json<NewLink>) -> Answered<LinkInfo> {
    let terms = LinkTerms { downloads: new.downloads, lifetime: new.seconds };
    Ok(Json(vault.share(&Source::Object(object_name(&new.name)?), terms, &|_, _| {}).await?))
}

async fn revoke(Open(vault): Open, Json(id): Json<String>) -> Answered<()> {
    Ok(Json(vault.revoke_link(id.parse().or_fail(ErrorKind::Usage, "that is no link")?).await?))
}
