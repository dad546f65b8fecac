//! A bucket's lifecycle: rules by which its objects, versions, markers and unfinished uploads expire.
//!
//! The bucket's record keeps the rules in S3's XML, so that a client reads them as it has written them.

mod expiry;
mod reading;
mod rules;

use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::Method;
use iono_storage::Vault;
use iono_vault::Object;
use s3s::dto::{
    BucketLifecycleConfiguration, DeleteBucketLifecycleInput, DeleteBucketLifecycleOutput,
    GetBucketLifecycleConfigurationInput, GetBucketLifecycleConfigurationOutput,
    PutBucketLifecycleConfigurationInput, PutBucketLifecycleConfigurationOutput, TimestampFormat,
};
use s3s::xml::{Deserialize as _, Deserializer, Serialize as _, Serializer};
use s3s::{S3Error, S3Request, S3Response, S3Result, s3_error};

pub use self::expiry::expire;
use self::rules::Rules;
use crate::headers::{format_time, time};
use crate::names::bucket_record;
use crate::{HandlerResult, records};

/// A bucket's record has its rules under this name among its headers.
const RULES_HEADER: &str = "lifecycle";
/// Largest size of a bucket's lifecycle rules. They are in its record, which each write to the bucket reads.
const MAX_BYTES: usize = 64 << 10;

pub(crate) async fn get(
    vault: &Vault,
    request: S3Request<GetBucketLifecycleConfigurationInput>,
) -> HandlerResult<GetBucketLifecycleConfigurationOutput> {
    let record = records::current(vault, &bucket_record(&request.input.bucket)?).await?;
    let Some(xml) = record.headers.get(RULES_HEADER) else {
        return Err(s3_error!(NoSuchLifecycleConfiguration, "the bucket has no lifecycle rules"));
    };
    let rules = Some(from_xml(xml)?.rules);
    Ok(S3Response::new(GetBucketLifecycleConfigurationOutput { rules, ..Default::default() }))
}

pub(crate) async fn set(
    vault: &Arc<Vault>,
    request: S3Request<PutBucketLifecycleConfigurationInput>,
) -> HandlerResult<PutBucketLifecycleConfigurationOutput> {
    let input = request.input;
    let mut configuration = input.lifecycle_configuration.unwrap_or_default();
    for rule in &mut configuration.rules {
        rule.id.get_or_insert_with(|| format!("{:016x}", rand::random::<u64>()));
    }

    // This only checks the rules. They are stored as XML.
    reading::rules(configuration.clone())?;
    let xml = to_xml(&configuration)?;
    records::set_header(vault, &bucket_record(&input.bucket)?, RULES_HEADER, Some(xml)).await?;
    Ok(S3Response::new(PutBucketLifecycleConfigurationOutput::default()))
}

pub(crate) async fn delete(
    vault: &Arc<Vault>,
    request: S3Request<DeleteBucketLifecycleInput>,
) -> HandlerResult<DeleteBucketLifecycleOutput> {
    records::set_header(vault, &bucket_record(&request.input.bucket)?, RULES_HEADER, None).await?;
    Ok(S3Response::new(DeleteBucketLifecycleOutput::default()))
}

/// Refuses lifecycle rules that contain CDATA, which the XML parser of `s3s` skips. A prefix written as CDATA would
/// become empty, and its rule would expire every object of the bucket.
pub(crate) async fn refuse_cdata(request: Request) -> S3Result<Request> {
    let query = request.uri().query().unwrap_or_default();
    let names_lifecycle = url::form_urlencoded::parse(query.as_bytes()).any(|(name, _)| name == "lifecycle");
    if request.method() != Method::PUT || !names_lifecycle {
        return Ok(request);
    }
    let (head, body) = request.into_parts();
    let xml = to_bytes(body, MAX_BYTES).await.map_err(|_| too_large())?;
    if String::from_utf8_lossy(&xml).contains("<![CDATA[") {
        return Err(s3_error!(NotImplemented, "write the rules without CDATA"));
    }
    Ok(Request::from_parts(head, Body::from(xml)))
}

/// Whether the tags of an object in this bucket decide how long it is kept as an earlier version.
pub(crate) async fn ends_versions_by_tag(vault: &Vault, bucket: &str) -> S3Result<bool> {
    let record = records::current(vault, &bucket_record(bucket)?).await?;
    let Some(xml) = record.headers.get(RULES_HEADER) else { return Ok(false) };
    Ok(rules_in(xml)?.end_versions_by_tag())
}

/// The value of `x-amz-expiration` for a current object, if a rule of its bucket ends it.
pub(crate) fn expiration_header(bucket: &Object, key: &str, object: &Object) -> Option<String> {
    let rules = rules_in(bucket.headers.get(RULES_HEADER)?).ok()?;
    let (expires_at, rule_id) = rules.expiry_of_current(key, object)?;
    let date = format_time(&time(expires_at.as_secs()), TimestampFormat::HttpDate)?;
    Some(format!("expiry-date=\"{date}\", rule-id=\"{}\"", urlencoding::encode(rule_id)))
}

fn rules_in(xml: &str) -> S3Result<Rules> {
    reading::rules(from_xml(xml)?)
}

fn from_xml(xml: &str) -> S3Result<BucketLifecycleConfiguration> {
    let configuration = BucketLifecycleConfiguration::deserialize(&mut Deserializer::new(xml.as_bytes()));
    configuration.map_err(|why| s3_error!(MalformedXML, "{why}"))
}

fn to_xml(configuration: &BucketLifecycleConfiguration) -> S3Result<String> {
    let mut bytes = Vec::new();
    configuration.serialize(&mut Serializer::new(&mut bytes)).map_err(S3Error::internal_error)?;
    if bytes.len() > MAX_BYTES {
        return Err(too_large());
    }
    let xml = String::from_utf8(bytes).map_err(S3Error::internal_error)?;
    // If the stored XML parsed to different rules, those could remove objects that the owner meant to keep.
    if from_xml(&xml)? != *configuration {
        return Err(s3_error!(
            InvalidArgument,
            "write the rules' dates in UTC, and use no control characters"
        ));
    }
    Ok(xml)
}

fn too_large() -> S3Error {
    s3_error!(InvalidRequest, "a bucket's lifecycle rules have at most 64 KiB")
}

#[cfg(test)]
mod tests;
