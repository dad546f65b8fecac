//! Explanations that tenants get when a workload does not run, before its lease is closed, and afterwards.

use std::path::Path;
use std::time::Duration;

use iono_e2e::cli::{number, text};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, Network, ProviderPlan, hello, http};
use iono_testkit::eventually;
use iono_testkit::registry::Registry;
use serde_json::Value;

/// `examples/hello.yaml` with another image.
fn manifest_with_image(folder: &Path, name: &str, image: &str) -> String {
    let changes = [("ionosphere/hello:demo", image), ("hello-ionosphere", name)];
    iono_e2e::examples::adapt(folder, "hello", name, &changes).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_image_is_reported_and_an_update_replaces_it() {
    let market = Market::open().await.unwrap();
    let registry = Registry::start().await.unwrap();
    let (tenant, folder) = (&market.tenant, market.network.dir());
    let missing = manifest_with_image(folder, "missing", &format!("{}/no/such:1", registry.host()));

    let (code, stderr) = tenant.expect_failure(&["deploy", &missing, "--token", "1"]).await.unwrap();
    assert_eq!(code, 12, "{stderr}");
    // The message names the cost before payment, the registry's reason, and the next step.
    for part in
        ["costs at most", "moves 15 DUSD", "no/such:1", "authentication required", "iono update 1 FILE"]
    {
        assert!(stderr.contains(part), "no {part:?} in {stderr}");
    }
    let status = tenant.json(&["status", "1"]).await.unwrap();
    assert_eq!(status["state"], "active");
    let problem = &status["services"][0]["problem"];
    assert_eq!(problem["code"], "image_unavailable", "{status:#}");
    assert!(problem["message"].as_str().unwrap().contains("no/such:1"));
    let listed = tenant.output(&["ps"]).await.unwrap();
    assert!(String::from_utf8_lossy(&listed.stderr).contains("no/such:1"));

    let good = hello::manifest(folder, "good", 1).unwrap();
    assert_eq!(tenant.json(&["update", "1", &good]).await.unwrap()["ready"], true);
    let leases = tenant.json(&["ps"]).await.unwrap();
    let lease = &leases[0];
    assert_eq!((&lease["name"], &lease["ready"], &lease["desired"]), (&"hello".into(), &1.into(), &1.into()));
    let url = text(lease, "/urls/0").unwrap();
    assert!(http::answers(&url, "nonce good").await);

    // An update that does not start fails, and the old version runs on.
    let output = tenant.output(&["update", "1", &missing, "--json"]).await.unwrap();
    let updated: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), &updated["ready"]), (Some(12), &false.into()), "{updated:#}");
    assert!(http::answers(&url, "nonce good").await);
    market.close(1).await.unwrap();
}

