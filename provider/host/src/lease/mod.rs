//! Leases from the match to their end: next steps, host names and ports.

pub mod abuse;
pub mod actions;
pub mod billing;
pub mod billing_decision;
mod burst;
mod completion;
pub mod crashes;
pub mod downtime;
pub mod ending;
pub mod expiry_metrics;
mod failures;
mod gathering;
pub(crate) mod holds;
pub mod network;
pub mod next;
pub mod reconcile;
mod refund;
mod reservations;
pub mod routes;
#[cfg(test)]
mod simulation;
pub mod snapshot;
pub mod stopping;
pub mod used_ports;
pub mod workload;
