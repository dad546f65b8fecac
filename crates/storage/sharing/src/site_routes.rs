//! The origins of sites.

use std::ops::Range;
use std::sync::Arc;

use axum::http::header::{ALLOW, CACHE_CONTROL, CONTENT_TYPE, IF_NONE_MATCH, LOCATION, RANGE};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use iono_vault::PartCipher;
use percent_encoding::percent_decode_str;

use crate::content::{BLOCK, SEALED_BLOCK, sealed_size};
use crate::failure::Failure;
use crate::response::respond;
use crate::service::Sharing;
use crate::site::{SiteFile, is_site_path};
use crate::site_store::{self, StoredSite};
use crate::traffic::Budget;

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
    let (file, is_missing) = match find(&path) {
        Some(file) => (file, false),
        // A site's path cannot begin with `//` or `/\`, so this stays within the origin.
        None if find(&index).is_some() => {
            let query = request.uri.query().map_or(String::new(), |query| format!("?{query}"));
            return Ok(
                (StatusCode::FOUND, [(LOCATION, format!("{}/{query}", request.uri.path()))]).into_response()
            );
        }
        None => (find(NOT_FOUND_PAGE).ok_or(Failure::NOT_FOUND)?, true),
    };
    if is_missing {
        request.headers.remove(RANGE);
        request.headers.remove(IF_NONE_MATCH);
    }
    let (kind, size, tag) = (content_type(&file.path), file.content.size, format!("{:x}", file.hash));
    let source = Arc::new(Source { sharing, label, site, file });
    let mut response = respond(&request, size, &tag, move |range| Arc::clone(&source).read(range)).await?;
    if is_missing {
        *response.status_mut() = StatusCode::NOT_FOUND;
    }
    Ok(([(CONTENT_TYPE, kind)], response).into_response())
}

impl Source {
    async fn read(self: Arc<Self>, range: Range<u64>) -> Result<Bytes, Failure> {
        let (SiteFile { key, content, .. }, first) = (&self.file, range.start / BLOCK);
        let blocks =
            first * SEALED_BLOCK..(range.end.div_ceil(BLOCK) * SEALED_BLOCK).min(sealed_size(content.size));
        let budget = Budget::daily(&self.label, self.site.daily_traffic);
        let sealed = self.sharing.read(self.site.vault, budget, content, blocks).await?;
        let plain = Bytes::from(PartCipher::new(key).open(first, sealed)?);
        let [start, end] = [range.start, range.end].map(|offset| (offset - first * BLOCK) as usize);
        if end <= plain.len() { Ok(plain.slice(start..end)) } else { Err(Failure::UNAVAILABLE) }
    }
}

/// The file that a request's path names.
fn file_path(asked: &str) -> Option<String> {
    let path = percent_decode_str(asked.strip_prefix('/')?).decode_utf8().ok()?;
    Some(if asked.ends_with('/') { format!("{path}{INDEX}") } else { path.into_owned() })
        .filter(|path| is_site_path(path))
}

fn content_type(path: &str) -> String {
    let kind = mime_guess::from_path(path).first_raw().unwrap_or("application/octet-stream");
    if kind.starts_with("text/") { format!("{kind}; charset=utf-8") } else { kind.to_owned() }
}
