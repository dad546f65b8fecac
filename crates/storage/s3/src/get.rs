//! Reads of objects.

use std::ops::Range;
use std::sync::Arc;

use axum::http::HeaderMap;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_storage::Vault;
use iono_vault::Object;
use parking_lot::Mutex;
use s3s::dto::{GetObjectInput, GetObjectOutput, HeadObjectInput, HeadObjectOutput, StreamingBlob};
use s3s::{S3Request, S3Response, S3Result};

use crate::conditions::ReadConditions;
use crate::errors::failed;
use crate::headers::{self, etag, time};
use crate::names::bucket_record;
use crate::versions::Target;
use crate::{HandlerResult, lifecycle, ranges, records, tags};

/// What GET and HEAD ask for. The S3 library `s3s` has a separate input type for each of the two.
struct Read {
    target: Target,
    conditions: ReadConditions,
    range: Option<s3s::dto::Range>,
    part_number: Option<i32>,
    wants_checksums: bool,
}

/// What GET and HEAD answer.
struct Description {
    object: Object,
    range: Range<u64>,
    headers: HeaderMap,
    content_range: Option<String>,
    parts_count: Option<i32>,
}

pub(crate) async fn head(
    vault: &Vault,
    request: S3Request<HeadObjectInput>,
) -> HandlerResult<HeadObjectOutput> {
    let input = request.input;
    let read = Read {
        target: Target::new(&input.bucket, &input.key, input.version_id.as_deref())?,
        conditions: ReadConditions {
            if_match: input.if_match,
            if_none_match: input.if_none_match,
            if_modified_since: input.if_modified_since,
            if_unmodified_since: input.if_unmodified_since,
        },
        range: input.range,
        part_number: input.part_number,
        wants_checksums: input.checksum_mode.is_some(),
    };
    let Description { object, range, headers, content_range, parts_count } = describe(vault, read).await?;
    let bucket = records::cached(vault, &bucket_record(&input.bucket)?).await?;
    let expiration = lifecycle::expiration_header(&bucket, &input.key, &object);
    let output = HeadObjectOutput {
        expiration: expiration.filter(|_| input.version_id.is_none()),
        accept_ranges: Some("bytes".to_owned()),
        content_length: Some((range.end - range.start) as i64),
        content_range,
        e_tag: Some(etag(&object.etag)),
        last_modified: Some(time(object.modified)),
        parts_count,
        ..HeadObjectOutput::default()
    };
    Ok(S3Response::with_headers(output, headers))
}

pub(crate) async fn get(
    vault: &Arc<Vault>,
    request: S3Request<GetObjectInput>,
) -> HandlerResult<GetObjectOutput> {
    let input = request.input;
    let read = Read {
        target: Target::new(&input.bucket, &input.key, input.version_id.as_deref())?,
        conditions: ReadConditions {
            if_match: input.if_match,
            if_none_match: input.if_none_match,
            if_modified_since: input.if_modified_since,
            if_unmodified_since: input.if_unmodified_since,
        },
        range: input.range,
        part_number: input.part_number,
        wants_checksums: input.checksum_mode.is_some(),
    };
    let Description { object, range, mut headers, content_range, parts_count } =
        describe(vault, read).await?;
    remove_overridden(&mut headers, request.uri.query().unwrap_or_default());
    let mut output = GetObjectOutput {
        accept_ranges: Some("bytes".to_owned()),
        content_length: Some((range.end - range.start) as i64),
        content_range,
        e_tag: Some(etag(&object.etag)),
        last_modified: Some(time(object.modified)),
        parts_count,
        ..GetObjectOutput::default()
    };
    output.body = Some(open_body(vault, object, range).await?);
    Ok(S3Response::with_headers(output, headers))
}

async fn describe(vault: &Vault, read: Read) -> S3Result<Description> {
    let object = read.target.read(vault).await?;
    read.conditions.check_read(&object)?;
    let size = object.size();
    let partial = ranges::of_read(&object, read.range, read.part_number)?;
    let mut headers = headers::of_content(&object);
    if let Some(count) = tags::count(&object) {
        headers.insert(s3s::header::X_AMZ_TAGGING_COUNT, count.into());
    }
    if let Some(id) = read.target.shown_id(&object).and_then(|id| id.parse().ok()) {
        headers.insert(s3s::header::X_AMZ_VERSION_ID, id);
    }
    // The checksums are those of the whole object, so a client would find them wrong for a range.
    if read.wants_checksums && partial.is_none() {
        headers.extend(headers::of_checksums(&object));
    }
    // Only an object that was uploaded in parts has a hyphen in its ETag, followed by the number of parts.
    let shows_parts = read.part_number.is_some() && object.etag.contains('-');
    Ok(Description {
        content_range: partial
            .as_ref()
            .map(|range| format!("bytes {}-{}/{size}", range.start, range.end - 1)),
        parts_count: shows_parts.then_some(object.parts.len() as i32),
        range: partial.unwrap_or(0..size),
        headers,
        object,
    })
}

/// Removes the headers that the query overrides. A parameter such as `response-content-type` replaces the object's
/// header, and the library sets that.
fn remove_overridden(headers: &mut HeaderMap, query: &str) {
    for parameter in query.split('&') {
        if let Some((key, _)) = parameter.split_once('=')
            && let Some(name) = key.strip_prefix("response-")
        {
            headers.remove(name);
        }
    }
}

async fn open_body(vault: &Arc<Vault>, object: Object, range: Range<u64>) -> S3Result<StreamingBlob> {
    let mut chunks = vault.read_object(object, range).inspect_ok(|chunk| {
        metrics::counter!("iono_s3_sent_bytes_total").increment(chunk.len() as u64);
    });
    // The first chunk is read before the status is sent, so that a failure can still be told.
    let first = chunks.try_next().await.map_err(failed)?;
    // The library wants a stream that is `Sync`.
    let chunks = Mutex::new(stream::iter(first.map(Ok)).chain(chunks));
    Ok(StreamingBlob::wrap(stream::poll_fn(move |context| chunks.lock().poll_next_unpin(context))))
}
