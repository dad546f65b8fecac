//! What the runner is started with, and the requests and answers of its interface.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The major version of Wasmtime. It decides how much *fuel*, Wasmtime's count of executed instructions, a call takes.
/// Calls are limited and billed by fuel, so all nodes of a function need the same version.
pub const VERSION: u32 = 48;
/// Port of this interface in a lease.
pub const PORT: u16 = 7_000;
/// Port of the HTTP proxy for a function's container.
pub const PROXY_PORT: u16 = 3_128;
/// The prefix of the runner's environment variables that hold secrets. A WebAssembly function sees them without it.
pub const SECRET_PREFIX: &str = "IONO_SECRET_";
/// Most bytes of a call's input, and of its output.
pub const MAX_BYTES: usize = 1 << 20;
/// A database is saved whenever the number of its writes is a multiple of this.
pub const CHECKPOINT_WRITES: u64 = 256;

/// A file by its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// The BLAKE3 hash of the content, in 64 lower-case hexadecimal digits.
    pub hash: String,
    /// The file's length in bytes.
    pub bytes: u64,
}

/// What answers calls.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub enum Engine {
    /// A component or a WASI command.
    Wasm(File),
    /// A server at `host:port` that answers `POST /`.
    Container(String),
    /// An SQLite database.
    Database,
    /// Proofs that these files are kept.
    Storage(Vec<File>),
}

/// The runner's argument, as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Setup {
    /// What answers calls.
    pub engine: Engine,
    /// Longest time of a call. It may use 1,000 units for each second.
    pub seconds: u32,
    /// Most memory of a call, or the largest size of a database, in MiB.
    pub memory_mib: u32,
}

/// How far a database has come in its log of writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Position {
    /// The number of writes that the database has applied.
    pub count: u64,
    /// The chain's hash over the applied writes.
    pub hash: [u8; 32],
    /// The block of the last write.
    pub block: u64,
}

/// A database at a position. Equal databases have equal files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The last write that the checkpoint contains.
    pub position: Position,
    /// The file with the database's content.
    pub file: File,
}

/// What a runner can do now.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Status {
    /// The files that the runner lacks.
    pub missing: Vec<File>,
    /// Whether the runner takes calls: it has all files, and the code is compiled.
    pub is_ready: bool,
    /// Why the runner will never take calls, such as code that is no WebAssembly.
    pub problem: Option<String>,
    /// How far a database has come in its writes.
    pub position: Position,
    /// A database's latest two checkpoints, the newer one first.
    pub checkpoints: Vec<Checkpoint>,
}

/// One call of a function, as the runner gets it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Seeds the randomness and the idempotency keys of outbound requests.
    pub id: [u8; 32],
    /// What the clock shows, in unix seconds.
    pub time: u64,
    /// The input that the function's code gets.
    pub input: Vec<u8>,
    /// Largest output in bytes. A longer output is a failure.
    pub max_output: usize,
    /// For a write to a database: the position after it.
    pub write: Option<Position>,
}

/// Why a call has no output. Its text is the same on all nodes; details are in the runner's log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Failure {
    /// The function's own message, of at most 1,024 bytes.
    Error(String),
    /// The call used up its time or fuel.
    Timeout,
    /// The call asked for more memory than it has.
    OutOfMemory,
    /// A trap, or a container that broke the connection.
    Crashed,
    /// The call's output is above the limit.
    OutputTooLong,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Error(message) => message,
            Self::Timeout => "the function used up its time",
            Self::OutOfMemory => "the function used up its memory",
            Self::Crashed => "the function crashed",
            Self::OutputTooLong => "the function's output is above the limit",
        })
    }
}

/// The result of a call, with the usage that is billed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallResponse {
    /// The call's output, or why it has none.
    pub output: Result<Vec<u8>, Failure>,
    /// The time that is billed, in units of about a millisecond: a million units of fuel, a container's millisecond, or
    /// 10,000 steps of SQLite. It is at least 1.
    pub units: u32,
    /// The number of outbound requests, or of connections for a container.
    pub requests: u32,
}

/// The released name of [`CallResponse`].
pub type Answer = CallResponse;

/// The account or contract that makes a call. It is zero for a trigger.
pub type Caller = [u8; 20];

/// An answer with what the code has written to web APIs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The call's result and usage.
    pub answer: CallResponse,
    /// Each attempt of a write. The runner sees them only for WebAssembly.
    pub writes: Vec<OutboundWrite>,
}

impl From<CallResponse> for Outcome {
    fn from(answer: CallResponse) -> Self {
        Self { answer, writes: Vec::new() }
    }
}

/// An outbound request with another method than GET and HEAD.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutboundWrite {
    /// The request's method and host.
    pub target: String,
    /// A hash of the request's idempotency key.
    pub key: [u8; 32],
    /// A hash of its body; `None` if the code has set the key, since the runner then does not read the body.
    pub body: Option<[u8; 32]>,
    /// Whether the runner has derived the key from the number of earlier writes to the same URL. Nodes then agree on
    /// the key only if they send those writes in the same order.
    pub depends_on_order: bool,
}
