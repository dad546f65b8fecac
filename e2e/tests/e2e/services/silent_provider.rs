//! A provider that is silent for so long that a service goes on without it, and then returns with the latest writes.

use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::services::TestService;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network, hello, workload};
use iono_time::{HOUR, unix_now};
use serde_json::Value;

use super::snapshots::assert_refused;

async fn run(owner: &Iono, line: &str) -> anyhow::Result<String> {
    workload::output(owner.command(&line.split(' ').collect::<Vec<_>>())).await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_volume_of_a_replaced_replica_is_kept_for_a_day() {
    let mut storage =
        StorageNetwork::with_usual_prices(Network::start().await.unwrap(), 3_600).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    storage.create_vault().await.unwrap();
    let owner = &storage.owner.clone();
    let folder = storage.network.dir().display().to_string();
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
    std::fs::write(format!("{folder}/notes.yaml"), compose).unwrap();
    let options = format!(
        "{folder}/notes.yaml --daily-limit 20 --deposit 30 --max-rate 0.3 --snapshot-every 1m --abandon 40s \
         --vault-indexer {} --vault-deposit 10",
        storage.indexer.endpoint
    );
    let service = TestService::up(owner, "notes", &options.split(' ').collect::<Vec<_>>()).await.unwrap();
    let old = service.serving().await.unwrap().remove(0);
    let lease = old.lease;
    let has_snapshot = || async { service.status().await.ok()?["snapshots"]["latest"].as_str().map(drop) };
    service.until("a snapshot", has_snapshot).await.unwrap();
    let write = format!("shell {lease} -- touch /data/latest");
    service.until("a write", || async { run(owner, &write).await.ok() }).await.unwrap();

    let provider = storage.providers.iter_mut().find(|provider| provider.id == old.provider).unwrap();
    provider.daemon().unwrap().kill().await.unwrap();
    let is_closed = || async {
        let status = service.status().await.ok()?;
        let replicas = status["replicas"].as_array()?;
        (status["serving"] == 1 && replicas.iter().all(|replica| replica["lease"] != lease)).then_some(())
    };
    service.until("the close of the silent replica", is_closed).await.unwrap();
    // A timer runs this while the daemon is down.
    provider.json(&["remove-ended"]).await.unwrap();
    provider.run().await.unwrap();

    let number = lease.to_string();
    let status = || async { owner.json(&["status", &number]).await.unwrap_or(Value::Null) };
    let kept_until = || async { status().await["volumes_kept_until"].as_u64() };
    assert!(service.until("a kept volume", kept_until).await.unwrap() > unix_now() + 23 * HOUR);
    run(owner, &format!("cp {lease}:web:/data/latest {folder}/rescued")).await.unwrap();
    run(owner, &format!("snapshot take {lease} --stop --name rescued")).await.unwrap();

    assert_eq!(owner.json(&["close", &number]).await.unwrap()["deleted_kept_volumes"], true);
    assert_eq!(kept_until().await, None);

    storage.indexer.kill().await;
    assert_refused(owner, "service down notes", "nothing has changed").await;
    assert_eq!(service.status().await.unwrap()["state"], "ready");
    run(owner, "service down notes --no-snapshot").await.unwrap();
}
