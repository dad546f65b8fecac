//! What one node has computed.

use alloy_primitives::{B256, Bytes, keccak256};
use serde::{Deserialize, Serialize};

use crate::signing::{hash, word};

/// What one node has computed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeResult {
    /// Whether the output is the text of an error.
    pub is_error: bool,
    /// The function's output, or the text of its error.
    pub output: Bytes,
    /// The time of the run, in units of about a millisecond.
    pub units: u32,
    /// The number of outbound requests of the run.
    pub requests: u32,
}

impl NodeResult {
    /// The hash in a commitment.
    #[must_use]
    pub fn hash(&self) -> B256 {
        hash(&[word(self.is_error), keccak256(&self.output), word(self.units), word(self.requests)])
    }
}
