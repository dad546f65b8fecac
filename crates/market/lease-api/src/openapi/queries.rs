//! Queries whose parameters are not the fields of one of the interface's types. The module `query` parses them.

#![expect(dead_code, reason = "only their schemas are used")]

use schemars::JsonSchema;

#[derive(JsonSchema)]
pub(super) struct ShellQuery {
    service: String,
    replica: Option<u32>,
    /// The command, with one parameter for each word.
    cmd: Vec<String>,
    tty: Option<bool>,
    rows: Option<u16>,
    columns: Option<u16>,
    /// USER or USER:GROUP, by name or id.
    user: Option<String>,
}

#[derive(JsonSchema)]
pub(super) struct ServiceQuery {
    service: Option<String>,
}

#[derive(JsonSchema)]
pub(super) struct BlobQuery {
    digest: String,
}

#[derive(JsonSchema)]
pub(super) struct BlobsQuery {
    /// The blobs, with one parameter for each.
    digest: Vec<String>,
}

#[derive(JsonSchema)]
pub(super) struct SnapshotQuery {
    /// Whether the workload is stopped until the response ends.
    stop: Option<bool>,
}
