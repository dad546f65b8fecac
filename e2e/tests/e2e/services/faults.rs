//! The bad input and the faults of a service that the demo's scenario does not have.

use std::path::Path;
use std::process::Stdio;

use futures::future::join_all;
use iono_e2e::cli::{number, text};
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::services::{ServiceNetwork, TestService};
use iono_e2e::{Iono, Network, hello, http};
use iono_testkit::Proxy;
use serde_json::{Value, json};
use tokio::process::Child;

const USAGE: i32 = 2;
const REFUSED: i32 = 5;
const FUNDS: i32 = 6;
const MANIFEST: i32 = 10;
const NO_MATCH: i32 = 11;
const WORKLOAD: i32 = 12;
const SMALL_HELLO: [&str; 10] =
    ["--image", HELLO_IMAGE, "--port", "8080", "--cpus", "0.25", "--memory", "64m", "--disk", "64m"];

#[tokio::test(flavor = "multi_thread")]
async fn a_service_outlasts_a_bad_image_a_notice_a_second_controller_and_an_absent_chain() {
    let net = ServiceNetwork::start(Network::start().await.unwrap(), 2).await.unwrap();
    let rpc = Proxy::to(net.network.anvil.port()).await.unwrap();
    let tenant = net.network.tenant_at("owner", &rpc.url()).await.unwrap();
    let project = net.network.dir().join("project");
    let compose = write_project(&project, "ENV NONCE=built-here");
    let options = [compose.as_str(), "--daily-limit", "20", "--grace", "3s"];
    let service = TestService::up(&tenant, "shop", &options).await.unwrap();
    assert!(http::answers(&service.url, "built-here").await);

    let again = service.up_again(&options).await.unwrap();
    assert_eq!([&again["changed"], &again["funded"]], [&json!(false), &Value::Null]);
    let first = service.serving().await.unwrap().remove(0);
    let lease = tenant.json(&["status", &first.lease.to_string()]).await.unwrap();
    assert_eq!([&lease["urls"], &lease["ports"]], [&json!([]), &json!([])], "only the gateway reaches it");
    let log = tenant.json(&["service", "logs", "shop"]).await.unwrap();
    assert_eq!(log[0]["lease"], first.lease);
    assert_eq!(log[0]["text"], "listening on 8080");

    write_project(&project, r#"ENTRYPOINT ["/bin/false"]"#);
    let failed = tenant.command(&["service", "up", "shop", &compose]).output().await.unwrap();
    assert_eq!(failed.status.code(), Some(WORKLOAD), "{failed:?}");
    until_leases(&net, &service, 1).await;
    assert_eq!(service.status().await.unwrap()["state"], "rolled_back");
    assert_eq!(service.serving().await.unwrap(), std::slice::from_ref(&first));

    // The replacement runs the old version, from the image that the service's folder has kept.
    let leaving = net.providers.iter().find(|provider| provider.id == first.provider).unwrap();
    leaving.json(&["drain", "on", "--at", "2h"]).await.unwrap();
    let moved = service.until_serving(1, |replica| replica.provider != first.provider).await.unwrap();
    until_leases(&net, &service, 1).await;
    assert!(http::answers(&service.url, "built-here").await);
    write_project(&project, "ENV NONCE=built-here");
    service.up_again(&[&compose]).await.unwrap();
    an_overtaken_up_ends(&tenant, &service, &project).await;

    a_second_controller_takes_over(&net, &tenant, &service).await;
    assert_eq!(service.serving().await.unwrap(), moved, "no controller has replaced the replica");

    service.kill_controller().await.unwrap();
    let without_controller = service.status().await.unwrap();
    assert_eq!(without_controller["state"], "no_controller");
    assert_eq!(without_controller["replicas"][0]["lease"], moved[0].lease);
    rpc.cut();
    let mut controller = run(&tenant, &["shop"]);
    until_state(&service, "chain_away").await;
    assert!(http::answers(&service.url, "built-here").await);
    rpc.restore();
    until_state(&service, "ready").await;

    assert_eq!(service.down().await.unwrap()["closed"], json!([moved[0].lease]));
    assert!(controller.wait().await.unwrap().success());
    assert_eq!(net.leases_left().await.unwrap(), 0);
}

async fn an_overtaken_up_ends(tenant: &Iono, service: &TestService, project: &Path) {
    let compose = write_project(project, r#"ENTRYPOINT ["/bin/sh", "-c", "sleep 9999"]"#);
    let mut earlier = tenant.command(&["service", "up", "shop", &compose]);
    let later = async {
        until_state(service, "updating").await;
        write_project(project, "ENV NONCE=built-here");
        service.up_again(&[&compose]).await.unwrap();
    };
    let earlier = tokio::join!(earlier.output(), later).0.unwrap();
    assert_eq!(earlier.status.code(), Some(REFUSED), "{earlier:?}");
    assert!(String::from_utf8_lossy(&earlier.stderr).contains("a later `up`"), "{earlier:?}");
}

/// A controller with nothing but the description and the secret adopts the replica. The first one goes on serving.
async fn a_second_controller_takes_over(net: &ServiceNetwork, tenant: &Iono, service: &TestService) {
    let (_, refusal) = tenant.expect_failure(&["service", "run", "shop"]).await.unwrap();
    assert!(refusal.contains("a controller already runs"), "{refusal}");

    let folder = net.network.dir().join("second-folder");
    std::fs::create_dir(&folder).unwrap();
    for name in ["description.json", "signer"] {
        std::fs::copy(tenant.home().join("services/shop").join(name), folder.join(name)).unwrap();
    }
    let address = format!("127.0.0.1:{}", iono_testkit::free_port().unwrap());
    let metrics = format!("127.0.0.1:{}", iono_testkit::free_port().unwrap());
    let _second =
        run(tenant, &["--folder", folder.to_str().unwrap(), "--listen", &address, "--metrics", &metrics]);
    until_state(service, "superseded").await;
    let (_, refusal) = tenant.expect_failure(&["service", "api-key", "add", "shop", "ada"]).await.unwrap();
    assert!(refusal.contains("does not run shop any more"), "{refusal}");
    let metrics_url = format!("http://{metrics}/metrics");
    let is_ready =
        || async { http::answers(&metrics_url, "iono_service_state{state=\"ready\"} 1").await.then_some(()) };
    service.until("a second controller that is ready", is_ready).await.unwrap();
    assert_eq!(http::get(&format!("http://{metrics}/readyz")).await.unwrap().0, 200);
    assert!(http::answers(&format!("http://{address}"), "built-here").await);
    assert!(http::answers(&service.url, "built-here").await);

    let taken_back = service.up_again(&[]).await.unwrap();
    assert_eq!(taken_back["controller"]["ordering"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_stays_within_its_key_and_returns_what_is_left() {
    let net = ServiceNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let tenant = &net.tenant;
    refusals_cost_nothing(&net).await;

    let terms =
        ["--daily-limit", "20", "--replicas", "0-1", "--idle", "5s", "--api-key", "--max-wait", "10m"];
    let service = TestService::up(tenant, "api", &[&SMALL_HELLO[..], &terms].concat()).await.unwrap();
    let first_key = service.api_key.clone().unwrap();
    until_state(&service, "idle").await;
    until_leases(&net, &service, 0).await;
    assert_eq!(status_with_key(&service, "wrong").await, 401);
    let burst = join_all((0..20).map(|_| status_with_key(&service, &first_key))).await;
    assert_eq!(burst, [200; 20]);
    assert!(net.leases_left().await.unwrap() <= 1);

    tenant.json(&["service", "scale", "api", "1"]).await.unwrap();
    let added = tenant.json(&["service", "api-key", "add", "api", "ada"]).await.unwrap();
    let second_key = text(&added, "/api_key").unwrap();
    tenant.json(&["service", "api-key", "remove", "api", "first"]).await.unwrap();
    assert_eq!(status_with_key(&service, &first_key).await, 401);
    assert_eq!(status_with_key(&service, &second_key).await, 200);

    tenant.json(&["spending-key", "set", "api", "--daily-limit", "1"]).await.unwrap();
    let is_warned = || async {
        let warnings = service.status().await.ok()?["warnings"].to_string();
        warnings.contains("a lost replica may not be replaced").then_some(())
    };
    service.until("a warning about the limit", is_warned).await.unwrap();
    assert_eq!(tenant.expect_failure(&["service", "scale", "api", "2"]).await.unwrap().0, FUNDS);
    assert_eq!(service.status().await.unwrap()["state"], "limit_reached");
    assert_eq!(net.leases_left().await.unwrap(), 1);
    let raised = service.up_again(&["--daily-limit", "20"]).await.unwrap();
    assert_eq!(raised["serving"], 2);

    let replicas = service.serving().await.unwrap();
    tenant.json(&["spending-key", "revoke", "api"]).await.unwrap();
    until_state(&service, "key_revoked").await;
    let renewed = service.up_again(&[]).await.unwrap();
    assert_ne!(renewed["funds"]["signer"], raised["funds"]["signer"]);
    assert_eq!(service.serving().await.unwrap(), replicas);
    assert_eq!(status_with_key(&service, &second_key).await, 200);

    service.kill_controller().await.unwrap();
    std::fs::remove_dir_all(tenant.home().join("services")).unwrap();
    let service = TestService::up(tenant, "api", &[&SMALL_HELLO[..], &["--api-key"]].concat()).await.unwrap();
    assert_eq!(service.serving().await.unwrap(), replicas, "an `up` without the folder keeps both replicas");
    tenant.json(&["service", "api-key", "open", "api"]).await.unwrap();
    assert_eq!(status_with_key(&service, "any").await, 200);

    // `down` needs no folder, and also ends a lease of the key that is in none of the service's groups.
    let manifest = hello::manifest(net.network.dir(), "stray", 1).unwrap();
    tenant.json(&["deploy", &manifest, "--wallet", &service.wallet.to_string()]).await.unwrap();
    service.kill_controller().await.unwrap();
    std::fs::remove_dir_all(tenant.home().join("services")).unwrap();
    let listed = tenant.json(&["service", "ls"]).await.unwrap();
    assert_eq!(listed["services"][0]["state"], "no_controller");
    let ended = service.down().await.unwrap();
    assert_eq!(net.leases_left().await.unwrap(), 0);
    assert!(amount(&ended, "/returned") > 40.0 && amount(&ended, "/ether_returned") > 0.0, "{ended}");
    let status = service.status().await.unwrap();
    assert_eq!([&status["state"], &status["funds"]["free"]], ["ended", "0"]);
    assert_eq!(status["funds"]["signer"], Value::Null);

    // The name can be used again, and `down` also ends an order that is on its way.
    let again =
        TestService::up(tenant, "api", &[&SMALL_HELLO[..], &["--replicas", "2"]].concat()).await.unwrap();
    tenant.json(&["service", "scale", "api", "3", "--no-wait"]).await.unwrap();
    until_leases(&net, &again, 3).await;
    assert_eq!(again.down().await.unwrap()["closed"].as_array().unwrap().len(), 3);
    assert_eq!(net.leases_left().await.unwrap(), 0);
    assert_eq!(number(&again.status().await.unwrap(), "/wallet").unwrap(), service.wallet);

    a_given_key_runs_a_service_that_its_owner_ends(&net).await;
}

async fn a_given_key_runs_a_service_that_its_owner_ends(net: &ServiceNetwork) {
    let owner = &net.tenant;
    owner.json(&["spending-key", "add", "ci", "--daily-limit", "10", "--deposit", "40"]).await.unwrap();
    let mut files = std::fs::read_dir(owner.home().join("spending-keys")).unwrap();
    let credential = files.next().unwrap().unwrap().path();
    let machine = net.network.user("ci", None).await.unwrap();
    let mut up = machine
        .command(&[&["service", "up", "preview", "--listen", "127.0.0.1:0"], &SMALL_HELLO[..]].concat());
    let started = up.env("IONO_SPENDING_KEY_FILE", credential).output().await.unwrap();
    assert!(started.status.success(), "{started:?}");

    let listed = owner.json(&["service", "ls"]).await.unwrap();
    assert_eq!(listed["services"][0]["name"], "preview");
    let ended = owner.json(&["service", "down", "preview"]).await.unwrap();
    assert_eq!(ended["key_revoked"], false);
    assert_eq!(net.leases_left().await.unwrap(), 0);
}

async fn refusals_cost_nothing(net: &ServiceNetwork) {
    let other_program = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = other_program.local_addr().unwrap().to_string();
    let with_hello = |options: &[&str]| [&SMALL_HELLO[..], options].concat().join(" ");
    let cases = [
        ("--template postgres --daily-limit 20".to_owned(), MANIFEST, "persistent volume"),
        ("--template blender --daily-limit 20".to_owned(), USAGE, "is a job"),
        ("--image nginx --cpus 500 --daily-limit 20".to_owned(), NO_MATCH, "no provider"),
        ("--daily-limit 20".to_owned(), USAGE, "no description"),
        (with_hello(&[]), USAGE, "needs --daily-limit"),
        (with_hello(&["--daily-limit", "0.01"]), FUNDS, "of a daily limit of 0.01"),
        // This pays for one order, which reserves 3.05 and the payer's fee, and for no second one.
        (with_hello(&["--daily-limit", "3.1", "--max-rate", "0.5"]), FUNDS, "A replacement needs"),
        (with_hello(&["--daily-limit", "20", "--deposit", "5000"]), FUNDS, "holds 100"),
        (with_hello(&["--daily-limit", "20", "--max-rate", "0.000001"]), NO_MATCH, "ask more than"),
        (with_hello(&["--daily-limit", "20", "--listen", &taken]), USAGE, "cannot listen"),
    ];
    for (options, expected_status, reason) in cases {
        let args: Vec<&str> = ["service", "up", "refused"].into_iter().chain(options.split(' ')).collect();
        let (status, message) = net.tenant.expect_failure(&args).await.unwrap();
        assert!(status == expected_status && message.contains(reason), "{options}: {status}, {message}");
    }
    let failure = net.tenant.expect_failure(&["spending-key", "show", "refused"]).await;
    assert!(failure.is_ok(), "a refused service has got a spending key");
}

/// Writes a Compose project whose image is that of hello with one more line, and gives the path of its file.
fn write_project(folder: &Path, last_line: &str) -> String {
    let compose = "\
services:
  shop:
    build: .
    ports: ['80:8080']
    deploy: {resources: {limits: {cpus: '0.25', memory: 64M}}}
";
    std::fs::create_dir_all(folder).unwrap();
    std::fs::write(folder.join("Dockerfile"), format!("FROM {HELLO_IMAGE}\n{last_line}\n")).unwrap();
    let file = folder.join("compose.yaml");
    std::fs::write(&file, compose).unwrap();
    file.to_str().unwrap().to_owned()
}

/// Starts a controller that ends when it is dropped.
fn run(tenant: &Iono, options: &[&str]) -> Child {
    tenant.command(&[&["service", "run"], options].concat()).stdout(Stdio::null()).spawn().unwrap()
}

async fn until_state(service: &TestService, state: &str) {
    let has_state = || async { (service.status().await.ok()?["state"] == state).then_some(()) };
    service.until(&format!("the state {state}"), has_state).await.unwrap();
}

async fn until_leases(net: &ServiceNetwork, service: &TestService, count: u64) {
    let has_count = || async { (net.leases_left().await.ok()? == count).then_some(()) };
    service.until(&format!("{count} open leases"), has_count).await.unwrap();
}

/// It has no time limit of its own, since the gateway has one for a request that waits.
async fn status_with_key(service: &TestService, key: &str) -> u16 {
    let client = iono_http::client_builder().build().unwrap();
    client.get(&service.url).bearer_auth(key).send().await.unwrap().status().as_u16()
}

fn amount(document: &Value, pointer: &str) -> f64 {
    text(document, pointer).unwrap().parse().unwrap()
}
