//! Copies that continue after an interruption, and forwarded ports.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// One file that is uploaded.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FileUpload {
    /// Name of the service that the replica belongs to.
    pub service: String,
    /// Number of the replica; the first ready one when absent.
    pub replica: Option<u32>,
    /// The file's absolute path.
    pub path: String,
    /// Identifies the file's content, in at most 128 bytes: only an upload with the same id continues this one.
    pub id: String,
    /// Size of the whole file in bytes.
    pub size: u64,
    /// The file's permission bits, as a decimal number.
    pub mode: u32,
    /// The file's modification time, in seconds since 1970.
    pub modified: u64,
    /// The position of the body's first byte: 0, or what the provider has answered.
    #[cfg_attr(test, schemars(with = "Option<u64>"))]
    pub offset: u64,
}

/// How far an upload has come.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UploadState {
    /// The byte offset at which the upload continues; `null` if the image lacks the programs for that, so that the file
    /// has to come in an archive.
    pub offset: Option<u64>,
    /// Whether the destination has the upload's size and time already.
    pub destination_matches: bool,
    /// A message for the tenant, if the rest of the file does not fit on the replica's disk.
    pub no_space: Option<String>,
}

// Continues an interrupted download. If `known` has 1000 for a file, the archive has the SHA-256 of the file's first
// 1000 bytes in their place, by which the receiver can check its own copy of them.
/// What the receiver of an archive has already.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DownloadRequest {
    /// Numbers of bytes by path in the archive. The content of such a file is the SHA-256 of so many of its first
    /// bytes, and then the rest.
    pub known: BTreeMap<String, u64>,
}

impl DownloadRequest {
    /// Maximum size of the request's JSON, in bytes.
    pub const MAX_BYTES: usize = 1 << 20;
}

/// A TCP port of a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReplicaPort {
    /// Name of the service that the replica belongs to.
    pub service: String,
    /// Number of the replica; the first ready one when absent.
    pub replica: Option<u32>,
    /// The port in the container; it need not be exposed.
    pub port: u16,
}
