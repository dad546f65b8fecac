//! Operators of the quorum as real processes, and shares made by hand.

use std::ops::RangeInclusive;
use std::time::Duration;

use alloy::primitives::{B256, U256};
use alloy::providers::Provider;
use alloy::rpc::types::TransactionReceipt;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::{IMatchTaskManager, IOperatorRegistry, IStakingManager, OrderWords};
use iono_bls::SecretKey;
use iono_primitives::OrderId;
use iono_quorum::{Results, Roster, SignedShare, TURN_BLOCKS, aggregators};
use iono_testkit::{Daemon, Devnet, MatchResults, events, eventually, http, match_results};
use iono_time::DAY;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use super::{FAST_BLOCKS, Keeper, KeeperMarket, TEST_TIMEOUT};

pub(crate) const STAKE: u64 = 10_000;
/// Between blocks while operators work. Their turns pass by blocks, but they need new ones to try something again.
const SLOW_BLOCKS: Duration = Duration::from_secs(4);
/// Configuration that leaves orders to the quorum for longer than a test waits.
pub(crate) const LONG_QUORUM_WAIT: &str = "[keeper]\nquorum_blocks = 50\n";
/// Blocks in which an order takes bids. Each transaction has a block of its own, also a late one of an operator.
const BID_BLOCKS: u8 = 6;

/// A registered operator with the configuration of its daemon.
pub(crate) struct Operator {
    pub(crate) number: u32,
    pub(crate) owner: PrivateKeySigner,
    pub(crate) secret: SecretKey,
    pub(crate) keeper: Keeper,
    pub(crate) endpoint: String,
    client: reqwest::Client,
}

/// A market with two providers, whose orders operators match.
pub(crate) struct Quorum {
    pub(crate) market: KeeperMarket,
    pub(crate) operators: Vec<Operator>,
}

impl Quorum {
    /// A market with `count` operators of equal weight in the current set; `extra` continues the table `[operator]`
    /// in each configuration.
    pub(crate) async fn new(count: u8, extra: &str) -> Self {
        Self::on(KeeperMarket::new().await, count, extra).await
    }

    pub(crate) async fn on(mut market: KeeperMarket, count: u8, extra: &str) -> Self {
        market.0.add_provider().await.unwrap();
        market.net.set_bid_blocks(BID_BLOCKS).await.unwrap();
        let mut operators = Vec::new();
        for index in 1..=count {
            operators.push(operator(&market, index, extra).await);
        }
        market.net.anvil.advance(DAY).await.unwrap();
        Self { market, operators }
    }

    pub(crate) async fn run(&self) -> Vec<Daemon> {
        let mut daemons: Vec<Daemon> =
            self.operators.iter().map(|operator| operator.keeper.start(None)).collect();
        for (daemon, operator) in daemons.iter_mut().zip(&self.operators) {
            operator.keeper.instance.until_ready(daemon).await.unwrap();
        }
        daemons
    }

    /// Creates an order with a bid of each provider, and mines its closing block.
    pub(crate) async fn order(&self) -> OrderId {
        let order = self.market.order().await;
        self.mine_to(self.words(order).await.close_block).await;
        order
    }

    pub(crate) fn net(&self) -> &Devnet {
        &self.market.net
    }

    /// The right result of an order after the close of bidding.
    pub(crate) async fn honest_results(&self, order: OrderId) -> MatchResults {
        MatchResults::honest(self.net().anvil.provider(), &self.net().book, &[order]).await.unwrap()
    }

    /// The results that an honest operator computes for one order.
    pub(crate) async fn results(&self, order: OrderId) -> Results {
        self.honest_results(order).await.truth().unwrap()
    }

    /// A wrong result, in which a losing bid wins the order.
    pub(crate) async fn wrong_results(&self, order: OrderId) -> MatchResults {
        MatchResults::lying(self.net().anvil.provider(), &self.net().book, &[order]).await.unwrap()
    }

    /// A batch signed by the operators with these indices.
    pub(crate) async fn batch(
        &self,
        match_results: &MatchResults,
        signers: &[usize],
    ) -> IMatchTaskManager::respondBatchCall {
        let secret_of = |number: u32| {
            let signer = signers.iter().map(|index| &self.operators[*index]).find(|o| o.number == number);
            signer.map(|signer| signer.secret.clone())
        };
        match_results.batch(match_results.quorum(&self.roster().await, secret_of).unwrap())
    }

