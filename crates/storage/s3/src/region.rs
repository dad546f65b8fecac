//! Tells a client to sign again for the server's region, if it has signed for a region that the library `s3s` refuses.
//! An example is `US`, the default of s3cmd.

use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};

use crate::settings::REGION;

/// The answer with which S3 names the right region, if the request is signed for one that cannot exist.
pub(crate) fn correction(headers: &HeaderMap) -> Option<Response> {
    let region = signed_region(headers.get(header::AUTHORIZATION)?.to_str().ok()?)?;
    if region.is_empty() || region.parse::<s3s::region::Region>().is_ok() {
        return None;
    }
    let document = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?><Error><Code>AuthorizationHeaderMalformed</Code>\
         <Message>a region has only small letters, digits and hyphens; sign for {REGION}</Message>\
         <Region>{REGION}</Region></Error>"
    );
    let headers = [("content-type", "application/xml"), ("x-amz-bucket-region", REGION)];
    Some((StatusCode::BAD_REQUEST, headers, document).into_response())
}

/// The region for which a request is signed. A signature's scope is `KEY/DATE/REGION/s3/aws4_request`.
fn signed_region(authorization: &str) -> Option<&str> {
    let (_, scope) = authorization.split_once("Credential=")?;
    scope.split('/').nth(2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_region_that_cannot_exist_is_corrected() {
        for (region, is_corrected) in
            [("US", true), ("my region", true), ("eu-west-1", false), ("auto", false)]
        {
            let signature =
                format!("AWS4-HMAC-SHA256 Credential=KEY/20260105/{region}/s3/aws4_request,Signature=00");
            let headers = HeaderMap::from_iter([(header::AUTHORIZATION, signature.parse().unwrap())]);
            assert_eq!(correction(&headers).is_some(), is_corrected, "{region}");
        }
        assert!(correction(&HeaderMap::new()).is_none());
    }
}
