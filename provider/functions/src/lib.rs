//! A provider's nodes of trusted functions (SS-1 to SS-6). Each version that names one of its sealed leases has a
//! member here, which joins, takes part in rounds and collects its pay. The hot key signs; it enters no container.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod context;
mod feed;
mod ledger;
mod member;
mod peers;
mod service;
mod supervisor;
mod workload;

pub use context::Parts;
pub use supervisor::FunctionNodes;

/// Places at which a test may kill the daemon; see [`iono_telemetry::fail_point`].
pub const FAIL_POINTS: &[&str] = &["functions.committed", "functions.reveal_stored"];
