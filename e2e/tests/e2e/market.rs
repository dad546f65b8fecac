//! Orders, leases and their money, with the devnet, the launch of a market and the released records.

mod any_wallet;
mod block_time;
mod bursts;
mod client;
mod deploy_guide;
mod devnet;
mod economy;
mod faults;
mod gas;
mod invited;
mod large_market;
mod lease;
mod manifests;
mod monitoring;
mod month;
mod quorum;
#[cfg(feature = "released")]
mod released;
mod reorgs;
mod rpc_costs;
mod stages;
mod tenant_guide;
mod tutorial_operators;
mod tutorials;
pub(crate) mod without_ether;
