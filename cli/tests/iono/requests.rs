//! What a tenant's reads cost behind an RPC that gives ten blocks of logs at once.

use std::time::Duration;

use alloy::signers::local::PrivateKeySigner;
use iono_client::chain::RpcCost;
use iono_client::{Client, Manifest, OrderOptions};
use iono_testkit::{Fault, PublicRpc};

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::old_chain::{counted, short_ranges};
use crate::person::{HELLO, Person, quick_market};

/// A first look also connects, measures the gas of storage and lists the vaults.
const MAX_REQUESTS_OF_A_LOOK: usize = 30;
/// A read of all these blocks would take 15 requests.
const LATER_BLOCKS: u64 = 150;

#[tokio::test(flavor = "multi_thread")]
async fn the_requests_for_a_lease_do_not_grow_with_its_age() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let manifest = ann.write("hello.yaml", HELLO);
    ann.json(&["deploy", manifest.to_str().unwrap()]);
    let rpc = short_ranges(&devnet).await;
    let requests_of = |command: &[&str]| {
        let (_, [_, requests]) = counted(&ann, &rpc, command);
        requests
    };
    let commands = [&["ps"][..], &["status", "1"], &["bids", "1"]];
    let requests_of_a_look = || {
        let before = rpc.request_count();
        let look = ann.run(&["watch", "--once", "--rpc", &rpc.url()]);
        assert_eq!(look.code, 0, "{}{}", look.stdout, look.stderr);
        rpc.request_count() - before
    };

    devnet.anvil.mine(LATER_BLOCKS).await.unwrap();
    let young = commands.map(requests_of);
    devnet.anvil.mine(LATER_BLOCKS).await.unwrap();
    let old = commands.map(requests_of);
    for ((command, young), old) in commands.iter().zip(young).zip(old) {
        // A longer span can take one more refusal until the RPC's limit is known.
        assert!(old <= young + 1, "{command:?}: {young} requests, and later {old}");
    }
    let look = requests_of_a_look();
    assert!(look <= MAX_REQUESTS_OF_A_LOOK, "{look} requests");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_sends_a_repeated_call_only_once() {
    let devnet = quick_market().await;
    let rpc = short_ranges(&devnet).await;
    let client = Client::builder([rpc.url().parse().unwrap()], devnet.book.clone()).connect().await.unwrap();
    let snapshot = client.snapshot().await.unwrap();

    let (first, first_cost) = RpcCost::measure(snapshot.tokens()).await;
    let requests = rpc.request_count();
    let (second, second_cost) = RpcCost::measure(snapshot.tokens()).await;
    assert_eq!(first.unwrap().0, second.unwrap().0);
    assert_eq!(rpc.request_count(), requests);
    assert!(first_cost.affordable_pause() > Duration::ZERO);
    assert_eq!(second_cost.affordable_pause(), Duration::ZERO);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workload_starts_without_any_log_of_its_order() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let rpc = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    let client = Client::builder([rpc.url().parse().unwrap()], devnet.book.clone()).token("DUSD");
    let client = client.signer(PrivateKeySigner::random()).connect().await.unwrap();
    client.faucet("100", None).await.unwrap();
    let pending = client.place_order(&Manifest::from_text(HELLO), &OrderOptions::default()).await.unwrap();

    rpc.misbehave(&[Fault::NoLogs]);
    let deployed = pending.wait().await.unwrap();
    assert_eq!(deployed.blocks.order, deployed.transactions[0].block);
    assert_eq!(deployed.blocks.confirm, None);
}
