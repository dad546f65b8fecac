//! Hosts leases on a machine or a cluster. The provider's daemon and the light node share this crate (SP-26 to
//! SP-32).
//!
//! The chain is the source of truth, the engine shows what runs, and the data kept here is a cache. All decisions
//! follow from the present state, not from single events, so a restart at any time continues correctly.
//!
//! From the bottom up:
//!
//! - [`order`], [`reason`], [`values`], [`stored`]: what the other parts speak of, and how it is written and stored.
//! - [`config`], [`pricing`]: the owner's settings.
//! - [`market`]: orders and leases as read from the chain.
//! - [`capacity`], [`bid_decision`]: whether an order can be served, and at what rate.
//! - [`transactor`]: changes of leases on chain.
//! - [`faults`]: what is wrong with this host, for billing, bids and health checks.
//! - [`node`]: the state that all parts of a running daemon share.
//! - [`lease`]: leases, from the match to their end.
//! - [`allowance`], [`traffic`]: the limits on what they send and receive.
//! - [`ready_images`]: the images that are pulled before any lease needs them.
//! - [`earnings`]: what is left of the rent after gas and penalties.
//! - [`orderly_stop`]: what a daemon sees through before it ends.
//! - [`api`]: the lease API's methods.
//! - [`challenge`], [`gpu_check`]: answers to Slark operators.
//! - [`subnet`]: messages between light nodes and their gateway.
//! - [`spans`]: the tracing spans by which the log is filtered for one order or lease.
//! - [`program`]: what the programs `provider` and `fizz` have in common besides hosting.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod allowance;
pub mod api;
pub mod bid_decision;
pub mod capacity;
pub mod certificates;
pub mod challenge;
pub mod challenge_room;
mod check_result;
pub mod clock_skew;
pub mod config;
pub mod data_folder;
pub mod detach_note;
pub mod earnings;
pub mod ended_leases;
pub mod engine;
mod engine_clock;
pub mod faults;
pub mod follow;
mod gpu;
pub mod gpu_check;
pub mod gpu_prices;
pub mod gpu_room;
pub mod health_checks;
pub mod http_limits;
pub mod lease;
pub mod machine;
pub mod manifests;
pub mod market;
pub mod node;
pub mod order;
pub mod orderly_stop;
pub mod own_registries;
pub mod pricing;
pub mod program;
pub mod public_addresses;
pub mod quote;
pub mod ready_images;
pub mod reason;
pub mod reload;
pub mod runner_source;
pub mod service_note;
pub mod spans;
pub mod start_block;
pub mod startup;
pub mod stored;
mod stored_events;
pub mod subnet;
#[cfg(test)]
mod test_times;
pub mod traffic;
pub mod transactor;
mod utc;
pub mod values;

/// Places at which a test may kill the daemon; see [`iono_telemetry::fail_point`].
pub const FAIL_POINTS: &[&str] = &[
    "host.manifest.stored",
    "host.apply.routed",
    "host.apply.done",
    "host.remove.before",
    "host.remove.unrouted",
    "host.remove.kept",
    "host.remove.done",
    "host.challenge.secret_stored",
    "host.challenge.started",
    "host.challenge.solved",
    "host.challenge.before_removal",
];
