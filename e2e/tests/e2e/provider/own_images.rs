//! Images that go from the tenant's Docker to a provider, private images, and an image's own command.

use iono_e2e::cli::{number, text};
use iono_e2e::engine::Engine;
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::light_node::{self, LightNode};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::own_image::{Ended, Project};
use iono_e2e::workload::local;
use iono_e2e::{Iono, Market, Network, ProviderPlan, http};
use iono_testkit::eventually;
use iono_testkit::guide::Guide;
use iono_testkit::registry::{PASSWORD, Registry, USER};
use serde_json::{Value, json};

use crate::jobs::read;

const LAYER_BYTES: u64 = 1 << 20;

#[track_caller]
fn assert_ended(ended: &Ended, code: i32, said: &str) {
    assert!(ended.code == code && ended.stderr.contains(said), "not {code} and {said:?}: {ended:#?}");
}

async fn all_leases(tenant: &Iono) -> Value {
    tenant.json(&["ps", "--all"]).await.unwrap()
}

fn field_of_summary(ended: &Ended, pointer: &str) -> String {
    text(&serde_json::from_str(&ended.stdout).unwrap(), pointer).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_builds_an_image_and_a_lease_is_updated_with_one() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let mut guide = Guide::open("docs/guides/images.md").unwrap();
    guide.use_home(tenant.home());
    guide.run_all().await.unwrap();

    let project = Project::new(LAYER_BYTES, "export NONCE=first; exec /serve").await.unwrap();
    let file = project.manifest("build: .").unwrap();
    let deployed = tenant.json(&["deploy", &file]).await.unwrap();
    let url = text(&deployed, "/urls/0").unwrap();
    assert!(http::answers(&url, "nonce first").await);

    let lease = number(&deployed, "/lease").unwrap();
    let update = format!("update {lease} {file}");
    assert_ended(&project.iono(tenant, &update).await.unwrap(), 0, "nothing to update");
    project.set_program("export NONCE=second; exec /serve").unwrap();
    assert_ended(&project.iono(tenant, &update).await.unwrap(), 0, "sent 1 of the image's");
    let is_new = || async { http::answers(&url, "nonce second").await.then_some(()) };
    eventually("the new image's answer", TEST_TIMEOUT, is_new).await.unwrap();
    market.close(lease).await.unwrap();

    let mut job = tenant.stream(&["run", HELLO_IMAGE, "--memory", "64m", "--disk", "32m"]).unwrap();
    job.line_with("listening on 8080", 2 * TEST_TIMEOUT).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_gets_a_login_only_by_the_flag() {
    let extra = "runtime.private_registries = ['127.0.0.1']".to_owned();
    let plan = ProviderPlan { extra, ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let tenant = &market.tenant;
    let registry = Registry::start().await.unwrap();
    let project = Project::new(LAYER_BYTES, "").await.unwrap();
    let push = async |program: &str| {
        project.set_program(program).unwrap();
        let id = local(project.path(), "docker build --quiet .").await.unwrap();
        registry.push(&id, "app:latest").await.unwrap()
    };

    let image = push("echo first version").await;
    assert_ended(
        &project.run(tenant, &format!("{image} --send-login other")).await.unwrap(),
        125,
        "this login",
    );
    assert_eq!(all_leases(tenant).await, json!([]));
    let pulled = project.run(tenant, &format!("{image} --send-login {USER} --json")).await.unwrap();
    assert_ended(&pulled, 0, "first version");
    assert_eq!(field_of_summary(&pulled, "/image"), image);
    let resolved = field_of_summary(&pulled, "/resolved_image");
    assert!(resolved.starts_with(&format!("{image}@sha256:")), "{pulled:#?}");
    assert!(!format!("{pulled:?}").contains(PASSWORD));

    push("export NONCE=second; exec /serve").await;
    let login = format!("docker --config . login -u {USER} -p {PASSWORD} {}", registry.host());
    local(project.path(), &login).await.unwrap();
    let uploaded = project.run(tenant, &format!("{image} -- grep second /app/main.sh")).await.unwrap();
    assert_ended(&uploaded, 0, "of the image's");

    let file = project.manifest(&format!("image: {image}")).unwrap();
    assert_ended(&project.iono(tenant, &format!("deploy {file}")).await.unwrap(), 0, "sent 0 of the image's");
    let manifest = tenant.json(&["manifest", "get", "3"]).await.unwrap().to_string();
    assert!(manifest.contains("uploaded.invalid") && !manifest.contains(&registry.host()), "{manifest}");
    market.close(3).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_ordered_for_an_image_that_exceeds_the_room_for_uploads() {
    let plan = ProviderPlan { extra: "runtime.upload_space = '4Mi'".to_owned(), ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let project = Project::new(LAYER_BYTES, "").await.unwrap();
    assert_ended(&project.run(&market.tenant, "--build .").await.unwrap(), 125, "and yours need");
    assert_eq!(all_leases(&market.tenant).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_without_uploads_still_runs_a_private_image_of_its_owner() {
    let plan = ProviderPlan { extra: "runtime.upload_space = '0Gi'".to_owned(), ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let tenant = &market.tenant;
    let registry = Registry::start().await.unwrap();
    let project = Project::new(LAYER_BYTES, "exec /serve").await.unwrap();
    let image = format!("{}/app:1", registry.host());
    local(project.path(), &format!("docker build --quiet --tag {image} .")).await.unwrap();

    let warning = "no provider in question takes uploads";
    assert_ended(&project.run(tenant, &format!("{image} -- true")).await.unwrap(), 0, warning);
    let file = project.manifest(&format!("image: {image}")).unwrap();
    assert_ended(&project.iono(tenant, &format!("deploy {file}")).await.unwrap(), 0, warning);
    let updated = project.iono(tenant, &format!("update 2 {file}")).await.unwrap();
    assert_ended(&updated, 0, "nothing to update");
    assert!(!updated.stderr.contains(warning), "{updated:#?}");
    market.close(2).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_built_image_runs_on_a_light_node() {
    let tunnel = iono_testkit::free_port().unwrap();
    let plan = ProviderPlan { extra: light_node::gateway_config(tunnel), ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let (node, _) = LightNode::joined(&market.network, &market.provider, tunnel).await.unwrap();
    let project = Project::new(LAYER_BYTES, "wc -c < data > results/size").await.unwrap();
    // The gateway states the features of a new light node after a moment.
    let run = || async {
        let options = "--build . --out results --light-nodes --max-rate 1.5 --duration 8h";
        let ended = project.run(&market.tenant, options).await.unwrap();
        (!ended.stderr.contains("takes no uploaded images")).then_some(ended)
    };
    let ended = eventually("a job on the light node", 3 * TEST_TIMEOUT, run).await.unwrap();
    assert_eq!(ended.code, 0, "{ended:#?}\n{}", node.logs());
    assert_eq!(read(project.path(), "results/size"), format!("{LAYER_BYTES}\n"));
    node.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_ordered_for_a_built_image_on_kubernetes() {
    let network = Network::on(Engine::Kubernetes).await.unwrap();
    let market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    let tenant = &market.tenant;
    let project = Project::new(LAYER_BYTES, "").await.unwrap();
    let reason = "provider 1 is left out: it takes no uploaded images";
    assert_ended(&project.run(tenant, "--build .").await.unwrap(), 125, reason);
    let file = project.manifest("build: .").unwrap();
    assert_ended(&project.iono(tenant, &format!("deploy {file}")).await.unwrap(), 11, reason);
    assert_eq!(all_leases(tenant).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_built_image_runs_and_only_its_changed_layer_is_sent_again() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let program = "rm -rf results; mkdir results; echo first in $PWD > results/note";
    let project = Project::new(LAYER_BYTES, program).await.unwrap();
    assert_ended(&project.run(tenant, "--build . --target absent").await.unwrap(), 125, "absent");
    assert_ended(&project.run(tenant, "--build . -- --epochs 3").await.unwrap(), 125, "ENTRYPOINT");
    assert_eq!(all_leases(tenant).await, json!([]));

    assert_ended(&project.run(tenant, "--build . --out results").await.unwrap(), 0, "of the image's");
    assert_eq!(read(project.path(), "results/note"), "first in /app\n");

    project.set_program("echo second version; exit 3").unwrap();
    let second = project.run(tenant, "--build . --json").await.unwrap();
    assert_ended(&second, 3, "sent 1 of the image's");

    // A resumed job keeps its image, also without the client's cache.
    project.set_program("exit 4").unwrap();
    std::fs::remove_dir_all(tenant.home().join("cache/images")).unwrap();
    let resume = format!("jobs resume {}", field_of_summary(&second, "/job"));
    assert_ended(&project.iono(tenant, &resume).await.unwrap(), 3, "sent 0 of the image's");

    project.remove_images();
    assert_ended(&project.iono(tenant, &resume).await.unwrap(), 125, "cannot find the image");
    assert_eq!(all_leases(tenant).await.as_array().unwrap().len(), 3);
}
