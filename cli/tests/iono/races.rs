//! Orders that lose a race for a provider's room, and direct orders.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::U256;
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use iono_client::keeper::{LeaseKeeper, Rental, Selection, Workload};
use iono_client::lease::Status;
use iono_client::leases::order_words;
use iono_client::order::ProviderFilter;
use iono_client::{Client, ErrorKind, Manifest, OrderOptions};
use iono_primitives::Rate;
use iono_testkit::Devnet;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, Person, quick_market};
use crate::shared_client::funded;

const BUSY: (&str, &str) = ("busy", "its room is held by a bid on another order");

fn hello() -> Workload {
    Workload::new(Manifest::from_text(HELLO), OrderOptions::default())
}

async fn order_count(client: &Client) -> U256 {
    client.chain().order_book().orderCount().call().await.unwrap()
}

/// Reads the progress of a command until it has the receipt of this order.
fn wait_for_order(progress: &mut impl BufRead, order: u64) {
    let placed = format!("order {order} is placed");
    assert!(progress.lines().any(|line| line.unwrap() == placed), "the command has ended without that order");
}

/// Lets the bidding of an order pass, and decides it from another account.
async fn let_become_void(devnet: &Devnet, order: u64) {
    let matchmaker = funded(devnet).await;
    let words = order_words(matchmaker.chain(), order).await.unwrap();
    while matchmaker.chain().block_number().await.unwrap() <= words.ready_block() {
        devnet.anvil.provider().evm_mine(None).await.unwrap();
    }
    assert!(matchmaker.order(order).resolve().await.unwrap().void);
}

