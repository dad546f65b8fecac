//! A tool: its definition for the model, and the call that reads its arguments.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_operations::Operations;
use rmcp::model::{JsonObject, ToolAnnotations};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tracing::Instrument as _;

use crate::calls::Progress;
use crate::effect::Effect;
use crate::reply::Reply;
use crate::target::Target;

/// Fields of requests that no tool takes: they read any file, give ether away, open this machine's ports, or are set by the tool.
const WITHHELD_FIELDS: [&str; 7] = ["build", "file", "hosted", "listen", "domain", "temporary", "detach"];
/// The argument that only tells two calls apart.
const REQUEST_ID: &str = "request_id";

/// The id that the next call of a tool has in the log.
static NEXT_CALL_ID: AtomicU64 = AtomicU64::new(1);

type Handler =
    dyn Fn(Arc<Operations>, JsonObject, Progress) -> Result<BoxFuture<'static, Result<Reply>>> + Send + Sync;

pub(crate) struct Tool {
    pub(crate) definition: rmcp::model::Tool,
    pub(crate) effect: Effect,
    handler: Box<Handler>,
}

impl Tool {
    /// Defines a tool. The tool's arguments are the fields of its request, and the one that names its target.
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
        Self::with_progress(name, effect, description, move |operations, target, request, _| {
            handle(operations, target, request)
        })
    }

    /// A tool that tells how far it is, for the answer to a call that takes long.
    pub(crate) fn with_progress<T, Request, Work>(
        name: &'static str,
        effect: Effect,
        description: &'static str,
        handle: impl Fn(Arc<Operations>, T, Request, Progress) -> Work + Send + Sync + 'static,
    ) -> Self
    where
        T: Target + 'static,
        Request: DeserializeOwned + JsonSchema + 'static,
        Work: Future<Output = Result<Reply>> + Send + 'static,
    {
        let handler = move |operations: Arc<Operations>, mut arguments: JsonObject, progress: Progress| {
            arguments.remove(REQUEST_ID);
            let named = T::argument().and_then(|(argument, _)| arguments.remove(argument));
            let target = T::read(&named.unwrap_or_default(), &operations)?;
            let request = serde_path_to_error::deserialize(Value::Object(arguments));
            let request = request.or_fail(ErrorKind::Usage, "the arguments cannot be read")?;
            Ok(handle(operations, target, request, progress).boxed())
        };
        let annotations =
            ToolAnnotations::new().read_only(effect == Effect::Reads).destructive(effect.destroys());
        let schema = arguments_schema(request_schema::<Request>(), T::argument(), effect);
        let definition = rmcp::model::Tool::new(name, description, schema).with_annotations(annotations);
        Self { definition, effect, handler: Box::new(handler) }
    }

    /// Starts the work of a call. `progress` gets its result.
    pub(crate) fn start(&self, operations: &Arc<Operations>, arguments: JsonObject, progress: Progress) {
        let work = self.work(operations, arguments, progress.clone());
        let operations = Arc::clone(operations);
        let id = NEXT_CALL_ID.fetch_add(1, Ordering::Relaxed);
        let span = tracing::info_span!("request", id, tool = %self.definition.name);
        let call = async move {
            // The server waits for this work before it ends. A payment that was cut off would leave its lease open.
            let result = async { operations.run_to_end(work?).await? }.await;
            progress.end(result);
        };
        tokio::spawn(call.instrument(span));
    }

    fn work(
        &self,
        operations: &Arc<Operations>,
        arguments: JsonObject,
        progress: Progress,
    ) -> Result<BoxFuture<'static, Result<Reply>>> {
        if let Some(field) = WITHHELD_FIELDS.iter().find(|field| arguments.contains_key(**field)) {
            return Err(Error::new(ErrorKind::Usage, format!("no tool takes `{field}`")));
        }
        (self.handler)(Arc::clone(operations), arguments, progress)
    }
}

/// The JSON schema of a request, without references, since not every assistant follows them.
fn request_schema<Request: JsonSchema>() -> Value {
    let mut settings = SchemaSettings::draft2020_12();
    settings.inline_subschemas = true;
    settings.into_generator().into_root_schema_for::<Request>().to_value()
}

fn arguments_schema(request: Value, target: Option<(&'static str, Value)>, effect: Effect) -> JsonObject {
    let mut properties = request["properties"].as_object().cloned().unwrap_or_default();
    properties.retain(|field, _| !WITHHELD_FIELDS.contains(&field.as_str()));
    if effect.spends() {
        let description = "Leave it out. To pay once more for what you have just called, give any new text.";
        properties.insert(REQUEST_ID.to_owned(), json!({"type": "string", "description": description}));
    }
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
