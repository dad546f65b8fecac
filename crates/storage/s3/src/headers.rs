//! The headers that an object keeps, and the conditions of requests.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use iono_storage::{Condition, Write};
use iono_vault::{Object, ObjectName};
use s3s::dto::{ETag, ETagCondition, Timestamp};
use s3s::{S3Result, s3_error};

use crate::checksums;

const KEPT: [&str; 6] = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-type",
    "expires",
];
const METADATA: &str = "x-amz-meta-";
const MAX_KEPT_BYTES: usize = 8 << 10;
/// To ignore these would promise what the vault does not do.
const UNSUPPORTED: [&str; 4] =
    ["x-amz-server-side-encryption-", "x-amz-object-lock-", "x-amz-write-offset-bytes", "x-amz-tagging"];

pub(crate) fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

/// What a new object keeps of a request.
pub(crate) fn kept(headers: &HeaderMap) -> S3Result<BTreeMap<String, String>> {
    let mut kept = BTreeMap::new();
    for (name, value) in headers {
        let (name, mut value) = (name.as_str(), String::from_utf8_lossy(value.as_bytes()).into_owned());
        if UNSUPPORTED.iter().any(|prefix| name.starts_with(prefix))
            && !value.is_empty()
            && !name.ends_with("-directive")
        {
            return Err(s3_error!(NotImplemented, "{name} is not supported"));
        }
        if name == "content-encoding" {
            let codings: Vec<_> = value.split(',').filter(|coding| coding.trim() != "aws-chunked").collect();
            value = codings.join(",").trim().to_owned();
        }
        if name.starts_with(METADATA) || (KEPT.contains(&name) && !value.is_empty()) {
            kept.insert(name.to_owned(), value);
        }
    }
    if kept.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>() > MAX_KEPT_BYTES {
        return Err(s3_error!(MetadataTooLarge, "an object's headers have at most 8 KiB"));
    }
    Ok(kept)
}

/// Those of an object's headers that `kept` gave.
pub(crate) fn of_content(object: &Object) -> HeaderMap {
    let mut headers = select(object, |name| KEPT.contains(&name) || name.starts_with(METADATA));
    headers.entry("content-type").or_insert(HeaderValue::from_static("application/octet-stream"));
    headers
}

pub(crate) fn of_checksums(object: &Object) -> HeaderMap {
    select(object, |name| name.starts_with(checksums::PREFIX))
}

fn select(object: &Object, is_wanted: impl Fn(&str) -> bool) -> HeaderMap {
    let wanted = object.headers.iter().filter(|(name, _)| is_wanted(name));
    let valid = |(name, value): (&String, &String)| {
        Some((HeaderName::try_from(name).ok()?, HeaderValue::from_bytes(value.as_bytes()).ok()?))
    };
    wanted.filter_map(valid).collect()
}

pub(crate) fn etag(value: &str) -> Option<ETag> {
    Some(ETag::Strong(value.to_owned()))
}

pub(crate) fn time(seconds: u64) -> Option<Timestamp> {
    Some((SystemTime::UNIX_EPOCH + Duration::from_secs(seconds.min(u32::MAX.into()))).into())
}

/// Has a write depend on `If-Match` and `If-None-Match`.
pub(crate) fn require(
    write: &mut Write,
    name: &ObjectName,
    if_match: Option<&ETagCondition>,
    if_none_match: Option<&ETagCondition>,
) {
    if let Some(condition) = if_match {
        write.require(Condition::Exists(name.clone()));
        if let Some(etag) = condition.as_etag() {
            write.require(Condition::Matches(name.clone(), etag.value().to_owned()));
        }
    }
    match if_none_match.map(ETagCondition::as_etag) {
        Some(Some(etag)) => write.require(Condition::Differs(name.clone(), etag.value().to_owned())),
        Some(None) => write.require(Condition::Absent(name.clone())),
        None => {}
    }
}

/// The conditions of a read, or those on the source of a copy. An ETag takes precedence over a time (RFC 9110).
pub(crate) struct ReadConditions {
    pub(crate) if_match: Option<ETagCondition>,
    pub(crate) if_none_match: Option<ETagCondition>,
    pub(crate) if_modified_since: Option<Timestamp>,
    pub(crate) if_unmodified_since: Option<Timestamp>,
}

impl ReadConditions {
    /// Whether it is the object that the client expects.
    pub(crate) fn is_expected(&self, object: &Object) -> bool {
        match &self.if_match {
            Some(condition) => matches(condition, object),
            None => self.if_unmodified_since.is_none() || time(object.modified) <= self.if_unmodified_since,
        }
    }

    /// Whether it differs from the one that the client has.
    pub(crate) fn is_modified(&self, object: &Object) -> bool {
        match &self.if_none_match {
            Some(condition) => !matches(condition, object),
            None => time(object.modified) > self.if_modified_since,
        }
    }
}

fn matches(condition: &ETagCondition, object: &Object) -> bool {
    condition.as_etag().is_none_or(|etag| etag.value() == object.etag)
}
