//! Leases from the match to their end: next steps, host names and ports.

pub mod actions;
mod completion;
pub mod crashes;
pub mod ending;
pub mod expiry_metrics;
pub mod network;
pub mod next;
pub mod reconcile;
mod reservations;
pub mod routes;
pub mod snapshot;
pub mod stopping;
pub mod used_ports;
pub mod workload;
