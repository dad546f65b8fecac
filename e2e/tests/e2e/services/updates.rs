//! Updates in place: of an API with PostgreSQL while visitors keep writing, and by a controller that is lost meanwhile.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

use alloy::primitives::{B256, U256};
use futures::future::join_all;
use iono_bindings::ISpendingKey;
use iono_e2e::cli::{number, text};
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::services::TestService;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network, hello, http, workload};
use serde_json::Value;
use tempfile::TempDir;

use super::snapshots::{assert_refused, sql, until, words};

const WRITERS: usize = 3;
const WRITE_PAUSE: Duration = Duration::from_millis(100);
/// The most that a version which never serves may cost.
const MAX_OUTAGE: Duration = Duration::from_secs(90);
/// A request that takes longer has waited for an update, and not only for a busy machine.
const LONG_WAIT: Duration = Duration::from_secs(15);

/// What the writers have seen during one step.
#[derive(Debug, Default)]
struct Writes {
    /// The numbers of the rows that the API has acknowledged.
    acknowledged: Vec<u64>,
    /// The greetings of the versions that have answered.
    greetings: BTreeSet<String>,
    failures: Vec<String>,
    /// How long each request has taken that took long.
    long_waits: Vec<Duration>,
    longest_wait: Duration,
}

/// The project as a service, with all rows that it has acknowledged.
struct Shop {
    project: TempDir,
    owner: Iono,
    service: TestService,
    lease: u64,
    acknowledged: Vec<u64>,
}

/// The status and the body of a POST, which the gateway never repeats.
async fn post(url: &str) -> anyhow::Result<(u16, String)> {
    let answer = http::client()?.post(url).body("visit").timeout(MAX_OUTAGE * 2).send().await?;
    Ok((answer.status().as_u16(), answer.text().await?))
}

/// Each writer sends its next request a moment after its last one is over.
async fn write_until(url: &str, is_over: &AtomicBool) -> Writes {
    let writer = async || {
        let mut answers = Vec::new();
        // The last request of each writer begins after the step.
        let mut is_last = false;
        while !is_last {
            tokio::time::sleep(WRITE_PAUSE).await;
            is_last = is_over.load(SeqCst);
            let began = Instant::now();
            answers.push((post(url).await, began.elapsed()));
        }
        answers
    };
    let mut writes = Writes::default();
    for (answer, waited) in join_all((0..WRITERS).map(|_| writer())).await.into_iter().flatten() {
        writes.longest_wait = writes.longest_wait.max(waited);
        writes.long_waits.extend((waited > LONG_WAIT).then_some(waited));
        match answer {
            Ok((200, page)) => {
                let (greeting, row) = page.split_once(' ').unwrap();
                writes.greetings.insert(greeting.to_owned());
                writes.acknowledged.push(row.parse().unwrap());
            }
            other => writes.failures.push(format!("{other:?}")),
        }
    }
    writes
}

impl Shop {
    fn file(&self) -> String {
        self.project.path().join("compose.yaml").display().to_string()
    }

    fn edit(&self, name: &str, old: &str, new: &str) {
        let path = self.project.path().join(name);
        let content = std::fs::read_to_string(&path).unwrap();
        assert!(content.contains(old), "{name} lacks {old}");
        std::fs::write(path, content.replace(old, new)).unwrap();
    }

    /// Runs a step under steady writes, of which none may fail.
    #[expect(clippy::print_stdout, reason = "the figures show what each update has cost")]
    async fn while_writing(&mut self, name: &str, step: impl AsyncFnOnce(&Self)) -> Writes {
        let is_over = AtomicBool::new(false);
        let step = async {
            step(self).await;
            is_over.store(true, SeqCst);
        };
        let url = format!("{}/cgi-bin/visit", self.service.url);
        let (writes, ()) = tokio::join!(write_until(&url, &is_over), step);
        println!(
            "{name}: {} writes, the longest wait {:.1?}",
            writes.acknowledged.len(),
            writes.longest_wait
        );
        assert_eq!(writes.failures, [""; 0], "{name}");
        self.acknowledged.extend(&writes.acknowledged);
        writes
    }

    /// Waits until the first lease serves in this state, and no other one exists.
    async fn until_state(&self, state: &str) -> Value {
        let is_settled =
            |status: &Value| status["state"] == state && status["replicas"][0]["state"] == "serving";
        let status = until(&self.owner, "service status shop", is_settled).await;
        assert_eq!(status["replicas"].as_array().unwrap().len(), 1, "{status:#}");
        assert_eq!(status["replicas"][0]["lease"], self.lease, "{status:#}");
        status
    }

    async fn database_start(&self) -> String {
        sql(&self.owner, self.lease, "SELECT pg_postmaster_start_time()").await
    }

    async fn assert_no_write_is_lost(&self) {
        let rows = sql(&self.owner, self.lease, "SELECT number FROM visits ORDER BY number").await;
        let rows: Vec<u64> = rows.lines().map(|row| row.parse().unwrap()).collect();
        // The provider's readiness checks add rows too.
        let lost: Vec<&u64> = self.acknowledged.iter().filter(|row| !rows.contains(row)).collect();
        assert!(lost.is_empty(), "{lost:?}");
        let distinct = BTreeSet::from_iter(&self.acknowledged);
        assert_eq!(distinct.len(), self.acknowledged.len(), "a number was given twice");
    }
}

async fn a_good_update_of_the_api_needs_no_snapshot(shop: &mut Shop) {
    shop.edit("web.env", "hello", "welcome");
    let update = async |shop: &Shop| {
        let updated = shop.service.up_again(&[&shop.file()]).await.unwrap();
        assert_eq!(updated["changes"], serde_json::json!(["web, variable GREETING: changed"]));
    };
    let writes = shop.while_writing("a good update", update).await;
    assert_eq!(Vec::from_iter(&writes.greetings), ["hello", "welcome"]);
    assert_eq!(shop.until_state("ready").await["snapshots"]["latest"], Value::Null);
}

