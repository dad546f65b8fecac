//! A bucket's CORS rules. The first one that allows a page's origin, method and headers decides.

use axum::http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE,
};
use axum::http::{HeaderMap, HeaderName};
use s3s::dto::CORSRule;
use s3s::{S3Result, s3_error};
use serde::{Deserialize, Serialize};

// These are the limits of S3.
const MAX_RULES: usize = 100;
const MAX_BYTES: usize = 64 << 10;
const METHODS: [&str; 5] = ["GET", "PUT", "POST", "DELETE", "HEAD"];

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Rules(Vec<Rule>);

#[derive(Debug, Serialize, Deserialize)]
struct Rule {
    id: Option<String>,
    /// The origins that the rule allows. Each may have one `*`, which stands for any text.
    origins: Vec<String>,
    methods: Vec<String>,
    /// The headers that a page may send. Each name may have one `*` too.
    headers: Vec<String>,
    /// The headers of an answer that a page may read.
    exposed_headers: Vec<String>,
    /// How long a browser may remember a preflight's answer.
    max_age_seconds: Option<i32>,
}

/// What a page wants to do.
pub(super) struct Question {
    pub(super) origin: String,
    pub(super) method: String,
    /// The headers that the page wants to send, in lower case.
    pub(super) header_names: Vec<String>,
}

impl Rules {
    pub(super) fn from_s3(rules: Vec<CORSRule>) -> S3Result<Self> {
        let rules = Self(rules.into_iter().map(Rule::from_s3).collect::<S3Result<_>>()?);
        if !(1..=MAX_RULES).contains(&rules.0.len()) || rules.to_json().len() > MAX_BYTES {
            return Err(s3_error!(InvalidRequest, "a bucket has 1 to 100 CORS rules, of at most 64 KiB"));
        }
        Ok(rules)
    }

    pub(super) fn into_s3(self) -> Vec<CORSRule> {
        self.0.into_iter().map(Rule::into_s3).collect()
    }

    pub(super) fn from_json(json: &str) -> Option<Self> {
        serde_json::from_str(json).ok()
    }

    pub(super) fn to_json(&self) -> String {
        serde_json::json!(self).to_string()
    }

    /// The headers for an answer, or `None` if no rule allows this.
    pub(super) fn permission(&self, question: &Question) -> Option<HeaderMap> {
        let rule = self.0.iter().find(|rule| rule.allows(question))?;
        let is_for_all = rule.origins.iter().any(|origin| origin == "*");
        let mut values = vec![
            (ACCESS_CONTROL_ALLOW_ORIGIN, if is_for_all { "*".to_owned() } else { question.origin.clone() }),
            (ACCESS_CONTROL_ALLOW_METHODS, rule.methods.join(", ")),
            (ACCESS_CONTROL_ALLOW_HEADERS, question.header_names.join(", ")),
            (ACCESS_CONTROL_EXPOSE_HEADERS, rule.exposed_headers.join(", ")),
        ];
        values.extend(rule.max_age_seconds.map(|seconds| (ACCESS_CONTROL_MAX_AGE, seconds.to_string())));
        // Browsers refuse this beside an origin of `*`.
        if !is_for_all {
            values.push((ACCESS_CONTROL_ALLOW_CREDENTIALS, "true".to_owned()));
        }
        values.retain(|(_, value)| !value.is_empty());
        values.into_iter().map(|(name, value)| Some((name, value.parse().ok()?))).collect()
    }
}

impl Rule {
    fn from_s3(rule: CORSRule) -> S3Result<Self> {
        let rule = Self {
            id: rule.id,
            origins: rule.allowed_origins,
            methods: rule.allowed_methods,
            headers: rule.allowed_headers.unwrap_or_default(),
            exposed_headers: rule.expose_headers.unwrap_or_default(),
            max_age_seconds: rule.max_age_seconds,
        };
        if !rule.methods.iter().all(|method| METHODS.contains(&method.as_str())) {
            return Err(s3_error!(
                InvalidRequest,
                "the methods of a CORS rule are GET, PUT, POST, DELETE and HEAD"
            ));
        }
        if rule.origins.iter().chain(&rule.headers).any(|pattern| pattern.matches('*').count() > 1) {
            return Err(s3_error!(InvalidRequest, "an allowed origin or header has at most one *"));
        }
        if rule.exposed_headers.iter().any(|name| name.parse::<HeaderName>().is_err()) {
            return Err(s3_error!(InvalidRequest, "an exposed header is the name of one header"));
        }
        Ok(rule)
    }

    fn into_s3(self) -> CORSRule {
        CORSRule {
            id: self.id,
            allowed_origins: self.origins,
            allowed_methods: self.methods,
            allowed_headers: Some(self.headers),
            expose_headers: Some(self.exposed_headers),
            max_age_seconds: self.max_age_seconds,
        }
    }

    fn allows(&self, question: &Question) -> bool {
        let is_allowed =
            |name: &String| self.headers.iter().any(|pattern| matches(&pattern.to_ascii_lowercase(), name));
        self.origins.iter().any(|pattern| matches(pattern, &question.origin))
            && self.methods.contains(&question.method)
            && question.header_names.iter().all(is_allowed)
    }
}

fn matches(pattern: &str, text: &str) -> bool {
    match pattern.split_once('*') {
        Some((start, end)) => text.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => pattern == text,
    }
}

#[cfg(test)]
mod tests;
