//! A market whose slots last some seconds, and Slark nodes as real processes.
#![allow(dead_code, unreachable_pub, clippy::unwrap_used)] // each test file uses a part

pub mod provider;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use alloy::primitives::{B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::IChallengeManager::SlotReported;
use iono_bindings::{IOperatorSets, ISlarkRegistry};
use iono_bls::SecretKey;
use iono_challenge::{Network, Outcome, ProviderResult, SlotPlan};
use iono_identity::{Passphrase, bls_keystore, keystore};
use iono_primitives::ProviderId;
use iono_slots::{Deployment, first_block_since, now, read_seed};
use iono_testkit::{Anvil, Daemon, Devnet, events, eventually, free_port};
use serde_json::Value;

pub const TIMEOUT: Duration = Duration::from_secs(150);
/// Seconds of a slot. Providers have a third of it for their puzzles.
pub const SLOT: u64 = 24;

/// A market on a chain that is in its first era until [`Market::begin`], so that operators count afterwards.
pub struct Market {
    pub net: Devnet,
    pub deployment: Deployment,
}

/// The configuration of a node and its operator's number.
pub struct Node {
    pub number: u32,
    pub owner: PrivateKeySigner,
    pub config: PathBuf,
    pub ready: String,
    pub endpoint: String,
}

/// A slot's report on the chain.
#[derive(Debug)]
pub struct Report {
    pub slot: u64,
    pub seed: B256,
    /// Weight of the signers.
    pub signed: u64,
    pub results: Vec<ProviderResult>,
}

impl Market {
    pub async fn new(holdback: u64) -> Self {
        let present = now() - now() % SLOT;
        let anvil = Anvil::started_at(present - 24 * SLOT).await.unwrap();
        let parameters = [("ERA_LENGTH", (24 * SLOT).to_string()), ("HOLDBACK", holdback.to_string())];
        Self::on(Devnet::deployed_on(anvil, &parameters).await.unwrap()).await
    }

    pub async fn on(net: Devnet) -> Self {
        let deployment = Deployment::read(net.book.clone(), net.anvil.provider()).await.unwrap();
        Self { net, deployment }
    }

    /// Sets the chain's clock to the present.
    pub async fn begin(&self) {
        self.net.anvil.set_time(now()).await.unwrap();
        self.net.anvil.mine_every(1).await.unwrap();
    }

    /// Registers an operator that is owned by the node's hot key, with one license.
    pub async fn node(&self, index: u8) -> Node {
        self.node_with(index, "").await
    }

    /// [`Market::node`] with more settings.
    pub async fn node_with(&self, index: u8, settings: &str) -> Node {
        let (key, secret) = (PrivateKeySigner::random(), SecretKey::derive(&[index; 32]));
        let number = self.net.slark_operator(&key, &secret).await.unwrap();
        let node = Node { number, ..self.unregistered_node(index, settings, key.clone()).await };
        let call = IOperatorSets::announceCall { operator: U256::from(number), url: node.endpoint.clone() };
        self.net.send(&key, self.deployment.registry, call).await.unwrap();
        node
    }

