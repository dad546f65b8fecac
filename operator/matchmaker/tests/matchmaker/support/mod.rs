//! A market with one provider and one tenant, and matchmakers as real processes.

pub(crate) mod drand;
pub(crate) mod quorum;

use std::cell::Cell;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, U256};
use alloy::providers::Provider;
use alloy::rpc::types::Filter;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolEvent;
use iono_bindings::{IEscrow, ILeaseBook, IOrderBook, OrderWords};
use iono_identity::{Passphrase, keystore};
use iono_primitives::{LeaseState, OrderId, OrderState, Rate, WalletId};
use iono_testkit::{Daemon, Devnet, Program, ProviderSetup, Settings, Setup, eventually, free_port, http};

pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);
/// Between blocks while a test waits for something that more blocks cannot prevent.
pub(crate) const FAST_BLOCKS: Duration = Duration::from_millis(250);

/// A market and the keys of its participants.
pub(crate) struct TestMarket {
    pub(crate) net: Devnet,
    pub(crate) tenant: PrivateKeySigner,
    pub(crate) hot: PrivateKeySigner,
    pub(crate) wallet: WalletId,
}

/// The configuration of a matchmaker.
pub(crate) struct Keeper {
    pub(crate) key: PrivateKeySigner,
    pub(crate) config: PathBuf,
    pub(crate) ready: String,
    metrics: String,
}

impl TestMarket {
    /// A market on a new chain, whose blocks the test has to mine.
    pub(crate) async fn new() -> Self {
        Self::on(Devnet::start().await.unwrap()).await
    }

    pub(crate) async fn on(net: Devnet) -> Self {
        let setup = ProviderSetup::new(net.anvil.key(2), net.anvil.key(3));
        net.provider(&setup).await.unwrap();
        let tenant = net.anvil.key(4);
        let wallet = net.wallet(&tenant, 1_000_000_000).await.unwrap();
        Self { net, tenant, hot: setup.hot, wallet }
    }

    /// Creates an order with one bid.
    pub(crate) async fn order(&self) -> OrderId {
        let rate = Rate::from_hourly("0.1").unwrap();
        let order = self.net.order(&self.tenant, self.wallet, rate).await.unwrap();
        self.net.bid(&self.hot, order, rate).await.unwrap();
        order
    }

    /// Writes the configuration and the keystore of a matchmaker.
    pub(crate) async fn keeper(&self, index: usize, rpc: Option<String>, extra: &str) -> Keeper {
        self.keeper_of(self.net.anvil.key(index), &format!("keeper-{index}"), rpc, extra).await
    }

    /// [`TestMarket::keeper`] with the given key and folder.
    pub(crate) async fn keeper_with(&self, key: PrivateKeySigner, name: &str, extra: &str) -> Keeper {
        self.keeper_of(key, name, None, extra).await
    }

