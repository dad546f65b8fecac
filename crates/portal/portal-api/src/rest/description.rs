//! Writes the OpenAPI document, from the types of the requests and their answers.

use axum::http::{Method, StatusCode};
use iono_http::openapi::{binary_schema, query_parameters, schema_settings};
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};

use crate::handler_error::ErrorDocument;

/// The header that makes a repeated request harmless.
pub(super) const KEY_HEADER: &str = "Idempotency-Key";
pub(super) const MAX_KEY_BYTES: usize = 255;

/// The document while its operations are added.
pub(super) struct Description {
    requests: SchemaGenerator,
    answers: SchemaGenerator,
    paths: Map<String, Value>,
    /// The operation that is being described.
    operation: Value,
}

impl Description {
    pub(super) fn new() -> Self {
        let answers = schema_settings().for_serialize().into_generator();
        // A field with a default is optional in a request, and always there in an answer.
        let requests = schema_settings().for_deserialize().into_generator();
        Self { requests, answers, paths: Map::new(), operation: Value::Null }
    }

    /// Adds an operation. `describe` says what it takes and what it answers.
    pub(super) fn add(
        &mut self,
        method: &Method,
        path: &str,
        id: &str,
        summary: &str,
        describe: fn(&mut Self),
    ) {
        let failure = json!({"$ref": "#/components/responses/Failure"});
        self.operation = json!({
            "operationId": id,
            "summary": summary,
            "parameters": [],
            "responses": {"default": failure},
        });
        describe(self);
        if method != Method::GET {
            self.add_parameter(json!({"$ref": "#/components/parameters/IdempotencyKey"}));
        }
        let item = self.paths.entry(path.replace("{*", "{")).or_insert_with(|| json!({}));
        item[method.as_str().to_ascii_lowercase()] = self.operation.take();
    }

    pub(super) fn path_parameter<T: JsonSchema>(&mut self, name: &str, meaning: &str) {
        let schema = self.requests.subschema_for::<T>();
        let parameter =
            json!({"name": name, "in": "path", "required": true, "description": meaning, "schema": schema});
        self.add_parameter(parameter);
    }

    /// Describes a query, in which each field of `T` is a parameter.
    pub(super) fn query<T: JsonSchema>(&mut self) {
        for parameter in query_parameters::<T>(&mut self.requests) {
            self.add_parameter(parameter);
        }
    }

    pub(super) fn json_body<T: JsonSchema>(&mut self, is_required: bool) {
        let content = json!({"application/json": {"schema": self.requests.subschema_for::<T>()}});
        self.operation["requestBody"] = json!({"required": is_required, "content": content});
    }

    pub(super) fn binary_body(&mut self) {
        self.operation["requestBody"] = json!({"required": false, "content": binary_content()});
    }

    pub(super) fn json_answer<T: JsonSchema>(&mut self, status: StatusCode) {
        let content = json!({"application/json": {"schema": self.answers.subschema_for::<T>()}});
        self.add_answer(status, status.canonical_reason().unwrap_or_default(), content);
    }

    pub(super) fn lines_answer<T: JsonSchema>(&mut self, media_type: &str) {
        let line = json!({"oneOf": [self.answers.subschema_for::<T>(), self.answers.subschema_for::<ErrorDocument>()]});
        let meaning = "One JSON document on each line. If the stream fails, the last one is an error.";
        self.add_answer(StatusCode::OK, meaning, json!({media_type: {"schema": line}}));
    }

    pub(super) fn binary_answer(&mut self) {
        self.add_answer(StatusCode::OK, "OK", binary_content());
    }

    fn add_answer(&mut self, status: StatusCode, meaning: &str, content: Value) {
        self.operation["responses"][status.as_str()] = json!({"description": meaning, "content": content});
    }

    fn add_parameter(&mut self, parameter: Value) {
        if let Some(parameters) = self.operation["parameters"].as_array_mut() {
            parameters.push(parameter);
        }
    }

    pub(super) fn finish(mut self) -> Value {
        let failure = json!({
            "description": "Refused or failed",
            "content": {"application/json": {"schema": self.answers.subschema_for::<ErrorDocument>()}},
        });
        let key = json!({
            "name": KEY_HEADER,
            "in": "header",
            "required": false,
            "description": "Any text that only this request has. For a day, its repetitions get the first answer.",
            "schema": {"type": "string", "pattern": format!("^[!-~]{{1,{MAX_KEY_BYTES}}}$")},
        });
        let mut schemas = self.answers.take_definitions(true);
        for (name, schema) in self.requests.take_definitions(true) {
            let other = schemas.insert(name.clone(), schema);
            assert!(other.is_none(), "a request and an answer both have a type {name}");
        }
        json!({
            "openapi": "3.1.0",
            "info": {
                "title": "iono serve",
                "version": "1",
                "description": "Leases, jobs, services and costs of one key. docs/reference/rest.md is the manual.",
            },
            "servers": [{"url": "/"}],
            "security": [{"token": []}],
            "paths": self.paths,
            "components": {
                "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
                "parameters": {"IdempotencyKey": key},
                "responses": {"Failure": failure},
                "schemas": schemas,
            },
        })
    }
}

fn binary_content() -> Value {
    json!({"application/octet-stream": {"schema": binary_schema()}})
}