    /// The files of a node whose key is not that of an operator.
    pub async fn unregistered_node(&self, index: u8, settings: &str, key: PrivateKeySigner) -> Node {
        let (secret, listen) =
            (SecretKey::derive(&[index; 32]), format!("127.0.0.1:{}", free_port().unwrap()));
        let endpoint = format!("http://{listen}");
        let dir = self.net.dir().join(format!("node-{index}"));
        std::fs::create_dir_all(&dir).unwrap();
        let file = |name: &str| dir.join(name).display().to_string();
        std::fs::write(file("pass"), "secret\n").unwrap();
        std::fs::set_permissions(file("pass"), std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
        let (pass, hex) = (Passphrase::new("secret"), format!("{:#x}", B256::from(key.to_bytes())));
        keystore::import_key(&dir.join("key.json"), &hex, &pass).await.unwrap();
        bls_keystore::store(&dir.join("bls.json"), secret, &pass).await.unwrap();
        let telemetry = format!("127.0.0.1:{}", free_port().unwrap());
        let text = format!(
            "data_dir = '{data}'\n[chain]\nrpc = ['{rpc}']\naddress_book = '{book}'\npoll_ms = 100\n\
             [chain.sender]\nlock_dir = '{data}/locks'\n[keys]\nhot_key = '{key}'\npassphrase_file = '{pass}'\n\
             [operator]\nkey = '{bls}'\npassphrase_file = '{pass}'\nlisten = '{listen}'\n\
             [telemetry]\nlisten = '{telemetry}'\nfilter = 'info,slark=debug'\n{settings}",
            data = dir.display(),
            rpc = self.net.anvil.url(),
            book = self.net.book_path().display(),
            key = file("key.json"),
            pass = file("pass"),
            bls = file("bls.json"),
        );
        let config = dir.join("slark.toml");
        std::fs::write(&config, text).unwrap();
        Node { number: 0, owner: key, config, ready: format!("http://{telemetry}/readyz"), endpoint }
    }

    /// Waits until an operator has committed to its secrets.
    pub async fn until_committed(&self, node: &Node, daemon: &Daemon) {
        let registry = ISlarkRegistry::new(self.deployment.registry, self.net.anvil.provider());
        let anchor = eventually("a commitment", TIMEOUT, || async {
            let anchor = registry.anchorAt(U256::from(node.number), U256::MAX).call().await.ok()?;
            (!anchor.tip.is_zero()).then_some(())
        });
        anchor.await.unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
    }

    /// All reports, the first slot first.
    async fn reports(&self) -> Option<Vec<Report>> {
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
    pub async fn down_slots(&self, provider: ProviderId) -> Option<BTreeSet<u64>> {
        let is_down =
            |result: &ProviderResult| result.provider == provider && result.outcome == Outcome::Down;
        let reports = self.reports().await?.into_iter();
        Some(reports.filter(|report| report.results.iter().any(is_down)).map(|report| report.slot).collect())
    }

    /// Waits for the report of a slot.
    pub async fn until_reported(&self, slot: u64, daemons: &[Daemon]) -> Report {
        let report = async || self.reports().await?.into_iter().find(|report| report.slot == slot);
        let found = eventually("the report", TIMEOUT, report).await;
        found.unwrap_or_else(|error| panic!("slot {slot}: {error}\n{}", logs(daemons)))
    }

    /// Waits for the first outcome of a provider. On a busy machine ballots may come too late for one in the first slot.
    pub async fn first_outcome(&self, provider: ProviderId, daemons: &[Daemon]) -> Outcome {
        let outcome = async || {
            let results = self.reports().await?.into_iter().flat_map(|report| report.results);
            results.into_iter().find(|result| result.provider == provider).map(|result| result.outcome)
        };
        let found = eventually("an outcome", TIMEOUT, outcome).await;
        found.unwrap_or_else(|error| panic!("provider {provider}: {error}\n{}", logs(daemons)))
    }

    /// Waits until a provider has an outcome, also after others.
    pub async fn until_outcome(&self, provider: ProviderId, outcome: Outcome, daemons: &[Daemon]) {
        let is_it = |result: &ProviderResult| result.provider == provider && result.outcome == outcome;
        let reported = async || {
            let reports = self.reports().await?;
            reports.iter().flat_map(|report| &report.results).any(is_it).then_some(())
        };
        let found = eventually("the outcome", TIMEOUT, reported).await;
        found.unwrap_or_else(|error| panic!("provider {provider}, {outcome:?}: {error}\n{}", logs(daemons)));
    }

    /// Waits until a slot has begun and its plan is known.
    pub async fn until_planned(&self, slot: u64) -> (SlotPlan, Network) {
        eventually("the slot's plan", TIMEOUT, || plan(&self.net, &self.deployment, slot)).await.unwrap()
    }

    /// The next slot that begins.
    pub fn next_slot(&self) -> u64 {
        self.deployment.slots.at(now()) + 1
    }
}

fn logs(daemons: &[Daemon]) -> String {
    daemons.iter().map(Daemon::logs).collect::<Vec<_>>().join("\n----\n")
}

/// A slot's plan, and the state from which it was made; `None` before the slot's seed is known.
pub async fn plan(net: &Devnet, deployment: &Deployment, slot: u64) -> Option<(SlotPlan, Network)> {
    let (chain, slots) = (net.anvil.provider(), &deployment.slots);
    let head = chain.get_block_number().await.ok()?;
    let first = first_block_since(chain, slots.start(slot), 0, head).await.ok()??;
    let seed = read_seed(chain, deployment.randomness, first).await.ok()?;
    let contracts = vec![deployment.registry, deployment.domain.manager, net.book.provider_registry];
    let filter = Filter::new().address(contracts).from_block(0).to_block(first - 1);
    let mut network = Network::default();
    for log in chain.get_logs(&filter).await.ok()? {
        network.apply(&deployment.book, slots, &log.inner, log.block_number?);
    }
    Some((network.plan(slots, slot, seed, deployment.repeat_bp), network))
}

impl Node {
    /// Starts the daemon without waiting; it is killed at the fail-point, if one is given.
    pub fn start(&self, failpoint: Option<&str>) -> Daemon {
        let launch = Daemon::launch(env!("CARGO_BIN_EXE_slark")).arg("--config").arg(&self.config).arg("run");
        match failpoint {
            Some(name) => launch.failpoint(name),
            None => launch,
        }
        .start()
        .unwrap()
    }

    /// Runs a command with `--json` and parses its output.
    pub async fn json(&self, command: &str) -> Value {
        let mut slark = tokio::process::Command::new(env!("CARGO_BIN_EXE_slark"));
        let output =
            slark.arg("--config").arg(&self.config).args(["--json", command]).output().await.unwrap();
        let [text, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        serde_json::from_str(&text).unwrap_or_else(|_| panic!("{text}{errors}"))
    }

    /// The answer of a route of the running daemon.
    pub async fn get(&self, path: &str) -> Option<Value> {
        let response = reqwest::get(format!("{}{path}", self.endpoint)).await.ok()?;
        serde_json::from_slice(&response.error_for_status().ok()?.bytes().await.ok()?).ok()
    }
}
