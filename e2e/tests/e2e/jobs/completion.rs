//! Workloads that run once: the provider closes their leases while the tenant is offline, and keeps the outputs.

use iono_e2e::cli::{number, text};
use iono_e2e::engine::Engine;
use iono_e2e::jobs::{ended, run};
use iono_e2e::workload::{Spec, Workload, local};
use iono_e2e::{Market, Network, ProviderPlan};
use iono_primitives::{CloseReason, LeaseState};

use crate::jobs::read;

async fn until_completed(market: &Market, lease: u64) {
    market.until_state(lease, LeaseState::Closed).await.unwrap();
    assert_eq!(market.lease_words(lease).await.unwrap().close_reason(), Some(CloseReason::Completed));
}

/// The ids of a detached job and of its lease.
async fn detach(market: &Market, folder: &std::path::Path, options: &str, script: &str) -> (String, u64) {
    let (code, stdout, stderr) =
        ended(run(&market.tenant, folder, &format!("-d --json {options}"), script)).await.unwrap();
    assert_eq!(code, 0, "{stderr}");
    let job = serde_json::from_str(&stdout).unwrap();
    (text(&job, "/job").unwrap(), number(&job, "/leases/0/lease").unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_detached_job_ends_its_billing_and_leaves_its_outputs_for_a_day() {
    let (market, dir) = (Market::open().await.unwrap(), tempfile::tempdir().unwrap());
    let (tenant, dir) = (&market.tenant, dir.path());
    let script = "if [ $IONO_RANK = 1 ]; then rmdir out; else echo result | tee out/file; exit 4; fi";
    let (job, lease) = detach(&market, dir, "--nodes 2 --out out", script).await;
    until_completed(&market, lease).await;
    assert!(tenant.output(&["logs", &lease.to_string()]).await.unwrap().stdout.ends_with(b"result\n"));
    local(dir, "touch out").await.unwrap();
    assert!(tenant.expect_failure(&["jobs", "fetch", &job]).await.unwrap().1.contains("cannot write into"));
    let kept_until =
        async || tenant.json(&["status", &lease.to_string()]).await.unwrap()["volumes_kept_until"].as_u64();
    assert!(kept_until().await > Some(iono_time::unix_now() + 23 * 3_600));
    let (_, _, warnings) = ended(tenant.command(&["ps"])).await.unwrap();
    assert!(warnings.contains("has ended, and its files are deleted at"), "{warnings}");
    local(dir, "rm out").await.unwrap();
    let (code, stdout, stderr) = ended(tenant.command(&["jobs", "fetch", &job])).await.unwrap();
    assert_eq!(
        (code, stdout.as_str(), read(dir, "out/file").as_str()),
        (4, "[0] result\n", "result\n"),
        "{stderr}"
    );
    assert_eq!(kept_until().await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_that_runs_once_is_not_restarted_by_a_restart_of_its_provider() {
    let mut market = Market::open().await.unwrap();
    let script = "echo run >> /data/runs; until [ -e /dev/shm/go ]; do sleep 0.2; done; sleep 3";
    let spec = Spec { volume: Some("32Mi"), ..Spec::new(script, &["restart: never"]) };
    let app = Workload::deploy(&market.tenant, &spec).await.unwrap();
    assert!(app.tenant.expect_failure(&["restart", &app.id]).await.unwrap().1.contains("restart: never"));
    app.run("touch /dev/shm/go").await.unwrap();
    market.provider.daemon().unwrap().kill().await.unwrap();
    tokio::time::sleep(std::time::Duration::from_secs(4)).await;
    market.provider.run().await.unwrap();
    until_completed(&market, app.lease).await;
    let copy = market.network.dir().join("runs").display().to_string();
    app.tenant.json(&["cp", &app.path("/data/runs"), &copy]).await.unwrap();
    assert_eq!(read(market.network.dir(), "runs"), "run\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_failure_of_a_node_ends_a_detached_cluster_on_kubernetes() {
    let market = Market::open_on(Network::on(Engine::Kubernetes).await.unwrap(), ProviderPlan::new("fair"))
        .await
        .unwrap();
    let dir = tempfile::tempdir().unwrap();
    let script = "echo run >> out/$IONO_RANK; if [ $IONO_RANK = 0 ]; then nc -l -p 29500; sleep 1000
        else until echo | nc $IONO_LEADER 29500; do sleep 0.5; done; exit 3; fi </dev/null";
    let (job, lease) = detach(&market, dir.path(), "--nodes 2 --out out", script).await;
    until_completed(&market, lease).await;
    let (code, _, stderr) = ended(market.tenant.command(&["jobs", "fetch", &job])).await.unwrap();
    assert_eq!(code, 3, "{stderr}");
    assert_eq!([read(dir.path(), "out/0"), read(dir.path(), "out/1")], ["run\n", "run\n"]);
    market.until_removed(lease).await.unwrap();
}
