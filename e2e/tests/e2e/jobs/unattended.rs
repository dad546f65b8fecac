//! Jobs whose tenant is away: their deadlines, and a second computer with the same key.

use std::path::Path;

use iono_e2e::cli::{number, text};
use iono_e2e::jobs::{self, ended, run};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::workload::local;
use iono_e2e::{Iono, Market};
use iono_primitives::LeaseState;
use iono_testkit::{eventually, free_port};
use iono_time::{DAY, HOUR, unix_now};
use serde_json::{Value, json};

use crate::jobs::{in_lease, read};

/// A second computer with the tenant's key and settings. Call it before the tenant starts a job.
async fn other_computer(market: &Market, name: &str) -> Iono {
    let copy = format!("cp -a '{}' {name}", market.tenant.home().display());
    local(market.network.dir(), &copy).await.unwrap();
    Iono::new(market.network.dir().join(name)).unwrap()
}

/// Runs `iono jobs` in a folder, and returns what it prints. It has to succeed.
async fn jobs_in(user: &Iono, folder: &Path, arguments: &str) -> String {
    let mut command = user.command(&["jobs"]);
    command.args(arguments.split_whitespace()).current_dir(folder);
    let (code, stdout, stderr) = ended(command).await.unwrap();
    assert_eq!(code, 0, "iono jobs {arguments}: {stdout}{stderr}");
    stdout
}

/// What the portal tells its page about a job that no process follows.
async fn news_in_portal(user: &Iono, job: &str) -> Value {
    let port = free_port().unwrap().to_string();
    let mut portal = user.stream(&["portal", "--port", &port, "--no-open"]).unwrap();
    let link = portal.line_with("#key=", TEST_TIMEOUT).await.unwrap();
    let (origin, key) = link.trim().split_once("/#key=").unwrap();
    let http = iono_http::client_builder().no_proxy().build().unwrap();
    let login = http.post(format!("{origin}/api/session")).json(&json!({ "key": key }));
    let session: Value = login.send().await.unwrap().json().await.unwrap();
    let token = text(&session, "/token").unwrap();
    let request = http.get(format!("{origin}/api/runs/{job}/news")).header("x-session", token);
    request.send().await.unwrap().json().await.unwrap()
}

