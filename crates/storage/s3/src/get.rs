//! Reads of objects.

use std::ops::Range;

use axum::http::{HeaderMap, HeaderValue, header};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_vault::Object;
use parking_lot::Mutex;
use s3s::dto::{
    GetObjectInput, GetObjectOutput, GetObjectTaggingInput, GetObjectTaggingOutput, HeadObjectInput,
    HeadObjectOutput, StreamingBlob,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};

use crate::errors::{failed, precondition_failed};
use crate::headers::{self, ReadConditions, etag, time};
use crate::operations::{Answer, Operations, name, require_no_version};

/// GET and HEAD have the same fields in different types. Gives the object, the wanted bytes and the response.
macro_rules! describe {
    ($operations:ident, $input:ident, $output:ident) => {{
        require_no_version($input.version_id.as_deref())?;
        let object = $operations.current(&name(&$input.bucket, &$input.key)?).await?;
        let conditions = ReadConditions {
            if_match: $input.if_match,
            if_none_match: $input.if_none_match,
            if_modified_since: $input.if_modified_since,
            if_unmodified_since: $input.if_unmodified_since,
        };
        check(&conditions, &object)?;
        let (part, size) = (select(&object, $input.range, $input.part_number)?, object.size());
        let mut all = headers::of_content(&object);
        if $input.checksum_mode.is_some() && part.is_none() {
            all.extend(headers::of_checksums(&object));
        }
        let range = part.clone().unwrap_or(0..size);
        let output = $output {
            accept_ranges: Some("bytes".to_owned()),
            content_length: Some((range.end - range.start) as i64),
            content_range: part.map(|part| format!("bytes {}-{}/{size}", part.start, part.end - 1)),
            e_tag: etag(&object.etag),
            last_modified: time(object.modified),
            parts_count: $input
                .part_number
                .filter(|_| object.etag.contains('-'))
                .map(|_| object.parts.len() as i32),
            ..$output::default()
        };
        (object, range, S3Response::with_headers(output, all))
    }};
}

impl Operations {
    pub(crate) async fn head(&self, request: S3Request<HeadObjectInput>) -> Answer<HeadObjectOutput> {
        let input = request.input;
        Ok(describe!(self, input, HeadObjectOutput).2)
    }

    pub(crate) async fn get(&self, request: S3Request<GetObjectInput>) -> Answer<GetObjectOutput> {
        let input = request.input;
        let (object, range, mut response) = describe!(self, input, GetObjectOutput);
        // The library sets these from the query.
        for pair in request.uri.query().unwrap_or_default().split('&') {
            if let Some((name, _)) = pair.strip_prefix("response-").and_then(|pair| pair.split_once('=')) {
                response.headers.remove(name);
            }
        }
        let mut chunks = self.vault.read_object(object, range).inspect_ok(|chunk| {
            metrics::counter!("iono_s3_sent_bytes_total").increment(chunk.len() as u64);
        });
        // Until the first bytes are there, a failure can still be told.
        let first = chunks.try_next().await.map_err(failed)?;
        // The library wants a stream that is `Sync`.
        let chunks = Mutex::new(stream::iter(first.map(Ok)).chain(chunks));
        let body = stream::poll_fn(move |context| chunks.lock().poll_next_unpin(context));
        response.output.body = Some(StreamingBlob::wrap(body));
        Ok(response)
    }

    /// No object has tags. `aws s3 cp` asks before it copies.
    pub(crate) async fn tags(
        &self,
        request: S3Request<GetObjectTaggingInput>,
    ) -> Answer<GetObjectTaggingOutput> {
        self.current(&name(&request.input.bucket, &request.input.key)?).await?;
        Ok(S3Response::new(GetObjectTaggingOutput::default()))
    }
}

fn check(conditions: &ReadConditions, object: &Object) -> S3Result {
    if !conditions.is_expected(object) {
        return Err(precondition_failed());
    }
    if conditions.is_modified(object) {
        return Ok(());
    }
    let (mut error, etag) = (s3_error!(NotModified, "Not Modified"), format!("\"{}\"", object.etag));
    error.set_headers(HeaderMap::from_iter(HeaderValue::try_from(etag).map(|etag| (header::ETAG, etag))));
    Err(error)
}

/// The bytes of a range or a part; `None` for the whole object.
fn select(
    object: &Object,
    range: Option<s3s::dto::Range>,
    part: Option<i32>,
) -> S3Result<Option<Range<u64>>> {
    let range = match (range, part) {
        (None, None) => return Ok(None),
        (Some(range), None) => range.check(object.size())?,
        (None, Some(number)) => {
            let before = usize::try_from(number).ok().and_then(|number| number.checked_sub(1));
            let before = before.filter(|before| *before < object.parts.len());
            let before = before.ok_or_else(|| s3_error!(InvalidPart, "the object has no such part"))?;
            let start = object.parts[..before].iter().map(|part| part.size).sum();
            start..start + object.parts[before].size
        }
        (Some(_), Some(_)) => return Err(s3_error!(InvalidRequest, "ask for a range or a part, not both")),
    };
    match (range.is_empty(), object.size()) {
        (false, _) => Ok(Some(range)),
        (true, 0) => Ok(None),
        (true, _) => Err(s3_error!(InvalidRange, "the part is empty")),
    }
}
