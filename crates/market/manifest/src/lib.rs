//! Reads `deploy.yaml` and makes the order for the chain and the manifest for the provider from it.
//!
//! ```text
//! deploy.yaml ── parse ──▶ Deployment ── order ──▶ OrderPlan       (on chain: resources, groups, price, conditions)
//!                              └─ resolve(secrets) ─▶ LeaseManifest (off chain: canonical bytes; on chain: salted hash)
//! ```
//!
//! Files in ICL 1.0 and in Akash's SDL 2.0 and 2.1 work unchanged. `docs/reference/manifest.md` specifies the format, the
//! canonical form and the hash.
//!
//! ```no_run
#![doc = include_str!("../examples/plan_order.rs")]
//! ```

mod canonical;
mod deployment;
mod diagnostic;
mod fits;
mod lease;
mod limits;
mod parse;
mod price;
mod rules;
mod secret;
mod text;
mod validate;
mod yaml;

pub use canonical::{DecodeError, Salt, hash};
pub use deployment::{
    Deployment, DeploymentService, Format, Mode, OrderPlan, SecretSource, SecretTarget, resolve,
};
pub use diagnostic::{Diagnostic, Diagnostics, Severity};
pub use fits::ExceedsOrder;
pub use lease::live::Live;
pub use lease::{
    Credentials, Expose, HttpOptions, HttpProbe, LeaseManifest, Protocol, PullPolicy, Ready, SecretFile,
    Service, ServiceGpu, ServiceResources, User, Volume, VolumeKind,
};
pub use limits::{
    MAX_ARGS, MAX_DURATION, MAX_ENDPOINTS, MAX_ENV, MAX_FILE_BYTES, MAX_GPUS, MAX_HOSTS, MAX_MANIFEST_BYTES,
    MAX_PORTS, MAX_READY_WITHIN, MAX_REPLICAS, MAX_SECRETS, MAX_SERVICES, MAX_STOP_GRACE, MAX_TEXT_BYTES,
    MAX_VOLUMES,
};
pub use parse::{parse, required_architecture, requires_attestation};
pub use price::Price;
pub use secret::Secret;
#[allow(deprecated)]
pub use text::decode;
pub use text::decode_text;
