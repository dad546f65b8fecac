//! The client library on a real market: its example, and a lease's life in an ordinary task.

use std::assert_matches;
use std::sync::mpsc;

use alloy::primitives::hex;
use futures::TryStreamExt as _;
use iono_client::lease::{FilePath, LogQuery, ShellOutput, ShellRequest, Status};
use iono_client::store::DirectoryStore;
use iono_client::{Client, ClientBuilder, ErrorKind, Event, Lease, Manifest, OrderOptions, PrivateKeySigner};
use iono_e2e::{Market, hello, http};
use iono_primitives::LeaseState;
use tokio::process::Command;

fn builder(market: &Market, key: &PrivateKeySigner) -> ClientBuilder {
    let network = &market.network;
    Client::builder([network.anvil.url().parse().unwrap()], network.book.clone()).signer(key.clone())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_example_rents_a_container_and_closes_it() {
    let (market, key) = (Market::open().await.unwrap(), PrivateKeySigner::random());
    builder(&market, &key).connect().await.unwrap().faucet("100", None).await.unwrap();
    let network = &market.network;
    let key_file = network.dir().join("example.key");
    std::fs::write(&key_file, hex::encode(key.to_bytes())).unwrap();

    let mut example = Command::new(iono_testkit::binary("examples/rent").unwrap());
    example.arg(network.anvil.url()).arg(&network.book_path).arg(key_file);
    example.arg(hello::manifest(network.dir(), "from-the-example", 1).unwrap());
    let output = example.kill_on_drop(true).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(String::from_utf8_lossy(&output.stdout).contains("from-the-example"), "{output:?}");
    assert_eq!(market.state(1).await.unwrap(), Some(LeaseState::Closed));
    market.until_removed(1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn another_client_resumes_an_order_and_uses_its_lease_in_a_task() {
    let (market, key) = (Market::open().await.unwrap(), PrivateKeySigner::random());
    let dir = market.network.dir();
    let builder = || builder(&market, &key).token("1").store(DirectoryStore::new(dir.join("store")));
    let manifest = |nonce| Manifest::from_file(hello::manifest(dir, nonce, 1).unwrap()).unwrap();
    let (first, second, options) = (manifest("first"), manifest("second"), OrderOptions::default());
    let client = builder().connect().await.unwrap();
    assert_eq!(client.place_order(&first, &options).await.err().unwrap().kind, ErrorKind::Funds);
    client.faucet("100", None).await.unwrap();

    let dry = builder().dry_run(true).connect().await.unwrap();
    let plan = dry.place_order(&first, &options).await.err().unwrap().plan.unwrap();
    assert_eq!(plan.transactions[0].step, "permit_and_create");
    assert!(client.unfinished().await.unwrap().is_empty());
    let id = client.place_order(&first, &options).await.unwrap().id();

    let (sender, events) = mpsc::channel();
    let client = builder().on_event(move |event| sender.send(event).unwrap()).connect().await.unwrap();
    let task = tokio::spawn(async move {
        let deployed = client.resume(options.timeout).await.unwrap().remove(0);
        assert!(http::answers(&deployed.urls[0], "first").await);
        let lease = client.lease(deployed.lease);
        let log = lease.follow_logs(&LogQuery::default()).await.unwrap();
        let log = tokio::spawn(log.try_collect::<Vec<_>>());
        use_files_and_shell(&lease).await;

        assert!(!lease.update(&first, None).await.unwrap().changed);
        assert!(lease.update(&second, None).await.unwrap().change.unwrap().ready);
        assert!(http::answers(&deployed.urls[0], "second").await);
        assert_eq!(lease.extend(3_600).await.unwrap().ends_at, deployed.ends_at + 3_600);
        assert!(!lease.close().await.unwrap().refund.units.is_zero());
        assert_matches!(lease.status().await.unwrap(), Status::Lease(lease) if lease.state == "closed");
        assert!(!log.await.unwrap().unwrap().is_empty());
    });
    task.await.unwrap();
    let mut events = events.try_iter();
    assert!(events.any(|event| matches!(event, Event::Matched { lease, provider: 1 } if lease == id)));
    assert!(events.any(|event| matches!(event, Event::Ready { url: Some(_) })));
    assert!(events.any(|event| matches!(event, Event::LeaseClosed { .. })));
    market.until_removed(id).await.unwrap();
}

async fn use_files_and_shell(lease: &Lease) {
    let dir = tempfile::tempdir().unwrap();
    let (sent, received) = (dir.path().join("sent"), dir.path().join("received"));
    std::fs::write(&sent, "note").unwrap();
    let remote = FilePath { service: "hello".into(), replica: None, path: "/tmp/note".into() };
    assert_eq!(lease.upload(&sent, &remote).await.unwrap().bytes, 4);

    let command = ["grep", "-q", "note", "/tmp/note"].map(str::to_owned).into();
    let request = ShellRequest { service: "hello".into(), replica: None, command, tty: None };
    let session = lease.shell(&request).await.unwrap();
    assert_eq!(session.output.try_collect::<Vec<_>>().await.unwrap(), [ShellOutput::Exit(0)]);

    lease.download(&remote, &received).await.unwrap();
    assert_eq!(std::fs::read_to_string(received).unwrap(), "note");
}
