//! Sets up the market of the month: its chain and all daemons that are not a tenant's.

use std::path::Path;

use anyhow::{Result, ensure};
use futures::future::try_join_all;
use iono_challenge::{MIN_SPEED, Slots};
use iono_e2e::operators::Operator;
use iono_e2e::slark::SlarkNode;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Network, ProviderPlan, ServiceDaemon, TestProvider, hello};
use iono_slots::Deployment;
use iono_testkit::deviations::DEVNET_STORAGE_SECONDS;
use iono_testkit::paymaster::{Bundler, Kind};
use iono_testkit::{Daemon, Devnet, Proxy, SlotClock};

use super::schedule::{OLD_PROVIDER, OPERATORS, PROVIDERS, SLARK_NODES};
use super::{clock, old_release};

/// The bid window that a deployment chooses for blocks of 200 ms.
const BID_BLOCKS: u8 = 20;

// Other tests change these four settings, and the month sets them back. Audits and rounds of rent come once a minute, as
// on a devnet, since a jump of the clock does not shorten their timers.
const SHIPPED_CLOCK_SKEW: &str = "2m";
const SHIPPED_HEARTBEAT_SECONDS: &str = "60";
const SHIPPED_SILENCE_SECONDS: u64 = 3_600;
const SHIPPED_STORAGE_PRICE: &str = "3.0";

/// What stays the same all month.
pub(crate) struct Stage {
    pub(super) network: Network,
    pub(super) slots: Slots,
    /// The RPC endpoint of the tenants that have ether.
    pub(super) tenants_endpoint: Proxy,
}

pub(crate) struct Daemons {
    /// In the order of their providers' ids.
    pub(super) machines: Vec<Machine>,
    pub(super) indexer: ServiceDaemon,
    pub(super) operators: Vec<Operator>,
    pub(super) slark_nodes: Vec<SlarkNode>,
    pub(super) bundler: Bundler,
}

/// All that one provider runs.
pub(crate) struct Machine {
    pub(super) provider: TestProvider,
    pub(super) holder: ServiceDaemon,
    /// The RPC endpoint of the provider and its holder.
    pub(super) endpoint: Proxy,
}

impl Stage {
    /// Starts everything, on a chain that has a block for each transaction so far.
    pub(super) async fn set_up() -> Result<(Self, Daemons)> {
        let devnet = Devnet::start_on(clock::start_chain().await?).await?;
        clock::follow_chain(&devnet.anvil).await?;
        println!(
            "the chain is {} at {}, with files in {}",
            devnet.book.chain_id,
            devnet.anvil.url(),
            devnet.dir().display()
        );
        let mut network = Network::from_devnet(devnet)?;
        hello::build(network.engine).await?;
        let bundler = network.devnet.add_paymaster(Kind::Token).await?;

        // By the offset alone, a daemon would notice up to half a minute late that a part of a slot has begun.
        let slots = Deployment::read(network.book.clone(), network.anvil.provider()).await?.slots;
        let slot_clock = SlotClock::following(network.dir(), &network.anvil, slots).await?;
        network.slot_clock = Some(slot_clock.file().to_owned());
        let slark_nodes = start_slark_nodes(&network).await?;

        let mut storage = StorageNetwork::without_holders(network, SHIPPED_SILENCE_SECONDS).await?;
        let mut machines = Vec::new();
        for id in 1..=PROVIDERS {
            machines.push(Machine::start(&mut storage, id).await?);
        }
        storage.indexer.set("indexer.heartbeat_seconds", SHIPPED_HEARTBEAT_SECONDS)?;
        storage.indexer.set("indexer.audit_seconds", &DEVNET_STORAGE_SECONDS.to_string())?;
        storage.indexer.set("indexer.accepts_anyone", "true")?;
        storage.indexer.start(None).await?;
        let (network, indexer) = (storage.network, storage.indexer);

        // This moves the chain to the next era, from which on the operators and the Slark nodes count.
        let operators = network.operators(OPERATORS).await?;
        clock::follow_chain(&network.anvil).await?;
        network.set_bid_blocks(BID_BLOCKS).await?;
        network.anvil.hold_base_fee().await?;

        let tenants_endpoint = Proxy::to(network.anvil.port()).await?;
        let daemons = Daemons { machines, indexer, operators, slark_nodes, bundler };
        Ok((Self { network, slots, tenants_endpoint }, daemons))
    }
}

async fn start_slark_nodes(network: &Network) -> Result<Vec<SlarkNode>> {
    network.sell_licenses(SLARK_NODES).await?;
    let start = async |number: usize| {
        let mut node = network.slark_node(&format!("slark-{number}")).await?;
        node.run(network).await?;
        anyhow::Ok(node)
    };
    try_join_all((1..=SLARK_NODES).map(start)).await
}

impl Machine {
    async fn start(storage: &mut StorageNetwork, id: u32) -> Result<Self> {
        let endpoint = Proxy::to(storage.network.anvil.port()).await?;
        storage.network.rpc = endpoint.url();
        let mut holder = storage.init_holder(id).await?;
        let network = &mut storage.network;
        let mut provider = network.prepare_provider(provider_plan(id, &holder)).await?;
        network.rpc = network.anvil.url();

        if id == OLD_PROVIDER {
            old_release::install(&mut provider)?;
        }
        network.register(&mut provider).await?;
        ensure!(provider.id == id, "the network has other providers");
        provider.run().await?;

        holder.set("storage.price", SHIPPED_STORAGE_PRICE)?;
        holder.set("storage.round_seconds", &DEVNET_STORAGE_SECONDS.to_string())?;
        holder.start(None).await?;
        Ok(Self { provider, holder, endpoint })
    }
}

/// All providers prove their hardware at the same moment on one machine, so each is small and registers the lowest speed.
fn provider_plan(id: u32, holder: &ServiceDaemon) -> ProviderPlan {
    let extra = format!(
        "offer.storage = '1Gi'\n\
         runtime.challenge_speed = {MIN_SPEED}\n\
         bidding.max_clock_skew = '{SHIPPED_CLOCK_SKEW}'\n\
         services.storage = '{}'\n",
        holder.endpoint
    );
    let plan = ProviderPlan::new(&format!("provider-{id}"));
    ProviderPlan { cpu: "0.7".to_owned(), memory: "1Gi".to_owned(), extra, ..plan }
}

impl Daemons {
    pub(super) fn machine(&mut self, provider: u32) -> &mut Machine {
        &mut self.machines[provider as usize - 1]
    }

    /// Writes what each daemon has logged since its last start.
    pub(super) fn save_logs(&self, folder: &Path) -> Result<()> {
        let log_of = |service: &ServiceDaemon| service.daemon.as_ref().map(Daemon::logs).unwrap_or_default();
        let mut logs =
            vec![("indexer".to_owned(), log_of(&self.indexer)), ("bundler".to_owned(), self.bundler.logs())];
        for Machine { provider, holder, .. } in &self.machines {
            logs.push((format!("provider-{}", provider.id), provider.log()));
            logs.push((format!("holder-{}", provider.id), log_of(holder)));
        }
        for operator in &self.operators {
            logs.push((format!("operator-{}", operator.number), operator.matchmaker.daemon.logs()));
        }
        for node in &self.slark_nodes {
            logs.push((format!("slark-{}", node.number), node.log()));
        }
        for (name, log) in logs {
            std::fs::write(folder.join(format!("{name}.log")), log)?;
        }
        Ok(())
    }
}
