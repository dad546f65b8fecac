//! Has the program `slark-runner` solve puzzles, and asks for proofs, over any connection to it.

mod claims;
mod question;
mod request;
mod rounds;

pub use claims::{Claim, RoundAnswer, is_right, parts_to_verify};
pub use question::{Proof, ask_until_proven};
pub use request::{RunnerError, answer, answer_round, connect, solve};
pub use rounds::{Asked, Progress, RoundError, Rounds};
