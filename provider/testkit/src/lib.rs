//! A tenant for tests of daemons that host leases: it places orders, resolves them, sends manifests and requests
//! the services' URLs. It uses chain and daemons directly, without the command line. Also the logs of such
//! daemons.
#![allow(clippy::unwrap_used, missing_docs)] // a failed test panics

mod manifests;
mod running;
mod service_manager;
pub mod traffic;
mod visitor;

use std::time::Duration;

use alloy::primitives::B256;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::{IOrderBook, IProviderRegistry, LeaseWords, Terms};
use iono_identity::authorisation::Domain;
use iono_identity::{ClientIdentity, IdentityRequest, Pin};
use iono_lease_api::{Client, SaltedManifest};
use iono_manifest::LeaseManifest;
use iono_primitives::{LeaseId, LeaseState, OrderId, ProviderId, Rate, WalletId};
use iono_testkit::{Devnet, TENANT_DEPOSIT, docker, eventually};

pub use iono_testkit::TEST_TIMEOUT;
pub use manifests::{hello, hello_with_volume, spec};
pub use running::Running;
pub use service_manager::ServiceManager;
pub use visitor::Visitor;

/// A tenant with a wallet on its own chain, and the port at which its workloads answer.
pub struct Tenant {
    pub devnet: Devnet,
    pub key: PrivateKeySigner,
    pub wallet: WalletId,
    /// The router's HTTP port on this machine.
    pub http: u16,
}

/// A lease and the manifest that its order names.
pub struct PlacedOrder {
    pub lease: LeaseId,
    pub manifest: SaltedManifest,
    pub nonce: String,
}

impl Tenant {
    /// Funds a tenant whose workloads answer at the port `http`.
    pub async fn on(devnet: Devnet, http: u16) -> Self {
        let key = devnet.anvil.key(3);
        let wallet = devnet.setting_up(devnet.wallet(&key, TENANT_DEPOSIT)).await.unwrap();
        Self { devnet, key, wallet, http }
    }

    /// An hour for at most a dollar; `flags` are [`iono_bindings::order_flags`].
    pub fn terms(&self, flags: u8) -> Terms {
        Terms { flags, ..self.devnet.terms(self.wallet, Rate::from_hourly("1").unwrap()) }
    }

    /// Orders a manifest whose service answers with `nonce`.
    pub async fn place_order(&self, nonce: &str, manifest: LeaseManifest, terms: Terms) -> PlacedOrder {
        let manifest = SaltedManifest::new(B256::random(), manifest);
        let order = self.devnet.place_order(&self.key, terms, spec(&manifest)).await.unwrap();
        PlacedOrder { lease: order.into(), manifest, nonce: nonce.to_owned() }
    }

    /// Waits until there is a bid.
    pub async fn until_bid(&self, ordered: &PlacedOrder) {
        let has_bid = self.devnet.anvil.with_fewer_blocks(self.has_bid_within(ordered, TEST_TIMEOUT));
        assert!(has_bid.await.unwrap(), "no bid for {}", ordered.lease);
    }

    /// Whether there is a bid within this time.
    pub async fn has_bid_within(&self, ordered: &PlacedOrder, limit: Duration) -> bool {
        let orders = IOrderBook::new(self.devnet.book.order_book, self.devnet.anvil.provider());
        let bids = || async {
            let bids = orders.bidsOf(OrderId::from(ordered.lease).into()).call().await.ok()?;
            (!bids.is_empty()).then_some(())
        };
        eventually("the bid", limit, bids).await.is_ok()
    }

    /// Resolves an order as soon as its seed exists, as a keeper does.
    pub async fn resolve(&self, ordered: &PlacedOrder) {
        self.devnet.resolve(&self.key, ordered.lease.into()).await.unwrap();
    }

    /// Waits for the bid, resolves the order, and waits for the confirmation.
    pub async fn activate(&self, ordered: &PlacedOrder) {
        self.until_bid(ordered).await;
        self.resolve(ordered).await;
        self.until_state(ordered.lease, LeaseState::Active).await;
    }

    /// Waits until a lease is in a state.
    pub async fn until_state(&self, lease: LeaseId, state: LeaseState) -> LeaseWords {
        self.devnet.until_lease(lease, state).await.unwrap()
    }

    pub async fn close(&self, lease: LeaseId) {
        self.devnet.close_lease(&self.key, lease).await.unwrap();
    }

    /// The tenant's identity for lease APIs, signed by the wallet's owner.
    pub async fn identity(&self) -> ClientIdentity {
        let book = &self.devnet.book;
        let request = IdentityRequest {
            domain: Domain { chain_id: book.chain_id, lease_access: book.lease_access },
            wallet: self.wallet,
            lease: None,
            write: true,
            nonce: 0,
            lifetime: Duration::from_secs(3_600),
        };
        ClientIdentity::issue(&self.key, &request).await.unwrap()
    }

    /// The registered keys of a provider: the current one, and the next one or zero.
    pub async fn pins_of(&self, provider: ProviderId) -> Vec<Pin> {
        let registry =
            IProviderRegistry::new(self.devnet.book.provider_registry, self.devnet.anvil.provider());
        let pin = Pin(registry.record(provider.into()).call().await.unwrap().pin);
        vec![pin, Pin(registry.nextPin(provider.into()).call().await.unwrap())]
    }

    /// Sends the manifest and waits until the service answers with its nonce.
    pub async fn send_manifest(&self, client: &Client, ordered: &PlacedOrder) {
        eventually("the manifest to be taken", TEST_TIMEOUT, || async {
            client.put_manifest(ordered.lease, &ordered.manifest).await.ok()
        })
        .await
        .unwrap();
        self.until_served(ordered).await;
    }

    /// Waits for HTTP 200 with the nonce.
    pub async fn until_served(&self, ordered: &PlacedOrder) {
        eventually("HTTP 200 with the nonce", TEST_TIMEOUT, || async {
            self.is_served(ordered).await.then_some(())
        })
        .await
        .unwrap();
    }

    /// Whether the URL answers with the nonce now.
    pub async fn is_served(&self, ordered: &PlacedOrder) -> bool {
        let host = format!("web-{}.apps.localhost:{}", ordered.lease, self.http);
        let answer = iono_testkit::http::client()
            .get(format!("http://127.0.0.1:{}/", self.http))
            .header("host", host)
            .timeout(Duration::from_secs(30))
            .send()
            .await;
        match answer {
            Ok(answer) if answer.status().is_success() => {
                answer.text().await.unwrap_or_default().contains(&ordered.nonce)
            }
            _ => false,
        }
    }
}

/// Ids of a lease's objects in the engine: `kind` is Docker's command to list them (`ps -a`, `network ls`),
/// `owner` the daemon's label.
pub async fn docker_ids(kind: &[&str], owner: &str, lease: LeaseId) -> Vec<String> {
    let owner = format!("label=network.ionosphere.owner={owner}");
    let lease = format!("label=network.ionosphere.lease={lease}");
    let args = [kind, &["-q", "--filter", &owner, "--filter", &lease]].concat();
    docker::run(&args).await.unwrap().lines().map(str::to_owned).collect()
}
