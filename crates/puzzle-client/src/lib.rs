//! Has the program `slark-runner` solve puzzles, and asks for proofs, over any connection to it.

mod question;
mod request;

pub use question::{Proof, ask_until_proven};
pub use request::{RunnerError, answer, answer_round, connect, solve};
