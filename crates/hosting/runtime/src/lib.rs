//! The interface to container engines: run the workloads of a provider's leases and report on them.
//!
//! One trait, [`Runtime`], and one conformance suite (feature `conformance`) for all backends (Docker,
//! Kubernetes). Everything that a backend creates is labelled with its [`Owner`], so a provider that lost its disk
//! finds its leases, their replicas and their sealed manifests again by [`Runtime::observe`].

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod api;
pub mod archive;
pub mod blobs;
#[cfg(feature = "conformance")]
pub mod conformance;
mod convert;
mod disk;
pub mod error;
mod event_log;
pub mod follow;
pub mod isolation;
mod kept_logs;
mod lease_locks;
mod machine;
pub mod observed;
mod problem;
pub mod shell;
pub mod shell_copy;
pub mod stream;
pub mod traffic;
pub mod unfinished;
pub mod upload;
pub mod usage;
pub mod vault;
pub mod volumes;
pub mod workload;

pub use api::{EndpointUpdater, Runtime};
pub use archive::UserIds;
pub use disk::{disk_error, remove_dir};
pub use error::RuntimeError;
pub use event_log::{EventLog, now};
pub use iono_manifest::{
    Credentials, HttpProbe, Live, PullPolicy, Ready, Secret, SecretFile, User, VolumeKind,
};
pub use kept_logs::{KEPT_LINES, KeptLogs};
pub use lease_locks::{LeaseLocks, Removal};
pub use machine::{AgentAnswer, AgentStatus, Bandwidth, Disk, Machine, MachineResources};
pub use observed::{
    Capabilities, Crashes, Enforcement, Exit, ExitReason, Limit, ObservedLease, ObservedService, Replica,
    ReplicaState, Right, STABLE_AFTER,
};
pub use problem::{Problem, ProblemKind};
pub use shell::ReplicaShell;
pub use stream::{
    ByteStream, Connection, Event, EventKind, EventStream, ExecInput, ExecOutput, ExecRequest, ExecSession,
    LeaseStream, LogLine, LogOptions, LogStream, MAX_LOG_LINE_BYTES, OutputKind, TtySize,
};
pub use usage::{MAX_MEASURED_REPLICAS, Usage};
pub use vault::{Vault, VaultError};
pub use workload::{
    Owner, Port, Protocol, READY_TIME_HINT, RestartPolicy, Service, ServiceLimits, Volume, Workload,
};
