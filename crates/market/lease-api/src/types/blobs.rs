//! Blobs: the layers of images and the archives of inputs, which a provider keeps for the escrow account that sent them.

use iono_manifest::BlobDigest;
use serde::{Deserialize, Serialize};

/// The bytes of a blob that one request sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BlobUpload {
    /// The SHA-256 of the whole blob.
    #[cfg_attr(test, schemars(with = "String"))]
    pub digest: BlobDigest,
    /// The size of the whole blob in bytes.
    pub size: u64,
    /// The position of the first byte that is sent: at most [`BlobState::bytes`].
    #[cfg_attr(test, schemars(with = "Option<u64>"))]
    pub offset: u64,
    /// Whether the bytes are compressed on their way. The other fields always describe the plain bytes.
    #[cfg_attr(test, schemars(with = "Option<bool>"))]
    pub gzip: bool,
}

/// How much of a blob the provider has from this escrow account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BlobState {
    /// The blob's digest.
    #[cfg_attr(test, schemars(with = "String"))]
    pub digest: BlobDigest,
    /// Number of bytes, from the start of the blob, that the provider has received.
    pub bytes: u64,
    /// Whether the blob is complete and its digest was verified.
    pub complete: bool,
}

/// The states of the blobs that were asked about.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BlobStates {
    /// The state of each blob, in the order of the request.
    pub blobs: Vec<BlobState>,
    /// Maximum size in bytes of the blobs of all escrow accounts together.
    pub max_bytes: u64,
}
