//! One client of the library that lives long and serves many tasks.

use std::sync::Arc;
use std::time::Duration;

use alloy::providers::Provider as _;
use futures::future::try_join_all;
use iono_client::funds::DepositTarget;
use iono_client::{Client, ClientBuilder, ErrorKind, LocalAccount, Manifest, OrderOptions, PrivateKeySigner};
use iono_testkit::{Devnet, Fault, PublicRpc};
use serde_json::{Value, json};

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, quick_market};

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
async fn a_snapshot_sees_no_later_deposit_over_http_or_a_websocket() {
    let devnet = Devnet::start().await.unwrap();
    let free = async |client: &Client| client.wallets().await.unwrap()[0].balances[0].free.to_string();
    for url in [devnet.anvil.url(), devnet.anvil.ws_url()] {
        let builder = Client::builder([url.parse().unwrap()], devnet.book.clone()).token("DUSD");
        let client = builder.signer(PrivateKeySigner::random()).connect().await.unwrap();
        client.faucet("10", None).await.unwrap();
        client.deposit("1", None, DepositTarget::Default).await.unwrap();
        let snapshot = client.snapshot().await.unwrap();
        client.deposit("2", None, DepositTarget::Default).await.unwrap();

        // Both read at once, since their requests share a connection.
        let (earlier, present) = tokio::join!(free(&snapshot), free(&client));
        assert_eq!(earlier, "1 DUSD", "{url}");
        assert_eq!(present, "3 DUSD", "{url}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_orders_take_one_transaction_each() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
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
pub(crate) async fn behind_public_rpc(devnet: &Devnet) -> (Client, PublicRpc) {
    let (key, endpoint) = (PrivateKeySigner::random(), PublicRpc::to(&devnet.anvil.url()).await.unwrap());
    builder(devnet).signer(key.clone()).connect().await.unwrap().faucet("1000", None).await.unwrap();
    let client = Client::builder([endpoint.url().parse().unwrap()], devnet.book.clone()).token("DUSD");
    (client.signer(key).connect().await.unwrap(), endpoint)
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
