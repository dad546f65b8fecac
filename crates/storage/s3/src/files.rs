//! The file API, which lists a vault's objects and serves them by their hashes. It shares the S3 server's local
//! listener. Its paths begin with `/v1`, which S3 does not need, since no bucket can be named `v1`.

use std::sync::Arc;

use alloy_primitives::B256;
use axum::body::Body;
use axum::extract::{Path, Query, Request, State};
use axum::http::{Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_http::ErrorResponse;
use iono_storage::{Entry, Hashes, Listing, Vault};
use serde::{Deserialize, Serialize};

use crate::errors::{api_error, api_failure};
use crate::ranges;

const PAGE_SIZE: usize = 1_000;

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

/// The range of a read in the file API. -1 leaves a side open. `end` is the first byte that is not sent.
#[derive(Deserialize)]
struct RangeQuery {
    start: Option<i64>,
    end: Option<i64>,
}

pub(crate) fn router(vault: Arc<Vault>, token: &str) -> Router {
    // The token is compared by its hash, since that takes constant time.
    let wanted = blake3::hash(format!("Bearer {token}").as_bytes());
    Router::new()
        .route("/v1/index", get(index))
        .route("/v1/files/{hash}", get(file))
        .merge(crate::links::router(Arc::clone(&vault)))
        .route_layer(middleware::from_fn_with_state(wanted, authorize))
        .with_state(Arc::new(Files { vault, hashes: Hashes::default() }))
}

async fn authorize(State(wanted): State<blake3::Hash>, request: Request, next: Next) -> Response {
    let sent = request.headers().get(header::AUTHORIZATION).map(|sent| blake3::hash(sent.as_bytes()));
    if sent == Some(wanted) {
        return next.run(request).await;
    }
    let why = "send the bearer token that `iono storage serve --settings` prints";
    ([(header::WWW_AUTHENTICATE, "Bearer")], api_error(StatusCode::UNAUTHORIZED, why)).into_response()
}

async fn index(
    State(files): State<Arc<Files>>,
    Query(query): Query<IndexQuery>,
) -> Result<Json<Index>, ErrorResponse> {
    files.vault.catch_up().await.map_err(api_failure)?;
    // Names that begin with a slash are the vault's own.
    let prefix = query.path.trim_start_matches('/');
    let listing = Listing { prefix, after: &query.after, limit: PAGE_SIZE, ..Listing::default() };
    let page = files.vault.page(listing).await.map_err(api_failure)?;
    Ok(Json(Index { files: page.entries, next: page.next }))
}

async fn file(
    State(files): State<Arc<Files>>,
    method: Method,
    Path(hash): Path<B256>,
    Query(query): Query<RangeQuery>,
) -> Result<Response, ErrorResponse> {
    files.vault.catch_up().await.map_err(api_failure)?;
    let Some(object) = files.hashes.find(&files.vault, hash).await.map_err(api_failure)? else {
        return Err(api_error(StatusCode::NOT_FOUND, "no object has this hash"));
    };
    let size = object.size();
    let Some(range) = ranges::of_file(query.start, query.end, size) else {
        return Err(api_error(StatusCode::RANGE_NOT_SATISFIABLE, &format!("the object has {size} bytes")));
    };
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, (range.end - range.start).to_string()),
        (header::ETAG, format!("\"{}\"", object.etag)),
    ];
    let fetched = if method == Method::HEAD { 0..0 } else { range };
    let mut chunks = files.vault.read_object(object, fetched);
    // The first chunk is read before the status is sent, so that a failure can still be told.
    let first = chunks.try_next().await.map_err(api_failure)?;
    let body = Body::from_stream(stream::iter(first.map(Ok)).chain(chunks));
    Ok((headers, body).into_response())
}
