//! The market as this host knows it from the chain: orders, its leases, payment tokens and its provider's profile.

pub(crate) mod abuse_record;
pub(crate) mod catch_up;
pub mod events;
pub mod followed_logs;
pub mod host_id;
pub mod lease;
pub mod lease_search;
pub mod lease_times;
pub mod reader;
pub mod seen_bids;
pub mod stale_light_nodes;
pub mod state;
pub mod tracked_order;
