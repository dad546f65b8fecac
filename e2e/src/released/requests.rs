//! Reads the HTTP requests that servers accept: the lease API's from its OpenAPI document, those of smaller
//! servers by probing them.

use std::time::Duration;

use anyhow::{Context, Result};
use iono_testkit::{Daemon, binary, eventually, free_port};
use serde_json::Value;

use super::Interface;

/// Longest time until a started server answers.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// HTTP methods in the paths of an OpenAPI document.
const METHODS: [&str; 5] = ["get", "put", "post", "delete", "patch"];
/// Requests to every daemon's health and metrics server.
pub const HEALTH: [&str; 3] = ["GET /healthz", "GET /readyz", "GET /metrics"];
/// Requests to an operator of the quorum.
pub const OPERATOR: [&str; 2] = ["POST /v1/shares", "GET /v1/tasks"];
/// Requests to a Slark node. The slot is no number, since an unknown one gets 404 like an unknown path.
pub const SLARK: [&str; 6] = [
    "POST /v1/ballots",
    "POST /v1/reports",
    "POST /v1/eras",
    "GET /v1/eras/latest",
    "GET /v1/status",
    "GET /v1/slots/SLOT",
];
/// Requests to a node agent.
pub const AGENT: [&str; 3] = ["GET /v1/report", "GET /v1/source", "POST /v1/sink"];

/// Paths, parameters and fields of the lease API.
///
/// # Errors
/// When its OpenAPI document is malformed.
pub fn lease_api() -> Result<Interface> {
    let document: Value = serde_json::from_str(iono_lease_api::openapi::text())?;
    let mut interface = Interface::default();
    for (path, item) in object(&document["paths"]) {
        for method in METHODS {
            let Some(operation) = item.get(method) else { continue };
            let request = format!("lease API {} {path}", method.to_uppercase());
            interface.add(&request);
            for parameter in operation["parameters"].as_array().into_iter().flatten() {
                let name = format!("?{}", parameter["name"].as_str().context("a parameter without a name")?);
                if parameter["in"] != "query" {
                    continue;
                }
                interface.add(format!("{request} {name}"));
                if parameter["required"] == true {
                    interface.add_requirement(&request, &name);
                }
            }
        }
    }
    for (name, schema) in object(&document["components"]["schemas"]) {
        fields(&format!("lease API {name}"), schema, &mut interface);
    }
    Ok(interface)
}

fn object(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// The fields of a schema and of its variants, with their types.
fn fields(name: &str, schema: &Value, interface: &mut Interface) {
    for (field, inner) in object(&schema["properties"]) {
        interface.add(format!("{name}.{field}: {}", kind(inner)));
    }
    for value in schema["enum"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        interface.add(format!("{name} can be {value}"));
    }
    for variants in ["oneOf", "allOf", "anyOf"] {
        schema[variants].as_array().into_iter().flatten().for_each(|inner| fields(name, inner, interface));
    }
}

/// The name of a type. Optional and nullable types have the same name as others.
fn kind(schema: &Value) -> String {
    if let Some(name) = schema["$ref"].as_str() {
        return name.rsplit('/').next().unwrap_or(name).to_owned();
    }
    let named = match &schema["type"] {
        Value::Array(types) => types.iter().filter_map(Value::as_str).find(|name| *name != "null"),
        other => other.as_str(),
    };
    match named {
        Some("array") => format!("list of {}", kind(&schema["items"])),
        Some("null") | None => {
            let variants = ["oneOf", "allOf", "anyOf"].into_iter();
            let mut variants = variants.flat_map(|of| schema[of].as_array().into_iter().flatten());
            let real = variants.find(|variant| variant["type"] != "null");
            real.map_or_else(|| "anything".to_owned(), kind)
        }
        Some(name) => name.to_owned(),
    }
}

/// Sends `requests`, such as `GET /healthz`, to a server, and adds those that it supports.
///
/// # Errors
/// When the server does not answer.
pub async fn probe(server: &str, url: &str, requests: &[&str], interface: &mut Interface) -> Result<()> {
    let client = iono_testkit::http::client();
    for request in requests {
        let (method, path) = request.split_once(' ').context("a request is a method and a path")?;
        let answer = client.request(method.parse()?, format!("{url}{path}")).send().await?;
        if ![404, 405].contains(&answer.status().as_u16()) {
            interface.add(format!("{server} {request}"));
        }
    }
    Ok(())
}

/// Starts a node agent, and adds the requests that it supports.
///
/// # Errors
/// When the agent does not answer.
pub async fn probe_agent(interface: &mut Interface) -> Result<()> {
    let (scratch, listen) = (tempfile::tempdir()?, format!("127.0.0.1:{}", free_port()?));
    let metrics = format!("127.0.0.1:{}", free_port()?);
    let launch =
        Daemon::launch(binary("node-agent")?).args(["--listen", &listen, "--metrics", &metrics, "--scratch"]);
    let mut agent = launch.arg(scratch.path()).start()?;
    agent.ready(&format!("http://{metrics}/healthz"), READY_TIMEOUT).await?;
    probe("node-agent", &format!("http://{metrics}"), &HEALTH, interface).await?;
    let url = format!("http://{listen}");
    let answer = || async { iono_testkit::http::get(&url).await.ok() };
    eventually("the agent to listen", READY_TIMEOUT, answer).await?;
    probe("node-agent", &url, &AGENT, interface).await
}
