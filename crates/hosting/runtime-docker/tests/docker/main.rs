//! The runtime on the machine's Docker engine.

#![allow(clippy::unwrap_used)]

mod common;
mod conformance;
mod disks;
mod docker;
mod egress;
mod engines;
mod folder;
mod kills;
mod layer_claims;
mod mock_registry;
mod owners;
mod program;
mod reboot;
mod registry;
mod registry_limits;
mod traffic;
mod uploaded;
mod uploads;
