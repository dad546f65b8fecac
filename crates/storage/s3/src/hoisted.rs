//! Takes the `x-amz-` parameters of a presigned URL as headers, as S3 does and the library `s3s` does not.
//!
//! Presigners hoist these headers into the query, so that whoever has the URL need not send them. AWS's SDK for JavaScript
//! does that with metadata, tags, checksums and the source of a copy.
//!
//! Nobody can add such a parameter to a URL that is signed already: a signature of version 4 covers the whole query,
//! and one of version 2 covers all `x-amz-` headers.

use axum::http::{HeaderMap, HeaderName, HeaderValue, Request};
use s3s::{S3Result, s3_error};
use url::form_urlencoded;

use crate::checksums;

const PREFIX: &str = "x-amz-";
/// The parameters with a signature of version 4 and of version 2.
const SIGNATURES: [&str; 2] = ["X-Amz-Signature", "Signature"];
/// These parameters belong to the signature, and stand for no header.
const OF_SIGNATURE: [&str; 8] = [
    "x-amz-algorithm",
    "x-amz-content-sha256",
    "x-amz-credential",
    "x-amz-date",
    "x-amz-expires",
    "x-amz-security-token",
    "x-amz-signature",
    "x-amz-signedheaders",
];

/// Adds the headers that the query stands for, and returns their names.
/// A header that the request has itself stays as it is.
///
/// Call it after `signed_headers::check`, which would take them for headers that are not signed.
pub(crate) fn restore_headers<B>(request: &mut Request<B>) -> S3Result<Vec<String>> {
    let mut hoisted = headers_in(request.uri().query().unwrap_or_default())?;
    remove_checksum_of_missing_body(&mut hoisted);
    for (name, value) in &hoisted {
        request.headers_mut().entry(name).or_insert_with(|| value.clone());
    }
    Ok(hoisted.keys().map(ToString::to_string).collect())
}

fn headers_in(query: &str) -> S3Result<HeaderMap> {
    let parameters = form_urlencoded::parse(query.as_bytes());
    let mut headers = HeaderMap::new();
    let is_presigned = parameters.into_iter().any(|(name, _)| SIGNATURES.contains(&&*name));
    if !is_presigned {
        return Ok(headers);
    }
    for (name, value) in parameters {
        let name = name.to_ascii_lowercase();
        if !name.starts_with(PREFIX) || OF_SIGNATURE.contains(&name.as_str()) {
            continue;
        }
        let invalid =
            || s3_error!(InvalidArgument, "the parameter {name:?} has characters that no header can have");
        let header = HeaderName::try_from(&name).map_err(|_| invalid())?;
        let value = HeaderValue::from_bytes(value.trim_ascii().as_bytes()).map_err(|_| invalid())?;
        if headers.insert(header, value).is_some() {
            return Err(s3_error!(InvalidArgument, "the parameter {name} is repeated"));
        }
    }
    Ok(headers)
}

/// Drops a checksum that an SDK has computed without the body. When the SDK for JavaScript presigns an upload, it does
/// not have the body yet, and so states the checksum of an empty body. It sets `SDK_ALGORITHM` only if it has computed
/// the checksum itself, so a checksum that its caller has given is still verified.
fn remove_checksum_of_missing_body(hoisted: &mut HeaderMap) {
    if !hoisted.contains_key(checksums::SDK_ALGORITHM) {
        return;
    }
    for (name, of_no_bytes) in checksums::finish(checksums::hasher(&checksums::NAMES)) {
        if hoisted.get(name).is_some_and(|stated| *stated == of_no_bytes) {
            hoisted.remove(name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIGNATURE: &str = "X-Amz-Content-Sha256=UNSIGNED-PAYLOAD&X-Amz-Date=1&X-Amz-Signature=0";

    /// The headers of a request with this query, which has one header of its own.
    fn headers_with(query: &str) -> S3Result<Vec<String>> {
        let mut request = Request::put(format!("/b/k?{query}")).header("x-amz-acl", "own").body(()).unwrap();
        restore_headers(&mut request)?;
        assert_eq!(request.headers_mut().remove("x-amz-acl").unwrap(), "own");
        let line = |(name, value): (&HeaderName, &HeaderValue)| {
            format!("{name}: {}", String::from_utf8_lossy(value.as_bytes()))
        };
        let mut lines: Vec<String> = request.headers().iter().map(line).collect();
        lines.sort();
        Ok(lines)
    }

    /// The queries are those of `@aws-sdk/s3-request-presigner` 3.1200.
    #[test]
    fn what_a_presigner_has_hoisted_becomes_headers() {
        for (query, expected) in [
            (
                "x-amz-acl=private&x-amz-meta-owner=a%20b%2B%C3%A9&x-amz-tagging=a%3Db%26c%3Dd&x-id=PutObject",
                vec!["x-amz-meta-owner: a b+é", "x-amz-tagging: a=b&c=d"],
            ),
            (
                "x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32",
                vec!["x-amz-sdk-checksum-algorithm: CRC32"],
            ),
            (
                "x-amz-checksum-crc32=2JMqrA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32",
                vec!["x-amz-checksum-crc32: 2JMqrA==", "x-amz-sdk-checksum-algorithm: CRC32"],
            ),
            ("x-amz-checksum-crc32=AAAAAA%3D%3D", vec!["x-amz-checksum-crc32: AAAAAA=="]),
            ("uploads=&x-amz-checksum-algorithm=SHA256", vec!["x-amz-checksum-algorithm: SHA256"]),
        ] {
            assert_eq!(headers_with(&format!("{SIGNATURE}&{query}")).unwrap(), expected);
            assert!(headers_with(query).unwrap().is_empty(), "the URL is not presigned");
        }
    }

    #[test]
    fn a_parameter_that_cannot_be_one_header_is_refused() {
        for query in ["x-amz-meta-a=1%0D%0Ab", "x-amz-meta-a%20b=1", "x-amz-meta-a=1&X-Amz-Meta-A=2"] {
            assert!(headers_with(&format!("{SIGNATURE}&{query}")).is_err(), "{query}");
        }
    }
}
