//! Drives `function-runner` through its client.
#![allow(clippy::unwrap_used, reason = "helpers of tests")]

mod checkpoints;
mod container;
mod files;
mod harness;
mod outbound;
mod reads;
mod wasm;
mod writes;
