//! Lets the pages of other origins use a bucket (CORS). Each request still needs its signature.

mod rules;

use std::sync::Arc;

use axum::http::{HeaderMap, HeaderValue, Request, header};
use iono_storage::Vault;
use iono_vault::{Object, ObjectName};
use s3s::dto::{
    DeleteBucketCorsInput, DeleteBucketCorsOutput, GetBucketCorsInput, GetBucketCorsOutput,
    PutBucketCorsInput, PutBucketCorsOutput,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};

use self::rules::{Question, Rules};
use crate::errors::failed;
use crate::headers::text;
use crate::names::bucket_record;
use crate::{HandlerResult, records};

/// A bucket's record has its rules under this name among its headers.
const RULES_HEADER: &str = "cors";
/// The `Vary` header of responses. A cache must not give one origin the answer for another, or the one for a request
/// without any.
pub(crate) const VARY: HeaderValue =
    HeaderValue::from_static("Origin, Access-Control-Request-Headers, Access-Control-Request-Method");

pub(crate) async fn get(
    vault: &Vault,
    request: S3Request<GetBucketCorsInput>,
) -> HandlerResult<GetBucketCorsOutput> {
    let record = records::current(vault, &bucket_record(&request.input.bucket)?).await?;
    let rules = rules_of(&record)
        .ok_or_else(|| s3_error!(NoSuchCORSConfiguration, "the bucket has no CORS rules"))?;
    Ok(S3Response::new(GetBucketCorsOutput { cors_rules: Some(rules.into_s3()) }))
}

pub(crate) async fn set(
    vault: &Arc<Vault>,
    request: S3Request<PutBucketCorsInput>,
) -> HandlerResult<PutBucketCorsOutput> {
    let input = request.input;
    let rules = Rules::from_s3(input.cors_configuration.cors_rules)?;
    records::set_header(vault, &bucket_record(&input.bucket)?, RULES_HEADER, Some(rules.to_json())).await?;
    Ok(S3Response::new(PutBucketCorsOutput::default()))
}

pub(crate) async fn delete(
    vault: &Arc<Vault>,
    request: S3Request<DeleteBucketCorsInput>,
) -> HandlerResult<DeleteBucketCorsOutput> {
    records::set_header(vault, &bucket_record(&request.input.bucket)?, RULES_HEADER, None).await?;
    Ok(S3Response::new(DeleteBucketCorsOutput::default()))
}

/// A request that a page has made, or asks to make.
pub(crate) struct PageRequest {
    bucket_record: Option<ObjectName>,
    question: Question,
}

impl PageRequest {
    /// Reads the origin and the method of a request. It is `None` for a request that names no origin.
    pub(crate) fn of<B>(request: &Request<B>) -> Option<Self> {
        let origin = text(request.headers(), header::ORIGIN.as_str())?.to_owned();
        let question = Question { origin, method: request.method().to_string(), header_names: Vec::new() };
        let bucket = request.uri().path().split('/').nth(1).unwrap_or_default();
        Some(Self { bucket_record: bucket_record(bucket).ok(), question })
    }

    /// Reads the question that a browser asks before a request, with the method OPTIONS and no signature.
    pub(crate) fn of_preflight<B>(request: &Request<B>) -> S3Result<Self> {
        let headers = request.headers();
        let incomplete =
            || s3_error!(InvalidRequest, "OPTIONS needs Origin and Access-Control-Request-Method");
        let mut page = Self::of(request).ok_or_else(incomplete)?;
        let method = text(headers, header::ACCESS_CONTROL_REQUEST_METHOD.as_str()).ok_or_else(incomplete)?;
        method.clone_into(&mut page.question.method);
        let names = text(headers, header::ACCESS_CONTROL_REQUEST_HEADERS.as_str()).unwrap_or_default();
        let names = names.split(',').map(str::trim).filter(|name| !name.is_empty());
        page.question.header_names = names.map(str::to_ascii_lowercase).collect();
        Ok(page)
    }

    /// The headers that agree to a preflight. Anybody can ask, so a missing bucket gets the same refusal as any other.
    pub(crate) async fn agree(&self, vault: &Vault) -> S3Result<HeaderMap> {
        vault.catch_up().await.map_err(failed)?;
        self.permission(vault).await.ok_or_else(|| {
            s3_error!(AccessDenied, "no CORS rule of the bucket allows this origin, method and headers")
        })
    }

    /// The headers that let the page read an answer, if a rule allows its request.
    pub(crate) async fn permission(&self, vault: &Vault) -> Option<HeaderMap> {
        let record = vault.object(self.bucket_record.as_ref()?).await.ok()??;
        rules_of(&record)?.permission(&self.question)
    }
}

fn rules_of(bucket: &Object) -> Option<Rules> {
    Rules::from_json(bucket.headers.get(RULES_HEADER)?)
}
