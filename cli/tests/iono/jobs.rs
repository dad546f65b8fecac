//! Jobs without a container: `iono jobs` without a chain, and a job that is given up before it starts.

use std::process::Stdio;
use std::time::Duration;

use iono_client::PrivateKeySigner;
use iono_jobs::{JobEvent, JobSpec, JobStore, Observer, RunMode, RunOptions, Stream};
use iono_testkit::eventually;
use tokio::sync::oneshot;

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{self, Person, quick_market, repository};
use crate::reverted_orders::overtaken;
use crate::shared_client::builder;

/// The saved job has an open lease, about which a chain would be asked.
fn assert_shows_a_saved_job(person: &Person) {
    let folder = person.path("jobs/0a1b2c3d");
    std::fs::create_dir_all(&folder).unwrap();
    for file in ["job.json", "journal.jsonl"] {
        std::fs::copy(repository("crates/clients/jobs/tests/job-1").join(file), folder.join(file)).unwrap();
    }
    for command in [&["jobs"][..], &["jobs", "show", "0a1b2c3d"]] {
        let run = person.run(command);
        assert!(
            run.code == 0 && run.stdout.contains("detached"),
            "{command:?}: {}{}",
            run.stdout,
            run.stderr
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_are_shown_while_the_chain_is_down() {
    let devnet = quick_market().await;
    let ann = Person::unfunded(&devnet);
    drop(devnet);
    assert_shows_a_saved_job(&ann);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_whose_lease_is_closed_during_its_start_orders_no_other() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(
        &devnet,
        1,
        Behaviour { confirms: false, features: &["manifest-2"], ..Behaviour::default() },
    )
    .await;
    let image = format!("{}:index", crate::platforms::start_registry().await);
    let ann = Person::funded(&devnet);
    let mut command = ann.command(&["run", &image, "--max-rate", "1", "--", "true"]);
    let client = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let close = || async { (ann.run(&["close", "1"]).code == 0).then_some(()) };
    let closed = eventually("the close of the lease", Duration::from_secs(120), close).await;
    let run = person::run(client.wait_with_output().unwrap());
    assert!(closed.is_ok() && run.code == 130, "{}", run.stderr);
    assert!(run.stderr.contains("so the job stops"), "{}", run.stderr);
    ann.fails(7, &["status", "2"]);
}

struct Unobserved;

impl Observer for Unobserved {
    fn event(&self, _event: JobEvent) {}

    fn output(&self, _rank: u32, _stream: Stream, _bytes: &[u8]) {}
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_is_stopped_while_it_sends_an_order_ends_that_order() {
    let devnet = quick_market().await;
    let behaviour = Behaviour { confirms: false, features: &["manifest-2"], ..Behaviour::default() };
    let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let key = PrivateKeySigner::random();
    builder(&devnet).signer(key.clone()).connect().await.unwrap().faucet("1000", None).await.unwrap();

    // The stop comes when the order has its record, and its transaction has not left yet.
    let (ask_to_stop, is_asked_to_stop) = oneshot::channel();
    let before_sending = Box::pin(async move {
        ask_to_stop.send(()).unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
    });
    let client = overtaken(&devnet, &devnet.anvil.url(), key, before_sending).await;

    let image = format!("{}:index", crate::platforms::start_registry().await);
    let mut spec = JobSpec::new(image, vec!["true".to_owned()], None);
    spec.terms.max_rate = Some("1".to_owned());
    let folder = tempfile::tempdir().unwrap();
    let job = JobStore::new(folder.path()).create(&client, spec).await.unwrap();
    let observer = Box::new(Unobserved);
    let options = RunOptions { mode: RunMode::Finish, observer, terminal: None, budget: None, buckets: None };
    job.run(&client, options, async { is_asked_to_stop.await.unwrap() }).await.unwrap();

    assert!(client.unfinished().await.unwrap().is_empty());
    let wallets = client.wallets().await.unwrap();
    let balance = &wallets[0].balances[0];
    assert!(balance.reserved.units.is_zero() && balance.locked.units.is_zero(), "{balance:?}");
}

mod smoke {
    use super::*;

    #[test]
    fn jobs_are_shown_without_a_network() {
        let ann = Person::unconfigured();
        assert_shows_a_saved_job(&ann);
        assert_eq!(ann.run(&["jobs"]).stderr, "");
        let refusal = ann.fails(2, &["close", "0a1b2c3d"]);
        assert!(refusal.contains("`iono jobs stop 0a1b2c3d`"), "{refusal}");

        // The first two lines of the journal have the lease, but no task yet.
        let journal = std::fs::read_to_string(ann.path("jobs/0a1b2c3d/journal.jsonl")).unwrap();
        ann.write("jobs/0a1b2c3d/journal.jsonl", &journal.split_inclusive('\n').take(2).collect::<String>());
        let table = ann.run(&["jobs"]).stdout;
        assert!(table.contains("not started") && table.contains("at most 0.06"), "{table}");
        let shown = ann.run(&["jobs", "show", "0a1b2c3d"]).stdout;
        assert!(shown.contains("iono jobs resume 0a1b2c3d"), "{shown}");
    }
}
