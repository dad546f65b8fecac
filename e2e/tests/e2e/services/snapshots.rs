//! Snapshots of volumes: by hand, and by a service whose provider is deleted.

use std::process::Stdio;
use std::time::Duration;

use iono_e2e::cli::{number, replicas_ready, text};
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::outside::Outside;
use iono_e2e::services::TestService;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network, hello, http, workload};
use iono_testkit::eventually;
use nix::sys::signal::Signal;
use serde_json::{Value, json};

const WAIT: Duration = Duration::from_secs(600);

/// Writes a Compose file whose server has two volumes, and returns its path.
fn notes_file(network: &Network, volume: &str, size: &str) -> String {
    let file = network.dir().join(format!("{volume}-{size}.yaml"));
    let content = format!(
        "name: notes
services:
  web:
    image: '{HELLO_IMAGE}'
    ports: [8080]
    cpus: 0.25
    mem_limit: 64m
    storage_opt: {{size: 64m}}
    volumes: ['{volume}:/data', 'logs:/var/logs']
volumes: {{{volume}: {{x-size: {size}}}, logs: {{x-size: 16m}}}}
"
    );
    std::fs::write(&file, content).unwrap();
    file.display().to_string()
}

pub(super) fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

async fn run(owner: &Iono, line: &str) -> Value {
    let printed = workload::output(owner.command(&words(&format!("{line} --json")))).await.unwrap();
    serde_json::from_str(&printed).unwrap()
}

pub(super) async fn assert_refused(owner: &Iono, line: &str, cause: &str) {
    let (_, message) = owner.expect_failure(&words(line)).await.unwrap();
    assert!(message.contains(cause), "{line}: {message}");
}

/// What a script prints in the service `web`. It is repeated while a snapshot has stopped that.
async fn inside(owner: &Iono, lease: u64, script: &str) -> String {
    let lease = lease.to_string();
    let arguments = ["shell", &lease, "--service", "web", "--", "sh", "-c", script];
    eventually(script, WAIT, || async { workload::output(owner.command(&arguments)).await.ok() })
        .await
        .unwrap()
}

/// Repeats a command until its result is as wanted.
pub(super) async fn until(owner: &Iono, line: &str, is_it: impl Fn(&Value) -> bool) -> Value {
    let check = || async {
        tokio::time::sleep(Duration::from_millis(500)).await;
        owner.json(&words(line)).await.ok().filter(&is_it)
    };
    match eventually(line, WAIT, check).await {
        Ok(result) => result,
        Err(error) => panic!("{error}: {:#?}", owner.json(&words(line)).await),
    }
}

fn signal_holders(storage: &StorageNetwork, signal: Signal) {
    for holder in &storage.holders {
        holder.daemon.as_ref().unwrap().signal(signal).unwrap();
    }
}

/// The client is killed while the workload stops.
async fn an_interrupted_snapshot_does_not_count(storage: &StorageNetwork) {
    let owner = &storage.owner;
    let mut events = owner.stream(&words("events 1 --follow")).unwrap();
    let started_at = |status: &Value| status.pointer("/services/0/replicas/0/started_at_ms").cloned();
    let first_start = started_at(&run(owner, "status 1").await).unwrap();
    let mut client = owner.command(&words("snapshot take notes --stop")).spawn().unwrap();
    events.line_with("stops for a snapshot", WAIT).await.unwrap();
    signal_holders(storage, Signal::SIGSTOP);
    events.line_with("exited", WAIT).await.unwrap();
    client.kill().await.unwrap();
    signal_holders(storage, Signal::SIGCONT);
    until(owner, "status 1", |status| {
        replicas_ready(status) == 1 && started_at(status).as_ref() != Some(&first_start)
    })
    .await;
}

/// The client is killed before it has restored anything, and then the provider is.
async fn a_lease_waits_for_its_volumes(storage: &mut StorageNetwork, file: &str) {
    let owner = &storage.owner.clone();
    let mut command = owner.command(&words(&format!("deploy {file} --from notes --allow 2 --name copy")));
    let mut client = command.stderr(Stdio::null()).spawn().unwrap();
    until(owner, "bids 2", |_| true).await;
    signal_holders(storage, Signal::SIGSTOP);
    let waits = |status: &Value| status["services"][0]["problem"]["code"] == "awaiting_restore";
    until(owner, "status 2", waits).await;
    client.kill().await.unwrap();
    signal_holders(storage, Signal::SIGCONT);

    let provider = &mut storage.providers[1];
    provider.daemon().unwrap().kill().await.unwrap();
    provider.run().await.unwrap();
    assert_refused(owner, "snapshot take 2 --name notes --stop", "has no data of its own").await;
    assert_eq!(until(owner, "status 2", waits).await["services"][0]["replicas"], json!([]));
}

