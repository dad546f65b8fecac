//! The provider's side of the lease API (SP-28): what tenants can do with their leases, and access checks.

pub mod access;
pub(crate) mod access_log;
pub mod problems;
pub mod public_info;
pub mod service;
mod stats;
pub mod status;
pub mod stream;
