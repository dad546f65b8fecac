//! The provider daemon: rents a machine or a cluster out on Ionosphere (SP-26 to SP-31). It bids on orders that it
//! can place and price, confirms its leases, hosts them ([`iono_host`]), settles and cashes out.
//!
//! - [`bidding`]: orders, from the decision to the outcome.
//! - [`gateway`]: light nodes, for which this provider bids as well.
//! - [`challenge_engine`]: the container engine for challenges of Slark operators.
//! - [`transactor`], [`settlement`]: changes of leases, and payments, with the hot key.
//! - `renewal`, `notice`: leases that a spending key renews, and the announcement of maintenance.
//! - [`abuse`]: cut networks and denied tenants.
//! - [`commands`]: the commands of the owner.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod abuse;
mod acme;
pub mod backend;
pub mod bidding;
pub mod chain_client;
pub mod challenge_engine;
pub mod check;
pub mod cli;
pub mod commands;
pub mod control;
pub mod daemon;
mod feed_checkpoints;
pub mod gas;
pub mod gateway;
pub mod hot_key;
pub mod machine;
mod notice;
pub mod paid_out;
pub mod pins;
pub mod registration;
mod renewal;
pub mod requests;
pub mod settlement;
mod speed;
mod stages;
pub mod stake;
#[cfg(test)]
mod test_times;
mod tokens;
pub mod transactor;
pub mod version;

/// Places at which a test may kill the daemon; see [`iono_telemetry::fail_point`].
pub const FAIL_POINTS: &[&str] = &[
    "provider.bid.reserved",
    "provider.bid.before_send",
    "provider.bid.after_send",
    "provider.confirm.before_send",
    "provider.confirm.after_send",
    "provider.pause.before_send",
    "provider.pause.after_send",
    "provider.resume.before_send",
    "provider.close.before_send",
    "provider.close.after_send",
    "provider.expire.before_send",
    "provider.settle.before_send",
    "provider.settle.after_send",
    "provider.cash_out.before_send",
    "provider.cash_out.after_send",
    "provider.pin.written",
    "provider.pin.announced",
];
