//! The findings of a service with a volume, as `status`, `watch` and `/readyz` show them.

use iono_e2e::cli::text;
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::services::TestService;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network, hello, http, workload};
use iono_time::DAY;

use super::snapshots::words;

const DATA_LOST: &str = "service:notes:data_lost";

/// A service's owner, who looks at it in all three ways.
struct Owner {
    iono: Iono,
    service: TestService,
    file: String,
    readyz: String,
}

fn write_compose(file: &str, script: &str) {
    let compose = format!(
        "services:
  web:
    image: '{HELLO_IMAGE}'
    entrypoint: ['/bin/sh', '-c', '{script}']
    ports: [8080]
    cpus: 0.25
    mem_limit: 64m
    stop_grace_period: 1s
    storage_opt: {{size: 64m}}
    volumes: ['data:/data']
volumes: {{data: {{x-size: 16m}}}}
"
    );
    std::fs::write(file, compose).unwrap();
}

impl Owner {
    async fn run(&self, line: &str) -> String {
        workload::output(self.iono.command(&words(line))).await.unwrap()
    }

    async fn has_finding(&self, name: &str) -> bool {
        let status = self.iono.json(&["status", "notes"]).await.unwrap();
        status["findings"].as_array().unwrap().iter().any(|finding| finding["name"] == name)
    }

    async fn until_finding(&self, name: &str) {
        self.service.until(name, || async { self.has_finding(name).await.then_some(()) }).await.unwrap();
    }

    async fn assert_watch_says(&self, expected: &[&str]) {
        let messages = self.iono.watch_once().await.unwrap();
        for message in expected {
            assert!(messages.iter().any(|said| said == message), "{message} is not among {messages:?}");
        }
    }

    async fn assert_unready(&self, cause: &str) {
        let (status, body) = http::get(&self.readyz).await.unwrap();
        assert!(status == 503 && body.contains(cause), "{status} {body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_and_lost_data_are_told_everywhere_and_the_loss_until_it_is_acknowledged() {
    let mut storage =
        StorageNetwork::with_usual_prices(Network::start().await.unwrap(), 3_600).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let file = storage.network.dir().join("notes.yaml").display().to_string();
    write_compose(&file, "echo first version; exec /serve");
    let metrics = format!("127.0.0.1:{}", iono_testkit::free_port().unwrap());
    let options = format!(
        "{file} --daily-limit 20 --deposit 50 --max-rate 0.3 --snapshot-every 6h --metrics {metrics} \
         --vault-indexer {} --vault-deposit 10",
        storage.indexer.endpoint
    );
    let service = TestService::up(&storage.owner, "notes", &words(&options)).await.unwrap();
    let owner =
        Owner { iono: storage.owner.clone(), service, file, readyz: format!("http://{metrics}/readyz") };

    assert_eq!(owner.run("shell notes -- echo inside").await.trim(), "inside");
    assert!(owner.run("logs notes").await.contains("/web | first version"));

    a_loss_outlasts_an_update_and_the_controller(&owner).await;
    a_failed_version_is_quoted(&owner).await;

    let replica = owner.service.until_serving(1, |_| true).await.unwrap().remove(0);
    let provider = storage.providers.iter_mut().find(|provider| provider.id == replica.provider).unwrap();
    provider.daemon().unwrap().kill().await.unwrap();
    owner.until_finding("service:notes:nothing_serves").await;
    let billed_silence = format!("new provider:{}:silent", replica.provider);
    owner.assert_watch_says(&["new service:notes:nothing_serves", &billed_silence]).await;
    owner.assert_unready("No replica serves").await;

    owner.service.kill_controller().await.unwrap();
    storage.network.anvil.advance(DAY / 2).await.unwrap();
    owner.assert_watch_says(&["new service:notes:volumes_expire"]).await;
    owner.run("service down notes --no-snapshot").await;
}

async fn a_loss_outlasts_an_update_and_the_controller(owner: &Owner) {
    let service = &owner.service;
    let lease = service.serving().await.unwrap()[0].lease;
    owner.run(&format!("close {lease}")).await;
    owner.until_finding(DATA_LOST).await;
    service.until_serving(1, |replica| replica.lease != lease).await.unwrap();

    write_compose(&owner.file, "echo second version; exec /serve");
    service.up_again(&[&owner.file]).await.unwrap();
    owner.assert_unready("were lost").await;
    owner.assert_watch_says(&[&format!("new {DATA_LOST}")]).await;
    service.kill_controller().await.unwrap();
    assert!(owner.has_finding(DATA_LOST).await);
    service.up_again(&[]).await.unwrap();
    owner.until_finding(DATA_LOST).await;

    assert!(owner.run("service ack notes").await.contains("were lost"));
    assert!(!owner.has_finding(DATA_LOST).await);
    owner.assert_watch_says(&[&format!("resolved {DATA_LOST}")]).await;
    let is_ready = || async { (http::get(&owner.readyz).await.ok()?.0 == 200).then_some(()) };
    service.until("readiness", is_ready).await.unwrap();
}

async fn a_failed_version_is_quoted(owner: &Owner) {
    write_compose(&owner.file, "echo no such table; exit 3");
    let (_, message) = owner.iono.expect_failure(&["service", "up", "notes", &owner.file]).await.unwrap();
    assert!(message.contains("no such table"), "{message}");
    owner.service.kill_controller().await.unwrap();
    owner.iono.expect_failure(&["service", "up", "notes"]).await.unwrap();
    let status = owner.service.status().await.unwrap();
    assert!(text(&status, "/message").unwrap().contains("no such table"), "{status:#}");
}
