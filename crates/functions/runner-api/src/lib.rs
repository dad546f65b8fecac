//! The interface of `function-runner`, which runs a function's code inside its lease (SS-4).

mod client;
mod connection;
mod gate;
mod relay;
mod types;
pub mod wire;

pub use client::{CHUNK_BYTES, Runner, RunnerError};
pub use connection::{Connection, Connector, Duplex};
pub use gate::{Gate, HostGate};
pub use types::*;
