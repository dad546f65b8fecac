//! The provider daemon with a real chain and Docker.

#![allow(clippy::unwrap_used)]

mod challenge;
mod common;
mod disks;
mod hardware;
mod https;
mod install;
mod kills;
mod lease;
mod not_bidding;
mod outages;
mod pricing;
mod public_rpc;
mod record;
mod requests;
mod unit;
