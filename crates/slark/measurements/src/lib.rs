//! What Slark operators measure and publish beside the results of challenges: the speeds of providers' GPUs (SP-41)
//! and each other's response times (SP-46). Pure functions of a slot's plan and the operators' ballots; no I/O.
//!
//! GPU results are only published. They change no failure, no accuracy and no balance.

mod ballot;
mod entry;
mod message;
mod plan;
mod reference;
mod tally;

pub use ballot::{Ballot, BallotError};
pub use entry::{GpuEntry, GpuOutcome, Report, ResponseEntry};
pub use message::Domain;
pub use plan::{GpuTarget, GpuTimes, gpu_seed, gpu_targets, model_memory_mib};
pub use reference::{REFERENCE_ERAS, REFERENCE_OWNERS, References};
pub use tally::tally;
