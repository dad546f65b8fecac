//! Answers a visitor of a site: finds the file that a path means, or else a redirect or the site's page for missing
//! files. A site's `label` is its subdomain, which names it among the sites of all vaults.

use std::sync::Arc;

use axum::http::header::{ACCEPT, ALLOW, CACHE_CONTROL, IF_NONE_MATCH, LOCATION, RANGE, VARY};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use iono_sharing::is_site_path;
use percent_encoding::percent_decode_str;

use crate::failure::Failure;
use crate::response::header;
use crate::service::Sharing;
use crate::site_file::Source;
use crate::site_store;

const INDEX: &str = "index.html";
const NOT_FOUND_PAGE: &str = "404.html";
/// The page of an application that has its own routes. It stands for every page that the site has no file for.
const FALLBACK_PAGE: &str = "200.html";

pub(crate) async fn serve(sharing: Arc<Sharing>, label: String, request: Parts) -> Response {
    if ![Method::GET, Method::HEAD].contains(&request.method) {
        return (StatusCode::METHOD_NOT_ALLOWED, [(ALLOW, "GET, HEAD")]).into_response();
    }
    let response = answer(sharing, label, request).await;
    let response = response.unwrap_or_else(|failure| (failure.status, failure.message).into_response());
    // Browsers ask again with the ETag, so they show a new version at once.
    ([(CACHE_CONTROL, "no-cache"), (VARY, "Accept-Encoding")], response).into_response()
}

async fn answer(sharing: Arc<Sharing>, label: String, mut request: Parts) -> Result<Response, Failure> {
    let path = file_path(request.uri.path()).unwrap_or_default();
    let index = format!("{path}/{INDEX}");
    let page = page_path(&path).unwrap_or_default();
    let candidates = [&path, &page, &index, FALLBACK_PAGE, NOT_FOUND_PAGE];
    let site = site_store::find(&sharing.database, &label, candidates).await?;
    let site = site.ok_or(Failure::NOT_FOUND)?;
    if site.is_removed {
        return Err(Failure::SITE_REMOVED);
    }
    sharing.slices.require_unlocked(site.vault).await?;
    let find = |path: &str| site.files.iter().find(|file| file.path == path).cloned();
    // As on GitHub Pages, `blog.html` comes before the folder `blog`, whose index stays at `/blog/`.
    if let Some(file) = find(&path).or_else(|| find(&page)) {
        return Source { sharing, label, site, file }.respond(&request).await;
    }
    if find(&index).is_some() {
        return Ok(redirect_into_folder(&request));
    }
    if let Some(file) = find(FALLBACK_PAGE).filter(|_| asks_for_page(&request)) {
        return Source { sharing, label, site, file }.respond(&request).await;
    }
    let file = find(NOT_FOUND_PAGE).ok_or(Failure::NOT_FOUND)?;
    // These headers are about the file that is missing, and not about the page that says so.
    request.headers.remove(RANGE);
    request.headers.remove(IF_NONE_MATCH);
    let mut response = Source { sharing, label, site, file }.respond(&request).await?;
    *response.status_mut() = StatusCode::NOT_FOUND;
    Ok(response)
}

/// Whether a request asks for a page. A script or a picture that is missing must not get a page in its place.
fn asks_for_page(request: &Parts) -> bool {
    let has_extension = request.uri.path().rsplit('/').next().is_some_and(|name| name.contains('.'));
    !has_extension || header(request, ACCEPT).is_some_and(|types| types.contains("text/html"))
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

/// The page that a link without `.html` means. Generators of static sites write such links.
fn page_path(path: &str) -> Option<String> {
    (!path.is_empty()).then(|| format!("{path}.html"))
}

/// The file that a request's path names.
fn file_path(asked: &str) -> Option<String> {
    let mut path = percent_decode_str(asked.strip_prefix('/')?).decode_utf8().ok()?.into_owned();
    if asked.ends_with('/') {
        path.push_str(INDEX);
    }
    is_site_path(&path).then_some(path)
}
