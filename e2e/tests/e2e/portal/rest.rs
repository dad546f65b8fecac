//! `iono serve` and `iono mcp`.

use iono_e2e::cli::text;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, jobs};
use iono_testkit::guide::Guide;
use iono_testkit::{binary, cache_dir, repo_root};
use serde_json::{Value, json};

use crate::jobs::{in_lease, read};

/// Runs a script of the folder `rest` as the market's tenant, in the Python for which `tools/setup` has installed the
/// clients.
async fn run_script(market: &Market, name: &str, arguments: &[String]) {
    let mut python = tokio::process::Command::new(cache_dir().unwrap().join("venv/bin/python"));
    python.arg("-B").arg(repo_root().unwrap().join("e2e/tests/e2e/portal/rest").join(name));
    python.arg(binary("iono").unwrap()).arg(iono_e2e::examples::HELLO_IMAGE).args(arguments);
    python.env("IONO_HOME", market.tenant.home()).env_remove("IONO_PASSPHRASE_FILE").kill_on_drop(true);
    assert!(python.status().await.unwrap().success(), "{name} has failed");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_answer_is_as_described_and_the_limit_counts_what_is_paid() {
    let market = Market::open().await.unwrap();
    market.tenant.json(&["faucet", "--amount", "200"]).await.unwrap();
    run_script(&market, "walk.py", &[]).await;
    assert_eq!(jobs::leases_left(&market.tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_assistant_runs_a_job_and_stays_within_its_limit_its_folder_and_its_leases() {
    let market = Market::open().await.unwrap();
    let (users_lease, _) = market.deploy("of-the-user").await.unwrap();
    run_script(&market, "assistant.py", &[users_lease.to_string()]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_assistant_that_repeats_slow_calls_pays_once() {
    let market = Market::open().await.unwrap();
    market.tenant.json(&["faucet", "--amount", "200"]).await.unwrap();
    run_script(&market, "repeating_assistant.py", &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_need_the_token_stay_within_the_limit_and_reach_no_other_file() {
    let market = Market::open().await.unwrap();
    let mut server = market.tenant.stream(&["serve", "--limit", "5", "--port", "0"]).unwrap();
    let url = server.line_with("http://", TEST_TIMEOUT).await.unwrap();
    let (token, client) =
        (read(market.tenant.home(), "serve/token"), iono_http::client_builder().no_proxy().build().unwrap());
    let send = async |request: reqwest::RequestBuilder| {
        let response = request.bearer_auth(token.trim()).send().await.unwrap();
        (response.status().as_u16(), response.json::<Value>().await.unwrap())
    };
    let start = async |budget: &str, file: &str| {
        let job = json!({"image": iono_e2e::examples::HELLO_IMAGE, "command": ["sleep", "1000"], "cpus": 0.25, "memory": "64m",
            "disk": "32m", "budget": budget, "files": {file: ""}});
        send(client.post(format!("{url}/jobs")).json(&job)).await
    };
    assert_eq!(client.get(format!("{url}/jobs")).bearer_auth("wrong").send().await.unwrap().status(), 401);
    assert_eq!(start("3", "../../outside").await.0, 400);
    let (status, job) = start("3", "file").await;
    assert_eq!((status, start("3", "file").await.0), (202, 409), "{job}");
    let job = format!("{url}/jobs/{}", text(&job, "/job").unwrap());
    assert_eq!(send(client.get(format!("{job}/outputs/..%2F..%2Ftoken"))).await.0, 404);
    in_lease(&market.tenant, "true").await;
    let amount = |document: Value, name| text(&document, name).unwrap().parse::<f64>().unwrap();
    let cost = amount(send(client.delete(&job)).await.1, "/cost");
    let left = amount(send(client.get(format!("{url}/spending"))).await.1, "/left");
    assert!(cost > 0.05 && (cost + left - 5.0).abs() < 1e-9, "{cost} {left}");
    assert_eq!(jobs::leases_left(&market.tenant).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_of_rest_works_as_written() {
    let mut guide = Guide::open("docs/reference/rest.md").unwrap();
    guide.run_all().await.unwrap();
}
