//! The runtime on a real cluster.

#![allow(clippy::unwrap_used)]

mod common;
mod conformance;
mod faults;
mod hostile;
mod isolation;
mod registry;
mod rights;
mod samples;
mod updates;
mod volumes;
