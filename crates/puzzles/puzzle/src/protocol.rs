//! What a provider and the program `slark-runner` in its container tell each other: JSON objects, one a line.

use serde::{Deserialize, Serialize};

use crate::{Commitment, Puzzle, PuzzleResponse, Round, hexadecimal};

/// TCP port of `slark-runner`.
pub const RUNNER_PORT: u16 = 7_400;

/// A request to `slark-runner`. Send each in a connection of its own, so that nonces are answered together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
pub enum RunnerRequest {
    /// Asks for the commitment, and to solve the puzzle if that was not done yet.
    Solve {
        /// The puzzle.
        solve: Puzzle,
        /// The time that solving may take, in seconds.
        seconds: u32,
    },
    /// Asks for an answer.
    Answer {
        /// The nonce.
        #[serde(with = "hexadecimal")]
        answer: [u8; 32],
    },
    /// Asks for the answer to a round.
    Round {
        /// The round.
        round: Round,
    },
}

/// The reply of `slark-runner`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RunnerReply {
    /// The puzzle is solved.
    Commitment(Commitment),
    /// The answer to a nonce.
    Answer(Box<PuzzleResponse>),
    /// What went wrong, and what to do.
    Error(String),
}
