//! Checks by which Slark operators measure a provider's GPUs (SP-41).
//!
//! The free cards first fill their memory. In each phase the operators then send nonces, and each card commits to the
//! results of work that depends on them. At last an operator asks for an opening: some of those results, to verify.

use std::collections::BTreeMap;

use alloy_primitives::{B256, Keccak256};
use iono_primitives::GpuModel;
use iono_puzzle_gpu::{CardInfo, Commitment, Phase};
use serde::{Deserialize, Serialize};

use crate::ErrorBody;
#[cfg(test)]
use crate::openapi::AnyObject;

/// Progress of a check of GPUs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum GpuCheckState {
    /// The cards fill their memory.
    Filling,
    /// The cards are ready to work on a phase.
    Ready,
    /// The check has ended early.
    Failed,
}

/// A check of GPUs as operators see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GpuCheckStatus {
    /// Version of the provider's puzzles.
    pub version: u8,
    /// How far the check has come.
    pub state: GpuCheckState,
    /// Why the check has ended early.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<ErrorBody>,
    /// All free cards, once they are ready. A card's number is its place in this list.
    pub cards: Vec<GpuCard>,
}

/// A card in a check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GpuCard {
    /// The market's name for the card's model; empty when the provider's cards differ.
    #[cfg_attr(test, schemars(with = "String"))]
    pub model: GpuModel,
    /// What the card's driver reports: `name`, `uuid`, `memory_mib` and the version of the `driver`.
    #[cfg_attr(test, schemars(with = "AnyObject"))]
    pub info: CardInfo,
}

/// An operator's nonce for a phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct GpuWorkRequest {
    /// The phase of the check: first `products`, then `walks`.
    #[cfg_attr(test, schemars(with = "String"))]
    pub phase: Phase,
    /// Random bytes on which the cards' work depends.
    #[cfg_attr(test, schemars(with = "String"))]
    pub nonce: B256,
}

/// What the cards did in a phase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GpuWork {
    /// The nonces on which the work depends, by operator.
    #[cfg_attr(test, schemars(with = "BTreeMap<String, String>"))]
    pub nonces: BTreeMap<u32, B256>,
    /// For each card: the `size` of its rounds, their number `rounds`, and the `root` over their results.
    #[cfg_attr(test, schemars(with = "Vec<AnyObject>"))]
    pub commitments: Vec<Commitment>,
}

/// An operator's question about a card's commitments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct GpuOpeningRequest {
    /// The card's number.
    pub card: u32,
    /// Random bytes, which choose the rows and walks.
    #[cfg_attr(test, schemars(with = "String"))]
    pub nonce: B256,
}

impl GpuWork {
    /// The nonce that the cards got: the hash of all nonces, by ascending operators.
    #[must_use]
    pub fn nonce(&self) -> [u8; 32] {
        let mut hash = Keccak256::new();
        self.nonces.values().for_each(|nonce| hash.update(nonce));
        hash.finalize().0
    }
}
