//! Matchmakers as real processes on a test market, and what they have done on its chain.

pub(crate) mod drand;
pub(crate) mod quorum;

use std::ops::Deref;
use std::time::Duration;

use alloy::primitives::{Address, U256};
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolEvent;
use iono_bindings::{IEscrow, ILeaseBook, IOrderBook};
use iono_primitives::{LeaseState, OrderId, OrderState};
use iono_testkit::{Daemon, Devnet, Instance, Program, Setup, TestMarket, events, eventually, http};

pub(crate) use iono_testkit::TEST_TIMEOUT;

/// Between blocks while a test waits for something that more blocks cannot prevent.
pub(crate) const FAST_BLOCKS: Duration = Duration::from_millis(250);

/// A market with one provider, whose orders the matchmakers of a test resolve.
pub(crate) struct KeeperMarket(TestMarket);

impl Deref for KeeperMarket {
    type Target = TestMarket;
    fn deref(&self) -> &TestMarket {
        &self.0
    }
}

/// A configured matchmaker.
pub(crate) struct Keeper {
    pub(crate) key: PrivateKeySigner,
    pub(crate) instance: Instance,
}

impl KeeperMarket {
    /// A market on a new chain, whose blocks the test has to mine.
    pub(crate) async fn new() -> Self {
        Self::on(Devnet::start().await.unwrap()).await
    }

    pub(crate) async fn on(net: Devnet) -> Self {
        Self(TestMarket::open(net, 1).await.unwrap())
    }

    /// Creates an order with a bid of each provider.
    pub(crate) async fn order(&self) -> OrderId {
        self.order_with_bids().await.unwrap()
    }

    /// Configures a matchmaker with one of Anvil's keys, and with `extra` settings.
    pub(crate) async fn keeper(&self, index: usize, rpc: Option<String>, extra: &str) -> Keeper {
        let keeper = self.keeper_with(self.net.anvil.key(index), &format!("keeper-{index}")).await;
        if let Some(rpc) = rpc {
            keeper.instance.use_rpc(&rpc).unwrap();
        }
        keeper.instance.configure(extra).unwrap();
        keeper
    }

    async fn keeper_with(&self, key: PrivateKeySigner, name: &str) -> Keeper {
        let instance = self.net.instance(Program::Matchmaker, Setup::SingleDaemon, name).unwrap();
        instance.write_hot_key(&key).await.unwrap();
        instance.configure("telemetry.filter = 'info,iono_chain=debug'").unwrap();
        Keeper { key, instance }
    }

    /// Stakes the provider's penalty for a missed confirmation again, so that it may bid.
    pub(crate) async fn restake(&self) {
        let owner = &self.providers[0].owner;
        self.net.stake(owner, self.net.book.staking_manager, U256::ONE, 100_000).await.unwrap();
    }

    pub(crate) async fn order_state(&self, order: OrderId) -> OrderState {
        self.net.order_words(order).await.unwrap().order_state().unwrap()
    }

    pub(crate) async fn lease_state(&self, order: OrderId) -> LeaseState {
        self.net.lease(order.into()).await.unwrap().lease_state().unwrap()
    }

    pub(crate) async fn head(&self) -> u64 {
        self.net.anvil.head().await.unwrap()
    }

    /// Mines a block every `block_time` until the condition holds.
    pub(crate) async fn mine_until(&self, what: &str, block_time: Duration, holds: impl AsyncFn() -> bool) {
        self.net.anvil.mine_until(what, block_time, async || holds().await.then_some(())).await.unwrap();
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
            killed = victim.wait_killed(TEST_TIMEOUT) => killed.unwrap_or_else(|error| panic!("{point}: {error:#}")),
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
        let matches = self.count::<IOrderBook::OrderMatched>(self.net.book.order_book, order).await;
        let leases = self.count::<ILeaseBook::LeaseCreated>(self.net.book.lease_book, order).await;
        (matches, leases)
    }

    /// How often its lease was closed.
    pub(crate) async fn closes(&self, order: OrderId) -> usize {
        self.count::<ILeaseBook::LeaseClosed>(self.net.book.lease_book, order).await
    }

    async fn count<E: SolEvent>(&self, contract: Address, order: OrderId) -> usize {
        events::count::<E>(self.net.anvil.provider(), contract, order.into()).await.unwrap()
    }
}

impl Keeper {
    /// Starts the daemon without waiting; it is killed at the fail-point, if one is given.
    pub(crate) fn start(&self, failpoint: Option<&str>) -> Daemon {
        self.instance.start(failpoint).unwrap()
    }

    /// Starts the daemon and waits until it is ready.
    pub(crate) async fn run(&self) -> Daemon {
        self.instance.run().await.unwrap()
    }

    /// Waits until the running daemon has stored a block.
    pub(crate) async fn until_followed(&self, block: u64) {
        let metrics = self.instance.metrics_url();
        let followed = async || (http::metric(&metrics, "iono_chain_cursor").await? >= block).then_some(());
        eventually("the block is followed", TEST_TIMEOUT, followed).await.unwrap();
    }

    /// The result of a command, also if it fails.
    pub(crate) async fn json(&self, command: &str) -> serde_json::Value {
        self.instance.output(&[command]).await.unwrap().json().unwrap()
    }
}
