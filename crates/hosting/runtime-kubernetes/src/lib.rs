//! Runs leases on Kubernetes (SP-26).
//!
//! Each lease has its own namespace with a quota, limits for each container and network policies that allow
//! traffic to the internet only. In it, each service is a Deployment, a StatefulSet if it has persistent storage,
//! or a Job if its process may end.
//!
//! - [`objects`] builds the Kubernetes objects of a workload; `snapshot` reads leases from a cluster's objects.
//!   Neither calls the API server.
//! - `cluster`: the connection to the API server, and a cache of the cluster's objects.
//! - `session`: log lines, commands, files and ports of replicas.
//! - `rollout`: changes of a lease, and how the router and the cluster follow them.
//! - `inventory`: capacity of the nodes and its use. `check`: what the cluster enforces.
//! - `manifests`, `pod_events`: stored manifests, and reactions to changes of pods.
//! - `claim_records`: which volumes hold the data of leases. `scheduling`: which nodes take their pods.
//! - `volumes`: what snapshots of volumes and their restore need.
//! - `traffic`, `guards`: limits on the traffic of leases, cut networks, and the record of connections.
//! - `prefetch`: pulls of the images that the owner keeps ready.
//! - `runtime` puts these together to an [`iono_runtime::Runtime`].

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod check;
mod claim_records;
mod cluster;
mod config;
mod guards;
mod inventory;
mod kubelet_events;
mod manifests;
mod names;
pub mod objects;
mod own_files;
mod own_pod;
mod pod_events;
mod pod_status;
mod prefetch;
mod quantity;
mod replica;
mod rollout;
mod runtime;
mod scheduling;
mod session;
mod snapshot;
#[cfg(test)]
mod test_pods;
mod traffic;
mod volumes;

pub use config::{ClusterConfig, KubernetesConfig};
pub use names::Names;
pub use runtime::KubernetesRuntime;

/// Places where a test may kill the process (`iono_telemetry::fail_point`).
pub const FAIL_POINTS: &[&str] = &[
    "kubernetes.after_space",
    "kubernetes.mid_send",
    "kubernetes.before_sign",
    "kubernetes.mid_update",
    "kubernetes.mid_restart",
    "kubernetes.mid_remove",
    "kubernetes.after_pods",
    "kubernetes.after_manifest",
];
