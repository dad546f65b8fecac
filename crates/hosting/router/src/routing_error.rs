//! Error responses of the router itself.

use std::borrow::Cow;

use http::header::{self, HeaderValue};
use http::{Response, StatusCode};

use crate::response_body::ResponseBody;

/// An error response: its status and text.
pub(crate) struct RoutingError(pub(crate) StatusCode, pub(crate) Cow<'static, str>);

/// Fails with an error response.
pub(crate) fn refuse<T>(status: StatusCode, text: impl Into<Cow<'static, str>>) -> Result<T, RoutingError> {
    Err(RoutingError(status, text.into()))
}

impl RoutingError {
    pub(crate) fn into_response(self) -> Response<ResponseBody> {
        let Self(status, text) = self;
        let mut answer = Response::new(ResponseBody::text(format!("{text}\n")));
        *answer.status_mut() = status;
        let headers = answer.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
        if status == StatusCode::PAYLOAD_TOO_LARGE || status == StatusCode::BAD_REQUEST {
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        answer
    }
}
