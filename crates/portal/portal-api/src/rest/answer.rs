//! What a handler returns. Each kind is sent and described by its type, so the two cannot differ.

use std::convert::Infallible;

use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use futures::stream::BoxStream;
use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_operations::error_with_field_names;
use schemars::JsonSchema;
use serde::Serialize;

use super::description::Description;
use crate::handler_error::ErrorDocument;

const LINES_TYPE: &str = "application/x-ndjson";

/// What a handler returns.
pub(super) trait Answer {
    fn respond(self) -> Result<Response>;
    fn describe(description: &mut Description);
}

/// One JSON document.
pub(super) struct Json<T>(pub(super) T);

impl<T: Serialize + JsonSchema> Answer for Json<T> {
    fn respond(self) -> Result<Response> {
        Ok(([(header::CONTENT_TYPE, "application/json")], encode(&self.0)?).into_response())
    }

    fn describe(description: &mut Description) {
        description.json_answer::<T>(StatusCode::OK);
    }
}

/// One JSON document about work that goes on.
pub(super) struct Accepted<T>(pub(super) T);

impl<T: Serialize + JsonSchema> Answer for Accepted<T> {
    fn respond(self) -> Result<Response> {
        Ok((StatusCode::ACCEPTED, Json(self.0).respond()?).into_response())
    }

    fn describe(description: &mut Description) {
        description.json_answer::<T>(StatusCode::ACCEPTED);
    }
}

/// A stream with a JSON document on each line.
pub(super) struct Lines<T>(pub(super) BoxStream<'static, Result<T>>);

impl<T: Serialize + JsonSchema + 'static> Answer for Lines<T> {
    fn respond(self) -> Result<Response> {
        Ok(lines(self.0.map(|item| encode(&item.map_err(error_with_field_names)?)).boxed()))
    }

    fn describe(description: &mut Description) {
        description.lines_answer::<T>(LINES_TYPE);
    }
}

/// Responds with one JSON document on each line. The status has gone out before a stream fails, so the error becomes
/// its last line.
fn lines(documents: BoxStream<'static, Result<Vec<u8>>>) -> Response {
    let lines = futures::stream::unfold(Some(documents), |documents| async move {
        let mut documents = documents?;
        let (mut line, rest) = match documents.next().await? {
            Ok(document) => (document, Some(documents)),
            Err(error) => (encode(&ErrorDocument { error }).ok()?, None),
        };
        line.push(b'\n');
        Some((Ok::<_, Infallible>(line), rest))
    });
    ([(header::CONTENT_TYPE, LINES_TYPE)], Body::from_stream(lines)).into_response()
}

/// Any bytes, which no browser may run.
pub(super) struct Binary(pub(super) Body);

impl Answer for Binary {
    fn respond(self) -> Result<Response> {
        Ok(([(header::CONTENT_TYPE, "application/octet-stream")], self.0).into_response())
    }

    fn describe(description: &mut Description) {
        description.binary_answer();
    }
}

fn encode(document: &impl Serialize) -> Result<Vec<u8>> {
    serde_json::to_vec(document).or_fail(ErrorKind::Failed, "cannot write the answer")
}

#[cfg(test)]
mod tests {
    use iono_client::Error;

    use super::*;

    #[tokio::test]
    async fn a_stream_ends_with_its_error() {
        let items = [Ok("a\nb"), Err(Error::new(ErrorKind::Provider, "gone")), Ok("never")];
        let response = Lines(futures::stream::iter(items).boxed()).respond().unwrap();
        let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        assert_eq!(body, "\"a\\nb\"\n{\"error\":{\"code\":\"provider\",\"message\":\"gone\"}}\n");
    }
}
