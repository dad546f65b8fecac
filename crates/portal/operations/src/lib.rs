//! What a program may do with a tenant's key: rent leases, run jobs and keep services, within one spending limit.
//!
//! [`Operations`] has a method for each of these. Requests and answers are plain data with JSON schemas, so REST
//! (`iono-portal-api`) and MCP (`iono-mcp`) only pass them on. Two things bound a caller: the limit says what it can
//! spend, and [`LocalAccess`] says what it can reach on this machine.

mod claims;
mod costs;
mod ending;
mod feed;
mod field_names;
mod funding;
mod gpus;
mod job_view;
mod jobs;
mod leases;
mod limit;
mod local_access;
mod manifest_input;
mod market;
mod operations;
mod outputs;
mod services;
mod snapshots;
mod vaults;

pub use self::costs::CostQuery;
pub use self::feed::JobEvent;
pub use self::field_names::error_with_field_names;
pub use self::job_view::JobView;
pub use self::jobs::{JobRequest, JobsElsewhere, ResumeRequest};
pub use self::leases::{
    CopyRequest, ExecRequest, Executed, ExtendRequest, LeaseRequest, LogOptions, RateRequest, RemoteFile,
    Renewal, RenewalRequest, Rented, RestartRequest, UpdateRequest, lease_events, lease_usage,
};
pub use self::limit::Spending;
pub use self::local_access::LocalAccess;
pub use self::manifest_input::ManifestInput;
pub use self::market::MarketFilter;
pub use self::operations::{Operations, Payer, Settings};
pub use self::outputs::output_file;
pub use self::services::{
    ApiKeyRequest, ApiKeys, DownOptions, NewApiKey, ScaleRequest, ServiceRequest, SnapshotRequest,
};
pub use self::snapshots::{SnapshotView, TakeSnapshotRequest, TakenSnapshot, VaultChoice};
