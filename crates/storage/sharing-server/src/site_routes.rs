//! The origins of sites.

use std::ops::Range;
use std::sync::Arc;

use axum::http::header::{ALLOW, CACHE_CONTROL, CONTENT_TYPE, IF_NONE_MATCH, LOCATION, RANGE};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use iono_sharing::{SiteFile, is_site_path};
use iono_vault::{BLOCK_BYTES, PartCipher, SEALED_BLOCK_BYTES};
use percent_encoding::percent_decode_str;

use crate::failure::Failure;
use crate::response::respond;
use crate::service::Sharing;
use crate::site_store::{self, StoredSite};
use crate::traffic::Budget;

const BLOCK: u64 = BLOCK_BYTES as u64;
const SEALED_BLOCK: u64 = SEALED_BLOCK_BYTES as u64;
const INDEX: &str = "index.html";
const NOT_FOUND_PAGE: &str = "404.html";

/// One file of a site, as it was when the request came.
struct Source {
    sharing: Arc<Sharing>,
    label: String,
    site: StoredSite,
    file: SiteFile,
}

pub(crate) async fn serve(sharing: Arc<Sharing>, label: String, request: Parts) -> Response {
    if ![Method::GET, Method::HEAD].contains(&request.method) {
        return (StatusCode::METHOD_NOT_ALLOWED, [(ALLOW, "GET, HEAD")]).into_response();
    }
    let response = answer(sharing, label, request).await;
    let response = response.unwrap_or_else(|failure| (failure.status, failure.message).into_response());
    // Browsers ask again with the ETag, so they show a new version at once.
    ([(CACHE_CONTROL, "no-cache")], response).into_response()
}

async fn answer(sharing: Arc<Sharing>, label: String, mut request: Parts) -> Result<Response, Failure> {
    let path = file_path(request.uri.path()).unwrap_or_default();
    let index = format!("{path}/{INDEX}");
    let site = site_store::find(&sharing.database, &label, [&path, &index, NOT_FOUND_PAGE]).await?;
    let site = site.ok_or(Failure::NOT_FOUND)?;
    if site.is_removed {
        return Err(Failure::SITE_REMOVED);
    }
    let find = |path: &str| site.files.iter().find(|file| file.path == path).cloned();
    if let Some(file) = find(&path) {
        return Source { sharing, label, site, file }.respond(&request).await;
    }
    if find(&index).is_some() {
        return Ok(redirect_into_folder(&request));
    }
    let file = find(NOT_FOUND_PAGE).ok_or(Failure::NOT_FOUND)?;
    // These headers are about the file that is missing, and not about the page that says so.
    request.headers.remove(RANGE);
    request.headers.remove(IF_NONE_MATCH);
    let mut response = Source { sharing, label, site, file }.respond(&request).await?;
    *response.status_mut() = StatusCode::NOT_FOUND;
    Ok(response)
}

/// Adds the slash that a folder's relative links need. A site's path cannot begin with `//` or `/\`, so the redirect
/// stays within the origin.
fn redirect_into_folder(request: &Parts) -> Response {
    let location = match request.uri.query() {
        Some(query) => format!("{}/?{query}", request.uri.path()),
        None => format!("{}/", request.uri.path()),
    };
    (StatusCode::FOUND, [(LOCATION, location)]).into_response()
}

impl Source {
    async fn respond(self, request: &Parts) -> Result<Response, Failure> {
        let content_type = content_type(&self.file.path);
        let size = self.file.content.size;
        let tag = format!("{:x}", self.file.hash);
        let source = Arc::new(self);
        let response = respond(request, size, &tag, move |range| Arc::clone(&source).read(range)).await?;
        Ok(([(CONTENT_TYPE, content_type)], response).into_response())
    }

    /// Reads and decrypts the blocks that have a range of the plain bytes.
    async fn read(self: Arc<Self>, range: Range<u64>) -> Result<Bytes, Failure> {
        let content = &self.file.content;
        let blocks = range.start / BLOCK..range.end.div_ceil(BLOCK);
        let sealed_range = blocks.start * SEALED_BLOCK..content.sealed_size().min(blocks.end * SEALED_BLOCK);
        let budget = Budget::daily(&self.label, self.site.daily_traffic);
        let sealed = self.sharing.read(self.site.vault, budget, content, sealed_range).await?;
        let plain = Bytes::from(PartCipher::new(&self.file.key).open(blocks.start, sealed)?);
        let bytes_before = blocks.start * BLOCK;
        let start = (range.start - bytes_before) as usize;
        let end = (range.end - bytes_before) as usize;
        if end <= plain.len() { Ok(plain.slice(start..end)) } else { Err(Failure::UNAVAILABLE) }
    }
}

/// The file that a request's path names.
fn file_path(asked: &str) -> Option<String> {
    let mut path = percent_decode_str(asked.strip_prefix('/')?).decode_utf8().ok()?.into_owned();
    if asked.ends_with('/') {
        path.push_str(INDEX);
    }
    is_site_path(&path).then_some(path)
}

fn content_type(path: &str) -> String {
    let kind = mime_guess::from_path(path).first_raw().unwrap_or("application/octet-stream");
    if kind.starts_with("text/") { format!("{kind}; charset=utf-8") } else { kind.to_owned() }
}
