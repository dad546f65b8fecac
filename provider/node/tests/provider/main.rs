//! The provider daemon with a real chain and Docker.

#![allow(clippy::unwrap_used)]

mod abuse;
mod blame;
mod breakages;
mod cards;
mod challenge;
mod common;
mod contention;
mod direct;
mod disks;
mod earnings;
mod engine_checks;
mod fast_blocks;
mod gas;
mod hardware;
mod hot_key;
mod https;
mod install;
mod kills;
mod lease;
mod maintenance;
mod not_bidding;
mod outages;
mod own_files;
mod pricing;
mod public_rpc;
mod ready_images;
mod record;
mod requests;
mod restarts;
mod restores;
mod stops;
mod traffic;
mod unit;
