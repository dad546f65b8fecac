//! Streams between a runtime and the lease API: logs, events, shells, files.

use bytes::Bytes;
use futures::stream::BoxStream;
use iono_primitives::LeaseId;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::mpsc;

use crate::RuntimeError;

/// Chunks of a tar archive.
pub type ByteStream = BoxStream<'static, Result<Bytes, RuntimeError>>;
/// A stream of log lines.
pub type LogStream = BoxStream<'static, Result<LogLine, RuntimeError>>;
/// Events of one lease.
pub type EventStream = BoxStream<'static, Event>;
/// Leases that changed.
pub type LeaseStream = BoxStream<'static, LeaseId>;

/// A connection to a port of a replica.
pub type Connection = Box<dyn Duplex>;

/// Bytes in both directions.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// Selects log lines.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogOptions {
    /// Continue with new lines.
    pub follow: bool,
    /// Only this many last lines of each replica.
    pub tail: Option<u32>,
    /// Only lines from this second since 1970 on.
    pub since: Option<u64>,
}

/// Standard output or standard error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OutputKind {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

/// Maximum bytes of a log line; a longer one is split.
pub const MAX_LOG_LINE_BYTES: usize = 128 << 10;

/// A line that a container wrote, without its line end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogLine {
    /// When the line was written, in milliseconds since 1970.
    pub at: u64,
    /// Name of the service that wrote the line.
    pub service: String,
    /// Number of the replica within its service, from 0.
    pub replica: u32,
    /// Whether the line went to standard output or standard error.
    pub kind: OutputKind,
    /// The text; bytes that are not UTF-8 are replaced.
    pub text: String,
}

/// Something that happened to a lease's workload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// Increases by one with every event of this runtime.
    pub sequence: u64,
    /// When the event happened, in milliseconds since 1970.
    pub at: u64,
    /// The lease that the event belongs to.
    pub lease: LeaseId,
    /// Name of the service, if the event concerns one.
    pub service: Option<String>,
    /// Number of the replica, if the event concerns one.
    pub replica: Option<u32>,
    /// The kind of event.
    pub kind: EventKind,
    /// A description for people.
    pub message: String,
}

/// Kinds of [`Event`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventKind {
    /// The image is being fetched.
    Pulling,
    /// A container was created.
    Created,
    /// A container's process runs.
    Started,
    /// A replica accepts connections.
    Ready,
    /// A container's process ended.
    Exited,
    /// A container used more memory than its limit.
    OutOfMemory,
    /// A container wrote more than its disk limit.
    DiskQuota,
    /// A replica failed its liveness probe, and is restarted.
    Unhealthy,
    /// A replica of an older manifest was replaced.
    Replaced,
    /// An operation failed.
    Failed,
    /// A service was asked to stop, since the lease ends or for a snapshot.
    Stopping,
    /// A request exceeded a limit that the manifest sets.
    HttpLimit,
    /// A certificate for a host name was issued, or could not be.
    Certificate,
    /// The lease has reached one of its provider's limits on traffic.
    TrafficLimit,
}

/// Size of a terminal in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TtySize {
    /// Height of the terminal in lines.
    pub rows: u16,
    /// Width of the terminal in columns.
    pub columns: u16,
}

/// A command to run in a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExecRequest {
    /// Name of the service that the replica belongs to.
    pub service: String,
    /// Number of the replica; the first ready one when `None`.
    pub replica: Option<u32>,
    /// Program and arguments.
    pub command: Vec<String>,
    /// Size of a terminal; without one stdout and stderr stay apart.
    pub tty: Option<TtySize>,
    /// `USER` or `USER:GROUP` by name or id; the service's user when `None`.
    pub user: Option<String>,
}

/// Input to a running command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExecInput {
    /// Bytes for its standard input.
    Stdin(Bytes),
    /// End of its standard input; output continues (half-close).
    Eof,
    /// The terminal's new size.
    Resize(TtySize),
}

/// Output of a running command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExecOutput {
    /// Bytes that it wrote.
    Output(OutputKind, Bytes),
    /// It ended with this code; always the last item.
    Exit(i64),
}

/// A running command. Dropping it ends the command.
pub struct ExecSession {
    /// Input of the command. Dropping the sender does not end the input.
    pub input: mpsc::Sender<ExecInput>,
    /// Output of the command.
    pub output: BoxStream<'static, Result<ExecOutput, RuntimeError>>,
}
