//! The headers that an object keeps, and how its fields are shown.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use iono_vault::Object;
use s3s::dto::{ETag, Owner, Timestamp, TimestampFormat};
use s3s::{S3Result, s3_error};

use crate::checksums;

/// The standard headers that an object keeps.
const KEPT: [&str; 6] = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-type",
    "expires",
];
/// The headers of a user's own metadata begin with this.
const METADATA_PREFIX: &str = "x-amz-meta-";
const MAX_KEPT_BYTES: usize = 8 << 10;
/// Headers that begin with these are refused. To ignore them would promise what the vault does not do.
const UNSUPPORTED: [&str; 3] =
    ["x-amz-server-side-encryption-", "x-amz-object-lock-", "x-amz-write-offset-bytes"];

/// A header's value. One that is not ASCII counts as empty.
pub(crate) fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

/// The headers of a request that a new object keeps.
pub(crate) fn kept(headers: &HeaderMap) -> S3Result<BTreeMap<String, String>> {
    let mut kept = BTreeMap::new();
    for (name, value) in headers {
        let name = name.as_str();
        let mut value = String::from_utf8_lossy(value.as_bytes()).into_owned();
        if asks_for_unsupported(name, &value) {
            return Err(s3_error!(NotImplemented, "{name} is not supported"));
        }
        if name == "content-encoding" {
            value = without_aws_chunked(&value);
        }
        if name.starts_with(METADATA_PREFIX) || (KEPT.contains(&name) && !value.is_empty()) {
            kept.insert(name.to_owned(), value);
        }
    }
    let kept_bytes: usize = kept.iter().map(|(name, value)| name.len() + value.len()).sum();
    if kept_bytes > MAX_KEPT_BYTES {
        return Err(s3_error!(MetadataTooLarge, "an object's headers have at most 8 KiB"));
    }
    Ok(kept)
}

/// Whether a header asks for something that the vault does not do. An empty value asks for nothing.
fn asks_for_unsupported(name: &str, value: &str) -> bool {
    UNSUPPORTED.iter().any(|prefix| name.starts_with(prefix)) && !value.is_empty()
}

/// Removes `aws-chunked` from a `Content-Encoding`. `aws-chunked` is how the body was sent, and not how the object is
/// encoded.
fn without_aws_chunked(encoding: &str) -> String {
    let codings: Vec<&str> = encoding.split(',').filter(|coding| coding.trim() != "aws-chunked").collect();
    codings.join(",").trim().to_owned()
}

/// The headers with which an object's content is served.
pub(crate) fn of_content(object: &Object) -> HeaderMap {
    let mut headers = select(object, |name| KEPT.contains(&name) || name.starts_with(METADATA_PREFIX));
    headers.entry("content-type").or_insert(HeaderValue::from_static("application/octet-stream"));
    headers
}

pub(crate) fn of_checksums(object: &Object) -> HeaderMap {
    select(object, |name| name.starts_with(checksums::PREFIX))
}

fn select(object: &Object, is_wanted: impl Fn(&str) -> bool) -> HeaderMap {
    let mut headers = HeaderMap::new();
    for (name, value) in &object.headers {
        if is_wanted(name)
            && let Ok(name) = HeaderName::try_from(name)
            && let Ok(value) = HeaderValue::from_bytes(value.as_bytes())
        {
            headers.append(name, value);
        }
    }
    headers
}

pub(crate) fn etag(value: &str) -> ETag {
    ETag::Strong(value.to_owned())
}

/// Converts unix seconds to an S3 timestamp. The time is capped, since a record can have any number and a timestamp
/// cannot.
pub(crate) fn time(unix_seconds: u64) -> Timestamp {
    let since_epoch = Duration::from_secs(unix_seconds.min(u32::MAX.into()));
    (SystemTime::UNIX_EPOCH + since_epoch).into()
}

pub(crate) fn format_time(time: &Timestamp, format: TimestampFormat) -> Option<String> {
    let mut text = Vec::new();
    time.format(format, &mut text).ok()?;
    String::from_utf8(text).ok()
}

/// The whole seconds of a time in a request.
pub(crate) fn unix_seconds(time: &Timestamp) -> S3Result<u64> {
    // The library divides a float here, which can leave a whole second a little short.
    let seconds = format_time(time, TimestampFormat::EpochSeconds).and_then(|text| text.parse::<f64>().ok());
    let seconds = seconds.filter(|seconds| *seconds >= 0.0).map(|seconds| seconds.round() as u64);
    seconds.ok_or_else(|| s3_error!(InvalidArgument, "a time is before 1970"))
}

/// The owner that responses name. A vault has one owner, who needs no name.
pub(crate) fn owner() -> Owner {
    Owner { display_name: Some("owner".to_owned()), id: Some("owner".to_owned()) }
}

#[cfg(test)]
mod tests;
