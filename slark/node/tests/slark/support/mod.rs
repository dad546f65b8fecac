//! A market whose clock the test sets, and Slark nodes as real processes.

pub(crate) mod peer;
pub(crate) mod provider;
pub(crate) mod rounds;
pub(crate) mod slot;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use alloy::eips::eip2935::HISTORY_STORAGE_ADDRESS;
use alloy::primitives::{B256, Bytes, U256};
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::rpc::types::Filter;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::IChallengeManager::SlotReported;
use iono_bindings::{IOperatorSets, ISlarkRegistry};
use iono_bls::SecretKey;
use iono_challenge::{Network, Outcome, ProviderResult, SlotPlan};
use iono_database::SharedStore;
use iono_primitives::ProviderId;
use iono_slots::{Deployment, first_block_since, read_seed};
use iono_testkit::{Daemon, Devnet, Instance, Program, Setup, SlotClock, events, eventually, http};
use serde_json::Value;

pub(crate) use iono_testkit::TEST_TIMEOUT;

/// Between blocks while a test waits. Daemons need new blocks to try something again.
const BLOCK_TIME: Duration = Duration::from_secs(2);

/// A market at the start of an era. Operators that are registered now count from the next one on.
pub(crate) struct Market {
    pub(crate) net: Devnet,
    pub(crate) deployment: Deployment,
    pub(crate) clock: SlotClock,
}

/// The configuration of a node and its operator's number.
pub(crate) struct Node {
    pub(crate) number: u32,
    pub(crate) owner: PrivateKeySigner,
    pub(crate) endpoint: String,
    pub(crate) instance: Instance,
}

/// A slot's report on the chain.
#[derive(Debug)]
pub(crate) struct Report {
    pub(crate) slot: u64,
    pub(crate) seed: B256,
    /// Weight of the signers.
    pub(crate) signed: u64,
    pub(crate) results: Vec<ProviderResult>,
}

impl Market {
    pub(crate) async fn new() -> Arc<Self> {
        Self::on(Devnet::start().await.unwrap()).await
    }

    pub(crate) async fn on(net: Devnet) -> Arc<Self> {
        let deployment = Deployment::read(net.book.clone(), net.anvil.provider()).await.unwrap();
        let clock = SlotClock::start(&net, deployment.slots).await.unwrap();
        Arc::new(Self { net, deployment, clock })
    }

    /// Begins the next slot and returns it.
    pub(crate) async fn next_slot(&self) -> u64 {
        self.clock.next_slot(&self.net.anvil).await.unwrap()
    }

    /// Begins the next era and returns its first slot.
    pub(crate) async fn next_era(&self) -> u64 {
        self.clock.next_era(&self.net.anvil).await.unwrap()
    }

    /// Makes the hashes of all present blocks unknown to contracts. Without the history of EIP-2935 that takes 256 blocks.
    pub(crate) async fn forget_block_hashes(&self) {
        let anvil = &self.net.anvil;
        anvil.provider().anvil_set_code(HISTORY_STORAGE_ADDRESS, Bytes::new()).await.unwrap();
        anvil.mine(257).await.unwrap();
    }

    /// Mines blocks until `check` returns a value; a failure shows the daemons' logs.
    pub(crate) async fn until<T>(
        &self,
        what: &str,
        daemons: &[Daemon],
        check: impl AsyncFn() -> Option<T>,
    ) -> T {
        let found = self.net.anvil.mine_until(what, BLOCK_TIME, check).await;
        found.unwrap_or_else(|error| panic!("{error}\n{}", logs(daemons)))
    }

    /// Registers an operator that is owned by the node's hot key, with one license.
    pub(crate) async fn node(&self, index: u8) -> Node {
        self.node_with(index, "").await
    }

    /// [`Market::node`] with more settings.
    pub(crate) async fn node_with(&self, index: u8, settings: &str) -> Node {
        let (key, secret) = (PrivateKeySigner::random(), SecretKey::derive(&[index; 32]));
        let number = self.net.slark_operator(&key, &secret).await.unwrap();
        let node = Node { number, ..self.unregistered_node(index, settings, key.clone()).await };
        let call = IOperatorSets::announceCall { operator: U256::from(number), url: node.endpoint.clone() };
        self.net.send(&key, self.deployment.registry, call).await.unwrap();
        node
    }

    /// The files of a node whose key is not that of an operator.
    pub(crate) async fn unregistered_node(&self, index: u8, settings: &str, key: PrivateKeySigner) -> Node {
        let name = format!("node-{index}");
        let mut instance = self.net.instance(Program::Slark, Setup::SingleDaemon, &name).unwrap();
        instance.slot_clock = Some(self.clock.file().to_owned());
        instance.write_hot_key(&key).await.unwrap();
        let endpoint = instance.make_operator(&SecretKey::derive(&[index; 32])).await.unwrap();
        instance.configure("telemetry.filter = 'info,slark=debug'").unwrap();
        instance.configure("challenges.transfer_mib = 2").unwrap();
        instance.configure(settings).unwrap();
        // A test may open the node's database before the daemon has made this folder.
        std::fs::create_dir(instance.data_dir()).unwrap();
        Node { number: 0, owner: key, endpoint, instance }
    }