/// Waits until the job shows an exit code, and a time for fetching that is more than `seconds` away.
async fn until_kept_for(user: &Iono, name: &str, seconds: u64) -> Value {
    let kept = || async {
        let job = user.json(&["jobs", "show", name]).await.unwrap();
        let is_kept = job["ended"]["fetch_by"].as_u64() > Some(unix_now() + seconds);
        (is_kept && job["ended"]["exit_code"].is_u64()).then_some(job)
    };
    eventually("the job's end and its deadline", 2 * TEST_TIMEOUT, kept).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn another_computer_finishes_an_array_once_the_first_is_gone() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let other = other_computer(&market, "other").await;
    let here = tempfile::tempdir().unwrap();
    let there = tempfile::tempdir().unwrap();
    std::fs::write(here.path().join("factor"), "7").unwrap();
    let script = "echo task $IONO_TASK
        while [ $IONO_TASK = 20 ] && [ ! -e /dev/shm/go ]; do sleep 0.2; done
        echo $((IONO_TASK * $(cat factor))) > out/product";
    let options = "--name sweep --array 10-40:10 --parallel 1 --in factor --out out";
    let mut client = run(tenant, here.path(), options, script).spawn().unwrap();
    in_lease(tenant, "until [ -s /job/run-1/stdout ]; do sleep 0.2; done").await;
    assert_eq!(jobs_in(&other, there.path(), "logs sweep --task 20").await, "task 20\n");
    let (_, refusal) = other.expect_failure(&["jobs", "fetch", "sweep"]).await.unwrap();
    assert!(refusal.contains("still runs the array"), "{refusal}");

    client.kill().await.unwrap();
    in_lease(tenant, "touch /dev/shm/go").await;
    jobs_in(&other, there.path(), "resume sweep").await;
    assert_eq!(read(here.path(), "out/10/product"), "70\n");
    assert!(!there.path().join("out/10").exists());
    for task in [20, 30, 40] {
        assert_eq!(read(there.path(), &format!("out/{task}/product")), format!("{}\n", task * 7));
    }
    let job = other.json(&["jobs", "show", "sweep"]).await.unwrap();
    assert!(job["state"] == "done" && job["leases"][1].is_null(), "{job:#}");
    assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_another_computer_cancels_orders_no_other_lease() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let other = other_computer(&market, "other").await;
    let dir = tempfile::tempdir().unwrap();
    let client = run(tenant, dir.path(), "--retries 2 --out out", "sleep 1000").spawn().unwrap();
    let job = in_lease(tenant, "until [ -d /job/run-0 ]; do sleep 0.2; done").await;
    let id = text(&job, "/job").unwrap();

    other.json(&["jobs", "cancel", &id]).await.unwrap();
    let output = tokio::time::timeout(2 * TEST_TIMEOUT, client.wait_with_output()).await.unwrap().unwrap();
    assert_eq!(output.status.code(), Some(130), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
    let (code, _, stderr) = ended(tenant.command(&["jobs", "fetch", &id])).await.unwrap();
    assert!(code == 0 && stderr.contains("nothing left to fetch"), "{code}: {stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn outputs_that_are_kept_longer_are_billed_until_they_are_fetched() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let dir = tempfile::tempdir().unwrap();
    let other = other_computer(&market, "other").await;
    let third = other_computer(&market, "third").await;
    let job = run(tenant, dir.path(), "-d --keep 3d --name kept --out out", "echo result > out/file");
    let (code, _, stderr) = ended(job).await.unwrap();
    assert!(code == 0 && stderr.contains("billed for up to 2d more"), "{code}: {stderr}");

    let job = until_kept_for(tenant, "kept", 3 * DAY - HOUR).await;
    assert!(number(&job, "/paid_until").unwrap() > unix_now() + 2 * DAY, "{job:#}");
    let table = jobs_in(tenant, dir.path(), "").await;
    assert!(table.contains("still billed"), "{table}");

    let typo = run(&other, dir.path(), "-d --keep 3d --name kept --out lost --json", "pyhton");
    let (code, stdout, stderr) = ended(typo).await.unwrap();
    assert_eq!(code, 0, "{stderr}");
    let typo: Value = serde_json::from_str(&stdout).unwrap();
    market.until_state(number(&typo, "/leases/0/lease").unwrap(), LeaseState::Closed).await.unwrap();
    let (_, refusal) = third.expect_failure(&["jobs", "cancel", "kept"]).await.unwrap();
    assert!(refusal.contains("have the name kept"), "{refusal}");

    let (code, _, stderr) = ended(tenant.command(&["jobs", "fetch", "kept"])).await.unwrap();
    assert!(code == 0 && stderr.contains("repeat it by 2"), "{code}: {stderr}");
    assert_eq!(read(dir.path(), "out/file"), "result\n");
    assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
    // The name now means the job that is not fetched.
    assert_eq!(tenant.json(&["jobs", "show", "kept"]).await.unwrap()["job"], typo["job"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unattended_job_outlives_its_client_and_is_fetched_on_another_computer() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let other = other_computer(&market, "other").await;
    let here = tempfile::tempdir().unwrap();
    let there = tempfile::tempdir().unwrap();
    let third = other_computer(&market, "third").await;
    let script = "echo begun; until [ -e /dev/shm/go ]; do sleep 0.2; done; echo result | tee -a out/file";
    let client = run(tenant, here.path(), "--name train --unattended 8h --retries 1 --out out", script)
        .spawn()
        .unwrap();
    let job = in_lease(tenant, "until [ -s /job/run-0/stdout ]; do sleep 0.2; done").await;
    let lease = number(&job, "/leases/0/lease").unwrap();
    // This is what a computer does when it shuts down.
    local(here.path(), &format!("kill -TERM {}", client.id().unwrap())).await.unwrap();
    let stderr = String::from_utf8(client.wait_with_output().await.unwrap().stderr).unwrap();
    assert!(stderr.contains("is paid until 2") && stderr.contains("stay for at least 1d"), "{stderr}");

    other.json(&["manifest", "get", &lease.to_string()]).await.unwrap();
    let listed = other.json(&["jobs"]).await.unwrap();
    assert!(listed[0]["job"] == job["job"] && listed[0]["ended"].is_null(), "{listed:#}");
    assert!(number(&listed, "/0/paid_until").unwrap() > unix_now() + 8 * HOUR, "{listed:#}");
    assert_eq!(jobs_in(&other, there.path(), "logs train").await, "begun\n");

    in_lease(tenant, "touch /dev/shm/go").await;
    market.until_state(lease, LeaseState::Closed).await.unwrap();
    until_kept_for(tenant, "train", 23 * HOUR).await;
    let news = news_in_portal(tenant, "train").await;
    assert!(news["ended"]["exit_code"] == 0 && news["summary"]["done"] == 1, "{news:#}");
    let cost: f64 = text(&news, "/summary/cost").unwrap().parse().unwrap();
    assert!(cost >= 0.05, "the match fee is left out: {news:#}");
    let table = jobs_in(tenant, here.path(), "").await;
    assert!(["train", "finished", "1/1", "fetch by"].iter().all(|cell| table.contains(cell)), "{table}");
    assert_eq!(jobs_in(tenant, here.path(), "logs train").await, "begun\nresult\n");

    // This computer has not seen the job before its lease's end.
    jobs_in(&third, there.path(), "fetch train").await;
    assert_eq!(read(there.path(), "out/file"), "result\n");
    assert_eq!(third.json(&["jobs", "show", "train"]).await.unwrap()["state"], "done");
    let shown = tenant.json(&["jobs", "show", "train"]).await.unwrap();
    assert_eq!(shown["ended"]["are_outputs_gone"], true, "{shown:#}");
    let (code, _, stderr) = ended(tenant.command(&["jobs", "resume", "train"])).await.unwrap();
    assert!(code == 130 && stderr.contains("was fetched on another computer"), "{code}: {stderr}");
    assert!(!stderr.contains("iono mark"), "{stderr}");
}
