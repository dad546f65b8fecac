//! The capacity of this machine, or of the cluster, that can be offered (SP-31), for commands.

use alloy::primitives::Address;
use anyhow::Result;
use iono_host::capacity::{MachineOffer, cluster};
use iono_host::config::{Config, Engine};
use iono_host::machine::{self, MachineInspection};
use iono_primitives::ProviderId;
use iono_runtime::{Owner, Vault};

use crate::backend;

/// Measures this machine and, if it has GPUs, asks the engine whether it can assign them; or asks the cluster.
///
/// # Errors
/// When the machine cannot be measured, or the cluster cannot be asked.
pub async fn inspect(config: &Config) -> Result<MachineInspection> {
    if config.runtime.engine == Engine::Docker {
        return machine::inspect(config).await;
    }
    // The owner matters only for running workloads, which are not read here.
    let no_owner = Owner { chain_id: 0, registry: Address::ZERO, provider: ProviderId(0) };
    let runtime = backend::open(config, Vault::new(&[0; 32], no_owner)).await?;
    let machines = runtime.machines().await?.unwrap_or_default();
    let all = cluster::offer(&machines, &config.runtime.kubernetes);
    Ok(MachineInspection {
        local: None,
        offer: MachineOffer::limited(all, &config.reserve, &config.offer),
        gpu_support_error: None,
    })
}

/// As [`inspect`], but does not measure this machine: its offer has no compute tier.
///
/// # Errors
/// As [`inspect`].
pub async fn inspect_capacity(config: &Config) -> Result<MachineInspection> {
    match config.runtime.engine {
        Engine::Docker => machine::inspect_capacity(config).await,
        Engine::Kubernetes => inspect(config).await,
    }
}
