//! A market whose clock the test sets, and Slark nodes as real processes.

pub(crate) mod peer;
pub(crate) mod provider;
pub(crate) mod rounds;
pub(crate) mod slot;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::IChallengeManager::SlotReported;
use iono_bindings::{IOperatorSets, ISlarkRegistry};
use iono_bls::SecretKey;
use iono_challenge::{Network, Outcome, ProviderResult, SlotPlan};
use iono_database::SharedStore;
use iono_identity::{Passphrase, bls_keystore, keystore};
use iono_primitives::ProviderId;
use iono_slots::{Deployment, first_block_since, read_seed};
use iono_testkit::{
    Daemon, Devnet, Program, Settings, Setup, SlotClock, events, eventually, free_port, http,
};
use serde_json::Value;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(150);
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
    pub(crate) metrics: String,
    config: PathBuf,
    clock: PathBuf,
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

    /// Mines blocks until `check` returns a value; a failure shows the daemons' logs.
    pub(crate) async fn until<T>(
        &self,
        what: &str,
        daemons: &[Daemon],
        check: impl AsyncFn() -> Option<T>,
    ) -> T {
        let mut found = pin!(eventually(what, TIMEOUT, || check()));
        loop {
            match tokio::time::timeout(BLOCK_TIME, &mut found).await {
                Ok(found) => return found.unwrap_or_else(|error| panic!("{error}\n{}", logs(daemons))),
                Err(_) => self.net.anvil.mine(1).await.unwrap(),
            }
        }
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
            "data_dir = '{data}'\n[chain]\nrpc = ['{rpc}']\naddress_book = '{book}'\n\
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
        let shipped = Settings::new(Program::Slark, Setup::SingleDaemon).unwrap();
        shipped.with(&text).unwrap().write(&config).unwrap();
        let metrics = format!("http://{telemetry}/metrics");
        Node { number: 0, owner: key, config, clock: self.clock.file().to_owned(), endpoint, metrics }
    }

    /// Waits until an operator has committed to its secrets.
    pub(crate) async fn until_committed(&self, node: &Node, daemon: &Daemon) {
        let registry = ISlarkRegistry::new(self.deployment.registry, self.net.anvil.provider());
        let anchor = eventually("a commitment", TIMEOUT, || async {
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
        eventually("the slot's plan", TIMEOUT, || plan(&self.net, &self.deployment, slot)).await.unwrap()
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
        let launch = Daemon::launch(env!("CARGO_BIN_EXE_slark")).arg("--config").arg(&self.config).arg("run");
        let launch =
            launch.env(SlotClock::VARIABLE, &self.clock).env("IONO_SLARK__CHALLENGES__TRANSFER_MIB", "2");
        match failpoint {
            Some(name) => launch.failpoint(name),
            None => launch,
        }
        .start()
        .unwrap()
    }

    /// Replaces a text in its configuration.
    pub(crate) fn edit_config(&self, old: &str, new: &str) {
        let text = std::fs::read_to_string(&self.config).unwrap();
        std::fs::write(&self.config, text.replace(old, new)).unwrap();
    }

    pub(crate) async fn store(&self) -> SharedStore {
        let url = format!("sqlite:{}", self.config.with_file_name("slark.db").display());
        iono_database::connect(&url, "slark").await.unwrap()
    }

    /// The last block that it has read.
    pub(crate) async fn cursor(&self) -> u64 {
        self.store().await.cursor().await.unwrap().map_or(0, |cursor| cursor.number)
    }

    /// Runs a command with `--json` and parses its output.
    pub(crate) async fn json(&self, command: &str) -> Value {
        let mut slark = tokio::process::Command::new(env!("CARGO_BIN_EXE_slark"));
        slark.env(SlotClock::VARIABLE, &self.clock);
        let output =
            slark.arg("--config").arg(&self.config).args(["--json", command]).output().await.unwrap();
        let [text, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        serde_json::from_str(&text).unwrap_or_else(|_| panic!("{text}{errors}"))
    }

    /// The answer of a route of the running daemon.
    pub(crate) async fn get(&self, path: &str) -> Option<Value> {
        let response = http::get(format!("{}{path}", self.endpoint)).await.ok()?;
        serde_json::from_slice(&response.error_for_status().ok()?.bytes().await.ok()?).ok()
    }
}