/// This version accepts connections and counts visits. Only the health path of the first `up` shows that it is bad.
async fn a_bad_update_goes_back_once(shop: &mut Shop) {
    shop.edit("web.env", "welcome", "broken");
    let update = async |shop: &Shop| {
        assert_refused(&shop.owner, &format!("service up shop {}", shop.file()), "503").await;
        shop.until_state("rolled_back").await;
    };
    let writes = shop.while_writing("a bad update", update).await;
    assert_eq!(Vec::from_iter(&writes.greetings), ["welcome"]);
    assert!(writes.longest_wait <= MAX_OUTAGE, "{:?}", writes.longest_wait);
    assert_eq!(writes.long_waits.len(), WRITERS, "each writer waits once: {:?}", writes.long_waits);
}

async fn a_restart_leaves_the_bad_version_out(shop: &mut Shop) {
    let manifest_hash = async |shop: &Shop| {
        let status = shop.owner.json(&["status", &shop.lease.to_string()]).await.unwrap();
        text(&status, "/manifest_hash").unwrap()
    };
    let before = manifest_hash(shop).await;
    shop.service.kill_controller().await.unwrap();
    assert_refused(&shop.owner, "service up shop", "The new version has failed").await;
    shop.until_state("rolled_back").await;
    assert_eq!(manifest_hash(shop).await, before);
}

/// This version has more memory too, for which the provider signs a new price.
async fn an_update_of_the_database_takes_a_snapshot_first(shop: &mut Shop) {
    shop.edit("web.env", "broken", "welcome");
    shop.edit("compose.yaml", "PGDATA:", "TZ: UTC\n      PGDATA:");
    shop.edit("compose.yaml", "memory: 256m", "memory: 320m");
    let update = async |shop: &Shop| drop(shop.service.up_again(&[&shop.file()]).await.unwrap());
    shop.while_writing("an update of the database", update).await;
    assert_eq!(shop.until_state("ready").await["snapshots"]["latest"], "shop/1");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_api_is_updated_in_place_and_its_database_loses_no_write() {
    let project = crate::provider::compose::project().await;
    let mut storage =
        StorageNetwork::with_usual_prices(Network::start().await.unwrap(), 3_600).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let options = format!(
        "{} --daily-limit 20 --deposit 50 --max-rate 0.5 --health-path /cgi-bin/health --snapshot-every 6h \
         --vault-indexer {} --vault-deposit 10",
        project.path().join("compose.yaml").display(),
        storage.indexer.endpoint
    );
    let service = TestService::up(&storage.owner, "shop", &words(&options)).await.unwrap();
    let lease = number(&service.status().await.unwrap(), "/snapshots/primary").unwrap();
    let mut shop = Shop { project, owner: storage.owner.clone(), service, lease, acknowledged: Vec::new() };
    let database_start = shop.database_start().await;

    a_good_update_of_the_api_needs_no_snapshot(&mut shop).await;
    a_bad_update_goes_back_once(&mut shop).await;
    a_restart_leaves_the_bad_version_out(&mut shop).await;
    assert_eq!(shop.database_start().await, database_start);

    an_update_of_the_database_takes_a_snapshot_first(&mut shop).await;
    assert_ne!(shop.database_start().await, database_start);
    shop.assert_no_write_is_lost().await;
    shop.service.down().await.unwrap();
}

/// The controller has agreed on a manifest on the chain, and its machine is lost before the provider has got that.
#[tokio::test(flavor = "multi_thread")]
async fn a_controller_that_is_lost_in_an_update_loses_no_data() {
    let mut storage =
        StorageNetwork::with_usual_prices(Network::start().await.unwrap(), 3_600).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let owner = &storage.owner;
    let run = async |line: String| workload::output(owner.command(&words(&line))).await.unwrap();
    let file = storage.network.dir().join("notes.yaml");
    let compose = format!(
        "services:
  web:
    image: '{HELLO_IMAGE}'
    ports: [8080]
    cpus: 0.25
    mem_limit: 64m
    storage_opt: {{size: 64m}}
    volumes: ['data:/data']
volumes: {{data: {{x-size: 16m}}}}
"
    );
    std::fs::write(&file, compose).unwrap();
    let options = format!(
        "{} --daily-limit 20 --deposit 50 --max-rate 0.3 --snapshot-every 6h --vault-indexer {} --vault-deposit 10",
        file.display(),
        storage.indexer.endpoint
    );
    let service = TestService::up(owner, "notes", &words(&options)).await.unwrap();
    let lease = service.serving().await.unwrap()[0].lease;
    run(format!("shell {lease} -- touch /data/latest")).await;

    service.kill_controller().await.unwrap();
    let folder = owner.home().join("services/notes");
    let signer = std::fs::read_to_string(folder.join("signer")).unwrap().trim().parse().unwrap();
    let key = owner.json(&words("spending-key show notes")).await.unwrap();
    let contract = text(&key, "/contract").unwrap().parse().unwrap();
    let key = ISpendingKey::new(contract, storage.network.anvil.signing(&signer));
    let agreement = key.setManifestHash(U256::from(lease), B256::repeat_byte(7));
    assert!(agreement.send().await.unwrap().get_receipt().await.unwrap().status());
    std::fs::remove_file(folder.join("state.json")).unwrap();

    service.up_again(&[]).await.unwrap();
    let successor = service.until_serving(1, |replica| replica.lease != lease).await.unwrap()[0].lease;
    assert!(run(format!("shell {successor} -- ls /data")).await.contains("latest"));
    service.down().await.unwrap();
}
