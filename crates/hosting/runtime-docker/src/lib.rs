//! Runs leases on Docker (API 1.41 and later, engine 20.10 and later): one bridge network per lease, one container
//! per replica. Everything is labelled with its owner, so that a provider without local state finds it again.
//!
//! `runtime` puts the parts together. Each imports only those above it:
//!
//! | concern | module |
//! |---|---|
//! | settings, subnets, folders on this machine | `config`, `subnets`, `folders` |
//! | connection, errors; names, labels and lists of the owner's objects | `engine` |
//! | the marked folder, and which volumes it must have | `volume_records`, `data_folder` |
//! | egress guard, rules between the services of a lease | `guard` |
//! | limits on traffic, cut networks, the record of connections | `traffic` |
//! | events, exits and their reasons | `events` |
//! | images that tenants upload | `uploaded` |
//! | images and digests, removal of unused images, disk space | `images`, `fetched_images`, `image_space` |
//! | images of the provider's own programs | `program_images` |
//! | volumes of limited size, images' own volumes, owners of their files | `volumes`, `image_files`, `users` |
//! | network, secrets in memory, manifests, logs | `mtu`, `network`, `secrets`, `manifests`, `logs` |
//! | commands, scripts, files, forwarded ports, live output | `exec`, `shell`, `copy`, `forward`, `attach` |
//! | apply, rolling updates, readiness, observed state, removal, trial containers | `leases` |
//! | disk quotas, disks, usage, capabilities | `layer_size`, `quota`, `disks`, `usage`, `nvidia_toolkit`, `check` |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod attach;
mod check;
pub mod config;
mod copy;
mod data_folder;
mod disks;
mod engine;
mod events;
mod exec;
mod fetched_images;
mod folders;
mod forward;
mod guard;
mod image_files;
mod image_space;
mod images;
mod layer_claims;
mod layer_size;
mod leases;
mod logs;
mod manifests;
mod mtu;
mod network;
mod nvidia_toolkit;
mod oversized_images;
mod program_images;
mod quota;
mod runtime;
mod sandbox;
mod secrets;
mod shell;
mod subnets;
mod traffic;
mod uploaded;
mod usage;
mod users;
mod volume_file;
mod volume_records;
mod volumes;

pub use config::{DockerConfig, Egress};
pub use runtime::DockerRuntime;
pub use subnets::Ipv4Network;

/// Points at which a test may kill the process (`iono_telemetry::fail_point`).
pub const FAIL_POINTS: &[&str] = &[
    "docker.after_network",
    "docker.after_volume",
    "docker.after_create",
    "docker.after_start",
    "docker.mid_update",
    "docker.mid_remove",
    "docker.after_manifest",
];
