//! An order whose receipt says "reverted" is placed at most once, and keeps its manifest if it is mined.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{Address, Bytes};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use futures::future::BoxFuture;
use iono_client::account::{Account, SentTransaction};
use iono_client::chain::Chain;
use iono_client::funds::DepositTarget;
use iono_client::order::Unfinished;
use iono_client::tx::Step;
use iono_client::{Client, ErrorKind, LocalAccount, Manifest, OrderOptions, PrivateKeySigner};
use iono_testkit::{Devnet, Fault, PublicRpc, eventually};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, quick_market};
use crate::shared_client::{behind_public_rpc, builder, funded};

#[tokio::test(flavor = "multi_thread")]
async fn a_false_revert_without_logs_leaves_one_order_to_resume() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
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
pub(crate) async fn overtaken(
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
async fn an_order_that_has_reverted_is_in_doubt_only_while_a_reorg_could_place_it() {
    let (devnet, key) = (quick_market().await, PrivateKeySigner::random());
    let other = builder(&devnet).signer(key.clone()).connect().await.unwrap();
    other.faucet("1000", None).await.unwrap();
    let spend_all = Box::pin(async move {
        other.send_tokens(Address::repeat_byte(7), "1000", None).await.unwrap();
    });
    let client = overtaken(&devnet, &devnet.anvil.url(), key, spend_all).await;
    assert_eq!(order_hello(&client).await.unwrap_err().kind, ErrorKind::Funds);

    let record = client.unfinished().await.unwrap().remove(0);
    assert!(matches!(client.state_of(&record).await.unwrap(), Some(Unfinished::Unmined)));
    let has_ended = || async { client.state_of(&record).await.unwrap().is_none().then_some(()) };
    eventually("the end of the doubt", Duration::from_secs(180), has_ended).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_order_that_has_left_the_machine_keeps_its_record_after_a_failure_of_the_rpc() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let (client, endpoint) = behind_public_rpc(&devnet).await;

    endpoint.misbehave(&[Fault::HighTips(501)]);
    let unsent = order_hello(&client).await.unwrap_err();
    assert!(unsent.message.contains("a tip of 501 gwei"), "{unsent}");
    assert_eq!(orders_and_records(&devnet, &client).await, (0, 0));

    endpoint.misbehave(&[Fault::FalseRefusals("insufficient funds"), Fault::DeniedTransactions]);
    assert_eq!(order_hello(&client).await.unwrap_err().kind, ErrorKind::Rpc);
    assert_eq!(client.unfinished().await.unwrap().len(), 1);
}

async fn orders_and_records(devnet: &Devnet, client: &Client) -> (u64, usize) {
    let reader = builder(devnet).connect().await.unwrap();
    let orders = reader.chain().order_book().orderCount().call().await.unwrap();
    (orders.to(), client.unfinished().await.unwrap().len())
}

/// An endpoint whose first receipt says "reverted" and is from a block that a re-org then replaces. The transaction
/// waits in another node's pool, and is mined when the next one is sent.
struct Forked {
    target: String,
    depth: u64,
    has_forked: Mutex<bool>,
    waiting: Mutex<Option<Value>>,
}

impl Forked {
    async fn start(devnet: &Devnet, depth: u64, key: PrivateKeySigner) -> (Client, Arc<Self>) {
        let target = devnet.anvil.url();
        let forked =
            Arc::new(Self { target, depth, has_forked: Mutex::default(), waiting: Mutex::default() });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let state = Arc::clone(&forked);
        let app = axum::Router::new().fallback(move |body: String| {
            let state = Arc::clone(&state);
            async move { state.answer(serde_json::from_str(&body).unwrap()).await.to_string() }
        });
        tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        let client = Client::builder([url.parse().unwrap()], devnet.book.clone()).token("DUSD");
        (client.signer(key).connect().await.unwrap(), forked)
    }

    async fn forward(&self, request: &Value) -> Value {
        let post = iono_testkit::http::client().post(&self.target).header("content-type", "application/json");
        let answer = post.body(request.to_string()).send().await.unwrap();
        serde_json::from_str(&answer.text().await.unwrap()).unwrap()
    }

    async fn mine_waiting(&self) {
        let waiting = self.waiting.lock().take();
        if let Some(mut request) = waiting {
            request["method"] = json!("eth_sendRawTransactionSync");
            let answer = self.forward(&request).await;
            assert_eq!(answer["result"]["status"], "0x1", "{answer}");
        }
    }

    async fn answer(&self, request: Value) -> Value {
        let has_forked = *self.has_forked.lock();
        if request["method"] == "eth_sendRawTransaction" {
            if has_forked {
                self.mine_waiting().await;
            } else {
                *self.waiting.lock() = Some(request.clone());
            }
        }
        let mut answer = self.forward(&request).await;
        if request["method"] == "eth_getTransactionReceipt" && !has_forked && !answer["result"].is_null() {
            answer["result"]["status"] = json!("0x0");
            *self.has_forked.lock() = true;
            let reorg =
                json!({ "jsonrpc": "2.0", "id": 1, "method": "anvil_reorg", "params": [self.depth, []] });
            let done = self.forward(&reorg).await;
            assert!(done["error"].is_null(), "{done}");
        }
        answer
    }
}

async fn key_with_wallet(devnet: &Devnet) -> PrivateKeySigner {
    let key = PrivateKeySigner::random();
    let client = builder(devnet).signer(key.clone()).connect().await.unwrap();
    client.faucet("1000", None).await.unwrap();
    client.deposit("500", None, DepositTarget::New).await.unwrap();
    key
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revert_in_a_replaced_block_keeps_the_manifest() {
    let devnet = quick_market().await;
    let (client, forked) = Forked::start(&devnet, 1, key_with_wallet(&devnet).await).await;
    let placed = order_hello(&client).await;
    forked.mine_waiting().await;
    assert_eq!(orders_and_records(&devnet, &client).await, (1, 1), "{placed:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revert_in_a_replaced_block_does_not_repeat_an_order() {
    let devnet = quick_market().await;
    let key = key_with_wallet(&devnet).await;
    // The re-org also removes this deposit, so the funds change.
    funded(&devnet).await.deposit("1", None, DepositTarget::Wallet(1)).await.unwrap();
    let (client, forked) = Forked::start(&devnet, 2, key).await;
    let placed = order_hello(&client).await;
    forked.mine_waiting().await;
    assert_eq!(orders_and_records(&devnet, &client).await, (1, 1), "{placed:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reorg_of_a_counted_order_does_not_repeat_an_order() {
    let devnet = quick_market().await;
    let key = key_with_wallet(&devnet).await;
    order_hello(&funded(&devnet).await).await.unwrap();
    let (endpoint, chain) =
        (PublicRpc::to(&devnet.anvil.url()).await.unwrap(), devnet.anvil.provider().clone());
    let reorg = Box::pin(async move {
        chain.raw_request::<_, Value>("anvil_reorg".into(), json!([1, []])).await.unwrap();
    });
    let client = overtaken(&devnet, &endpoint.url(), key, reorg).await;
    endpoint.misbehave(&[Fault::FalseReverts, Fault::NoLogs]);
    let placed = order_hello(&client).await;
    assert_eq!(orders_and_records(&devnet, &client).await, (1, 1), "{placed:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn resume_without_logs_keeps_the_manifest_of_a_mined_order() {
    let devnet = quick_market().await;
    let (client, endpoint) = behind_public_rpc(&devnet).await;
    order_hello(&client).await.unwrap();
    // The record as "cannot tell whether the order was placed" leaves it, an hour later.
    let mut record = client.unfinished().await.unwrap().remove(0);
    (record.order, record.created) = (None, record.created - 3_601);
    client.store().save_deployment(&record).await.unwrap();
    endpoint.misbehave(&[Fault::NoLogs]);
    let resumed = client.resume(Duration::from_secs(1)).await.map(|deployed| deployed.len());
    assert_eq!(orders_and_records(&devnet, &client).await, (1, 1), "{resumed:?}");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_false_revert_does_not_repeat_an_order() {
        let devnet = quick_market().await;
        let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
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
}
