//! Private networks of leases at two providers.

use iono_e2e::jobs::{self, ended, run};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::workload::Spec;
use iono_e2e::{Market, ProviderPlan};
use iono_testkit::eventually;

use crate::jobs::read;

#[tokio::test(flavor = "multi_thread")]
async fn the_nodes_of_a_spread_job_start_and_end_together() {
    let mut market = Market::open().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let _second = market.network.running_provider(ProviderPlan::new("second")).await.unwrap();
    let (code, _, stderr) =
        ended(run(&market.tenant, dir.path(), "--nodes 3 --spread --budget 0.12", "true")).await.unwrap();
    assert!(code == 125 && stderr.contains("the nodes need") && !stderr.contains("runs at"), "{stderr}");
    let script = r#"if [ $IONO_RANK = 0 ]; then sleep 1000 | nc -l -p 29500 > out/received &
        until [ "$(tail -n 1 out/received)" = 200000 ]; do sleep 0.2; done; nc -l -p 29501; sleep 1000
        else until seq 200000 | nc $IONO_LEADER 29500; do sleep 0.5; done &
        until echo | nc $IONO_LEADER 29501; do sleep 0.5; done; echo $IONO_RANK of $IONO_NODES | tee out/1; exit 7; fi"#;
    let (code, stdout, stderr) =
        ended(run(&market.tenant, dir.path(), "--nodes 2 --spread --out out", script)).await.unwrap();
    assert!(code == 7 && stdout.contains("[1] 1 of 2\n"), "{code}: {stdout}{stderr}");
    assert_eq!(
        (read(dir.path(), "out/received").lines().count(), read(dir.path(), "out/1").as_str()),
        (200_000, "1 of 2\n")
    );
    let job = &market.tenant.json(&["jobs"]).await.unwrap()[0];
    assert!(
        job["state"] == "failed" && job["leases"][0]["provider"] != job["leases"][1]["provider"],
        "{job:#}"
    );
    assert_eq!(jobs::leases_left(&market.tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn leases_reach_each_other_over_restarts_until_they_leave() {
    let mut market = Market::open().await.unwrap();
    let mut second = market.network.running_provider(ProviderPlan::new("second")).await.unwrap();
    let tenant = &market.tenant;
    let script = "echo page > /dev/shm/index.html; exec httpd -f -p 8080 -h /dev/shm";
    let manifest = Spec { size: ["0.1", "64Mi", "32Mi"], ..Spec::new(script, &["init: true"]) }
        .write(tenant.home())
        .unwrap();
    let deploy = async |provider: u32| {
        tenant
            .json(&["deploy", &manifest, "--token", "1", "--allow", &provider.to_string()])
            .await
            .unwrap()["lease"]
            .to_string()
    };
    let (one, other) = tokio::join!(deploy(market.provider.id), deploy(second.id));
    let get = async |lease: &str, address: &str| {
        let script =
            format!("printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 2 {address} 8080 | grep -q ' 200 '");
        tenant
            .json(&["shell", lease, "--", "sh", "-c", &script])
            .await
            .ok()
            .filter(|ended| ended["exit_code"] == 0)
    };
    assert!(
        tenant.expect_failure(&["network", "show", &one]).await.unwrap().1.contains("in no private network")
    );
    assert!(
        tenant.expect_failure(&["network", "join", &one, &one]).await.unwrap().1.contains("different leases")
    );
    let members = tenant.json(&["network", "join", &one, &other]).await.unwrap();
    assert_eq!(members[1]["replicas"][0]["address"], "100.96.1.1");
    eventually("an answer", TEST_TIMEOUT, || get(&other, "100.96.0.1")).await.unwrap();

    second.daemon().unwrap().kill().await.unwrap();
    second.run().await.unwrap();
    tenant.json(&["restart", &one]).await.unwrap();
    eventually("an answer after the restarts", TEST_TIMEOUT, || get(&one, "100.96.1.1")).await.unwrap();

    tenant.json(&["network", "leave", &other]).await.unwrap();
    let is_gone = || async { get(&one, "100.96.1.1").await.is_none().then_some(()) };
    eventually("the end of the answers", TEST_TIMEOUT, is_gone).await.unwrap();
}
