//! A chain, a store and an echo contract: every call with data emits it as a log, a call without data reverts.

use std::path::PathBuf;
use std::time::Duration;

use alloy::network::TransactionBuilder;
use alloy::primitives::{Address, Bytes, hex};
use alloy::providers::Provider;
use alloy::rpc::types::{Filter, TransactionRequest};
use iono_chain::{ChainConfig, Follower, Rpc, Sender, Update};
use iono_database::SharedStore;
use iono_telemetry::{Health, Shutdown};
use iono_testkit::Anvil;
use tempfile::TempDir;

/// if (calldatasize == 0) revert; log1(calldata, 1)
const ECHO: [u8; 18] = hex!("366007575f5ffd5b365f5f376001365fa100");

/// A chain with the echo contract, and the parts of a daemon. `config.rpc` may be changed to the URL of a proxy.
pub(crate) struct Rig {
    pub(crate) anvil: Anvil,
    pub(crate) chain_id: u64,
    pub(crate) echo: Address,
    pub(crate) config: ChainConfig,
    pub(crate) store: SharedStore,
    pub(crate) health: Health,
    pub(crate) shutdown: Shutdown,
    _dir: TempDir,
}

impl Rig {
    pub(crate) async fn new(anvil: Anvil) -> Self {
        let _ = iono_telemetry::init(&iono_telemetry::TelemetryConfig::default()); // RUST_LOG shows what happens
        let dir = tempfile::tempdir().unwrap();
        let mut config = ChainConfig::new(anvil.url().parse().unwrap(), PathBuf::new());
        config.poll_ms = 50;
        // A busy machine must not look like an endpoint that does not answer.
        config.timeout_ms = 60_000;
        config.finality_depth = 8;
        config.sender.lock_dir = dir.path().join("locks");
        let echo = deploy_echo(&anvil).await;
        anvil.mine(10).await.unwrap(); // so that no test's re-org removes the contract
        let chain_id = anvil.provider().get_chain_id().await.unwrap();
        let url = format!("sqlite:{}", dir.path().join("store.db").display());
        let store = iono_database::connect(&url, "matchmaker").await.unwrap();
        Self {
            anvil,
            chain_id,
            echo,
            config,
            store,
            health: Health::default(),
            shutdown: Shutdown::new(),
            _dir: dir,
        }
    }

    pub(crate) fn rpc(&self) -> Rpc {
        Rpc::connect(&self.config, self.chain_id, self.health.check("rpc")).unwrap()
    }

    pub(crate) async fn follower(&self) -> Follower {
        Follower::new(&self.rpc(), self.store.clone(), &self.config, 0, vec![self.echo]).await.unwrap()
    }

    /// A sender with account 1, which runs until `shutdown` drains.
    pub(crate) async fn sender(&self) -> Sender {
        let key = self.anvil.key(1);
        Sender::start(&self.rpc(), self.store.clone(), key, &self.config.sender, &self.health, &self.shutdown)
            .await
            .unwrap()
    }

    /// Calls the echo contract from account 0.
    pub(crate) async fn emit(&self, text: &str) {
        self.emit_at(self.echo, text).await;
    }

    pub(crate) async fn emit_at(&self, echo: Address, text: &str) {
        let request =
            TransactionRequest::default().with_to(echo).with_input(Bytes::from(text.as_bytes().to_vec()));
        self.anvil
            .signing(&self.anvil.key(0))
            .send_transaction(request)
            .await
            .unwrap()
            .get_receipt()
            .await
            .unwrap();
    }

    /// Texts of the chain's logs, in order.
    pub(crate) async fn echoed(&self) -> Vec<String> {
        let filter = Filter::new().address(self.echo).from_block(0);
        let logs = self.anvil.provider().get_logs(&filter).await.unwrap();
        logs.iter().map(|log| String::from_utf8(log.inner.data.data.to_vec()).unwrap()).collect()
    }

    /// Texts of the stored logs, in order.
    pub(crate) async fn stored(&self) -> Vec<String> {
        let logs = self.store.logs(&iono_database::LogQuery::blocks(0..=u64::MAX)).await.unwrap();
        logs.iter().map(|log| String::from_utf8(log.log.data.data.to_vec()).unwrap()).collect()
    }
}

/// Deploys a contract that logs what it is called with.
pub(crate) async fn deploy_echo(anvil: &Anvil) -> Address {
    let mut init = hex!("71").to_vec();
    init.extend(ECHO);
    init.extend(hex!("5f526012600ef3"));
    let request = TransactionRequest::default().with_deploy_code(init);
    let sent = anvil.signing(&anvil.key(0)).send_transaction(request).await.unwrap();
    sent.get_receipt().await.unwrap().contract_address.unwrap()
}

/// Commits updates until the follower reaches the head; returns them.
pub(crate) async fn catch_up(follower: &mut Follower) -> Vec<Update> {
    let mut updates = Vec::new();
    loop {
        let update = tokio::time::timeout(Duration::from_secs(20), follower.next()).await.unwrap().unwrap();
        follower.commit(&update, &[]).await.unwrap();
        let done = update.is_caught_up();
        updates.push(update);
        if done {
            return updates;
        }
    }
}

/// Commits updates until the follower has the block that is the newest now.
pub(crate) async fn catch_up_with_chain(rig: &Rig, follower: &mut Follower) {
    let head = rig.anvil.provider().get_block_number().await.unwrap();
    while follower.cursor().is_none_or(|cursor| cursor.number < head) {
        catch_up(follower).await;
    }
}
