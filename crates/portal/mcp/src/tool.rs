//! A tool: its definition for the model, and the call that reads its arguments.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_operations::Operations;
use rmcp::model::{JsonObject, ToolAnnotations};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::reply::Reply;
use crate::target::Target;

/// Fields of requests that no tool takes: they read any file, give ether away, open this machine's ports, or are set by the tool.
const WITHHELD_FIELDS: [&str; 6] = ["build", "file", "hosted", "listen", "domain", "temporary"];

type Handler = dyn Fn(Arc<Operations>, JsonObject) -> Result<BoxFuture<'static, Result<Reply>>> + Send + Sync;

/// What a call does. An assistant may ask its user before those that change something.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    /// It spends money, and deletes nothing.
    Spends,
    /// It can overwrite or delete data.
    Destroys,
}

pub(crate) struct Tool {
    pub(crate) definition: rmcp::model::Tool,
    handler: Box<Handler>,
}

impl Tool {
    /// The tool's arguments are the fields of its request, and the one that names its target.
    pub(crate) fn new<T, Request, Work>(
        name: &'static str,
        effect: Effect,
        description: &'static str,
        handle: fn(Arc<Operations>, T, Request) -> Work,
    ) -> Self
    where
        T: Target + 'static,
        Request: DeserializeOwned + JsonSchema + 'static,
        Work: Future<Output = Result<Reply>> + Send + 'static,
    {
        let handler = move |operations: Arc<Operations>, mut arguments: JsonObject| {
            let named = T::argument().and_then(|(argument, _)| arguments.remove(argument));
            let target = T::read(&named.unwrap_or_default(), &operations)?;
            let request = serde_path_to_error::deserialize(Value::Object(arguments));
            let request = request.or_fail(ErrorKind::Usage, "the arguments cannot be read")?;
            Ok(handle(operations, target, request).boxed())
        };
        let annotations =
            ToolAnnotations::new().read_only(effect == Effect::Reads).destructive(effect == Effect::Destroys);
        let schema = arguments_schema(request_schema::<Request>(), T::argument());
        let definition = rmcp::model::Tool::new(name, description, schema).with_annotations(annotations);
        Self { definition, handler: Box::new(handler) }
    }

    pub(crate) async fn call(&self, operations: &Arc<Operations>, arguments: JsonObject) -> Result<Reply> {
        if let Some(field) = WITHHELD_FIELDS.iter().find(|field| arguments.contains_key(**field)) {
            return Err(Error::new(ErrorKind::Usage, format!("no tool takes `{field}`")));
        }
        let work = (self.handler)(Arc::clone(operations), arguments)?;
        // A payment that stopped with a cancelled call would leave the limit wrong.
        operations.run_to_end(work).await?
    }
}

/// Not every assistant follows references in a schema, so this has none.
fn request_schema<Request: JsonSchema>() -> Value {
    let mut settings = SchemaSettings::draft2020_12();
    settings.inline_subschemas = true;
    settings.into_generator().into_root_schema_for::<Request>().to_value()
}

fn arguments_schema(request: Value, target: Option<(&'static str, Value)>) -> JsonObject {
    let mut properties = request["properties"].as_object().cloned().unwrap_or_default();
    properties.retain(|field, _| !WITHHELD_FIELDS.contains(&field.as_str()));
    let mut required = request["required"].as_array().cloned().unwrap_or_default();
    if let Some((argument, schema)) = target {
        let of_request = properties.insert(argument.to_owned(), schema);
        assert!(of_request.is_none(), "a request has a field {argument} of its own");
        required.push(argument.into());
    }
    let keywords =
        [("type", json!("object")), ("properties", properties.into()), ("required", required.into())];
    keywords.into_iter().map(|(keyword, value)| (keyword.to_owned(), value)).collect()
}
