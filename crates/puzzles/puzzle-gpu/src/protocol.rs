//! What the program `slark-gpu-runner` is asked and what it replies: JSON objects, one a line. A connection is about
//! one card, whose memory is free again when the connection ends.

use serde::{Deserialize, Serialize};

use crate::{Commitment, Digest, Opening, Phase};

/// TCP port of `slark-gpu-runner`.
pub const RUNNER_PORT: u16 = 7_401;

/// A card as its driver describes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CardInfo {
    /// The driver's name for the card.
    pub name: String,
    /// The card's UUID in hexadecimal digits; not all drivers report one.
    pub uuid: Option<String>,
    /// The card's memory, in MiB.
    pub memory_mib: u64,
    /// Version of the driver.
    pub driver: String,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
pub(crate) enum Request {
    /// Chooses the connection's card by its number among those that the program sees.
    Select { version: u8, card: u32 },
    /// Fills its memory for the puzzle that [`crate::Puzzle::of_card`] makes of these values.
    Fill { seed: Digest, card: u32, card_memory_mib: u64 },
    /// Has the card work on a phase for `millis` milliseconds. The reply is its commitment to the results.
    Work { phase: Phase, nonce: Digest, millis: u32 },
    /// Asks for the results that the nonce samples from both commitments, with their proofs.
    Open { nonce: Digest },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Reply {
    Card(CardInfo),
    Filled,
    Commitment(Commitment),
    Opening(Opening),
    /// What went wrong, and what to do.
    Error(String),
}
