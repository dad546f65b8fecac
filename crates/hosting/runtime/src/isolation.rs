//! What tenants' containers may do, the same on every engine. The networks that they must not reach are listed in
//! `iono-net`.

/// Linux capabilities of a container's root user: Docker's defaults without raw sockets (no forged packets),
/// device nodes and file capabilities.
pub const CAPABILITIES: [&str; 11] = [
    "AUDIT_WRITE",
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "FSETID",
    "KILL",
    "NET_BIND_SERVICE",
    "SETGID",
    "SETPCAP",
    "SETUID",
    "SYS_CHROOT",
];

/// The variable that tells NVIDIA's container runtime which GPUs a container gets. Images set it to `all`, which
/// takes effect where that runtime is the default one: tenants must never set it.
pub const VISIBLE_GPUS: &str = "NVIDIA_VISIBLE_DEVICES";
