//! A deployment is given up only when the chain says that it has ended, and is resumed only with its own order.

use std::assert_matches;
use std::time::Duration;

use alloy::consensus::Transaction as _;
use alloy::eips::BlockId;
use alloy::primitives::U256;
use alloy::primitives::aliases::U48;
use alloy::providers::Provider as _;
use alloy::sol_types::SolCall as _;
use iono_bindings::IOrderBook;
use iono_client::funds::DepositTarget;
use iono_client::leases::lease_words;
use iono_client::order::Unfinished;
use iono_client::tx::Step;
use iono_client::{Client, ErrorKind, Manifest, OrderOptions, PrivateKeySigner};
use iono_primitives::LeaseState;
use iono_testkit::{Fault, PublicRpc, eventually};

use crate::chain::{mine_again, undo_last_transaction};
use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, quick_market};
use crate::shared_client::funded;

fn hello() -> Manifest {
    Manifest::from_text(HELLO)
}

fn changed() -> Manifest {
    Manifest::from_text(HELLO.replace("NONCE=hello-ionosphere", "NONCE=other"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_cannot_pass_off_a_billed_lease_as_closed() {
    let devnet = quick_market().await;
    let provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let client = funded(&devnet).await;
    provider.claim_closed(2);
    client.place_order(&hello(), &OrderOptions::default()).await.unwrap().wait().await.unwrap();
    provider.claim_closed(2);
    assert!(client.lease(1).update(&changed(), None).await.unwrap().change.unwrap().ready);
}

async fn until_orders(client: &Client, count: u64) {
    let book = client.chain().order_book();
    let seen = async || (book.orderCount().call().await.unwrap() == U256::from(count)).then_some(());
    eventually("the orders", Duration::from_secs(60), seen).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_order_outlives_the_one_that_took_its_number() {
    let devnet = quick_market().await;
    let (ann, bob) = (funded(&devnet).await, funded(&devnet).await);
    let options = OrderOptions { timeout: Duration::ZERO, ..OrderOptions::default() };
    let pending = ann.place_order(&hello(), &options).await.unwrap();
    let own = undo_last_transaction(&devnet).await;
    let other = bob.place_order(&hello(), &options).await.unwrap().id();
    assert_eq!(other, pending.id());
    bob.order(other).cancel().await.unwrap();
    mine_again(&devnet, &own).await;
    until_orders(&ann, 2).await;

    let failure = pending.wait().await.unwrap_err();
    assert_eq!(failure.kind, ErrorKind::Timeout, "{failure}");
    assert_eq!(ann.unfinished().await.unwrap()[0].order, Some(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_logs_do_not_end_a_deployment() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    let client = Client::builder([endpoint.url().parse().unwrap()], devnet.book.clone()).token("DUSD");
    let client = client.signer(PrivateKeySigner::random()).connect().await.unwrap();
    client.faucet("100", None).await.unwrap();
    let options = OrderOptions::default();
    drop(client.place_order(&hello(), &options).await.unwrap());

    endpoint.misbehave(&[Fault::NoLogs]);
    // Neither `resume` nor a new order takes an old record for that of an order that was never mined.
    let mut record = client.unfinished().await.unwrap().remove(0);
    record.created = 0;
    client.store().save_deployment(&record).await.unwrap();
    assert_eq!(client.resume(options.timeout).await.unwrap_err().kind, ErrorKind::Rpc);
    let _second = client.place_order(&hello(), &options).await.unwrap();

    endpoint.misbehave(&[]);
    assert_eq!(client.resume(options.timeout).await.unwrap().len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_that_an_update_replaced_is_not_resumed() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let (client, options) = (funded(&devnet).await, OrderOptions::default());
    let lease = client.lease(client.place_order(&hello(), &options).await.unwrap().id());
    let active = async || {
        let words = lease_words(client.chain(), lease.id()).await.unwrap();
        (words.lease_state() == Some(LeaseState::Active)).then_some(())
    };
    eventually("the confirmation", Duration::from_secs(60), active).await.unwrap();
    let updated = lease.update(&changed(), None).await.unwrap();

    assert!(client.resume(options.timeout).await.unwrap().is_empty());
    assert!(client.unfinished().await.unwrap().is_empty());
    assert_eq!(lease.provider_manifest().await.unwrap().hash(), updated.manifest_hash);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_an_order_in_a_given_wallet_is_not_resumed() {
    let devnet = quick_market().await;
    let (ann, bob) = (funded(&devnet).await, funded(&devnet).await);
    let given = bob.deposit("20", None, DepositTarget::New).await.unwrap().wallet;
    let own = ann.place_order(&hello(), &OrderOptions::default()).await.unwrap().id();

    // Bob orders with Ann's manifest hash, and gives her the wallet.
    let block = devnet.anvil.provider().get_block(BlockId::latest()).full().await.unwrap().unwrap();
    let input = block.transactions.txns().next().unwrap().input();
    let IOrderBook::permitAndCreateCall { mut terms, spec, .. } =
        IOrderBook::permitAndCreateCall::abi_decode(input).unwrap();
    terms.wallet = U48::from(given);
    let copy = IOrderBook::createOrderCall { terms, spec };
    bob.send(Step::new("create_order", "order", devnet.book.order_book, &copy)).await.unwrap();
    bob.transfer_wallet(given, ann.address().await.unwrap()).await.unwrap();
    let seen = async || (ann.wallets().await.unwrap().len() == 2).then_some(());
    eventually("the given wallet", Duration::from_secs(60), seen).await.unwrap();

    // The record after a crash before the receipt, and after a re-org that gave its number to the copy.
    let mut record = ann.unfinished().await.unwrap().remove(0);
    for number in [None, Some(own + 1)] {
        record.order = number;
        let state = ann.state_of(&record).await.unwrap();
        assert_matches!(state, Some(Unfinished::Open { order, .. }) if order == own);
    }
}
