//! The round in which the nodes of a function agree on a result (SS-1, SS-2, SS-5). It has no I/O and no clock.
//! docs/rounds.md describes the protocol.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod amount;
mod answer;
mod call;
mod deviation;
mod message;
mod nodes;
mod report;
mod reveals;
mod round;
mod rules;
mod salts;
mod signing;
mod tally;
mod votes;

pub use answer::Answer;
pub use call::{Account, Call, Kind};
pub use deviation::Deviation;
pub use message::{Body, Commit, Packet, Reveal, Salt, Signed};
pub use nodes::{MAX_NODES, NodeSet, quorum, tolerated};
pub use report::{Outcome, Report, Signatures, Status};
pub use round::{Action, Round};
pub use rules::{MAX_ERROR_BYTES, Prices, Rules, Setup};
pub use signing::{Domain, Ecdsa, Scheme, Signature, recover, sign};
