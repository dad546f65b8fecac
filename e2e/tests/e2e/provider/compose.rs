//! A Compose file with a web server and Postgres, whose images no registry has.

use iono_e2e::cli::{number, text};
use iono_e2e::engine::Engine;
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::light_node::{self, LightNode};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::workload::local;
use iono_e2e::{Market, Network, ProviderPlan, http};
use iono_testkit::eventually;
use tempfile::TempDir;

/// A copy of `e2e/images/compose` with its programs.
pub(crate) async fn project() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let source = iono_testkit::repo_root().unwrap().join("e2e/images/compose");
    local(folder.path(), &format!("cp -r '{}/.' . && ./copy-programs", source.display())).await.unwrap();
    folder
}

fn path(project: &TempDir, name: &str) -> String {
    project.path().join(name).display().to_string()
}

/// A lease that runs the project.
struct Site {
    lease: String,
    url: String,
}

impl Site {
    async fn deploy(market: &Market, arguments: &[&str]) -> Self {
        let command = [&["deploy", "--token", "1", "--strict"][..], arguments].concat();
        let deployed = match market.tenant.json(&command).await {
            Ok(deployed) => deployed,
            Err(error) => panic!("{error:#}\n{:?}", market.tenant.output(&["logs", "visits"]).await),
        };
        assert_eq!(deployed["ports"], serde_json::json!([]), "the database is public");
        Self {
            lease: number(&deployed, "/lease").unwrap().to_string(),
            url: text(&deployed, "/urls/0").unwrap(),
        }
    }

    /// Waits for a page with this greeting, and returns the number of the visit.
    async fn visit(&self, greeting: &str) -> u32 {
        let url = format!("{}/cgi-bin/visit", self.url.trim_end_matches('/'));
        let counted = || async {
            let (_, page) = http::curl(&url).await.ok()?;
            page.strip_prefix(greeting)?.trim().parse::<u32>().ok()
        };
        eventually(&format!("`{greeting}` at {url}"), TEST_TIMEOUT, counted).await.unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compose_file_runs_is_updated_and_runs_again_from_its_printed_manifest() {
    let project = project().await;
    let file = path(&project, "compose.yaml");
    let market = Market::open().await.unwrap();
    let site = Site::deploy(&market, &[&file]).await;
    let first = site.visit("hello").await;

    let renamed = path(&project, "renamed.yaml");
    std::fs::write(&renamed, std::fs::read_to_string(&file).unwrap().replace("db_data", "other")).unwrap();
    let refused = market.tenant.output(&["update", &site.lease, &renamed]).await.unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("the data in /data of `db`"), "{refused:?}");

    std::fs::write(path(&project, ".env"), "GREETING=welcome\n").unwrap();
    market.tenant.json(&["update", &site.lease, &file]).await.unwrap();
    assert!(site.visit("welcome").await > first);

    // The web server stays, and finds the new database.
    market.tenant.json(&["update", &site.lease, &renamed, "--delete-volumes"]).await.unwrap();
    site.visit("welcome").await;

    let printed = market.tenant.output(&["manifest", "get", &site.lease]).await.unwrap();
    let printed_file = path(&project, "printed.json");
    std::fs::write(&printed_file, printed.stdout).unwrap();
    market.close(site.lease.parse().unwrap()).await.unwrap();
    let again = Site::deploy(&market, &[&printed_file, "--duration", "2h"]).await;
    again.visit("welcome").await;
    market.close(again.lease.parse().unwrap()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compose_file_runs_on_a_light_node() {
    let project = project().await;
    let tunnel = iono_testkit::free_port().unwrap();
    let plan = ProviderPlan { extra: light_node::gateway_config(tunnel), ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let (node, _) = LightNode::joined(&market.network, &market.provider, tunnel).await.unwrap();

    let site = Site::deploy(&market, &[&path(&project, "compose.yaml"), "--light-nodes"]).await;
    let first = site.visit("hello").await;
    assert!(site.visit("hello").await > first);
    // The node also starts containers of its own for a moment.
    let has_two = || async { (node.docker(&["ps", "-q"]).await.ok()?.lines().count() == 2).then_some(()) };
    let counted = eventually("the two containers", TEST_TIMEOUT, has_two).await;
    assert!(counted.is_ok(), "{}", node.logs());

    market.tenant.json(&["close", &site.lease]).await.unwrap();
    let is_empty = || async { node.docker(&["ps", "-q"]).await.ok()?.is_empty().then_some(()) };
    eventually("an empty engine", TEST_TIMEOUT, is_empty).await.unwrap();
    node.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compose_file_runs_on_kubernetes_unless_it_builds() {
    let project = project().await;
    let network = Network::on(Engine::Kubernetes).await.unwrap();
    let market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    let tenant = &market.tenant;

    let refused = tenant.output(&["deploy", "--token", "1", &path(&project, "compose.yaml")]).await.unwrap();
    assert_eq!(refused.status.code(), Some(11), "{refused:?}");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("takes no uploaded images"), "{refused:?}");
    assert_eq!(tenant.json(&["ps", "--all"]).await.unwrap(), serde_json::json!([]));

    let file = path(&project, "pulled.yaml");
    let size = "cpus: 0.1, mem_limit: 64m, storage_opt: {size: 64m}";
    std::fs::write(
        &file,
        format!("name: visits\nservices:\n  web: {{image: '{HELLO_IMAGE}', ports: [8080], {size}}}\n"),
    )
    .unwrap();
    let site = Site::deploy(&market, &[&file]).await;
    assert!(http::answers(&site.url, "hello").await);
    market.close(site.lease.parse().unwrap()).await.unwrap();
}
