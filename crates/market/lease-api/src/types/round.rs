//! Rounds, in which a provider with a registered speed proves its task (SP-41).

use iono_puzzle::Size;
use serde::{Deserialize, Serialize};

#[cfg(test)]
use crate::openapi::AnyObject;

/// A round that waits for the operator's nonce.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OpenRound {
    /// Number of the round within this slot.
    pub round: u32,
    /// The parts into which the provider has split its task.
    #[cfg_attr(test, schemars(with = "Vec<AnyObject>"))]
    pub parts: Vec<Size>,
}

/// The proofs of one part in a round.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PartProof {
    /// Proof of the part's short walk: an `iono_puzzle::PuzzleResponse` as JSON text.
    pub walk: String,
    /// Proof of the part's whole work: an `iono_puzzle::PuzzleResponse` as JSON text.
    pub work: String,
}
