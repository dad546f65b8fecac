//! Measures graphics cards with proofs (SP-41): how fast they multiply, and how fast they read their memory.
//!
//! 1. A card fills its memory with the content that its [`Puzzle`] determines.
//! 2. It gets a nonce, multiplies matrices for some seconds, and sends a [`Commitment`] to the products.
//! 3. It gets a second nonce, walks through its memory for some seconds, and commits to the ends of the walks.
//! 4. A third nonce chooses the rows and walks of its [`Opening`].
//!
//! [`verify`] checks them on any processor, and divides the work by the time that the verifier has measured. All
//! numbers are integers, so cards of all vendors compute the same.

mod block;
pub mod client;
mod digest;
mod hexadecimal;
mod memory;
mod products;
mod protocol;
#[cfg(feature = "prove")]
mod prove;
mod puzzle;
mod verify;

pub use digest::Digest;
pub use protocol::{CardInfo, RUNNER_PORT};
#[cfg(feature = "prove")]
pub use prove::{ProveError, Prover, serve};
pub use puzzle::{Commitment, OpenedRow, Opening, PHASE_TIME, Phase, Puzzle, TimedWork, VERSION};
pub use verify::{OpeningError, Speed, verify};
