//! `iono run` and `iono jobs`, with clients that are killed and leases that end.

use alloy::providers::ext::AnvilApi as _;
use iono_e2e::cli::{number, text};
use iono_e2e::engine::Engine;
use iono_e2e::jobs::{self, ended, run, until};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::workload::local;
use iono_e2e::{Market, Network, ProviderPlan, http};
use iono_primitives::LeaseState;
use iono_testkit::guide::Guide;
use iono_testkit::{eventually, free_port};
use serde_json::json;
use tokio::io::AsyncWriteExt as _;

use crate::jobs::{in_lease, read};

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_of_the_guides_runs_jobs_and_a_template() {
    let market = Market::open().await.unwrap();
    let mut printed = String::new();
    for page in ["docs/guides/templates.md", "docs/guides/jobs.md"] {
        let mut guide = Guide::open(page).unwrap();
        guide.use_home(market.tenant.home());
        printed.push_str(&guide.run_all().await.unwrap());
    }
    // The comparison with the page lets numbers differ, but these are the jobs' results.
    for result in ["1000", "36", "1 2 3"] {
        assert!(printed.lines().any(|line| line == result), "no line {result:?} in\n{printed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_is_extended_within_the_budget_and_leaves_its_checkpoint() {
    let extra = iono_testkit::deviations::PRICES_WITHOUT_GAS.to_owned();
    let plan = iono_e2e::ProviderPlan { extra, ..iono_e2e::ProviderPlan::new("fair") };
    let market = Market::open_on(iono_e2e::Network::start().await.unwrap(), plan).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let tenant = &market.tenant;
    let before = jobs::dollars(&market.tenant).await.unwrap();
    // The bid is a third of a cent an hour, and the match costs five cents.
    let options = "--out out --duration 1m --max-rate 0.004 --budget 0.0501 --json";
    let client = run(tenant, dir.path(), options, "echo saved > out/checkpoint; sleep 1000").spawn().unwrap();
    let job = in_lease(tenant, "until [ -e /job/work/out/checkpoint ]; do sleep 0.2; done").await;
    let lease = number(&job, "/leases/0/lease").unwrap();
    let chain = market.network.anvil.provider();
    let is_extended = || async { (market.lease_words(lease).await.ok()?.duration > 60).then_some(()) };
    eventually("an extension", TEST_TIMEOUT, is_extended).await.unwrap();
    chain.anvil_increase_time(200).await.unwrap();
    market.until_state(lease, LeaseState::Closed).await.unwrap();
    let output = client.wait_with_output().await.unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(125) && stderr.contains("ended before"), "{stderr}");
    assert_eq!(read(dir.path(), "out/checkpoint"), "saved\n");
    assert!(before - jobs::dollars(tenant).await.unwrap() <= 0.0501);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_job_keeps_its_lease_if_its_outputs_cannot_be_fetched() {
    let market = Market::open().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let script = "truncate -s 200M out/large; touch /dev/shm/written; sleep 1000";
    let client = run(&market.tenant, dir.path(), "--out out", script).spawn().unwrap();
    in_lease(&market.tenant, "until [ -e /dev/shm/written ]; do sleep 0.2; done").await;
    local(dir.path(), &format!("kill {}", client.id().unwrap())).await.unwrap();
    let stderr = String::from_utf8(client.wait_with_output().await.unwrap().stderr).unwrap();
    assert!(stderr.contains("the outputs are not fetched"), "{stderr}");
    assert_eq!(jobs::leases_left(&market.tenant).await.unwrap(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_takes_input_and_connections_and_is_cancelled_from_elsewhere() {
    let market = Market::open().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let port = free_port().unwrap();
    let mut job = run(
        &market.tenant,
        dir.path(),
        &format!("-i -p {port}:8080 --out out"),
        "head -n 1 | tee out/saved > index.html; httpd -f -p 8080",
    );
    let mut client = job.stdin(std::process::Stdio::piped()).spawn().unwrap();
    client.stdin.as_mut().unwrap().write_all(b"typed\n").await.unwrap();
    let page = || async { http::get(&format!("http://localhost:{port}/")).await.ok() };
    assert_eq!(eventually("the page", 2 * TEST_TIMEOUT, page).await.unwrap(), (200, "typed\n".to_owned()));
    let id = text(&market.tenant.json(&["jobs"]).await.unwrap(), "/0/job").unwrap();
    market.tenant.json(&["jobs", "cancel", &id]).await.unwrap();
    assert_eq!(
        (client.wait().await.unwrap().code(), jobs::leases_left(&market.tenant).await.unwrap()),
        (Some(130), 0)
    );
    assert_eq!(read(dir.path(), "out/saved"), "typed\n");
}

async fn nodes_find_their_leader(engine: Engine) {
    let market =
        Market::open_on(Network::on(engine).await.unwrap(), ProviderPlan::new("fair")).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("input"), "$(HOME)").unwrap();
    // BusyBox's `nc` ends when the other side has sent everything. A pipe may still be empty then, so both read files.
    let script = r#"
        if [ $IONO_RANK = 0 ]; then
            nc -l -p 29500 < input > out/received
        else
            echo "$IONO_RANK of $IONO_NODES" > greeting
            until nc $IONO_LEADER 29500 < greeting > out/answer; do sleep 0.5; done
            echo sent
        fi"#;
    let (code, stdout, stderr) =
        ended(run(&market.tenant, dir.path(), "--nodes 2 --in input --out out", script)).await.unwrap();
    assert_eq!((code, stdout.as_str()), (0, "[1] sent\n"), "{stderr}");
    assert_eq!([read(dir.path(), "out/received"), read(dir.path(), "out/answer")], ["1 of 2\n", "$(HOME)"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_find_their_leader_on_docker() {
    nodes_find_their_leader(Engine::Docker).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_find_their_leader_on_kubernetes() {
    nodes_find_their_leader(Engine::Kubernetes).await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_job_gives_its_log_outputs_code_and_cost() {
        let market = Market::open().await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let tenant = &market.tenant;
        let dir = dir.path();
        let before = jobs::dollars(&market.tenant).await.unwrap();
        local(dir, "truncate -s 33M large").await.unwrap();
        for (options, cause) in [
            ("--in missing", "cannot read the input"),
            ("--in large", "the inputs have"),
            ("--budget 0.01", "budget"),
            ("--cpus 900", "room"),
        ] {
            let (code, _, stderr) = ended(run(tenant, dir, options, "true")).await.unwrap();
            assert!(code == 125 && stderr.contains(cause), "{code}: {stderr}");
        }
        assert_eq!(ended(run(tenant, dir, "--dry-run", "true")).await.unwrap().0, 0);
        assert_eq!(tenant.json(&["jobs"]).await.unwrap(), json!([]));

        local(dir, "mkdir 'данные 1'; echo 3 > 'данные 1/n'; echo large > .gitignore").await.unwrap();
        let script = r#"echo *; seq 100000; printf '\377' >/dev/stderr; echo "$TEXT" > out/'результат 1'; trap '' TERM; sleep 1000 &
        ln -s /etc/passwd out/link; ln -s ../.. out/up; kill 0; exit "$(cat */n)""#;
        let mut job = run(tenant, dir, "--in . --out out -e TEXT", script);
        job.env("TEXT", "\"$(id)\" # ${HOME}");
        let (code, stdout, stderr) = ended(job).await.unwrap();
        let numbers: String = (1..=100_000).map(|number| format!("{number}\n")).collect();
        assert!(code == 3 && stdout == format!("out данные 1\n{numbers}"), "{code}: {stderr}{stdout:.100}");
        assert!(stderr.contains('\u{fffd}') && stderr.matches("left out").count() == 2, "{stderr}");
        assert_eq!(read(dir, "out/результат 1"), "\"$(id)\" # ${HOME}\n");
        assert_eq!(dir.join("out").read_dir().unwrap().count(), 1);

        let cost: f64 = text(&tenant.json(&["jobs"]).await.unwrap(), "/0/cost").unwrap().parse().unwrap();
        assert!((before - jobs::dollars(tenant).await.unwrap() - cost).abs() < 1e-7, "{cost}");
        assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_killed_client_goes_on_without_running_a_task_twice() {
        let market = Market::open().await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let tenant = &market.tenant;
        let dir = dir.path();
        let script = "echo run >> runs; until [ -e /dev/shm/go ]; do sleep 0.2; done; cp runs out/";
        let mut client = run(tenant, dir, "--out out", script).spawn().unwrap();
        let id =
            text(&until(tenant, "an order", |job| job["leases"][0]["lease"].is_u64()).await.unwrap(), "/job")
                .unwrap();
        client.kill().await.unwrap();
        assert_eq!(tenant.json(&["jobs", "cancel", &id]).await.unwrap()["state"], "stopped");
        assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);

        let mut client = tenant.command(&["jobs", "resume", &id]).spawn().unwrap();
        let job = until(tenant, "a second lease", |job| job["leases"][1]["provider"].is_u64()).await.unwrap();
        let lease = number(&job, "/leases/1/lease").unwrap().to_string();
        let shell = async |script| tenant.json(&["shell", &lease, "--", "sh", "-c", script]).await.unwrap();
        shell("until [ -e /job/work/runs ]; do sleep 0.2; done").await;
        assert_eq!(tenant.expect_failure(&["jobs", "resume", &id]).await.unwrap().0, 125);
        client.kill().await.unwrap();
        shell("touch /dev/shm/go").await;
        assert_eq!(tenant.json(&["jobs", "resume", &id]).await.unwrap()["state"], "done");
        assert_eq!((read(dir, "out/runs").as_str(), jobs::leases_left(tenant).await.unwrap()), ("run\n", 0));
    }
}
