//! Docker with the configured settings.

use alloy::primitives::Address;
use anyhow::Result;
use iono_primitives::ProviderId;
use iono_runtime::{Owner, Vault};
use iono_runtime_docker::{DockerConfig, DockerRuntime, Egress};
use iono_time::Timestamp;

use crate::allowance::Allowance;
use crate::config::{self, Config};

/// The configuration of this machine's Docker engine.
///
/// # Errors
/// When `runtime.addresses` is not an address block.
pub fn docker_config(config: &Config, vault: Vault) -> Result<DockerConfig> {
    let runtime = &config.runtime;
    Ok(DockerConfig {
        socket: runtime.docker.clone(),
        state_dir: Some(config.data_dir.clone()),
        addresses: runtime.addresses.parse()?,
        dns: runtime.dns.clone(),
        egress: match runtime.egress {
            config::Egress::Guard => Egress::Guard,
            config::Egress::External => Egress::External,
        },
        traffic_rules: Allowance::new(config.traffic_limits(), Timestamp::EPOCH).rules(),
        private_registries: runtime.private_registries.clone(),
        own_registries: crate::own_registries::load(&runtime.own_registries)?,
        image_space: runtime.image_space.map(|space| u64::from(space.0) << 20),
        upload_space: runtime.upload_space.map(|space| u64::from(space.0) << 20),
        disk_floor: u64::from(runtime.disk_floor.0) << 20,
        sandbox: runtime.sandbox.clone(),
        ..DockerConfig::new(vault, config.engine_dir())
    })
}

/// Docker without a provider's identity, to inspect the machine.
///
/// # Errors
/// As [`docker_config`].
pub fn docker_for_inspection(config: &Config) -> Result<DockerRuntime> {
    let nobody = Owner { chain_id: 0, registry: Address::ZERO, provider: ProviderId(0) };
    Ok(DockerRuntime::new(docker_config(config, Vault::new(&[0; 32], nobody))?))
}
