//! Lets the gateway check that this machine has what it offers (SP-34).

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use alloy::primitives::{Address, keccak256};
use anyhow::{Context as _, Result};
use async_trait::async_trait;
use iono_host::challenge::{ChallengeEngine, gateway_check};
use iono_host::config::Config;
use iono_host::engine;
use iono_host::node::HostNode;
use iono_runtime::{Owner, Runtime, Vault};
use iono_runtime_docker::DockerRuntime;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

/// A local port that leads to the checks. The tunnel connects the gateway to it.
pub(crate) struct GatewayChecks {
    listener: TcpListener,
    engine: EngineForChecks,
}

impl GatewayChecks {
    /// Opens the port. `leases` is the owner of this node's leases.
    pub(crate) async fn open(config: &Config, key: &[u8; 32], leases: &Owner) -> Result<Self> {
        let listener =
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.context("cannot open a port for checks")?;
        // Containers of checks are no leases, so they have an owner of their own.
        let registry = keccak256([b"checks".as_slice(), leases.registry.as_slice()].concat());
        let owner = Owner { registry: Address::from_word(registry), ..leases.clone() };
        Ok(Self {
            listener,
            engine: EngineForChecks { config: config.clone(), vault: Vault::new(key, owner) },
        })
    }

    pub(crate) fn address(&self) -> Result<SocketAddr> {
        Ok(self.listener.local_addr()?)
    }

    /// Answers one check after the other, until the token is cancelled.
    pub(crate) async fn run(self, node: Arc<HostNode>, token: CancellationToken) {
        let serve = async {
            loop {
                let (gateway, _) = iono_net::accept(&self.listener).await;
                gateway_check::serve(&node, &self.engine, gateway).await;
            }
        };
        token.run_until_cancelled(serve).await;
    }
}

struct EngineForChecks {
    config: Config,
    vault: Vault,
}

#[async_trait]
impl ChallengeEngine for EngineForChecks {
    async fn open(&self) -> Result<Arc<dyn Runtime>> {
        Ok(Arc::new(DockerRuntime::new(engine::docker_config(&self.config, self.vault.clone())?)))
    }
}