pub(super) async fn sql(owner: &Iono, lease: u64, query: &str) -> String {
    inside(owner, lease, &format!("psql \"$DATABASE_URL\" -qAtc \"{query}\"")).await.trim().to_owned()
}

/// Waits until one replica is left, which has the data and is not `earlier`.
async fn until_replaced(owner: &Iono, service: &str, earlier: u64) -> Value {
    let is_replaced = |status: &Value| {
        let first = &status["replicas"][0]["lease"];
        status["serving"] == 1 && *first != earlier && *first == status["snapshots"]["primary"]
    };
    until(owner, &format!("service status {service}"), is_replaced).await
}

async fn until_next_snapshot(owner: &Iono, service: &str) -> Value {
    let now = iono_time::unix_now();
    until(owner, &format!("service status {service}"), |status| {
        status["snapshots"]["taken_at"].as_u64() > Some(now)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_comes_back_at_another_provider_with_all_rows_of_its_last_snapshot() {
    const FILL: &str =
        "CREATE TABLE IF NOT EXISTS orders AS SELECT n, md5(n::text) FROM generate_series(1, 50000) n";
    const SUM: &str = "SELECT count(*), md5(string_agg(md5, '' ORDER BY n)) FROM orders";
    let project = crate::provider::compose::project().await;
    let file = project.path().join("compose.yaml").display().to_string();
    let mut storage =
        StorageNetwork::with_usual_prices(Network::start().await.unwrap(), 3_600).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let owner = &storage.owner.clone();
    let options =
        format!("{file} --daily-limit 20 --deposit 50 --max-rate 0.5 --snapshot-every 1m --abandon 40s");
    assert_refused(owner, &format!("service up shop {options}"), "--vault-indexer").await;
    let options = format!("{options} --vault-indexer {} --vault-deposit 10", storage.indexer.endpoint);
    let service = TestService::up(owner, "shop", &words(&options)).await.unwrap();
    assert_refused(owner, "service scale shop 2", "exactly one replica").await;
    let first = service.serving().await.unwrap().remove(0);
    sql(owner, first.lease, FILL).await;
    let rows = sql(owner, first.lease, SUM).await;
    assert!(rows.starts_with("50000|"), "{rows}");
    let saved = until_next_snapshot(owner, "shop").await;
    assert_eq!(saved["replicas"].as_array().unwrap().len(), 1, "the stop has cost a replacement: {saved:#}");

    // This deletes its containers and volumes, and ends its holder.
    let index = storage.providers.iter().position(|provider| provider.id == first.provider).unwrap();
    drop((storage.providers.remove(index), storage.holders.remove(index)));
    let replaced = until_replaced(owner, "shop", first.lease).await;
    let second = number(&replaced, "/snapshots/primary").unwrap();
    assert_ne!(replaced["replicas"][0]["provider"], first.provider);
    assert_eq!(sql(owner, second, SUM).await, rows);
    assert!(
        text(&replaced, "/warnings/0").unwrap().contains("has gone back to the snapshot shop/"),
        "{replaced:#}"
    );

    // A larger volume needs another lease, to which the data moves.
    std::fs::write(project.path().join(".env"), "GREETING=welcome\n").unwrap();
    let larger = std::fs::read_to_string(&file).unwrap().replace("x-size: 256m", "x-size: 300m");
    std::fs::write(&file, larger).unwrap();
    service.kill_controller().await.unwrap();
    the_folder_of_a_service_without_volumes_is_refused(owner).await;
    service.up_again(&["--snapshot-every", "1h"]).await.unwrap();
    until(owner, "service status shop", |status| status["warnings"][0] == replaced["warnings"][0]).await;
    let third = an_update_loses_no_answered_write(owner, &service, &file, second).await;

    sql(owner, third, "DELETE FROM orders WHERE n > 7").await;
    service.down().await.unwrap();
    let copy = run(owner, &format!("deploy {file} --from shop --vault service-shop")).await;
    assert_eq!(sql(owner, number(&copy, "/lease").unwrap(), "SELECT count(*) FROM orders").await, "7");
}

/// Another machine may still have the folder of an earlier service of this name.
async fn the_folder_of_a_service_without_volumes_is_refused(owner: &Iono) {
    let file = owner.home().join("services/shop/description.json");
    let original = std::fs::read(&file).unwrap();
    let mut earlier: Value = serde_json::from_slice(&original).unwrap();
    earlier["snapshots"] = Value::Null;
    std::fs::write(&file, earlier.to_string()).unwrap();
    assert_refused(owner, "service up shop", "has data in persistent volumes").await;
    std::fs::write(&file, original).unwrap();
}

/// Each visit gets the next number of a sequence, which would repeat after a lost write. Returns the new lease.
async fn an_update_loses_no_answered_write(owner: &Iono, service: &TestService, file: &str, old: u64) -> u64 {
    let url = format!("{}/cgi-bin/visit", service.url);
    let visits = async {
        let mut last_number = 0;
        loop {
            tokio::time::sleep(Duration::from_millis(200)).await;
            let Ok((200, page)) = http::get(&url).await else { continue };
            let (greeting, number) = page.split_once(' ').unwrap();
            let number: u64 = number.parse().unwrap();
            assert!(number > last_number, "visit {number} came after {last_number}");
            if greeting == "welcome" {
                return assert!(last_number > 0, "the old version has served no visit");
            }
            last_number = number;
        }
    };
    let update = async { service.up_again(&[file]).await.unwrap() };
    tokio::join!(update, tokio::time::timeout(WAIT, visits)).1.unwrap();
    number(&until_replaced(owner, "shop", old).await, "/snapshots/primary").unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hosted_service_keeps_its_data_in_a_vault_of_its_own_and_reports_failures() {
    let network = Network::start().await.unwrap();
    hello::build(network.engine).await.unwrap();
    let mut outside = Outside::create().await.unwrap();
    let rpc = outside.publish_chain(&network).unwrap();
    let mut storage = outside.storage(network).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let owner = &storage.owner;
    let file = notes_file(&storage.network, "data", "32m");
    let up = format!(
        "service up notes {file} --hosted --host-rpc {rpc} --daily-limit 20 --deposit 50 --max-rate 0.3 --snapshot-every 1m \
         --hook /data/save --vault-indexer {} --vault-deposit 10",
        storage.indexer.endpoint
    );
    let first = number(&run(owner, &up).await, "/snapshots/primary").unwrap();
    assert_eq!(run(owner, "storage vaults").await[0]["name"], "service-notes");

    let failed =
        until(owner, "service status notes", |status| status["snapshots"]["failure"].is_string()).await;
    assert!(text(&failed, "/warnings/0").unwrap().contains("the hook has ended with code 127"), "{failed:#}");
    inside(owner, first, "echo 'echo saved > /data/dump' > /data/save; chmod +x /data/save").await;
    let mended =
        until(owner, "service status notes", |status| status["snapshots"]["latest"].is_string()).await;
    assert_eq!(mended["snapshots"]["failure"], Value::Null);

    // A version that never starts gets the volumes, and the old one then goes on with them in the same lease.
    let broken = std::fs::read_to_string(&file).unwrap().replace("cpus:", "entrypoint: ['false']\n    cpus:");
    std::fs::write(&file, broken).unwrap();
    let update = format!("service up notes {file} --grace 10s --snapshot-every 1h");
    let refusal = workload::output(owner.command(&words(&update))).await.unwrap_err();
    let rolled_back = until(owner, "service status notes", |status| {
        status["state"] == "rolled_back" && status["serving"] == 1
    })
    .await;
    assert_eq!(rolled_back["snapshots"]["primary"], first, "{refusal}");

    run(owner, &format!("close {first}")).await;
    let second = number(&until_replaced(owner, "notes", first).await, "/snapshots/primary").unwrap();
    assert_eq!(inside(owner, second, "cat /data/dump").await.trim(), "saved");
    run(owner, "service down notes").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_that_cannot_be_copied_pauses_an_update_and_is_saved_without_its_record() {
    let mut storage =
        StorageNetwork::with_usual_prices(Network::start().await.unwrap(), 3_600).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let owner = &storage.owner;
    let file = notes_file(&storage.network, "data", "5m");
    let options = format!(
        "{file} --daily-limit 20 --deposit 50 --max-rate 0.3 --snapshot-every 1h \
         --vault-indexer {} --vault-deposit 10",
        storage.indexer.endpoint
    );
    let service = TestService::up(owner, "notes", &words(&options)).await.unwrap();
    let primary = service.serving().await.unwrap().remove(0).lease;
    let more_kept =
        owner.output(&words("service up notes --snapshot-every 1m --snapshot-keep 10000")).await.unwrap();
    let notes = String::from_utf8_lossy(&more_kept.stderr);
    assert!(notes.contains("raised the daily limit of the vault service-notes"), "{notes}");

    // A snapshot may have only twice the size of the volumes.
    inside(owner, primary, "echo 'buy milk' > /data/todo; truncate -s 1G /data/endless").await;
    let update =
        format!("service up notes {} --snapshot-every 1h", notes_file(&storage.network, "data", "6m"));
    // Two replicas have to use up all their handovers, which takes longer than a command usually may.
    let refused = owner.command(&words(&update)).output().await.unwrap();
    let message = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && message.contains("sends far more than"), "{message}");
    let is_paused = |status: &Value| status["replicas"].as_array().unwrap().len() == 1;
    let paused = until(owner, "service status notes", is_paused).await;
    assert_eq!(paused["state"], "handover_fails", "{paused:#}");
    assert_eq!(paused["snapshots"]["primary"], primary);

    inside(owner, primary, "rm /data/endless").await;
    service.kill_controller().await.unwrap();
    run(owner, "storage --vault service-notes rm snapshots/notes/roles.json").await;
    a_signer_cannot_end_a_service_with_data(&storage, service.wallet).await;
    std::fs::remove_dir_all(owner.home().join("services/notes")).unwrap();
    service.down().await.unwrap();
    let copy = run(owner, &format!("deploy {file} --from notes --vault service-notes")).await;
    assert_eq!(inside(owner, number(&copy, "/lease").unwrap(), "cat /data/todo").await.trim(), "buy milk");
}

async fn a_signer_cannot_end_a_service_with_data(storage: &StorageNetwork, wallet: u64) {
    let secret = std::fs::read_to_string(storage.owner.home().join("services/notes/signer")).unwrap();
    let machine = storage.network.user("signer", Some(&secret.trim().parse().unwrap())).await.unwrap();
    assert_refused(&machine, &format!("service down notes --wallet {wallet}"), "with the owner's key").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_starts_from_a_snapshot_at_another_provider_and_interruptions_lose_nothing() {
    const DESCRIBE: &str = "cd /data; stat -c '%n %u %a' . *; md5sum * /var/logs/*";
    let mut storage =
        StorageNetwork::with_providers(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    storage.create_vault().await.unwrap();
    let owner = &storage.owner.clone();
    let file = notes_file(&storage.network, "data", "32m");
    run(owner, &format!("deploy {file} --allow 1")).await;
    inside(owner, 1, "seq 900000 > /data/numbers; chmod 600 /data/numbers; echo line > /var/logs/log").await;

    assert_refused(owner, "snapshot take notes", "--stop").await;
    assert_refused(owner, "snapshot take notes --hook false", "the hook has ended with code 1").await;
    an_interrupted_snapshot_does_not_count(&storage).await;
    // A sparse file makes an honest provider send a gigabyte.
    let endless = ["snapshot", "take", "notes", "--hook", "truncate -s 1G /data/endless"];
    assert!(owner.expect_failure(&endless).await.unwrap().1.contains("sends far more than"));
    assert_eq!(run(owner, "snapshot ls").await, json!([]));

    owner
        .json(&["snapshot", "take", "notes", "--hook", "rm /data/endless; date > /data/dump"])
        .await
        .unwrap();
    let expected = inside(owner, 1, &format!("echo later > /data/note; {DESCRIBE}")).await;
    assert_eq!(run(owner, "snapshot take notes --stop").await["number"], 2);
    assert_refused(owner, "snapshot restore 1 notes/1", "waits for no restore").await;
    for (file, snapshot, cause) in [
        (file.clone(), "notes/3", "has no snapshot notes/3"),
        (notes_file(&storage.network, "other", "32m"), "notes", "web/0/data, which the manifest lacks"),
        (notes_file(&storage.network, "data", "5m"), "notes", "make that volume larger"),
    ] {
        assert_refused(owner, &format!("deploy {file} --from {snapshot}"), cause).await;
    }

    a_lease_waits_for_its_volumes(&mut storage, &file).await;
    assert_eq!(run(owner, "deploy --resume").await[0]["provider"], 2);
    assert_eq!(inside(owner, 2, DESCRIBE).await, expected);
    assert_eq!(run(owner, "snapshot prune notes --keep 1").await["removed"], json!(["notes/1"]));
    run(owner, "snapshot rm notes/2").await;
    assert_eq!(run(owner, "storage ls").await, json!([]));
}
