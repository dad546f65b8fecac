//! The origin of links: one page for all of them, and the REST API that it uses.
//!
//! A link has its own encrypted copy of a file, and allows a number of downloads. A recipient claims one of them under
//! a token of its choice, reads the copy with that token, and then finishes the claim. The key is in the fragment of
//! the link's URL and never reaches this server: to claim, the recipient sends a hash of it as a bearer token.

use std::ops::Range;
use std::sync::Arc;

use alloy_primitives::{B128, B256, hex};
use axum::extract::{Path, State};
use axum::http::header::{AUTHORIZATION, CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{Html, IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router, middleware};
use bytes::Bytes;
use iono_sharing::{Id, LinkKey, LinkState, Preview};
use iono_time::Timestamp;
use serde::Serialize;

use crate::columns::time_column;
use crate::failure::Failure;
use crate::link_store::{self, StoredLink};
use crate::response::{header, respond};
use crate::service::Sharing;
use crate::traffic::Budget;

/// A claim may read its copy so many times, which leaves room for downloads that break off.
const CLAIM_READS: u64 = 3;
/// A claim may read so many bytes more, since each request for a small file costs a whole block.
const CLAIM_SPARE_BYTES: u64 = 16 << 20;
/// The security headers of a link's page. The page has the link's key, so it may load nothing from elsewhere, and be
/// neither framed nor cached.
const SECURITY_HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
    ),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("cache-control", "no-store"),
    ("x-robots-tag", "noindex"),
];

type Shared = State<Arc<Sharing>>;
type ClaimPath = Path<(String, String)>;

#[derive(Serialize)]
struct Claim {
    /// When the claim ends. It is sent as Unix seconds.
    expires: Timestamp,
}

pub(crate) fn routes(sharing: Arc<Sharing>) -> Router {
    let file =
        |kind: &'static str, text: &'static str| get(move || async move { ([(CONTENT_TYPE, kind)], text) });
    Router::new()
        .route("/l/{id}", get(async || Html(include_str!("../page/index.html"))))
        .route("/page.js", file("text/javascript; charset=utf-8", include_str!("../page/page.js")))
        .route("/page.css", file("text/css; charset=utf-8", include_str!("../page/page.css")))
        .route("/v1/links/{id}", get(preview))
        .route("/v1/links/{id}/claims/{token}", post(claim).get(content).delete(finish))
        .fallback(async || Failure::NOT_FOUND)
        .layer(middleware::map_response(add_security_headers))
        .with_state(sharing)
}

async fn add_security_headers(mut response: Response) -> Response {
    for (name, value) in SECURITY_HEADERS {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

async fn preview(State(sharing): Shared, Path(id): Path<String>) -> Result<Json<Preview>, Failure> {
    let StoredLink { link, claimed, expires, .. } = readable(&sharing, parse_id(&id)?).await?;
    let expires = time_column(expires);
    Ok(Json(Preview { header: hex::encode(&link.header), downloads_left: link.downloads - claimed, expires }))
}

/// Claims one download of a link. The client chooses the token, so it can repeat a request whose answer was lost.
async fn claim(
    State(sharing): Shared,
    Path(path): ClaimPath,
    request: Parts,
) -> Result<Json<Claim>, Failure> {
    let (id, token) = parse_claim(&path)?;
    let stored = readable(&sharing, id).await?;
    if bearer_proof(&request).map(LinkKey::verifier_of) != Some(stored.link.verifier) {
        return Err(Failure::WRONG_KEY);
    }
    sharing.slices.require_unlocked(stored.vault).await?;
    if link_store::claim_expiry(&sharing.database, id, &token).await?.is_none() {
        if stored.state != LinkState::Open {
            return Err(Failure::ended(stored.state));
        }
        link_store::claim(&sharing.database, &stored, &token).await?;
    }
    Ok(Json(Claim { expires: open_claim(&sharing, id, &token).await? }))
}

async fn content(State(sharing): Shared, Path(path): ClaimPath, request: Parts) -> Result<Response, Failure> {
    let (id, token) = parse_claim(&path)?;
    let size = readable(&sharing, id).await?.link.content.sealed_size();
    open_claim(&sharing, id, &token).await?;
    let read = move |range| read_window(Arc::clone(&sharing), id, token.clone(), range);
    let headers = [(CONTENT_TYPE, "application/octet-stream"), (CONTENT_DISPOSITION, "attachment")];
    let response = respond(&request, size, &id.to_string(), read).await?;
    Ok((headers, response).into_response())
}

async fn finish(State(sharing): Shared, Path(path): ClaimPath) -> Result<StatusCode, Failure> {
    let (id, token) = parse_claim(&path)?;
    let expires = link_store::claim_expiry(&sharing.database, id, &token).await?;
    // A claim that is finished has the time zero.
    if expires.is_some_and(|expires| expires > Timestamp::EPOCH) {
        link_store::finish(&sharing.database, id, &token).await?;
        sharing.link_ended.notify_one();
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Reads the next range of an answer's body. It looks the link up again each time, so that the link's end also stops an
/// answer that has begun.
async fn read_window(
    sharing: Arc<Sharing>,
    id: Id,
    token: String,
    range: Range<u64>,
) -> Result<Bytes, Failure> {
    let StoredLink { vault, link, .. } = readable(&sharing, id).await?;
    let budget = Budget {
        expires: open_claim(&sharing, id, &token).await?,
        subject: format!("{id}/{token}"),
        limit_bytes: CLAIM_READS * link.content.sealed_size() + CLAIM_SPARE_BYTES,
    };
    Ok(sharing.read(vault, budget, &link.content, range).await?.into())
}

/// The link, if somebody may still read its copy.
async fn readable(sharing: &Sharing, id: Id) -> Result<StoredLink, Failure> {
    let link = link_store::find(&sharing.database, id).await?.ok_or(Failure::NO_LINK)?;
    if link.state.needs_copy() { Ok(link) } else { Err(Failure::ended(link.state)) }
}

/// Fails unless the token has a claim that has not ended, and returns when that will.
async fn open_claim(sharing: &Sharing, id: Id, token: &str) -> Result<Timestamp, Failure> {
    let expires = link_store::claim_expiry(&sharing.database, id, token).await?;
    expires.filter(|expires| *expires > Timestamp::now()).ok_or(Failure::NO_CLAIM)
}

fn parse_id(text: &str) -> Result<Id, Failure> {
    text.parse().map_err(|_| Failure::NO_LINK)
}

/// The link's id, and the token in the one spelling that the database has.
fn parse_claim((id, token): &(String, String)) -> Result<(Id, String), Failure> {
    let id = parse_id(id)?;
    let token: B128 = token.parse().map_err(|_| Failure::BAD_TOKEN)?;
    Ok((id, hex::encode(token)))
}

fn bearer_proof(request: &Parts) -> Option<B256> {
    header(request, AUTHORIZATION)?.strip_prefix("Bearer ")?.parse().ok()
}
