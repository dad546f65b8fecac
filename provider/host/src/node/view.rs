//! What a host last saw of the chain, the engine and the machine.

use std::path::PathBuf;
use std::time::Instant;

use alloy::primitives::Address;
use iono_bindings::{ProfileWord, TokenWord};
use iono_runtime::{Enforcement, Machine};

use crate::config::Engine;
use crate::market::reader::Head;

/// Cached state of the chain, the engine and the machine.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// The newest block.
    pub head: Head,
    /// When the chain was last reached.
    pub last_contact: Option<Instant>,
    /// Whether all blocks up to the head were processed.
    pub caught_up: bool,
    /// The provider's profile in the registry.
    pub profile: ProfileWord,
    /// Payment tokens by id.
    pub tokens: Vec<TokenWord>,
    /// The tokens' ERC-20 contracts.
    pub assets: Vec<Address>,
    /// Why the engine cannot take new leases, if it fails.
    pub engine_problem: Option<String>,
    /// Whether the engine can assign GPUs; `None` until it has answered.
    pub gpu_support: Option<Enforcement>,
    /// Capacity of a cluster's machines; `None` until known, and on Docker.
    pub machines: Option<Vec<Machine>>,
    /// Why leases are not isolated from each other, if so.
    pub isolation_problem: Option<String>,
    /// Why the disk cannot take new leases, if so.
    pub disk_problem: Option<String>,
    /// MiB that leases can use on this machine's disks; `None` until known, and for a cluster.
    pub storage: Option<u64>,
    /// Directories on the disks that the engine writes to.
    pub disks: Vec<PathBuf>,
    /// Why transactions cannot be sent, if so: the hot key lacks gas, or the gateway is unreachable.
    pub send_blocker: Option<String>,
    /// Whether it runs nodes of trusted functions.
    pub serves_functions: bool,
    /// For a gateway: the features that all its connected light nodes have.
    pub light_node_features: Vec<String>,
}

impl View {
    /// Nothing was seen yet, and that prevents bids.
    pub(super) fn at_start(engine: Engine) -> Self {
        Self {
            engine_problem: Some("the container engine was not asked yet".to_owned()),
            send_blocker: Some("it is not known yet whether anything can be sent to the chain".to_owned()),
            isolation_problem: (engine == Engine::Kubernetes)
                .then(|| "it is not known yet whether the cluster keeps leases apart".to_owned()),
            disk_problem: Some("the disks were not looked at yet".to_owned()),
            ..Self::default()
        }
    }
}