    /// Batches that the contract accepted.
    pub(crate) async fn batches(&self) -> Vec<IMatchTaskManager::BatchResponded> {
        let tasks = self.net().book.match_task_manager;
        let batches = events::all(self.net().anvil.provider(), tasks).await.unwrap();
        batches.into_iter().map(|mined| mined.event).collect()
    }

    /// Number of orders matched by batches. A sum, since on a busy machine two operators may submit the same
    /// batch, of which the later one matches nothing.
    pub(crate) async fn matched_by_batches(&self) -> u64 {
        self.batches().await.iter().map(|batch| batch.matched.to::<u64>()).sum()
    }

    /// An operator's stake in whole SPON.
    pub(crate) async fn stake_of(&self, operator: u32) -> u64 {
        let staking = IStakingManager::new(self.net().book.operator_staking, self.net().anvil.provider());
        let tokens = staking.poolOf(U256::from(operator)).call().await.unwrap().tokens;
        (tokens / U256::from(10).pow(U256::from(18))).to()
    }

    pub(crate) async fn is_ejected(&self, operator: u32) -> bool {
        let registry = IOperatorRegistry::new(self.net().book.operator_registry, self.net().anvil.provider());
        registry.ejectedIn(U256::from(operator)).call().await.unwrap() != U256::ZERO
    }

    pub(crate) async fn roster(&self) -> Roster {
        match_results::roster(self.net().anvil.provider(), &self.net().book).await.unwrap()
    }

    pub(crate) async fn mine(&self, blocks: u64) {
        self.net().anvil.mine(blocks).await.unwrap();
    }

    /// Mines until the head is at least this block.
    pub(crate) async fn mine_to(&self, block: u64) {
        self.net().anvil.mine_to(block).await.unwrap();
    }

    pub(crate) async fn words(&self, order: OrderId) -> OrderWords {
        self.net().order_words(order).await.unwrap()
    }

    /// Mines until the head is the block with the order's seed. Returns the closing block.
    pub(crate) async fn mine_until_seed(&self, order: OrderId) -> u64 {
        let close_block = self.words(order).await.close_block;
        self.mine_to(close_block + 1).await;
        close_block
    }

    /// Mines until the first turn of one of these operators begins.
    pub(crate) async fn mine_until_turn_of(&self, order: OrderId, operators: RangeInclusive<u32>) {
        let mut block = self.mine_until_seed(order).await + 1;
        for operator in self.turns(order).await.into_iter().take_while(|other| !operators.contains(other)) {
            if !self.is_ejected(operator).await {
                block += TURN_BLOCKS;
            }
        }
        self.mine_to(block).await;
    }

    /// Operators in the sequence of their turns, for an order after the close of bidding.
    pub(crate) async fn turns(&self, order: OrderId) -> Vec<u32> {
        let OrderWords { close_block, set_era, .. } = self.words(order).await;
        let block = self.net().anvil.provider().get_block_by_number(close_block.into()).await.unwrap();
        aggregators(&self.roster().await.set_at(set_era).unwrap(), block.unwrap().header.hash)
    }

    /// Waits for the match without mining: Anvil mines a block for the transaction.
    pub(crate) async fn wait_for_match(&self, order: OrderId, daemons: &[Daemon]) {
        let state = || async { self.market.is_matched(order).await.then_some(()) };
        eventually("matched", TEST_TIMEOUT, state).await.unwrap_or_else(|error| {
            let logs: Vec<String> = daemons.iter().map(Daemon::logs).collect();
            panic!("{error}\n{}", logs.join("\n----\n"))
        });
    }

    /// Mines slowly until the order is matched.
    pub(crate) async fn mine_until_matched(&self, order: OrderId) {
        self.market
            .mine_until("the order is matched", SLOW_BLOCKS, async || self.market.is_matched(order).await)
            .await;
    }

    pub(crate) async fn mine_until_ejected(&self, operator: u32) {
        self.market.mine_until("it is slashed", FAST_BLOCKS, async || self.is_ejected(operator).await).await;
        // While Anvil stores a block, one call can see its state and the next one that of the block before.
        self.mine(1).await;
    }

    pub(crate) async fn nobody_is_punished(&self, operators: RangeInclusive<u32>) {
        for operator in operators {
            let found = (self.stake_of(operator).await, self.is_ejected(operator).await);
            assert_eq!(found, (STAKE, false), "operator {operator}");
        }
    }

