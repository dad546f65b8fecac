//! A market with one daemon of each role, each behind a public RPC endpoint of its own, for measuring their starts and
//! their requests on a chain with five blocks a second.

mod role;
mod traffic;

use std::path::PathBuf;

use anyhow::Result;
use iono_identity::ServerIdentity;
use iono_testkit::{Anvil, Devnet, Program, Setup, free_port};

use crate::storage::{Listing, StorageNetwork};
use crate::vpn::{self, Forward, VpnNetwork};
use crate::{Network, ProviderPlan, ServiceDaemon, TestProvider, light_node};
pub use role::{Role, RpcPlan};
pub use traffic::Traffic;

/// The bid window that a deployment chooses for blocks of 200 ms.
const BID_BLOCKS: u8 = 20;
const HOLDERS: u32 = 3;
/// The shipped value of `indexer.silence_seconds`.
const SILENCE_SECONDS: u64 = 3_600;
/// Other tests shorten the rounds of storage, each of which reads the chain. These are the shipped times.
const INDEXER_TIMES: &str = "indexer.heartbeat_seconds = 60\nindexer.audit_seconds = 3600";
const HOLDER_TIMES: &str = "storage.round_seconds = 3600";

/// The daemons that are measured, with all that they need.
pub struct AllRoles {
    /// They are stopped at first.
    pub roles: Vec<Role>,
    /// Orders that other providers win.
    pub traffic: Traffic,
    _holders: Vec<ServiceDaemon>,
    _listings: Vec<Listing>,
    _gateway: TestProvider,
    _ports_of_exit: Vec<Forward>,
    /// Last, since its network deletes the others' files.
    vpn: VpnNetwork,
}

impl AllRoles {
    /// Sets up a vault with its holders, an exit, a provider with a light node, a matchmaker and a Slark node.
    ///
    /// # Errors
    /// Without root, or when a part does not start.
    pub async fn set_up(plan: RpcPlan) -> Result<Self> {
        // Anvil would otherwise write the state of each of these many blocks to disk.
        let devnet = Devnet::start_on(Anvil::without_archive().await?).await?;
        devnet.start_mining().await?;
        let storage = StorageNetwork::start(Network::from_devnet(devnet)?, HOLDERS, SILENCE_SECONDS).await?;
        storage.create_vault().await?;
        let StorageNetwork { mut holders, mut indexer, listings, network, .. } = storage;
        let mut vpn = VpnNetwork::start(network, vpn::PRICE).await?;
        let network = &mut vpn.network;

        let tunnel = free_port()?;
        let gateway =
            ProviderPlan { extra: light_node::gateway_config(tunnel), ..ProviderPlan::new("gateway") };
        let gateway = network.provider(gateway).await?;
        let light_node = network.setting_up(Box::pin(join_light_node(network, &gateway, tunnel))).await?;
        network.setting_up(Box::pin(network.sell_licenses(1))).await?;
        let slark = network.setting_up(Box::pin(network.slark_node("slark"))).await?;
        let keeper_key = network.fresh_key();
        let matchmaker = network.configure_daemon(Program::Matchmaker, "matchmaker", &keeper_key).await?;
        let traffic = network.setting_up(Traffic::prepare(network)).await?;
        network.set_bid_blocks(BID_BLOCKS).await?;

        let anvil = &vpn.network.anvil;
        let holder = Role::of_service(&mut holders[0], anvil, plan).await?;
        holder.configure(HOLDER_TIMES)?;
        let indexer = Role::of_service(&mut indexer, anvil, plan).await?;
        indexer.configure(INDEXER_TIMES)?;
        let exit = Role::of_service(&mut vpn.exit, anvil, plan).await?;
        let ports_of_exit = exit.rpc_ports()?.into_iter().map(|port| vpn.exit_host.import(port));
        let _ports_of_exit = ports_of_exit.collect::<Result<_>>()?;
        let roles = vec![
            Role::new(Program::Provider, gateway.config.clone(), anvil, plan).await?,
            Role::new(Program::Fizz, light_node, anvil, plan).await?,
            Role::new(Program::Matchmaker, matchmaker.config, anvil, plan).await?,
            Role::new(Program::Slark, slark.config(), anvil, plan).await?,
            holder,
            indexer,
            exit,
        ];
        Ok(Self {
            roles,
            traffic,
            _holders: holders,
            _listings: listings,
            _gateway: gateway,
            _ports_of_exit,
            vpn,
        })
    }

    /// The chain and its contracts.
    #[must_use]
    pub fn network(&self) -> &Network {
        &self.vpn.network
    }
}

/// Registers a light node on this machine with the gateway, and returns its configuration file.
async fn join_light_node(network: &Network, gateway: &TestProvider, tunnel: u16) -> Result<PathBuf> {
    let instance = network.instance(Program::Fizz, Setup::Network, "light")?;
    std::fs::create_dir_all(instance.data_dir())?;
    let pin = ServerIdentity::load_or_create(&instance.data_dir().join("tls.pem"))?.pin();
    let id = light_node::join_subnet(network, gateway, &pin.to_string()).await?;
    let provider = gateway.id;
    instance.configure(&format!(
        "prices = {{ cpu = 0.02, memory = 0.004 }}\n\
         gateway = {{ address = '127.0.0.1:{tunnel}', provider = {provider}, fizz = {id} }}\n\
         runtime.addresses = '10.202.0.0/16'\n"
    ))?;
    Ok(instance.config)
}
