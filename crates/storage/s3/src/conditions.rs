//! The conditions of requests (RFC 9110).

use axum::http::{HeaderMap, HeaderValue, header};
use iono_storage::{Condition, Write};
use iono_vault::{Object, ObjectName};
use s3s::dto::{ETagCondition, Timestamp};
use s3s::{S3Result, s3_error};

use crate::errors::precondition_failed;
use crate::headers::{self, time};

/// What a request asks of the object that it replaces or removes.
pub(crate) struct WriteConditions {
    pub(crate) if_match: Option<ETagCondition>,
    pub(crate) if_none_match: Option<ETagCondition>,
}

impl WriteConditions {
    /// Reads the conditions from the headers, for requests whose conditions the library does not parse.
    pub(crate) fn from_headers(headers: &HeaderMap) -> S3Result<Self> {
        let parse = |name: &str| {
            let condition = headers::text(headers, name).map(str::parse::<ETagCondition>);
            condition.transpose().map_err(|_| s3_error!(InvalidArgument, "{name} is no ETag"))
        };
        Ok(Self { if_match: parse("if-match")?, if_none_match: parse("if-none-match")? })
    }

    /// Has the write depend on these conditions, so that they are checked at its commit.
    pub(crate) fn add_to(&self, write: &mut Write, name: &ObjectName) {
        for condition in self.on_journal(name) {
            write.require(condition);
        }
    }

    fn on_journal(&self, name: &ObjectName) -> Vec<Condition> {
        let mut conditions = Vec::new();
        if let Some(wanted) = &self.if_match {
            // A missing object has another error than one that does not match.
            conditions.push(Condition::Exists(name.clone()));
            if let Some(etag) = wanted.as_etag() {
                conditions.push(Condition::Matches(name.clone(), etag.value().to_owned()));
            }
        }
        if let Some(unwanted) = &self.if_none_match {
            conditions.push(match unwanted.as_etag() {
                Some(etag) => Condition::Differs(name.clone(), etag.value().to_owned()),
                None => Condition::Absent(name.clone()),
            });
        }
        conditions
    }
}

/// The conditions of a read, or those on the source of a copy. An ETag takes precedence over a time.
#[derive(Debug)]
pub(crate) struct ReadConditions {
    pub(crate) if_match: Option<ETagCondition>,
    pub(crate) if_none_match: Option<ETagCondition>,
    pub(crate) if_modified_since: Option<Timestamp>,
    pub(crate) if_unmodified_since: Option<Timestamp>,
}

impl ReadConditions {
    /// Checks the conditions of a read. A client that has the object already is told so.
    pub(crate) fn check_read(&self, object: &Object) -> S3Result {
        if !self.is_expected(object) {
            return Err(precondition_failed());
        }
        if self.is_modified(object) {
            return Ok(());
        }
        let mut headers = HeaderMap::new();
        if let Ok(etag) = HeaderValue::try_from(format!("\"{}\"", object.etag)) {
            headers.insert(header::ETAG, etag);
        }
        let mut error = s3_error!(NotModified, "Not Modified");
        error.set_headers(headers);
        Err(error)
    }

    /// Checks the conditions on the source of a copy. For a copy, a source that is not modified is a failed condition
    /// like any other.
    pub(crate) fn check_source(&self, object: &Object) -> S3Result {
        if self.is_expected(object) && self.is_modified(object) { Ok(()) } else { Err(precondition_failed()) }
    }

    /// Whether it is the object that the client expects.
    fn is_expected(&self, object: &Object) -> bool {
        match (&self.if_match, &self.if_unmodified_since) {
            (Some(condition), _) => matches(condition, object),
            (None, Some(since)) => time(object.modified) <= *since,
            (None, None) => true,
        }
    }

    /// Whether the object differs from the one that the client has.
    fn is_modified(&self, object: &Object) -> bool {
        match (&self.if_none_match, &self.if_modified_since) {
            (Some(condition), _) => !matches(condition, object),
            (None, Some(since)) => time(object.modified) > *since,
            (None, None) => true,
        }
    }
}

/// Whether an object meets a condition on its ETag. A condition without an ETag is `*`, which matches every object.
fn matches(condition: &ETagCondition, object: &Object) -> bool {
    condition.as_etag().is_none_or(|etag| etag.value() == object.etag)
}

#[cfg(test)]
mod tests;
