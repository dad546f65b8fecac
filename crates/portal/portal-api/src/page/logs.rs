//! A lease's log for the page: one JSON document a line, as it comes.

use axum::body::{Body, Bytes};
use axum::extract::{Path, Query};
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use iono_client::Result;
use iono_lease_api::{LogLine, LogQuery};
use serde::Deserialize;

use super::portal::Tenant;
use crate::handler_error::HandlerError;

#[derive(Deserialize)]
pub(super) struct Wanted {
    #[serde(default)]
    follow: bool,
    tail: Option<u32>,
    /// Only lines from this time on, in unix seconds.
    since: Option<u64>,
}

pub(super) async fn read(
    Tenant(client): Tenant,
    Path(lease): Path<u64>,
    Query(wanted): Query<Wanted>,
) -> Result<Response, HandlerError> {
    let query = LogQuery { service: None, follow: wanted.follow, tail: wanted.tail, since: wanted.since };
    let lines = client.lease(lease).logs(&query).await?;
    let body = Body::from_stream(lines.map(|line| line.map(|line| document(&line))));
    Ok(([(header::CONTENT_TYPE, "application/x-ndjson")], body).into_response())
}

fn document(line: &LogLine) -> Bytes {
    let mut text = serde_json::to_vec(line).unwrap_or_default();
    text.push(b'\n');
    text.into()
}
