//! The file API, which finds objects by their hashes. No bucket can be named `v1`.

use std::sync::Arc;

use alloy::primitives::B256;
use axum::body::Body;
use axum::extract::{Path, Query, Request, State};
use axum::http::{Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_storage::{Entry, Hashes, Listing, Vault};
use serde::{Deserialize, Serialize};

use crate::errors::Failure;

const PAGE: usize = 1_000;

struct Files {
    vault: Arc<Vault>,
    hashes: Hashes,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct IndexQuery {
    path: String,
    after: String,
}

#[derive(Serialize)]
struct Index {
    files: Vec<Entry>,
    next: Option<String>,
}

/// -1 leaves a side open. `end` is the first byte that is not sent.
#[derive(Deserialize)]
struct RangeQuery {
    start: Option<i64>,
    end: Option<i64>,
}

pub(crate) fn router(vault: Arc<Vault>, token: &str) -> Router {
    // Hashes are compared in constant time.
    let wanted = blake3::hash(format!("Bearer {token}").as_bytes());
    Router::new()
        .route("/v1/index", get(index))
        .route("/v1/files/{hash}", get(file))
        .merge(crate::links::router(Arc::clone(&vault)))
        .route_layer(middleware::from_fn_with_state(wanted, authorize))
        .with_state(Arc::new(Files { vault, hashes: Hashes::default() }))
}

async fn authorize(State(wanted): State<blake3::Hash>, request: Request, next: Next) -> Response {
    if request
        .headers()
        .get(header::AUTHORIZATION)
        .is_some_and(|sent| blake3::hash(sent.as_bytes()) == wanted)
    {
        return next.run(request).await;
    }
    let why = "send the bearer token that `iono storage serve --settings` prints".to_owned();
    ([(header::WWW_AUTHENTICATE, "Bearer")], Failure(StatusCode::UNAUTHORIZED, why)).into_response()
}

async fn index(
    State(files): State<Arc<Files>>,
    Query(query): Query<IndexQuery>,
) -> Result<Json<Index>, Failure> {
    files.vault.catch_up().await?;
    // Names that begin with a slash are the vault's own.
    let prefix = query.path.trim_start_matches('/');
    let page =
        files.vault.page(Listing { prefix, after: &query.after, limit: PAGE, ..Listing::default() }).await?;
    Ok(Json(Index { files: page.entries, next: page.next }))
}

async fn file(
    State(files): State<Arc<Files>>,
    method: Method,
    Path(hash): Path<B256>,
    Query(query): Query<RangeQuery>,
) -> Result<Response, Failure> {
    files.vault.catch_up().await?;
    let object = files.hashes.find(&files.vault, hash).await?;
    let object =
        object.ok_or_else(|| Failure(StatusCode::NOT_FOUND, "no object has this hash".to_owned()))?;
    let offset =
        |given: Option<i64>, open| given.filter(|at| *at != -1).map_or(Some(open), |at| at.try_into().ok());
    let (size, etag) = (object.size(), format!("\"{}\"", object.etag));
    let range = offset(query.start, 0)
        .zip(offset(query.end, size))
        .filter(|(start, end)| start <= end && *end <= size);
    let outside = || Failure(StatusCode::RANGE_NOT_SATISFIABLE, format!("the object has {size} bytes"));
    let (start, end) = range.ok_or_else(outside)?;
    let mut chunks = files.vault.read_object(object, if method == Method::HEAD { 0..0 } else { start..end });
    let body = Body::from_stream(stream::iter(chunks.try_next().await?.map(Ok)).chain(chunks));
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, (end - start).to_string()),
        (header::ETAG, etag),
    ];
    Ok((headers, body).into_response())
}