    async fn keeper_of(&self, key: PrivateKeySigner, name: &str, rpc: Option<String>, extra: &str) -> Keeper {
        let dir = self.net.dir().join(name);
        std::fs::create_dir_all(&dir).unwrap();
        let (file, pass) = (dir.join("key.json"), dir.join("pass"));
        std::fs::write(&pass, "secret\n").unwrap();
        std::fs::set_permissions(&pass, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
        let secret = format!("{:#x}", B256::from(key.to_bytes()));
        keystore::import_key(&file, &secret, &Passphrase::new("secret")).await.unwrap();
        let listen = format!("127.0.0.1:{}", free_port().unwrap());
        let text = format!(
            "data_dir = '{data}'\n[chain]\nrpc = ['{rpc}']\naddress_book = '{book}'\n\
             [chain.sender]\nlock_dir = '{data}/locks'\n[keys]\nhot_key = '{file}'\npassphrase_file = '{pass}'\n\
             [telemetry]\nlisten = '{listen}'\nfilter = 'info,iono_chain=debug'\n{extra}\n",
            data = dir.display(),
            rpc = rpc.unwrap_or_else(|| self.net.anvil.url()),
            book = self.net.book_path().display(),
            file = file.display(),
            pass = pass.display(),
        );
        let config = dir.join("matchmaker.toml");
        let shipped = Settings::new(Program::Matchmaker, Setup::SingleDaemon).unwrap();
        shipped.with(&text).unwrap().write(&config).unwrap();
        Keeper {
            key,
            config,
            ready: format!("http://{listen}/readyz"),
            metrics: format!("http://{listen}/metrics"),
        }
    }

    /// Stakes the provider's penalty for a missed confirmation again, so that it may bid.
    pub(crate) async fn restake(&self) {
        let (owner, staking) = (self.net.anvil.key(2), self.net.book.staking_manager);
        self.net.stake(&owner, staking, U256::from(1), 100_000).await.unwrap();
    }

    pub(crate) async fn order_state(&self, order: OrderId) -> OrderState {
        let book = IOrderBook::new(self.net.book.order_book, self.net.anvil.provider());
        let words = book.orderWords(order.into()).call().await.unwrap();
        OrderWords::read([words.word0, words.word1]).order_state().unwrap()
    }

    pub(crate) async fn lease_state(&self, order: OrderId) -> LeaseState {
        self.net.lease(order.into()).await.unwrap().lease_state().unwrap()
    }

    pub(crate) async fn head(&self) -> u64 {
        self.net.anvil.provider().get_block_number().await.unwrap()
    }

    /// Mines a block every `block_time` until the condition holds.
    pub(crate) async fn mine_until(&self, what: &str, block_time: Duration, holds: impl AsyncFn() -> bool) {
        let mined = Cell::new(Instant::now());
        let check = async || {
            if holds().await {
                return Some(());
            }
            if mined.get().elapsed() >= block_time {
                self.net.anvil.mine(1).await.unwrap();
                mined.set(Instant::now());
            }
            None
        };
        eventually(what, TIMEOUT, check).await.unwrap();
    }

    /// Mines until the order is no longer open.
    pub(crate) async fn mine_until_resolved(&self, order: OrderId) {
        let is_resolved =
            async || self.order_state(order).await == OrderState::Void || self.is_matched(order).await;
        self.mine_until("the order is resolved", FAST_BLOCKS, is_resolved).await;
    }

    /// Mines until a daemon has reached its fail-point.
    pub(crate) async fn mine_until_killed(&self, keeper: &Keeper, point: &str) {
        let mut victim = keeper.start(Some(point));
        tokio::select! {
            killed = victim.wait_killed(TIMEOUT) => killed.unwrap_or_else(|error| panic!("{point}: {error:#}")),
            () = self.mine_until(point, FAST_BLOCKS, async || false) => {}
        }
    }

    /// Anvil may return a block's state before its number and its logs, so both state and logs are read.
    pub(crate) async fn is_matched(&self, order: OrderId) -> bool {
        self.order_state(order).await == OrderState::Matched && self.matches(order).await.0 > 0
    }

    /// A keeper's fees in escrow, in the dollar's smallest unit.
    pub(crate) async fn earned(&self, keeper: Address) -> u64 {
        let escrow = IEscrow::new(self.net.book.escrow, self.net.anvil.provider());
        let payee = U256::from_be_slice(keeper.as_slice());
        escrow.ledgerOf(payee, self.net.dollar_id().into()).call().await.unwrap().net.to()
    }

    /// How many matches and leases of an order are in the chain's logs.
    pub(crate) async fn matches(&self, order: OrderId) -> (usize, usize) {
        let (orders, leases) = (self.net.book.order_book, self.net.book.lease_book);
        let matches = self.count(orders, IOrderBook::OrderMatched::SIGNATURE_HASH, order).await;
        (matches, self.count(leases, ILeaseBook::LeaseCreated::SIGNATURE_HASH, order).await)
    }

    /// How often its lease was closed.
    pub(crate) async fn closes(&self, order: OrderId) -> usize {
        self.count(self.net.book.lease_book, ILeaseBook::LeaseClosed::SIGNATURE_HASH, order).await
    }

    async fn count(&self, contract: Address, event: B256, order: OrderId) -> usize {
        let filter = Filter::new().address(contract).event_signature(event).topic1(U256::from(order.0));
        self.net.anvil.provider().get_logs(&filter.from_block(0)).await.unwrap().len()
    }
}

impl Keeper {
    /// Starts the daemon without waiting; it is killed at the fail-point, if one is given.
    pub(crate) fn start(&self, failpoint: Option<&str>) -> Daemon {
        let launch = self.launch().arg("run");
        match failpoint {
            Some(name) => launch.failpoint(name),
            None => launch,
        }
        .start()
        .unwrap()
    }

    /// Starts the daemon and waits until it is ready.
    pub(crate) async fn run(&self) -> Daemon {
        let mut daemon = self.start(None);
        daemon.ready(&self.ready, TIMEOUT).await.unwrap();
        daemon
    }

    /// Waits until the running daemon has stored a block.
    pub(crate) async fn until_followed(&self, block: u64) {
        let followed =
            async || (http::metric(&self.metrics, "iono_chain_cursor").await? >= block).then_some(());
        eventually("the block is followed", TIMEOUT, followed).await.unwrap();
    }

    pub(crate) fn launch(&self) -> iono_testkit::daemon::Launch {
        Daemon::launch(env!("CARGO_BIN_EXE_matchmaker")).arg("--config").arg(&self.config)
    }

    /// Runs a command with `--json` and parses its output.
    pub(crate) async fn json(&self, command: &str) -> serde_json::Value {
        let output = tokio::process::Command::new(env!("CARGO_BIN_EXE_matchmaker"))
            .arg("--config")
            .arg(&self.config)
            .args(["--json", command])
            .output()
            .await
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        serde_json::from_str(&text)
            .unwrap_or_else(|_| panic!("{text}{}", String::from_utf8_lossy(&output.stderr)))
    }
}