/// A manifest with a service that works and one that crashes again and again.
fn manifest_with_crashing_service(folder: &Path) -> String {
    let source =
        std::fs::read_to_string(iono_testkit::repo_root().unwrap().join("examples/hello.yaml")).unwrap();
    let worker = "  worker:\n    image: ionosphere/hello:demo\n    pull_policy: IfNotPresent\n    \
                  command: [\"/bin/sh\", \"-c\", \"echo no database; exit 3\"]\n\nprofiles:";
    let text = source.replacen("\nprofiles:", &format!("\n{worker}"), 1).replacen(
        "deployment:\n",
        "deployment:\n  worker:\n    anywhere:\n      profile: hello\n      count: 1\n",
        1,
    );
    let path = folder.join("two.yaml");
    std::fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn crashes_cause_a_warning_before_they_end_a_lease_and_are_explained_afterwards() {
    let mut plan = ProviderPlan::new("fair");
    plan.extra = "[leases]\ncrash_limit = 5\ncrash_notice = \"10s\"\nreconcile_every = \"1s\"\n".to_owned();
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let tenant = &market.tenant;
    let two = manifest_with_crashing_service(market.network.dir());
    // The provider closes the whole lease only at the crash limit: until then the healthy service runs on.
    let url = format!("http://hello-1.fair.localhost:{}/", market.provider.http_port);
    let warning = || async {
        let status = tenant.json(&["status", "1"]).await.ok()?;
        let services = status["services"].as_array()?.clone();
        let worker = services.into_iter().find(|service| service["name"] == "worker")?;
        worker["crash_warning"]["message"].as_str().map(str::to_owned)
    };
    // The deployment may succeed or fail, depending on whether a process that ends at once counts as started.
    let deploy = ["deploy", &two, "--token", "1"];
    let observe = async {
        let warning = eventually("a warning", 2 * TEST_TIMEOUT, warning).await.unwrap();
        (warning, http::answers(&url, "hello").await)
    };
    let (deployed, (warning, serves)) = tokio::join!(tenant.output(&deploy), observe);
    let stderr = String::from_utf8_lossy(&deployed.unwrap().stderr).into_owned();
    assert!(stderr.contains("lease 1 goes to provider 1"), "{stderr}");
    assert!(warning.contains("`worker`") && warning.contains("closes the whole lease at 5"), "{warning}");
    assert!(serves, "the neighbour does not serve any more");

    let closed = || async {
        let all = tenant.json(&["ps", "--all"]).await.ok()?;
        (all[0]["state"] == "closed").then(|| all[0].clone())
    };
    let closed = eventually("the end of the lease", 2 * TEST_TIMEOUT, closed).await.unwrap();
    assert_eq!(closed["close_reason"], "crash_loop", "{closed:#}");
    market.until_removed(1).await.unwrap();

    // The workload is gone, but its exit code, log and events remain.
    let all = tenant.output(&["ps", "--all"]).await.unwrap();
    let all = String::from_utf8_lossy(&all.stdout).into_owned();
    assert!(all.contains("worker ended with code 3"), "{all}");
    let logs = tenant.output(&["logs", "1", "--service", "worker", "--tail", "5"]).await.unwrap();
    assert!(String::from_utf8_lossy(&logs.stdout).contains("no database"));
    let events = tenant.json(&["events", "1"]).await.unwrap();
    assert!(events.as_array().unwrap().iter().any(|event| event["kind"] == "exited"), "{events:#}");
    let free = tenant.json(&["wallets"]).await.unwrap()[0]["balances"][0]["free"].clone();
    assert!(free.as_str().unwrap().starts_with("14.9"), "what was not used is back: {free}");
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_deployments_succeed_and_an_interrupted_one_can_be_resumed() {
    let market = Market::open().await.unwrap();
    let (tenant, folder) = (&market.tenant, market.network.dir());
    let deploy = async |name: &str| {
        let manifest = hello::manifest(folder, name, 1).unwrap();
        let deployed = tenant.json(&["deploy", &manifest, "--token", "1"]).await.unwrap();
        number(&deployed, "/lease").unwrap()
    };
    let (one, two) = tokio::join!(deploy("one"), deploy("two"));
    assert_ne!(one, two);

    // No provider is in that region, so the deployment is refused before any payment.
    let manifest = hello::manifest(folder, "three", 1).unwrap();
    let nowhere = ["deploy", &manifest, "--token", "1", "--region", "eu-west"];
    let (code, stderr) = tenant.expect_failure(&nowhere).await.unwrap();
    assert!(
        code == 11 && stderr.contains("must run in eu-west") && stderr.contains("nothing was sent"),
        "{stderr}"
    );
    let large = std::fs::read_to_string(&manifest).unwrap().replace("size: 64Mi", "size: 200Gi");
    std::fs::write(folder.join("large.yaml"), large).unwrap();
    let large = ["deploy", folder.join("large.yaml").to_str().unwrap(), "--token", "1"].map(str::to_owned);
    let (code, stderr) = tenant.expect_failure(&large.each_ref().map(String::as_str)).await.unwrap();
    assert!(code == 11 && stderr.contains("provider 1: "), "{stderr}");
    let orders = tenant.json(&["ps", "--all"]).await.unwrap();
    assert_eq!(orders.as_array().unwrap().len(), 2, "{orders:#}");

    // Interrupts a deployment. The provider has room for two leases.
    market.close(one).await.unwrap();
    let mut command = tenant.command(&["deploy", &manifest, "--token", "1"]);
    let child =
        command.stdout(std::process::Stdio::piped()).stderr(std::process::Stdio::piped()).spawn().unwrap();
    let ordered = || async {
        let orders = tenant.json(&["ps"]).await.ok()?;
        (orders.as_array()?.last()?["order"] == 3).then_some(())
    };
    eventually("a third order", TEST_TIMEOUT, ordered).await.unwrap();
    let id = i32::try_from(child.id().unwrap()).unwrap();
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(id), nix::sys::signal::Signal::SIGINT).unwrap();
    let ended =
        tokio::time::timeout(Duration::from_secs(30), child.wait_with_output()).await.unwrap().unwrap();
    let stderr = String::from_utf8_lossy(&ended.stderr).into_owned();
    assert_eq!(ended.status.code(), Some(130), "{stderr}");
    assert!(stderr.contains("interrupted:") && stderr.contains("iono deploy --resume"), "{stderr}");
    let next = ["deploy", &manifest, "--token", "1", "--region", "eu-west"];
    let (_, stderr) = tenant.expect_failure(&next).await.unwrap();
    assert!(stderr.contains("unfinished:") && stderr.contains("3"), "{stderr}");
    let resumed = tenant.json(&["deploy", "--resume"]).await.unwrap();
    assert_eq!(number(&resumed, "/0/lease").unwrap(), 3);
    for lease in [two, 3] {
        market.close(lease).await.unwrap();
    }
}
