//! Limits on everything that a manifest may contain. Providers apply them to untrusted input.

/// Maximum size of a `deploy.yaml`, in bytes.
pub const MAX_FILE_BYTES: usize = 256 * 1024;
/// Maximum nesting depth of a `deploy.yaml`.
pub(crate) const MAX_DEPTH: usize = 24;
/// Maximum number of keys, values, lists and maps in a `deploy.yaml`.
pub(crate) const MAX_NODES: usize = 30_000;
/// Maximum number of aliases (uses of anchors) in a `deploy.yaml`.
pub(crate) const MAX_ALIASES: usize = 200;
/// Maximum number of YAML documents in a `deploy.yaml`; all but one of them must be empty.
pub(crate) const MAX_DOCUMENTS: usize = 16;
/// Maximum size of a canonical manifest, in bytes.
pub const MAX_MANIFEST_BYTES: usize = 64 * 1024;
/// Maximum number of services of a deployment; an order has room for as many groups.
pub const MAX_SERVICES: usize = 12;
/// Maximum number of replicas of a service.
pub const MAX_REPLICAS: u16 = 1_000;
/// Maximum number of environment variables of a service.
pub const MAX_ENV: usize = 256;
/// Maximum size of one environment variable's value, argument or secret, in bytes.
pub const MAX_TEXT_BYTES: usize = 32 * 1024;
/// Maximum number of elements of a command or of its arguments.
pub const MAX_ARGS: usize = 256;
/// Maximum number of ports that a service exposes; every port of a range counts.
pub const MAX_PORTS: usize = 128;
/// Maximum number of host names that one port accepts.
pub const MAX_HOSTS: usize = 16;
/// Maximum number of volumes of a service, shared memory included.
pub const MAX_VOLUMES: usize = 16;
/// Maximum number of secrets of a service.
pub const MAX_SECRETS: usize = 32;
/// Maximum number of leased IP endpoints of a deployment.
pub const MAX_ENDPOINTS: usize = 8;
/// Maximum number of GPUs of one replica.
pub const MAX_GPUS: u8 = 64;
/// Longest lease that the order book accepts, in seconds: 180 days.
pub const MAX_DURATION: u32 = 180 * 24 * 3_600;
/// Longest `stop_grace` in seconds.
pub const MAX_STOP_GRACE: u32 = 3_600;
/// Longest `ready.within` in seconds.
pub const MAX_READY_WITHIN: u32 = 6 * 3_600;
/// Longest `live.every` and `live.timeout` in seconds.
pub(crate) const MAX_LIVE_SECONDS: u32 = 3_600;
/// Largest `live.failures`.
pub(crate) const MAX_LIVE_FAILURES: u32 = 1_000;
