//! One client of the library that lives long and serves many tasks.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{Address, Bytes};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use futures::future::{BoxFuture, try_join_all};
use iono_client::account::{Account, SentTransaction};
use iono_client::chain::Chain;
use iono_client::funds::DepositTarget;
use iono_client::order::Unfinished;
use iono_client::tx::Step;
use iono_client::{Client, ClientBuilder, ErrorKind, LocalAccount, Manifest, OrderOptions, PrivateKeySigner};
use iono_testkit::{Devnet, Fault, PublicRpc};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::person::{HELLO, quick_market};
use crate::test_provider::{Behaviour, TestProvider};

pub(crate) fn builder(devnet: &Devnet) -> ClientBuilder {
    Client::builder([devnet.anvil.url().parse().unwrap()], devnet.book.clone()).token("DUSD")
}

pub(crate) async fn funded(devnet: &Devnet) -> Client {
    let client = builder(devnet).signer(PrivateKeySigner::random()).connect().await.unwrap();
    client.faucet("1000", None).await.unwrap();
    client
}

async fn control(devnet: &Devnet, method: &'static str, params: Value) {
    devnet.anvil.provider().raw_request::<_, Value>(method.into(), params).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_deposits_reach_one_wallet() {
    let devnet = quick_market().await;
    let client = funded(&devnet).await;
    try_join_all((0..3).map(|_| client.deposit("1", None, DepositTarget::Default))).await.unwrap();
    let wallets = client.wallets().await.unwrap();
    assert_eq!(wallets.len(), 1);
    assert_eq!(wallets[0].balances[0].free.to_string(), "3 DUSD");
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_orders_take_one_transaction_each() {
    let devnet = quick_market().await;
    let _provider = TestProvider::start(&devnet, 1, Behaviour::default()).await;
    let client = funded(&devnet).await;
    let account = client.address().await.unwrap();
    let sent = async || devnet.anvil.provider().get_transaction_count(account).await.unwrap();
    let (manifest, options, before) = (Manifest::from_text(HELLO), OrderOptions::default(), sent().await);
    try_join_all((0..6).map(|_| client.place_order(&manifest, &options))).await.unwrap();
    assert_eq!(sent().await - before, 6);
    assert_eq!(client.wallets().await.unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_transaction_does_not_block_later_ones() {
    let devnet = quick_market().await;
    let account = Arc::new(LocalAccount::new(PrivateKeySigner::random()));
    let connect = |timeout| builder(&devnet).account(account.clone()).receipt_timeout(timeout).connect();
    let client = connect(Duration::from_secs(20)).await.unwrap();
    client.faucet("10", None).await.unwrap();

    control(&devnet, "evm_setIntervalMining", json!([0])).await;
    let lost = connect(Duration::ZERO).await.unwrap().deposit("1", None, DepositTarget::New).await;
    assert_eq!(lost.unwrap_err().kind, ErrorKind::Timeout);
    control(&devnet, "anvil_dropAllTransactions", json!([])).await;
    control(&devnet, "evm_setAutomine", json!([true])).await;

    let deposited = client.deposit("2", None, DepositTarget::Default).await.unwrap();
    assert_eq!(deposited.free.to_string(), "2 DUSD");
}

/// A client with funds, behind an endpoint that can misbehave.
async fn behind_public_rpc(devnet: &Devnet) -> (Client, PublicRpc) {
    let (key, endpoint) = (PrivateKeySigner::random(), PublicRpc::to(&devnet.anvil.url()).await.unwrap());
    builder(devnet).signer(key.clone()).connect().await.unwrap().faucet("1000", None).await.unwrap();
    let client = Client::builder([endpoint.url().parse().unwrap()], devnet.book.clone()).token("DUSD");
    (client.signer(key).connect().await.unwrap(), endpoint)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_false_revert_does_not_repeat_an_order() {
    let devnet = quick_market().await;
    let _provider = TestProvider::start(&devnet, 1, Behaviour::default()).await;
    let (client, endpoint) = behind_public_rpc(&devnet).await;
    let account = client.address().await.unwrap();
    let sent = async || devnet.anvil.provider().get_transaction_count(account).await.unwrap();
    let before = sent().await;

    endpoint.misbehave(&[Fault::FalseReverts]);
    let order = client.place_order(&Manifest::from_text(HELLO), &OrderOptions::default()).await.unwrap();
    assert_eq!(order.id(), 1);
    assert!(endpoint.fault_count() > 0);
    assert_eq!(sent().await - before, 1);
    assert_eq!(client.unfinished().await.unwrap()[0].order, Some(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_false_revert_without_logs_leaves_one_order_to_resume() {
    let devnet = quick_market().await;
    let _provider = TestProvider::start(&devnet, 1, Behaviour::default()).await;
    let (client, endpoint) = behind_public_rpc(&devnet).await;
    let account = client.address().await.unwrap();
    let sent = async || devnet.anvil.provider().get_transaction_count(account).await.unwrap();
    let before = sent().await;

    endpoint.misbehave(&[Fault::FalseReverts, Fault::NoLogs]);
    let failed =
        client.place_order(&Manifest::from_text(HELLO), &OrderOptions::default()).await.err().unwrap();
    assert!(failed.message.starts_with("cannot tell whether the order was placed"), "{failed}");
    assert_eq!(sent().await - before, 1);

    endpoint.misbehave(&[]);
    let records = client.unfinished().await.unwrap();
    assert_eq!(records.len(), 1);
    assert!(!matches!(client.state_of(&records[0]).await.unwrap(), Some(Unfinished::Unmined)));
}

/// A key whose first transaction waits for something else, after its gas is estimated.
struct Overtaken {
    key: LocalAccount,
    first: Mutex<Option<BoxFuture<'static, ()>>>,
}

#[async_trait]
impl Account for Overtaken {
    fn address(&self) -> Address {
        self.key.address()
    }

    async fn sign(&self, purpose: &str, data: &TypedData) -> iono_client::Result<Bytes> {
        self.key.sign(purpose, data).await
    }

    async fn send(
        &self,
        chain: &Chain,
        step: &Step,
        request: TransactionRequest,
    ) -> iono_client::Result<SentTransaction> {
        let first = self.first.lock().take();
        if let Some(first) = first {
            first.await;
        }
        self.key.send(chain, step, request).await
    }
}

/// A client at `url` whose first transaction is sent after `first` has run.
async fn overtaken(
    devnet: &Devnet,
    url: &str,
    key: PrivateKeySigner,
    first: BoxFuture<'static, ()>,
) -> Client {
    let account = Arc::new(Overtaken { key: LocalAccount::new(key), first: Mutex::new(Some(first)) });
    let client = Client::builder([url.parse().unwrap()], devnet.book.clone()).token("DUSD");
    client.account(account).connect().await.unwrap()
}

async fn order_hello(client: &Client) -> iono_client::Result<u64> {
    Ok(client.place_order(&Manifest::from_text(HELLO), &OrderOptions::default()).await?.id())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_order_that_another_process_made_revert_is_sent_again() {
    let (devnet, key) = (quick_market().await, PrivateKeySigner::random());
    let other = builder(&devnet).signer(key.clone()).connect().await.unwrap();
    other.faucet("1000", None).await.unwrap();
    let account = key.address();
    let sent = async || devnet.anvil.provider().get_transaction_count(account).await.unwrap();
    let before = sent().await;

    let first = Box::pin(async move { assert_eq!(order_hello(&other).await.unwrap(), 1) });
    let client = overtaken(&devnet, &devnet.anvil.url(), key, first).await;
    assert_eq!(order_hello(&client).await.unwrap(), 2);
    assert_eq!(sent().await - before, 3, "two orders and the one that reverted");
    assert_eq!(client.unfinished().await.unwrap()[0].order, Some(2));
    assert_eq!(client.wallets().await.unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_pays_no_higher_tip_than_its_limit() {
    let devnet = quick_market().await;
    let (client, endpoint) = behind_public_rpc(&devnet).await;
    let account = client.address().await.unwrap();
    let ether = async || devnet.anvil.provider().get_balance(account).await.unwrap();
    let before = ether().await;

    endpoint.misbehave(&[Fault::HighTips(501)]);
    let refused = client.deposit("1", None, DepositTarget::New).await.unwrap_err();
    assert!(refused.message.ends_with("a tip of 501 gwei, and the limit is 500 gwei"), "{refused}");
    assert_eq!(ether().await, before);

    // A chain with dear gas needs no other limit.
    control(&devnet, "anvil_setNextBlockBaseFeePerGas", json!([1_000_000_000_000_u64])).await;
    control(&devnet, "evm_mine", json!([])).await;
    endpoint.misbehave(&[Fault::HighTips(500)]);
    client.deposit("1", None, DepositTarget::New).await.unwrap();
}
