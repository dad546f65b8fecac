//! The programs together, as their users run them.

#![allow(clippy::unwrap_used)]

mod access;
mod addresses;
mod any_wallet;
mod arrays;
mod challenges;
mod client;
mod completion;
mod copies;
mod deploy_guide;
mod diagnostics;
mod economy;
mod eras;
mod examples;
mod faults;
mod function_databases;
mod function_faults;
mod function_money;
mod function_portal;
mod functions;
mod helm_chart;
mod identity;
mod jobs;
mod lease;
mod light_node;
mod manifests;
mod monitoring;
mod networks;
mod portal;
mod provider_guide;
mod quorum;
mod real_images;
mod real_templates;
#[cfg(feature = "released")]
mod released;
mod reorgs;
mod rest;
mod s3;
mod sharing;
mod spot_checks;
mod storage;
mod storage_crashes;
mod storage_faults;
mod storage_jobs;
mod storage_losses;
mod storage_money;
mod tenant_guide;
mod vpn;
mod vpn_faults;
mod vpn_isolation;
mod vpn_money;
mod vpn_sharing;
