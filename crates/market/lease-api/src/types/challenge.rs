//! Challenges, by which Slark operators check a provider's hardware and presence (SP-30, SP-40).
//!
//! Time is divided into slots. An operator that is assigned to check a provider in a slot has a seat at it. The
//! operators send their secrets, the provider solves a puzzle that depends on them and commits to its solution, and
//! then each operator asks a question about that solution.
//!
//! Signatures are receipts by the provider's hot key over `iono_challenge::Domain::answer_digest`.

use std::collections::BTreeMap;

use alloy_primitives::{B256, Bytes};
use iono_puzzle::{Commitment, Size};
use serde::{Deserialize, Serialize};

use crate::ErrorBody;
#[cfg(test)]
use crate::openapi::AnyObject;

/// Largest amount of data in one transfer, in bytes.
pub const MAX_TRANSFER: u64 = 16 << 20;
/// Maximum number of bytes that an operator may transfer in each direction in a slot.
pub const MAX_SEAT_TRANSFER: u64 = 128 << 20;
/// Code of [`ChallengeStatus::reason`] when the challenge ended because a lease needed its resources.
pub const LEASE_FIRST: &str = "lease_first";

/// A Slark operator's request that checks whether the provider is online.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct HeartbeatRequest {
    /// The present slot.
    pub slot: u64,
    /// The operator, which must have a seat at this provider.
    pub operator: u32,
    /// The operator's nonce for this provider and slot.
    #[cfg_attr(test, schemars(with = "String"))]
    pub nonce: B256,
}

/// The answer to a [`HeartbeatRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Heartbeat {
    /// The provider's signature of a receipt whose content is zero, 65 bytes.
    #[cfg_attr(test, schemars(with = "String"))]
    pub signature: Bytes,
    /// Name and version of the provider's software.
    pub software: String,
    /// The provider's clock: milliseconds since 1970.
    pub clock: u64,
    /// Percentage of the offered CPU cores that leases hold.
    pub load: u8,
}

/// An operator's secret of a slot, on which the puzzle depends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SecretRequest {
    /// The secret of step 0.
    #[cfg_attr(test, schemars(with = "String"))]
    pub secret: B256,
}

/// The answer to a [`SecretRequest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SecretReceipt {
    /// True if the puzzle will depend on the secret.
    pub accepted: bool,
}

/// Progress of a challenge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum ChallengeState {
    /// The provider waits for the operators' secrets.
    Gathering,
    /// The provider works on the puzzle.
    Working,
    /// The provider can answer questions about its solution.
    Ready,
    /// The provider has no solution.
    Failed,
}

/// A challenge as the provider sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ChallengeStatus {
    /// How far the provider has come with the challenge.
    pub state: ChallengeState,
    /// Why the challenge failed; the code `lease_first` says that a lease needed the resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<ErrorBody>,
    /// The accepted secrets by operator.
    #[cfg_attr(test, schemars(with = "BTreeMap<String, String>"))]
    pub secrets: BTreeMap<u32, B256>,
    /// The resources that the provider has to prove.
    #[cfg_attr(test, schemars(with = "AnyObject"))]
    pub size: Size,
    /// Commitment to the solution, once there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<AnyObject>"))]
    pub commitment: Option<Commitment>,
}

/// A question about the solution.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AnswerRequest {
    /// The operator's nonce for this provider and slot; it determines the question.
    #[cfg_attr(test, schemars(with = "String"))]
    pub nonce: B256,
}

/// The answer to an [`AnswerRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SignedAnswer {
    /// An `iono_puzzle::PuzzleResponse` as JSON text.
    pub answer: String,
    /// Receipt over the keccak256 of `answer`, 65 bytes.
    #[cfg_attr(test, schemars(with = "String"))]
    pub signature: Bytes,
}

/// The answer to an upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TransferReceipt {
    /// keccak256 of the received bytes.
    #[cfg_attr(test, schemars(with = "String"))]
    pub hash: B256,
}

/// The data that an operator downloads to measure a provider's network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TransferQuery {
    /// Number of bytes, at most 16 MiB.
    pub bytes: u64,
    /// Determines the data: it is the ChaCha20 key stream (RFC 8439, counter and nonce zero) of this key.
    #[cfg_attr(test, schemars(with = "String"))]
    pub nonce: B256,
}
