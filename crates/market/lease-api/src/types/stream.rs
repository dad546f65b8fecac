//! Log lines, events and files, and the queries for them.

use serde::{Deserialize, Serialize};

/// Selects the log lines of a lease.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LogQuery {
    /// The service whose lines are sent; all services when absent.
    pub service: Option<String>,
    /// Also send new lines as they are written.
    #[cfg_attr(test, schemars(with = "Option<bool>"))]
    pub follow: bool,
    /// Only this number of last lines of each replica, at most 100,000.
    pub tail: Option<u32>,
    /// Only lines from this second on, unix time.
    pub since: Option<u64>,
}

/// Standard output or standard error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum OutputKind {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

/// A line that a container wrote.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LogLine {
    /// When the line was written, in milliseconds since 1970.
    pub at_ms: u64,
    /// Name of the service that wrote the line.
    pub service: String,
    /// Number of the replica within its service, from 0.
    pub replica: u32,
    /// Whether the line went to standard output or standard error.
    pub output: OutputKind,
    /// The line without its end; bytes that are not UTF-8 are replaced.
    pub text: String,
}

/// Selects the events of a lease.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EventQuery {
    /// Also send new events as they happen.
    #[cfg_attr(test, schemars(with = "Option<bool>"))]
    pub follow: bool,
    /// Only events after this sequence number, so that a client can continue where it stopped.
    pub after: Option<u64>,
}

/// Something that happened to a lease.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LeaseEvent {
    /// Sequence number, which grows with every event of this provider.
    pub sequence: u64,
    /// When the event happened, in milliseconds since 1970.
    pub at_ms: u64,
    /// Name of the service, if the event concerns one.
    pub service: Option<String>,
    /// Number of the replica, if the event concerns one.
    pub replica: Option<u32>,
    /// The kind of event, such as `pulling`, `started`, `ready`, `exited` or `out-of-memory`.
    pub kind: String,
    /// A message for people.
    pub message: String,
}

/// A file or directory in a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FilePath {
    /// Name of the service that the replica belongs to.
    pub service: String,
    /// Number of the replica; the first ready one when absent.
    pub replica: Option<u32>,
    /// Absolute path of at most 4,096 bytes.
    pub path: String,
}
