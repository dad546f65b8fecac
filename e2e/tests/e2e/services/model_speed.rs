//! The template `llama-cpp` uses the processor that it has rented, however many the host has. `tools/soak models` runs
//! this test.

use iono_e2e::cli::{number, text};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, http};
use iono_testkit::{docker, eventually};
use serde_json::{Value, json};

const IMAGE: &str = "ionosphere/llama:soak";
/// The two servers take turns, so that both meet the same load of the machine.
const ROUNDS: usize = 9;
const MIN_RATIO: f64 = 0.9;

struct Server {
    url: String,
    api_key: String,
}

impl Server {
    async fn tokens_per_second(&self) -> Option<f64> {
        let request = json!({"prompt": "Once upon a time", "n_predict": 64, "ignore_eos": true, "seed": 1});
        let url = format!("{}/completion", self.url.trim_end_matches('/'));
        let sent = http::client().ok()?.post(url).bearer_auth(&self.api_key).json(&request).send().await;
        let answer: Value = sent.ok()?.json().await.ok()?;
        answer["timings"]["predicted_per_second"].as_f64()
    }

    async fn until_loaded(&self) {
        eventually("a loaded model", TEST_TIMEOUT, || self.tokens_per_second()).await.unwrap();
    }
}

/// A container with llama.cpp on one thread, under the quota of the lease.
struct OneThread(String);

impl OneThread {
    async fn start() -> (Self, Server) {
        let port = iono_testkit::free_port().unwrap();
        let command = format!(
            "run --detach --cpus 1 --memory 1g --publish 127.0.0.1:{port}:8080 {IMAGE} --host 0.0.0.0 --threads 1"
        );
        let id = docker::run(&command.split_whitespace().collect::<Vec<_>>()).await.unwrap();
        let server = Server { url: format!("http://127.0.0.1:{port}"), api_key: String::new() };
        (Self(id.trim().to_owned()), server)
    }
}

impl Drop for OneThread {
    fn drop(&mut self) {
        drop(std::process::Command::new("docker").args(["rm", "--force", &self.0]).output());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the image of `tools/soak models`"]
#[expect(clippy::print_stdout, reason = "`make soak` shows the figures")]
async fn a_lease_of_one_core_is_as_fast_as_one_thread() {
    let market = Market::open().await.unwrap();
    let command =
        ["run", IMAGE, "--template", "llama-cpp", "--cpus", "1", "--memory", "1g", "--disk", "256m"];
    let rented = market.tenant.json(&command).await.unwrap();
    let lease = Server { url: text(&rented, "/url").unwrap(), api_key: text(&rented, "/secret").unwrap() };
    let (_container, one_thread) = OneThread::start().await;
    lease.until_loaded().await;
    one_thread.until_loaded().await;

    let mut ratios = Vec::new();
    for _ in 0..ROUNDS {
        let in_lease = lease.tokens_per_second().await.unwrap();
        let beside = one_thread.tokens_per_second().await.unwrap();
        println!("{in_lease:.1} tokens a second in the lease, and {beside:.1} with one thread");
        ratios.push(in_lease / beside);
    }
    market.close(number(&rented, "/lease").unwrap()).await.unwrap();
    ratios.sort_by(f64::total_cmp);
    let median = ratios[ROUNDS / 2];
    println!("the median ratio is {median:.2}");
    assert!(median >= MIN_RATIO);
}
