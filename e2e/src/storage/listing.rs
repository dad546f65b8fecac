//! All that a holder needs of its provider: an entry in the registry, and a public answer that names the holder. A real
//! provider's daemon would also follow the chain and watch a container engine, which a test of vaults only pays for.

use std::sync::Arc;
use std::time::Duration;

use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use axum::routing::get;
use axum::{Json, Router};
use iono_http::{Connection, ConnectionLimits, Protocol, Server};
use iono_identity::{ServerIdentity, server_config};
use iono_lease_api::{Capacity, Hosting, ProviderInfo};
use iono_primitives::ProviderId;
use iono_testkit::{Devnet, ProviderSetup};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// A registered provider that names a holder and runs no leases. It answers until it is dropped.
pub(crate) struct Listing {
    pub(super) provider: ProviderId,
    server: JoinHandle<()>,
}

impl Listing {
    /// Registers a provider with an owner of its own, which names the holder at this `KEY@HOST:PORT`.
    pub(super) async fn start(devnet: &Devnet, holder: &str) -> Result<Self> {
        let identity = ServerIdentity::from_ed25519(&rand::random())?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let setup = ProviderSetup {
            pin: identity.pin().0,
            endpoint: listener.local_addr()?.to_string(),
            stake: 1_000,
            ..ProviderSetup::new(PrivateKeySigner::random(), PrivateKeySigner::random())
        };
        let provider = devnet.setting_up(devnet.provider(&setup)).await?;

        let info = public_info(devnet, provider, holder);
        let routes = Router::new().route("/v1/provider", get(async move || Json(info)));
        let tls = Arc::new(server_config(&identity)?);
        let serve = move |connection: Connection| {
            let handshake = connection.accept_tls(Arc::clone(&tls), HANDSHAKE_TIMEOUT);
            let routes = routes.clone();
            async move { handshake.await?.serve(routes, Protocol::Unlimited).await }
        };
        let mut server = Server::new(listener, ConnectionLimits::NONE);
        Ok(Self { provider, server: tokio::spawn(async move { server.serve_with(serve).await }) })
    }
}

impl Drop for Listing {
    fn drop(&mut self) {
        self.server.abort();
    }
}

fn public_info(devnet: &Devnet, provider: ProviderId, holder: &str) -> ProviderInfo {
    ProviderInfo {
        provider,
        software: "listing of a test".to_owned(),
        api: 1,
        chain_id: devnet.book.chain_id,
        lease_access: devnet.book.lease_access,
        region: "local".to_owned(),
        draining: false,
        capacity: Capacity::default(),
        free: Capacity::default(),
        prices: None,
        hosting: Hosting::default(),
        services: [("storage".to_owned(), holder.to_owned())].into(),
    }
}
