//! A gateway with HTTPS and an API key in front of one server, without a controller. It runs in a child of the
//! benchmark, so that its processor time can be read.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Result;
use iono_gateway::{Access, CertificateSource, Gateway, GatewayConfig, Https, KeyHash, Replica, ReplicaId};
use metrics_exporter_prometheus::PrometheusBuilder;
use serde::{Deserialize, Serialize};
use tokio::process::Command;

use super::{API_KEY, DOMAIN};

/// Has the [`Standalone`] of a child, as JSON.
const ROLE_VARIABLE: &str = "IONO_BENCH_GATEWAY";

#[derive(Serialize, Deserialize)]
pub(super) struct Standalone {
    pub(super) listen: SocketAddr,
    pub(super) chain_and_key: PathBuf,
    pub(super) server: SocketAddr,
}

impl Standalone {
    /// The command that starts the child.
    pub(super) fn command(&self) -> Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        command.env(ROLE_VARIABLE, serde_json::to_string(self)?);
        Ok(command)
    }
}

/// Returns whether this process was such a child.
pub(crate) async fn run_if_child() -> Result<bool> {
    let Ok(json) = std::env::var(ROLE_VARIABLE) else { return Ok(false) };
    let Standalone { listen, chain_and_key, server } = serde_json::from_str(&json)?;
    // A controller records metrics, so their cost belongs to the measurement.
    PrometheusBuilder::new().install_recorder()?;
    let certificate = CertificateSource::Files { chain: chain_and_key.clone(), key: chain_and_key };
    let gateway = Gateway::start(GatewayConfig {
        https: Some(Https { listen, domain: DOMAIN.to_owned(), certificate }),
        access: Access::Keys(vec![KeyHash::of(API_KEY)]),
        ..GatewayConfig::default()
    })?;
    gateway.set_replicas(vec![Replica::new(ReplicaId(1), Arc::new(server))]);
    tokio::signal::ctrl_c().await?;
    Ok(true)
}
