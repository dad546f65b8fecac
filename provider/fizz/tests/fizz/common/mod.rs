//! A subnet on a real chain and a real engine: a provider that is the gateway of one light node, and a tenant who
//! orders from light nodes only.

use std::net::Ipv4Addr;
use std::process::Command;

use iono_bindings::IFizzRegistry;
use iono_bindings::words::order_flags;
use iono_identity::{Pin, ServerIdentity};
use iono_lease_api::Client;
use iono_manifest::{Expose, LeaseManifest, Protocol, Secret};
use iono_primitives::{LeaseId, LightNodeId, ProviderId};
use iono_provider_testkit::{PlacedOrder, Running, ServiceManager, Tenant, docker_ids};
use iono_testkit::deviations::LIGHT_NODE_PAUSE_AFTER;
use iono_testkit::{
    Devnet, Instance, Program, ProviderListeners, ProviderSetup, Setup, docker, eventually, free_port,
    free_port_range,
};
use serde_json::Value;

pub(crate) mod tap;

pub(crate) use tap::Tap;

pub(crate) use iono_provider_testkit::TEST_TIMEOUT;

const PRICES: &str = "prices = { cpu = 0.01, memory = 0.002 }";
/// A gateway checks most of what a light node offers, at a random moment. That must not take this whole machine.
const SMALL_OFFER: &str = "offer = { memory = '1Gi', storage = '1Gi' }";

/// A configured subnet whose daemons do not run yet.
pub(crate) struct Subnet {
    tenant: Tenant,
    pub(crate) provider: ProviderId,
    pub(crate) light_node_id: LightNodeId,
    pub(crate) endpoint: String,
    pub(crate) gateway: Instance,
    /// The light node.
    pub(crate) fizz: Instance,
    /// Captures of the traffic between tenants and the gateway's lease API, and between the gateway and the light
    /// node.
    pub(crate) taps: [Tap; 2],
}

impl std::ops::Deref for Subnet {
    type Target = Tenant;
    fn deref(&self) -> &Tenant {
        &self.tenant
    }
}

impl Drop for Subnet {
    /// Removes the containers of this chain. A solver whose light node was killed would keep its memory.
    fn drop(&mut self) {
        let format = r#"{{.ID}} {{.Label "network.ionosphere.owner"}}"#;
        let Ok(listed) = Command::new("docker").args(["ps", "--all", "--format", format]).output() else {
            return;
        };
        let owner_prefix = format!("{}.", self.devnet.book.chain_id);
        for line in String::from_utf8_lossy(&listed.stdout).lines() {
            if let Some((id, owner)) = line.split_once(' ')
                && owner.starts_with(&owner_prefix)
            {
                // `tools/sweep` removes what this leaves.
                let _ = Command::new("docker").args(["rm", "--force", id]).output();
            }
        }
    }
}

impl Subnet {
    pub(crate) async fn open() -> Self {
        let devnet = Devnet::mining().await.unwrap();
        docker::hello_image().await.unwrap();
        let owner = devnet.anvil.key(1);
        let hot = devnet.anvil.key(2);
        let lender = devnet.anvil.key(4);
        let listeners = ProviderListeners::reserve(Ipv4Addr::LOCALHOST.into()).unwrap();
        let tunnel = free_port().unwrap();
        let taps = [Tap::to(listeners.lease_api.port()).await, Tap::to(tunnel).await];
        let endpoint = format!("127.0.0.1:{}", taps[0].port);
        let gateway = devnet.instance(Program::Provider, Setup::SingleDaemon, "provider").unwrap();
        let fizz = devnet.instance(Program::Fizz, Setup::SingleDaemon, "fizz").unwrap();

        let mut setup = ProviderSetup::new(owner.clone(), hot.clone());
        setup.endpoint = endpoint.clone();
        setup.offers_fizz = true;
        setup.pin = make_tls_key(&gateway).0;
        let register = async {
            let provider = devnet.provider(&setup).await?;
            devnet.subnet(&owner, provider, 8_000).await?;
            Ok((provider, devnet.light_node(&lender, provider, make_tls_key(&fizz).0).await?))
        };
        let (provider, light_node_id) = devnet.setting_up(register).await.unwrap();

        gateway.write_hot_key(&hot).await.unwrap();
        gateway.configure(&listeners.settings("apps.localhost")).unwrap();
        let tenant = Tenant::on(devnet, listeners.http_port).await;
        let subnet = Self { tenant, provider, light_node_id, endpoint, gateway, fizz, taps };
        subnet.configure_gateway(tunnel);
        subnet.configure_light_node();
        subnet
    }

    fn configure_gateway(&self, tunnel: u16) {
        let settings = format!(
            r#"{PRICES}
[public]
endpoint = "{endpoint}"
[subnet]
listen = "127.0.0.1:{tunnel}"
pause_after = "{LIGHT_NODE_PAUSE_AFTER}"
[telemetry]
filter = "info,iono_provider=debug,iono_host=debug"
"#,
            endpoint = self.endpoint,
        );
        self.gateway.configure(&settings).unwrap();
    }

    fn configure_light_node(&self) {
        let first_port = free_port_range().unwrap();
        let settings = format!(
            r#"{PRICES}
{SMALL_OFFER}
[gateway]
address = "127.0.0.1:{tunnel}"
provider = {provider}
fizz = {fizz}
[listen]
ports = "{first_port}-{last_port}"
[runtime]
addresses = "10.202.0.0/16"
[telemetry]
filter = "info,iono_fizz=debug,iono_host=debug,iono_tunnel=debug"
"#,
            tunnel = self.taps[1].port,
            provider = self.provider,
            fizz = self.light_node_id,
            last_port = first_port + 99,
        );
        self.fizz.configure(&settings).unwrap();
    }

