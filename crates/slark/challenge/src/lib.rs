//! Rules of the challenges by which Slark operators check providers (SP-40 to SP-46), as pure functions of the
//! contracts' logs, a slot's seed and the operators' ballots. No I/O.

mod ballot;
mod ballot_list;
mod compact_ballot;
mod demand;
mod draw;
#[cfg(test)]
mod fairness;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod fleets;
mod heartbeats;
mod history;
mod licenses;
mod message;
mod network;
mod parts;
mod plan;
mod presence;
mod provider;
mod request_signature;
mod result;
mod room;
mod rules;
mod secrets;
#[cfg(test)]
mod simulation;
mod slots;
mod speed;
mod tally;
#[cfg(test)]
mod tally_laws;
mod task;
mod valid_ballots;

pub use ballot::{Ballot, BallotEntry, BallotError, MAX_BALLOT_ENTRIES, MAX_ENTRY_BYTES, Receipt, Vote};
pub use ballot_list::{BallotList, BallotName};
pub use heartbeats::{HEARTBEATS, heartbeat_times};
pub use iono_puzzle::{MIN_SPEED, REFERENCE_SPEED};
pub use message::{Domain, keep_alive_digest};
pub use network::{Anchor, Network};
pub use parts::{covers, part_puzzle, split};
pub use plan::{SlotPlan, Target, Terms};
pub use presence::Presence;
pub use provider::{ListedProvider, ProviderCheckStatus};
pub use request_signature::{RequestSignature, Route};
pub use result::{OperatorVotes, Outcome, ProviderResult};
pub use rules::{LATEST_RULES, SPEED_RULES};
pub use secrets::{SecretChain, Step, heartbeat_nonce, is_secret, nonces, puzzle_seed};
pub use slots::{SLOTS_PER_ERA, SlotTimes, Slots};
pub use speed::speed_to_register;
pub use tally::{Report, tally};
pub use task::Task;