    /// Waits until an operator has committed to its secrets.
    pub(crate) async fn until_committed(&self, node: &Node, daemon: &Daemon) {
        let registry = ISlarkRegistry::new(self.deployment.registry, self.net.anvil.provider());
        let anchor = eventually("a commitment", TEST_TIMEOUT, || async {
            let anchor = registry.anchorAt(U256::from(node.number), U256::MAX).call().await.ok()?;
            (!anchor.tip.is_zero()).then_some(())
        });
        anchor.await.unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
    }

    /// All reports, the first slot first.
    pub(crate) async fn reports(&self) -> Option<Vec<Report>> {
        let (chain, manager) = (self.net.anvil.provider(), self.deployment.domain.manager);
        let reports = events::all::<SlotReported>(chain, manager).await.ok()?;
        let read = |event: SlotReported| Report {
            slot: event.slot.to(),
            seed: event.seed,
            signed: event.signed.to(),
            results: event.results.as_chunks().0.iter().filter_map(ProviderResult::unpack).collect(),
        };
        Some(reports.into_iter().map(|mined| read(mined.event)).collect())
    }

    /// Slots in which a provider was reported to be down.
    pub(crate) async fn down_slots(&self, provider: ProviderId) -> Option<BTreeSet<u64>> {
        let is_down =
            |result: &ProviderResult| result.provider == provider && result.outcome == Outcome::Down;
        let reports = self.reports().await?.into_iter();
        Some(reports.filter(|report| report.results.iter().any(is_down)).map(|report| report.slot).collect())
    }

    /// Waits for the report of a slot.
    pub(crate) async fn until_reported(&self, slot: u64, daemons: &[Daemon]) -> Report {
        let report = async || self.reports().await?.into_iter().find(|report| report.slot == slot);
        self.until(&format!("the report of slot {slot}"), daemons, report).await
    }

    /// Waits until a slot has begun and its plan is known.
    pub(crate) async fn until_planned(&self, slot: u64) -> (SlotPlan, Network) {
        eventually("the slot's plan", TEST_TIMEOUT, || plan(&self.net, &self.deployment, slot)).await.unwrap()
    }
}

impl Report {
    pub(crate) fn outcome_of(&self, provider: ProviderId) -> Option<Outcome> {
        self.results.iter().find(|result| result.provider == provider).map(|result| result.outcome)
    }
}

pub(crate) fn logs(daemons: &[Daemon]) -> String {
    daemons.iter().map(Daemon::logs).collect::<Vec<_>>().join("\n----\n")
}

/// A slot's plan, and the state from which it was made; `None` before the slot's seed is known.
pub(crate) async fn plan(net: &Devnet, deployment: &Deployment, slot: u64) -> Option<(SlotPlan, Network)> {
    let (chain, slots) = (net.anvil.provider(), &deployment.slots);
    let head = chain.get_block_number().await.ok()?;
    let first = first_block_since(chain, slots.start(slot), 0, head).await.ok()??;
    let seed = read_seed(chain, deployment.randomness, first).await.ok()?;
    let contracts = [deployment.registry, deployment.domain.manager, net.book.provider_registry];
    let contracts: Vec<_> = contracts.into_iter().chain(net.book.challenge_rules).collect();
    let filter = Filter::new().address(contracts).from_block(0).to_block(first - 1);
    let mut network = Network::default();
    for log in chain.get_logs(&filter).await.ok()? {
        network.apply(&deployment.book, slots, &log.inner, log.block_number?);
    }
    Some((network.plan(slots, slot, seed, deployment.repeat_bp), network))
}

impl Node {
    /// Starts the daemon without waiting; it is killed at the fail-point, if one is given.
    pub(crate) fn start(&self, failpoint: Option<&str>) -> Daemon {
        self.instance.start(failpoint).unwrap()
    }

    pub(crate) async fn store(&self) -> SharedStore {
        let url = format!("sqlite:{}", self.instance.data_dir().join("slark.db").display());
        iono_database::connect(&url, "slark").await.unwrap()
    }

    /// The last block that it has read.
    pub(crate) async fn cursor(&self) -> u64 {
        self.store().await.cursor().await.unwrap().map_or(0, |cursor| cursor.number)
    }

    /// The result of a command, also if it fails.
    pub(crate) async fn json(&self, command: &str) -> Value {
        self.instance.output(&[command]).await.unwrap().json().unwrap()
    }

    /// The answer of a route of the running daemon.
    pub(crate) async fn get(&self, path: &str) -> Option<Value> {
        let response = http::get(format!("{}{path}", self.endpoint)).await.ok()?;
        serde_json::from_slice(&response.error_for_status().ok()?.bytes().await.ok()?).ok()
    }
}
