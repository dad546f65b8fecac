//! The log and the export of spans, as an operator sees them.
//!
//! A process can set up its log only once. So each test starts this program again, and has it run [`daemon`].

#![allow(clippy::unwrap_used)]

use std::process::Output;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use iono_telemetry::{Process, TelemetryConfig};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::process::Command;
use tokio::sync::mpsc;
use tracing::Instrument;

/// The environment variable that has the `[telemetry]` table of [`daemon`], as JSON.
const CONFIG_VARIABLE: &str = "IONO_TEST_TELEMETRY";
/// The environment variable that has the number of leases on which [`daemon`] works.
const LEASES_VARIABLE: &str = "IONO_TEST_LEASES";
const TIMEOUT: Duration = Duration::from_secs(15);
const PASSWORD: &str = "hunter2";

/// Works on the leases from 34 on, and shuts down.
#[tokio::test]
#[ignore = "the other tests run it as their child process"]
async fn daemon() {
    let Ok(config) = std::env::var(CONFIG_VARIABLE) else { return };
    let config: TelemetryConfig = serde_json::from_str(&config).unwrap();
    let leases: u64 = std::env::var(LEASES_VARIABLE).unwrap().parse().unwrap();
    let process = Process::start(&config, &[]).unwrap_or_else(|error| panic!("{error}"));
    tracing::info!(?config, "started");
    for id in 34..34 + leases {
        let work = async {
            tokio::task::yield_now().await;
            tracing::debug!("settled");
            tracing::debug!(target: "bollard::docker", "Env: PASSWORD={PASSWORD}");
        };
        work.instrument(tracing::info_span!("lease", id)).await;
    }
    process.shutdown.begin();
    assert!(process.shutdown.drain(TIMEOUT).await);
}

/// Runs [`daemon`] to its end. Returns whether it succeeded, and its log.
async fn run_daemon(config: Value, leases: u64) -> (bool, String) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "daemon", "--ignored", "--nocapture"]).kill_on_drop(true);
    command.env(CONFIG_VARIABLE, config.to_string()).env(LEASES_VARIABLE, leases.to_string());
    command.env_remove("RUST_LOG").env("NO_PROXY", "127.0.0.1");
    let Output { status, stderr, .. } =
        tokio::time::timeout(TIMEOUT, command.output()).await.unwrap().unwrap();
    (status.success(), String::from_utf8(stderr).unwrap())
}

/// Binds a free port, and returns it with an endpoint that has credentials.
async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://user:{PASSWORD}@{}", listener.local_addr().unwrap());
    (listener, endpoint)
}

/// Starts a collector that always answers with `status`. Returns its endpoint and the requests that it gets.
async fn start_collector(status: StatusCode) -> (String, mpsc::UnboundedReceiver<(HeaderMap, Bytes)>) {
    let (listener, endpoint) = listen().await;
    let (sender, requests) = mpsc::unbounded_channel();
    let collect = move |headers: HeaderMap, body: Bytes| {
        sender.send((headers, body)).unwrap();
        std::future::ready(status)
    };
    let router = Router::new().route("/v1/traces", post(collect));
    tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    (endpoint, requests)
}

/// Whether a message of Protocol Buffers has, at any depth, a field with this number and this short text.
fn has_text_field(message: &[u8], number: u8, text: &str) -> bool {
    const LENGTH_DELIMITED: u8 = 2;
    let mut field = vec![(number << 3) | LENGTH_DELIMITED, u8::try_from(text.len()).unwrap()];
    field.extend_from_slice(text.as_bytes());
    message.windows(field.len()).any(|window| window == field.as_slice())
}

#[tokio::test]
async fn a_filter_selects_the_lines_of_one_lease() {
    let (has_succeeded, log) = run_daemon(json!({ "filter": "[lease{id=35}]=debug" }), 3).await;
    assert!(has_succeeded, "{log}");
    assert_eq!(log.lines().count(), 1, "{log}");
    assert!(log.contains("lease{id=35}") && log.contains("settled"), "{log}");
}

#[tokio::test]
async fn the_collector_has_the_span_of_a_lease_after_the_shutdown() {
    // The numbers of `Span.name`, `KeyValue.key` and `AnyValue.string_value` in OTLP.
    const SPAN_NAME: u8 = 5;
    const KEY: u8 = 1;
    const STRING_VALUE: u8 = 1;

    let (endpoint, mut requests) = start_collector(StatusCode::OK).await;
    let (has_succeeded, log) = run_daemon(json!({ "otlp_endpoint": endpoint, "filter": "trace" }), 1).await;
    assert!(has_succeeded, "{log}");
    assert!(!log.contains(PASSWORD), "{log}");

    let (headers, body) = requests.try_recv().unwrap();
    assert_eq!(headers["content-type"], "application/x-protobuf");
    assert_eq!(headers["authorization"], "Basic dXNlcjpodW50ZXIy");
    assert!(has_text_field(&body, SPAN_NAME, "lease"));
    assert!(has_text_field(&body, KEY, "service.name"));
    let program = std::env::current_exe().unwrap();
    assert!(has_text_field(&body, STRING_VALUE, program.file_name().unwrap().to_str().unwrap()));
}

#[tokio::test]
async fn a_collector_that_fails_is_one_line_in_the_log() {
    let (endpoint, requests) = start_collector(StatusCode::SERVICE_UNAVAILABLE).await;
    let (has_succeeded, log) = run_daemon(json!({ "otlp_endpoint": endpoint }), 2_000).await;
    assert!(has_succeeded, "{log}");
    assert!(requests.len() > 1, "the spans should fill several batches");
    assert_eq!(log.matches("cannot export spans").count(), 1, "{log}");
    assert!(!log.contains(PASSWORD), "{log}");
}

#[tokio::test]
async fn a_collector_that_never_answers_holds_up_neither_the_work_nor_the_shutdown() {
    // These spans fill ten batches. A daemon that waited for each of them would exceed the timeout.
    let (_listener, endpoint) = listen().await;
    let (has_succeeded, log) = run_daemon(json!({ "otlp_endpoint": endpoint }), 5_000).await;
    assert!(has_succeeded, "{log}");
    assert!(log.contains("did not take the last spans in time"), "{log}");
    assert!(!log.contains(PASSWORD), "{log}");
}

#[tokio::test]
async fn a_wrong_url_stops_the_start_and_says_what_to_write() {
    for endpoint in ["", "127.0.0.1:4318", "user:hunter2@127.0.0.1", "http://user:hunter2@127.0.0.1:port"] {
        let (has_succeeded, log) = run_daemon(json!({ "otlp_endpoint": endpoint }), 1).await;
        assert!(!has_succeeded, "{endpoint}");
        assert!(log.contains("write for example `http://127.0.0.1:4318`"), "{log}");
        assert!(!log.contains(PASSWORD), "{log}");
    }
}

#[tokio::test]
async fn no_filter_shows_the_requests_to_docker() {
    for filter in ["trace", "info,[lease{id=34}]=debug"] {
        let (has_succeeded, log) = run_daemon(json!({ "filter": filter }), 1).await;
        assert!(has_succeeded && log.contains("settled"), "{log}");
        assert!(!log.contains(PASSWORD), "{log}");
    }
}