    /// Has the gateway check the light node every few seconds, which offers little. Call it before they start.
    pub(crate) fn check_often(&self) {
        self.gateway.configure("subnet.check_every = '4s'").unwrap();
        self.fizz.configure("offer = { cpu = '0.2', memory = '64Mi', storage = '64Mi' }").unwrap();
    }

    /// Has the light node adopt the prices that its owner announces. Call it before it starts.
    pub(crate) fn adopt_announced_prices(&self) {
        self.fizz.configure("pricing.announced = true").unwrap();
    }

    /// The light node as `provider gateway` shows it.
    pub(crate) async fn light_node_status(&self) -> Option<Value> {
        self.gateway.json(&["gateway"]).await.ok()?.get(0).cloned()
    }

    pub(crate) async fn gateway(&self) -> Running {
        Running::new("gateway", self.gateway.run().await.unwrap())
    }

    /// Starts the gateway with the sockets that `manager` holds.
    pub(crate) async fn gateway_under(&self, manager: &mut ServiceManager) -> Running {
        let launch = self.gateway.launch_through(&manager.wrapper()).arg("run");
        let mut gateway = Running::new("gateway", launch.start().unwrap());
        self.gateway.until_ready(&mut gateway).await.unwrap();
        gateway
    }

    pub(crate) async fn light_node(&self) -> Running {
        Running::new("light node", self.fizz.run().await.unwrap())
    }

    /// Waits until the light node is ready, however it was started.
    pub(crate) async fn light_node_ready(&self) {
        let ready = || async { self.is_light_node_ready().await.then_some(()) };
        eventually("a light node that is ready", TEST_TIMEOUT, ready).await.unwrap();
    }

    /// Whether the light node is ready now.
    pub(crate) async fn is_light_node_ready(&self) -> bool {
        self.fizz.is_ready().await
    }

    /// Starts the light node without waiting until it is ready. Returns the URL of its health as well.
    pub(crate) fn launch_light_node(&self) -> (Running, String) {
        (Running::new("light node", self.fizz.start(None).unwrap()), self.fizz.ready_url())
    }

    /// Has the light node claim another id.
    pub(crate) fn claim_id(&self, id: u32) {
        self.fizz.configure(&format!("gateway.fizz = {id}")).unwrap();
    }

    /// Orders an hour of the hello image from light nodes only.
    pub(crate) async fn order(&self, nonce: &str) -> PlacedOrder {
        self.order_with(nonce, &[]).await
    }

    /// Like [`Self::order`], with more environment variables.
    pub(crate) async fn order_with(&self, nonce: &str, variables: &[(&str, &str)]) -> PlacedOrder {
        let mut manifest = hello(nonce);
        for (name, value) in variables {
            manifest.services[0].env.insert((*name).to_owned(), Secret::new(*value));
        }
        self.order_of(nonce, manifest).await
    }

    /// Orders an hour of a manifest whose service answers with `nonce`.
    pub(crate) async fn order_of(&self, nonce: &str, manifest: LeaseManifest) -> PlacedOrder {
        let mut terms = self.terms(order_flags::FIZZ);
        // The gateway's fifth of the price has to pay for its gas.
        terms.maxRate *= alloy::primitives::aliases::U80::from(5);
        self.place_order(nonce, manifest, terms).await
    }

    /// The tenant's client of the light node's lease API.
    pub(crate) async fn client(&self) -> Client {
        let registry = self.devnet.book.fizz_registry.unwrap();
        let registry = IFizzRegistry::new(registry, self.devnet.anvil.provider());
        let node = registry.node(self.light_node_id.into()).call().await.unwrap();
        let identity = self.identity().await;
        Client::for_light_node(&self.endpoint, self.light_node_id, vec![Pin(node.pin)], Some(&identity))
            .unwrap()
    }

    /// The registered key of the gateway's provider.
    pub(crate) async fn provider_pin(&self) -> Pin {
        self.pins_of(self.provider).await[0]
    }

    /// Has the provider make a new TLS key.
    pub(crate) async fn rotate_provider_pin(&self) {
        self.gateway.json(&["rotate-pin"]).await.unwrap();
    }

    /// The light node's containers for a lease.
    pub(crate) async fn containers(&self, lease: LeaseId) -> Vec<String> {
        let book = &self.devnet.book;
        let owner = format!("{}.{:#x}.{}", book.chain_id, book.fizz_registry.unwrap(), self.light_node_id);
        docker_ids(&["ps", "-a"], &owner, lease).await
    }

    /// Sends the manifest through the gateway and waits for the answer with its nonce.
    pub(crate) async fn serve(&self, ordered: &PlacedOrder) {
        self.send_manifest(&self.client().await, ordered).await;
    }
}

/// Makes a daemon's TLS key before its first start, so that the registry can have its pin.
fn make_tls_key(daemon: &Instance) -> Pin {
    std::fs::create_dir_all(daemon.data_dir()).unwrap();
    ServerIdentity::load_or_create(&daemon.data_dir().join("tls.pem")).unwrap().pin()
}

/// A web server that answers with `nonce`, by name and at a port of its own.
pub(crate) fn hello(nonce: &str) -> LeaseManifest {
    let mut manifest = iono_provider_testkit::hello(nonce, 1, docker::HELLO);
    let ports = &mut manifest.services[0].expose;
    ports.push(Expose { protocol: Protocol::Tcp, external: 8_080, ..ports[0].clone() });
    manifest
}
