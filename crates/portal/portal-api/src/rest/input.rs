//! The parts of a request that a handler takes. Each is read and described by its type, so the two cannot differ.

use std::fmt::Display;
use std::str::FromStr;

use axum::body::Bytes;
use axum::http::Uri;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::description::Description;

/// A request that has arrived whole.
pub(super) struct Incoming {
    pub(super) uri: Uri,
    /// The names and the decoded values of the path's parameters.
    pub(super) path_parameters: Vec<(String, String)>,
    pub(super) body: Bytes,
}

/// What a handler takes from a request.
pub(super) trait Input: Sized {
    fn read(request: &Incoming) -> Result<Self>;
    fn describe(description: &mut Description);
}

impl Input for () {
    fn read(_: &Incoming) -> Result<Self> {
        Ok(())
    }

    fn describe(_: &mut Description) {}
}

impl<First: Input, Second: Input> Input for (First, Second) {
    fn read(request: &Incoming) -> Result<Self> {
        Ok((First::read(request)?, Second::read(request)?))
    }

    fn describe(description: &mut Description) {
        First::describe(description);
        Second::describe(description);
    }
}

/// The parameters after `?`.
pub(super) struct Query<T>(pub(super) T);

impl<T: DeserializeOwned + JsonSchema> Input for Query<T> {
    fn read(request: &Incoming) -> Result<Self> {
        let query = axum::extract::Query::try_from_uri(&request.uri);
        query.map(|query| Self(query.0)).map_err(|refusal| Error::new(ErrorKind::Usage, refusal.body_text()))
    }

    fn describe(description: &mut Description) {
        description.query::<T>();
    }
}

/// A body of JSON. It may have any content type, since curl sends another one unless it is told.
pub(super) struct Body<T>(pub(super) T);

impl<T: DeserializeOwned + JsonSchema> Input for Body<T> {
    fn read(request: &Incoming) -> Result<Self> {
        parse(&request.body).map(Self)
    }

    fn describe(description: &mut Description) {
        description.json_body::<T>(parse::<T>(b"").is_err());
    }
}

/// Parses the JSON body of a request. An empty body is an object without fields.
fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    const FAILURE: &str = "the request cannot be read";
    let json = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii();
    // Serde would also read a list as the fields of an object, in their order.
    let fields = serde_json::from_slice(if json.is_empty() { b"{}" } else { json });
    let hint = "send a JSON object in UTF-8, as /v1/openapi.json says";
    let fields: Map<String, Value> = fields.or_hint(ErrorKind::Usage, FAILURE, hint)?;
    serde_path_to_error::deserialize(Value::Object(fields)).or_fail(ErrorKind::Usage, FAILURE)
}

/// A body of any bytes.
pub(super) struct Content(pub(super) Bytes);

impl Input for Content {
    fn read(request: &Incoming) -> Result<Self> {
        Ok(Self(request.body.clone()))
    }

    fn describe(description: &mut Description) {
        description.binary_body();
    }
}

/// Defines the type of a parameter of the path.
macro_rules! path_parameter {
    ($type:ident($value:ty), $name:literal, $meaning:literal) => {
        #[doc = $meaning]
        pub(super) struct $type(pub(super) $value);

        impl Input for $type {
            fn read(request: &Incoming) -> Result<Self> {
                request.path_parameter($name).map(Self)
            }

            fn describe(description: &mut Description) {
                description.path_parameter::<$value>($name, $meaning);
            }
        }
    };
}

path_parameter!(Lease(u64), "lease", "The number of the lease, which is that of its order.");
path_parameter!(Job(String), "job", "The job's id or name.");
path_parameter!(Task(u32), "task", "The task's number; 0 without an array.");
path_parameter!(OutputPath(String), "path", "The file's path in the output folder.");
path_parameter!(Service(String), "service", "The service's name.");
path_parameter!(Series(String), "series", "The snapshot's name without its number.");
path_parameter!(SnapshotNumber(u32), "number", "The snapshot's number.");
path_parameter!(Label(String), "label", "The API key's label.");

impl Incoming {
    fn path_parameter<T: FromStr<Err: Display>>(&self, name: &str) -> Result<T> {
        let found = self.path_parameters.iter().find(|(other, _)| other == name);
        let text = found.map_or("", |(_, text)| text);
        text.parse()
            .map_err(|why| Error::new(ErrorKind::Usage, format!("the {name} in the path is wrong: {why}")))
    }
}

#[cfg(test)]
mod tests {
    use iono_operations::JobRequest;

    use super::*;

    #[test]
    fn a_refusal_names_the_field_that_is_wrong() {
        for (body, cause) in [
            (r#"{"command": ["train", 0.1]}"#, "command[1]: invalid type"),
            (r#"{"env": {"LR": 0.1}}"#, "env.LR: invalid type"),
            (r#"["image"]"#, "expected a map"),
        ] {
            let refusal = parse::<JobRequest>(body.as_bytes()).err().unwrap();
            assert!(refusal.message.contains(cause), "{refusal}");
        }
    }
}