    pub(crate) async fn exit(&self, operator: &Operator) {
        let call = IOperatorRegistry::exitCall { operator: U256::from(operator.number) };
        self.net().send(&operator.owner, self.net().book.operator_registry, call).await.unwrap();
    }

    /// Submits a batch with a key that is not an operator's.
    pub(crate) async fn submit(
        &self,
        call: IMatchTaskManager::respondBatchCall,
    ) -> anyhow::Result<TransactionReceipt> {
        self.net().send(&self.net().anvil.key(6), self.net().book.match_task_manager, call).await
    }
}

impl Operator {
    /// Posts a share to the operator's daemon; returns the HTTP status and the answer.
    pub(crate) async fn post(&self, share: &SignedShare) -> (u16, Value) {
        self.post_text(&serde_json::to_string(share).unwrap()).await
    }

    pub(crate) async fn post_text(&self, body: &str) -> (u16, Value) {
        let request = self.client.post(format!("{}/v1/shares", self.endpoint));
        let response =
            request.header("content-type", "application/json").body(body.to_owned()).send().await.unwrap();
        let status = response.status().as_u16();
        (status, serde_json::from_slice(&response.bytes().await.unwrap()).unwrap_or(Value::Null))
    }

    /// Posts a share, and repeats that until the daemon knows the task and has time for it.
    pub(crate) async fn post_when_known(&self, share: &SignedShare) -> (u16, Value) {
        eventually("it knows the task", TEST_TIMEOUT, || async {
            let answer = self.post(share).await;
            (![404, 503].contains(&answer.0)).then_some(answer)
        })
        .await
        .unwrap()
    }

    /// Posts `count` times without waiting for answers, so that the test's own speed does not matter. Returns whether
    /// any request got HTTP 429.
    pub(crate) async fn limits_rate_of(&self, count: usize) -> bool {
        let request = "POST /v1/shares HTTP/1.1\r\nhost: operator\r\ncontent-length: 0\r\n\r\n";
        let stream = TcpStream::connect(self.endpoint.trim_start_matches("http://")).await.unwrap();
        let (answers, mut requests) = stream.into_split();
        let send = async { requests.write_all(request.repeat(count).as_bytes()).await.unwrap() };
        let receive = async {
            let (mut lines, mut statuses) = (BufReader::new(answers).lines(), Vec::new());
            while statuses.len() < count {
                let line = lines.next_line().await.unwrap().unwrap();
                statuses.extend(line.split_once("HTTP/1.1 ").map(|(_, status)| status.to_owned()));
            }
            statuses.iter().any(|status| status.starts_with("429"))
        };
        tokio::join!(send, receive).1
    }

    /// Waits until the operator has signed the results of an order.
    pub(crate) async fn wait_until_signed(&self, quorum: &Quorum, order: OrderId) {
        let root = quorum.results(order).await.root().to_string();
        eventually("it has signed", TEST_TIMEOUT, || async {
            let tasks = self.tasks().await;
            let task = tasks.into_iter().find(|task| task["root"] == root)?;
            task["signers"].as_array()?.contains(&self.number.into()).then_some(())
        })
        .await
        .unwrap();
    }

    pub(crate) async fn tasks(&self) -> Vec<Value> {
        let response = self.client.get(format!("{}/v1/tasks", self.endpoint)).send().await.unwrap();
        serde_json::from_slice(&response.bytes().await.unwrap()).unwrap()
    }
}

async fn operator(market: &KeeperMarket, index: u8, extra: &str) -> Operator {
    let (owner, secret) = (PrivateKeySigner::random(), SecretKey::derive(&[index; 32]));
    let number = market.net.operator(&owner, &secret, STAKE).await.unwrap();
    // A random key, since Anvil's accounts have other roles in the market.
    let keeper = market.keeper_with(PrivateKeySigner::random(), &format!("operator-{index}")).await;
    market.net.anvil.fund(keeper.key.address(), 10_u128.pow(19)).await.unwrap();
    let endpoint = keeper.instance.make_operator(&secret).await.unwrap();
    keeper.instance.configure(&format!("[operator]\n{extra}")).unwrap();
    market.net.announce(&owner, number, &endpoint).await.unwrap();
    Operator { number, owner, secret, keeper, endpoint, client: http::client() }
}

/// A root that belongs to no results.
pub(crate) fn other_root() -> B256 {
    B256::repeat_byte(0x5a)
}