/// A provider that neither bids nor resolves, and says that it is busy.
fn busy_and_passive() -> Behaviour {
    Behaviour { bid: None, matchmaker: false, declines: BUSY, ..Behaviour::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn deploy_orders_again_until_a_busy_provider_has_room() {
    let devnet = quick_market().await;
    let behaviour = Behaviour { declined_orders: 2, declines: BUSY, ..Behaviour::default() };
    let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);

    let run = ann.run(&["deploy", file.to_str().unwrap()]);
    assert_eq!(run.code, 0, "{}", run.stderr);
    let again = "order 2 got no bid: the only fitting provider was busy with other orders; ordering again";
    assert!(run.stderr.contains(again), "{}", run.stderr);
    let leases = ann.json(&["ps"]);
    assert_eq!(leases.as_array().unwrap().len(), 1);
    assert_eq!(leases[0]["lease"], 3);
    assert_eq!(std::fs::read_dir(ann.path("leases")).unwrap().count(), 1, "void orders keep no secrets");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_rental_is_resumed_with_one_lease() {
    let devnet = quick_market().await;
    let behaviour = Behaviour { declined_orders: 1, declines: BUSY, ..Behaviour::default() };
    let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let client = funded(&devnet).await;
    let mut rental = LeaseKeeper::new(&client).rental(hello());
    let first = rental.place().await.unwrap();
    assert!(rental.wait(first).await.unwrap().is_none());
    drop(rental.place().await.unwrap());

    let resumed = client.resume(OrderOptions::default().timeout).await.unwrap();
    assert_eq!(resumed.iter().map(|deployed| deployed.lease).collect::<Vec<_>>(), [2]);
    assert_eq!(order_count(&client).await, U256::from(2));
}

/// A rental whose order 1 was void when it last looked, and has a lease after a re-org.
async fn rental_with_revived_order(devnet: &Devnet, provider: &FakeProvider, client: &Client) -> Rental {
    let chain = devnet.anvil.provider();
    let mut workload = hello();
    workload.options.providers = ProviderFilter::Allowed(vec![provider.id]);
    let mut rental = LeaseKeeper::new(client).rental(workload);
    let first = rental.place().await.unwrap();
    let during_bidding = chain.anvil_snapshot().await.unwrap();
    let_become_void(devnet, 1).await;
    assert!(rental.wait(first).await.unwrap().is_none());

    let old_head = chain.get_block_number().await.unwrap();
    assert!(chain.anvil_revert(during_bidding).await.unwrap());
    provider.accept(devnet, 1).await;
    chain.anvil_mine(Some(old_head), None).await.unwrap();
    rental
}

async fn open_leases(client: &Client) -> Vec<u64> {
    let open = client.leases(false).await.unwrap().leases;
    open.iter().map(|entry| entry.order).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_void_order_that_a_reorg_gives_a_lease_is_ended() {
    let devnet = quick_market().await;
    let provider = FakeProvider::start(&devnet, 1, busy_and_passive()).await;
    let client = funded(&devnet).await;
    let mut rental = rental_with_revived_order(&devnet, &provider, &client).await;
    let second = rental.place().await.unwrap();
    provider.accept(&devnet, 2).await;

    assert_eq!(rental.wait(second).await.unwrap().unwrap().lease, 2);
    assert_eq!(open_leases(&client).await, [2]);
    assert!(!provider.has_manifest(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_client_ends_the_revived_order_of_an_aborted_rental() {
    let devnet = quick_market().await;
    let provider = FakeProvider::start(&devnet, 1, busy_and_passive()).await;
    let client = funded(&devnet).await;
    drop(rental_with_revived_order(&devnet, &provider, &client).await);
    assert_eq!(open_leases(&client).await, [1]);

    client.end_revived_orders().await;
    assert!(open_leases(&client).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_command_ends_its_revived_order() {
    let devnet = quick_market().await;
    let chain = devnet.anvil.provider();
    let provider = FakeProvider::start(&devnet, 1, busy_and_passive()).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    let mut command = ann.command(&["deploy", file.to_str().unwrap(), "--allow", &provider.id.to_string()]);
    let mut deploying = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(deploying.stderr.take().unwrap());
    let process = Pid::from_raw(deploying.id().try_into().unwrap());

    wait_for_order(&mut progress, 1);
    let during_bidding = chain.anvil_snapshot().await.unwrap();
    // The command is stopped while the test changes the chain, or it might decide its order first.
    kill(process, Signal::SIGSTOP).unwrap();
    let_become_void(&devnet, 1).await;
    kill(process, Signal::SIGCONT).unwrap();
    wait_for_order(&mut progress, 2);

    kill(process, Signal::SIGSTOP).unwrap();
    let old_head = chain.get_block(BlockId::latest()).await.unwrap().unwrap();
    let second_order = old_head.transactions.hashes().next().unwrap();
    let second_order = chain.get_raw_transaction_by_hash(second_order).await.unwrap().unwrap();
    assert!(chain.anvil_revert(during_bidding).await.unwrap());
    provider.accept(&devnet, 1).await;
    // A real node mines the transactions of the dropped blocks again, and Anvil does not.
    chain.send_raw_transaction(&second_order).await.unwrap().get_receipt().await.unwrap();
    chain.anvil_mine(Some(old_head.header.number), None).await.unwrap();
    kill(process, Signal::SIGINT).unwrap();
    kill(process, Signal::SIGCONT).unwrap();

    assert_eq!(deploying.wait().unwrap().code(), Some(130));
    assert_eq!(ann.json(&["status", "1"])["state"], "closed");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_order_is_placed_again_after_the_time_limit() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, busy_and_passive()).await;
    let client = funded(&devnet).await;
    let mut workload = hello();
    workload.options.timeout = Duration::ZERO;
    let mut rental = LeaseKeeper::new(&client).rental(workload);
    let order = rental.place().await.unwrap();
    let_become_void(&devnet, 1).await;

    let failure = rental.wait(order).await.unwrap_err();
    assert!(failure.message.contains("the only fitting provider was busy"), "{failure}");
    assert!(client.unfinished().await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn ordering_ends_after_ten_lost_races_and_at_once_without_a_race() {
    for (declines, expected) in [
        (BUSY, "nobody bid for order 11;"),
        (("price", "it asks more"), "nobody bid for order 1;"),
        // It publishes free room, but no other order could have held that.
        (("gpu", "no GPU is free"), "nobody bid for order 1;"),
    ] {
        let devnet = quick_market().await;
        let behaviour = Behaviour { bid: None, declines, ..Behaviour::default() };
        let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
        let client = funded(&devnet).await;

        let failure = LeaseKeeper::new(&client).rent(hello()).await.unwrap_err();
        assert!(failure.message.contains(expected), "{failure}");
        assert!(client.unfinished().await.unwrap().is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_closes_the_lease_of_an_order_that_was_accepted_meanwhile() {
    let devnet = quick_market().await;
    let behaviour = Behaviour { bid: None, matchmaker: false, ..Behaviour::default() };
    let provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let client = funded(&devnet).await;
    let options =
        OrderOptions { providers: ProviderFilter::Allowed(vec![provider.id]), ..OrderOptions::default() };
    let order = client.place_order(&Manifest::from_text(HELLO), &options).await.unwrap().id();
    provider.accept(&devnet, order).await;
    // A client reads at the newest block that it has heard of.
    client.chain().block_number().await.unwrap();

    assert_eq!(client.order(order).bids(Duration::from_secs(10)).await.unwrap().winner, Some(provider.id));
    assert!(client.order(order).cancel().await.unwrap().has_closed_lease());
    assert_eq!(client.order(order).cancel().await.unwrap_err().kind, ErrorKind::Refused);
    assert!(client.leases(false).await.unwrap().leases.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_waits_for_an_acceptance_that_is_pending() {
    let devnet = quick_market().await;
    let chain = devnet.anvil.provider();
    let provider = FakeProvider::start(&devnet, 1, busy_and_passive()).await;
    let client = funded(&devnet).await;
    let options =
        OrderOptions { providers: ProviderFilter::Allowed(vec![provider.id]), ..OrderOptions::default() };
    let order = client.place_order(&Manifest::from_text(HELLO), &options).await.unwrap().id();
    chain.anvil_set_auto_mine(false).await.unwrap();

    let cancel_beside_acceptance = async {
        let hot_key = provider.hot_key();
        let mined = chain.get_transaction_count(hot_key).await.unwrap();
        while chain.get_transaction_count(hot_key).pending().await.unwrap() == mined {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let mine_later = async {
            tokio::time::sleep(Duration::from_secs(2)).await;
            chain.evm_mine(None).await.unwrap();
            chain.anvil_set_auto_mine(true).await.unwrap();
        };
        let order = client.order(order);
        tokio::join!(order.cancel(), mine_later).0
    };
    let ((), cancelled) = tokio::join!(provider.accept(&devnet, order), cancel_beside_acceptance);
    assert!(cancelled.unwrap().has_closed_lease());
    assert!(client.resume(OrderOptions::default().timeout).await.unwrap().is_empty());
    assert!(client.unfinished().await.unwrap().is_empty(), "what the tenant has ended is not interrupted");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_cancel_and_the_status_tell_of_the_lease_that_is_billed() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let client = funded(&devnet).await;
    let order = client.place_order(&Manifest::from_text(HELLO), &OrderOptions::default()).await.unwrap().id();
    let warnings = loop {
        match client.lease(order).status().await.unwrap() {
            Status::Lease(lease) if lease.state == "active" => break lease.warnings(),
            _ => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    };
    assert!(warnings.iter().any(|warning| warning.contains("has no manifest yet")), "{warnings:?}");
    let warnings_of_list = client.leases(false).await.unwrap().leases[0].warnings();
    assert!(warnings_of_list[0].contains("has no manifest yet"), "{warnings_of_list:?}");

    let refusal = client.order(order).cancel().await.unwrap_err();
    assert!(refusal.hint.unwrap().contains("`iono close 1`"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_that_has_filled_up_counts_as_busy() {
    let devnet = quick_market().await;
    let behaviour =
        Behaviour { bid: None, fills_up: true, gpu_prices: &[("a100", "1")], ..Behaviour::default() };
    let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let (events, heard) = std::sync::mpsc::channel();
    let client = funded(&devnet).await.reporting_to(move |event| drop(events.send(event.to_string())));
    let mut rental = LeaseKeeper::new(&client).rental(hello().selected_by(Selection::Direct));

    let order = rental.place().await.unwrap();
    assert!(rental.wait(order).await.unwrap().is_none());
    let last = heard.try_iter().last().unwrap();
    assert_eq!(last, "order 1 got no bid: provider 1 was busy with other orders; ordering again");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_direct_order_pays_about_the_listed_price_and_falls_back_to_an_auction() {
    let devnet = quick_market().await;
    let behaviour = Behaviour {
        declined_orders: 1,
        declines: ("price", "it asks more than it lists"),
        gpu_prices: &[("a100", "1")],
        ..Behaviour::default()
    };
    let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let client = funded(&devnet).await;

    let deployed = LeaseKeeper::new(&client).rent(hello().selected_by(Selection::Direct)).await.unwrap();
    assert_eq!(deployed.lease, 2);
    let max_rate = async |order| Rate(order_words(client.chain(), order).await.unwrap().max_rate);
    assert!(max_rate(1).await < Rate::from_hourly("0.03").unwrap());
    assert!(max_rate(2).await > Rate::from_hourly("1.4").unwrap());
    // The result has what the first order has paid into escrow.
    assert_eq!(deployed.money.unwrap().deposit.to_string(), "15 DUSD");
    assert_eq!(deployed.transactions[0].step, "permit_and_create");
}
