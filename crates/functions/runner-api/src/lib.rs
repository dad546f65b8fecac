//! The interface of `function-runner`, which runs a function's code inside its lease (SS-4).
//!
//! A node sends calls and files through a [`Runner`]. The lease has no network, so the node also
//! [relays](Runner::relay) the function's outbound connections, as far as a [`Gate`] allows them.

mod client;
mod connection;
mod egress_error;
mod gate;
mod relay;
mod types;
pub mod wire;

pub use client::{CHUNK_BYTES, Runner, RunnerError};
pub use connection::{Connection, Connector, Duplex};
pub use egress_error::EgressError;
pub use gate::{Allowance, Gate, HostGate};
pub use types::*;
