//! An address at which the containers of leases reach a test's chain and providers, with the providers' firewall in place.
//!
//! That firewall leaves the networks for examples open (RFC 5737). One such address lies in a network namespace, and
//! passes connections on to this machine's loopback address.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Result, bail};
use iono_testkit::lab::Namespace;
use iono_testkit::paymaster::Bundler;
use iono_testkit::{Program, binary, free_port};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::task::JoinSet;

use crate::storage::StorageNetwork;
use crate::{Network, ProviderPlan, ServiceDaemon, TestProvider, workload};

/// Each test takes one of the blocks of four addresses in 198.51.100.0/24. The first 23 are those of `iono devnet`.
const BLOCKS: std::ops::Range<u8> = 23..64;

/// The address. It is removed when this is dropped.
pub struct Outside {
    address: Ipv4Addr,
    forwards: JoinSet<()>,
    namespace: Namespace,
}

impl Outside {
    /// Takes a block that no other test has.
    ///
    /// # Errors
    /// Without root, or without `ip`.
    pub async fn create() -> Result<Self> {
        Namespace::sweep()?;
        let namespace = Namespace::create("outside")?;
        for block in BLOCKS {
            // Only one link can have this name, so it is the lock of its block.
            let link = format!("outside{block}");
            let add_link = format!("link add {link} type veth peer name inside netns {}", namespace.name());
            if ip(&add_link).await.is_err() {
                continue;
            }
            let machine = Ipv4Addr::new(198, 51, 100, block * 4 + 1);
            let address = Ipv4Addr::new(198, 51, 100, block * 4 + 2);
            ip(&format!("address add {machine}/30 dev {link}")).await?;
            ip(&format!("link set {link} up")).await?;
            namespace.ip(&["address", "add", &format!("{address}/30"), "dev", "inside"])?;
            namespace.ip(&["link", "set", "inside", "up"])?;
            namespace.ip(&["route", "add", "default", "via", &machine.to_string()])?;
            return Ok(Self { address, forwards: JoinSet::new(), namespace });
        }
        bail!("`ip link add` has failed for every block of addresses")
    }

    /// The URL at which a lease reaches the network's chain.
    ///
    /// # Errors
    /// When it is called twice.
    pub fn publish_chain(&mut self, network: &Network) -> Result<String> {
        let port = reqwest::Url::parse(&network.anvil.url())?.port().unwrap_or_default();
        Ok(format!("http://{}", self.forward(port)?))
    }

    /// The URL at which a lease reaches this bundler.
    ///
    /// # Errors
    /// When it is called twice.
    pub fn publish_bundler(&mut self, bundler: &Bundler) -> Result<String> {
        let port = reqwest::Url::parse(&bundler.url())?.port().unwrap_or_default();
        Ok(format!("http://{}", self.forward(port)?))
    }

    /// Starts a provider whose lease API a lease can reach.
    ///
    /// # Errors
    /// As [`Network::running_provider`].
    pub async fn running_provider(&mut self, network: &mut Network, name: &str) -> Result<TestProvider> {
        self.provider_with(network, name, "").await
    }

    /// Starts three providers with holders, and an indexer, all of which a lease can reach.
    ///
    /// # Errors
    /// When a daemon does not start.
    pub async fn storage(&mut self, mut network: Network) -> Result<StorageNetwork> {
        let owner = network.tenant("owner").await?;
        let settings = format!("[indexer]\n{}\naccepts_anyone = true", self.listener()?);
        let mut indexer =
            ServiceDaemon::init(&network, Program::Indexer, binary("indexer")?, "indexer", &settings).await?;
        indexer.start(None).await?;
        let mut holders = Vec::new();
        let mut providers = Vec::new();
        for id in 1..=3 {
            let settings = format!("[storage]\n{}\nprovider = {id}\nprice = 3.0", self.listener()?);
            let name = format!("holder-{id}");
            let mut holder =
                ServiceDaemon::init(&network, Program::Holder, binary("storage-node")?, &name, &settings)
                    .await?;
            let offer = format!("services.storage = '{}'", holder.endpoint);
            providers.push(self.provider_with(&mut network, &format!("provider-{id}"), &offer).await?);
            holder.start(None).await?;
            holders.push(holder);
        }
        Ok(StorageNetwork { holders, providers, listings: Vec::new(), indexer, owner, network })
    }

    /// The settings by which a holder or an indexer is reached at this address.
    fn listener(&mut self) -> Result<String> {
        let port = free_port()?;
        Ok(format!("listen = '127.0.0.1:{port}'\nendpoint = '{}'", self.forward(port)?))
    }

    async fn provider_with(
        &mut self,
        network: &mut Network,
        name: &str,
        settings: &str,
    ) -> Result<TestProvider> {
        let port = free_port()?;
        let endpoint = self.forward(port)?.to_string();
        let extra =
            format!("listen.lease_api = '127.0.0.1:{port}'\npublic.endpoint = '{endpoint}'\n{settings}");
        let mut provider =
            network.running_provider(ProviderPlan { extra, ..ProviderPlan::new(name) }).await?;
        provider.endpoint = endpoint;
        Ok(provider)
    }

    fn forward(&mut self, port: u16) -> Result<SocketAddr> {
        let address = SocketAddr::from((self.address, port));
        let listener = self.namespace.run(|| std::net::TcpListener::bind(address))?;
        listener.set_nonblocking(true)?;
        let listener = TcpListener::from_std(listener)?;
        self.forwards.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(pass_on(client, port));
                while connections.try_join_next().is_some() {}
            }
        });
        Ok(address)
    }
}

async fn pass_on(mut client: TcpStream, port: u16) -> std::io::Result<()> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut client, &mut server).await.map(drop)
}

async fn ip(arguments: &str) -> Result<()> {
    let mut command = Command::new("ip");
    command.args(arguments.split(' '));
    workload::output(command).await.map(drop)
}
