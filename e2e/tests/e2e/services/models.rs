//! A language model as a service: the stock `openai` client and llama.cpp, in an image that `e2e/workloads/images` builds.
//! `tools/soak models` runs this test.

use std::process::Stdio;

use iono_e2e::services::{ServiceNetwork, TestService};
use iono_e2e::timeline::Timeline;
use iono_e2e::{Network, http};
use serde::Deserialize;
use tokio::process::{Child, Command};

const OPTIONS: &str = "--template llama-cpp --image ionosphere/llama:soak --cpus 0.5 --memory 1g --disk 256m \
                       --env LLAMA_ARG_CTX_SIZE=1024 \
                       --replicas 0-3 --target 2 --idle 30s --daily-limit 20";
/// Three replicas have their target with so many.
const CROWD: usize = 6;

/// A line of `chat_client.py`.
#[derive(Debug, Deserialize)]
struct ChatResponse {
    text: String,
    /// Number of events of the stream that had text.
    pieces: usize,
}

/// A running `chat_client.py`.
struct Visitors(Child);

impl Visitors {
    fn start(service: &TestService, count: usize) -> Self {
        let mut command = Command::new(iono_testkit::cache_dir().unwrap().join("models/bin/python"));
        command.arg(iono_testkit::repo_root().unwrap().join("e2e/workloads/chat_client.py"));
        command.arg(count.to_string());
        command.env("OPENAI_BASE_URL", format!("{}/v1", service.url));
        command.env("OPENAI_API_KEY", service.api_key.as_ref().expect("the template asks for an API key"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        Self(command.kill_on_drop(true).spawn().unwrap())
    }

    /// Lets each visitor finish its request, checks all answers, and gives their number.
    async fn finish(mut self) -> usize {
        drop(self.0.stdin.take());
        let output = self.0.wait_with_output().await.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let printed = String::from_utf8(output.stdout).unwrap();
        for line in printed.lines() {
            let answer: ChatResponse = serde_json::from_str(line).unwrap();
            assert!(answer.text.contains("Paris") && answer.pieces > 1, "{answer:?}");
        }
        printed.lines().count()
    }
}

async fn until_no_lease(net: &ServiceNetwork, service: &TestService) {
    let is_idle = || async {
        let status = service.status().await.ok()?;
        (status["state"] == "idle" && net.leases_left().await.ok()? == 0).then_some(())
    };
    service.until("a service without a lease", is_idle).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the image of `tools/soak models`"]
async fn the_openai_client_streams_while_a_model_grows_from_zero_to_three_replicas_and_shrinks() {
    let net = ServiceNetwork::start(Network::start().await.unwrap(), 3).await.unwrap();
    let mut timeline = Timeline::start();
    let options: Vec<&str> = OPTIONS.split_whitespace().collect();
    let service = TestService::up(&net.tenant, "chat", &options).await.unwrap();
    until_no_lease(&net, &service).await;
    timeline.step("service", "has no replica", None, "");

    let (status, _) = http::get(&format!("{}/v1/models", service.url)).await.unwrap();
    assert_eq!(status, 401);

    // This visitor's first request waits for the first replica, and later ones run while replicas come and go.
    let regular = Visitors::start(&service, 1);
    service.until_serving(1, |_| true).await.unwrap();
    timeline.step("service", "has one replica for one visitor", None, "");

    let crowd = Visitors::start(&service, CROWD - 1);
    let replicas = service.until_serving(3, |_| true).await.unwrap();
    let all_work = || async {
        let status = service.status().await.ok()?;
        status["replicas"]
            .as_array()?
            .iter()
            .all(|replica| replica["in_flight"].as_u64() > Some(0))
            .then_some(())
    };
    service.until("a request at each replica", all_work).await.unwrap();
    timeline.step("service", "has three replicas for six visitors", None, &format!("{replicas:?}"));

    let crowd_answers = crowd.finish().await;
    service.until_serving(1, |_| true).await.unwrap();
    timeline.step("service", "has one replica again", None, "");

    let regular_answers = regular.finish().await;
    until_no_lease(&net, &service).await;
    let note = format!("{} answers were streamed", crowd_answers + regular_answers);
    timeline.step("service", "has no replica again", None, &note);
    assert!(crowd_answers >= CROWD - 1 && regular_answers > 1, "{note}");
    service.down().await.unwrap();
}
