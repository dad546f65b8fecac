//! A function over time: updates, lost code, the end of its leases, and who keeps which secret.

use std::collections::BTreeMap;
use std::path::PathBuf;

use iono_e2e::cli::{number, text};
use iono_e2e::functions::{FunctionNetwork, IMAGE, hello_wasm};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Network, stub_image};
use iono_testkit::{docker, eventually};
use serde_json::Value;

const DAY_SECS: u64 = 86_400;

/// Writes the function `hello`, which greets with these five letters.
fn write_project(net: &FunctionNetwork, settings: &str, greeting: &[u8; 5]) -> PathBuf {
    let mut code = hello_wasm().unwrap();
    let start = code.windows(5).position(|part| part == b"Hello").unwrap();
    code[start..start + 5].copy_from_slice(greeting);
    let files: [(&str, &[u8]); 4] =
        [("hello.wasm", &code), ("a", b"key-a"), ("b", b"key-b"), ("c", b"key-c")];
    net.project("hello", &format!("code: hello.wasm\n{settings}"), &files).unwrap()
}

async fn deploy(net: &FunctionNetwork, settings: &str, greeting: &[u8; 5]) -> Value {
    let folder = write_project(net, settings, greeting);
    net.run(&["fn", "deploy", "--dir", folder.to_str().unwrap(), "--budget", "20"]).await.unwrap()
}

/// Installing packages, building and compiling can take longer than other commands may.
async fn run_patiently(net: &FunctionNetwork, arguments: &[&str]) -> Value {
    let output = net.owner.command(arguments).arg("--json").output().await.unwrap();
    assert!(output.status.success(), "{output:?}\n{}", net.logs());
    serde_json::from_slice(&output.stdout).unwrap()
}

fn rent(document: &Value) -> f64 {
    text(document, "/rent_a_month").unwrap().parse().unwrap()
}

async fn show(net: &FunctionNetwork) -> Value {
    net.run(&["fn", "show", "hello"]).await.unwrap()
}

/// What the owner's watcher says about functions at one look.
async fn watched(net: &FunctionNetwork) -> Vec<String> {
    let mut messages = net.owner.watch_once().await.unwrap();
    messages.retain(|message| message.contains(" function"));
    messages
}

async fn assert_greets(net: &FunctionNetwork, expected: &str) {
    assert_eq!(net.run(&["fn", "call", "hello", "Ada"]).await.unwrap()["text"], expected);
}

/// The repair fails with this text, and orders nothing.
async fn assert_repair_refuses(net: &FunctionNetwork, expected: &str) {
    let book = iono_bindings::IOrderBook::new(net.network.book.order_book, net.network.anvil.provider());
    let orders_before = book.orderCount().call().await.unwrap();
    let (_, message) = net.owner.expect_failure(&["fn", "repair", "hello"]).await.unwrap();
    assert!(message.contains(expected), "{message}\n{}", net.logs());
    assert_eq!(book.orderCount().call().await.unwrap(), orders_before);
}

/// The container of a node that `show` lists.
async fn container_of(net: &FunctionNetwork, node: &Value) -> String {
    let engine = net.network.engine;
    let owner = engine.owner_selector(&net.network.book, number(node, "/provider").unwrap() as u32);
    engine.containers(&owner, number(node, "/lease").unwrap()).await.unwrap().remove(0)
}

/// The provider whose container has each value of the secret `KEY`.
async fn providers_by_secret(net: &FunctionNetwork) -> BTreeMap<String, u64> {
    let mut providers = BTreeMap::new();
    for node in show(net).await["nodes"].as_array().unwrap() {
        let container = container_of(net, node).await;
        let format = "{{range .Config.Env}}{{println .}}{{end}}";
        let variables = docker::run(&["inspect", "--format", format, &container]).await.unwrap();
        let secret = variables.lines().find_map(|line| line.strip_prefix("IONO_SECRET_KEY=")).unwrap();
        providers.insert(secret.to_owned(), number(node, "/provider").unwrap());
    }
    providers
}

#[tokio::test(flavor = "multi_thread")]
async fn a_function_is_updated_in_its_lease_gets_lost_code_back_and_shows_its_end() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let first = deploy(&net, "nodes: 1\n", b"Hello").await;
    assert!(rent(&first) > 0.0, "{first}");
    assert_eq!(first["warning"], Value::Null);
    let container = container_of(&net, &show(&net).await["nodes"][0]).await;
    assert_eq!(net.network.engine.limits(&container).await.unwrap()["cpu"], 1_000_000_000);

    let folder = write_project(&net, "", b"Hello");
    let cost = net.run(&["fn", "cost", "--dir", folder.to_str().unwrap()]).await.unwrap();
    // The shipped prices make $3.18 for four nodes, but disks cost more in tests.
    assert_eq!(format!("{:.2}", cost["rent_a_month"].as_f64().unwrap()), "3.22", "{cost}");
    assert!(cost["provider_gas_dollars"].as_f64().unwrap() > 0.0, "{cost}");
    let extended = net.run(&["fn", "repair", "hello", "--for", "28d"]).await.unwrap();
    assert!(rent(&extended) < rent(&first), "the provider's gas is paid again: {first} {extended}");
    assert_greets(&net, "Hello, Ada!").await;

    let second = deploy(&net, "nodes: 1\n", b"Howdy").await;
    assert_eq!(second["number"], 2);
    assert_eq!(second["leases"], first["leases"]);
    assert_greets(&net, "Howdy, Ada!").await;

    docker::run(&["rm", "--force", &container]).await.unwrap();
    let without_code = || async {
        let shown = show(&net).await;
        (shown["nodes"][0]["state"] == "waits for its files").then_some(shown)
    };
    let shown = eventually("a new container", TEST_TIMEOUT, without_code).await.unwrap();
    assert_eq!(shown["state"], "unavailable");
    assert_repair_refuses(&net, "no remaining node has").await;
    assert_eq!(deploy(&net, "nodes: 1\n", b"Howdy").await["number"], 2);
    assert_greets(&net, "Howdy, Ada!").await;

    assert_eq!(watched(&net).await, [""; 0]);
    net.run(&["fn", "budget", "hello", "0", "--max-price", "0.000001"]).await.unwrap();
    let budget =
        format!("function:hello:budget:http:{}", text(&show(&net).await, "/owner").unwrap().to_lowercase());
    assert_eq!(watched(&net).await, [format!("new {budget}")]);
    assert_eq!(show(&net).await["findings"][0]["name"], budget);
    net.run(&["fn", "budget", "hello", "0", "--max-price", "1"]).await.unwrap();
    assert_eq!(watched(&net).await, [format!("resolved {budget}")]);

    net.network.anvil.advance(26 * DAY_SECS).await.unwrap();
    assert_eq!(watched(&net).await, ["new function:hello:ending"]);
    assert!(text(&show(&net).await, "/warning").unwrap().contains("stops within"));
    net.network.anvil.advance(3 * DAY_SECS).await.unwrap();
    assert_eq!(show(&net).await["state"], "stopped");
    assert_eq!(watched(&net).await, ["new function:hello:stopped", "resolved function:hello:ending"]);
    assert_eq!(net.run(&["fn", "show"]).await.unwrap()[0]["state"], "stopped");
    assert_repair_refuses(&net, "no remaining node has").await;

    let closed = net.owner.output(&["fn", "close", "hello"]).await.unwrap();
    assert!(String::from_utf8_lossy(&closed.stderr).contains("closing hello"), "{closed:?}");
    assert!(String::from_utf8_lossy(&closed.stdout).starts_with("hello is closed"), "{closed:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_nodes_own_secret_stays_with_its_provider() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 3).await.unwrap();
    deploy(&net, "nodes: 2\ntime: 1s\nsecrets: {KEY: [a, b]}\n", b"Hello").await;
    let at_first = providers_by_secret(&net).await;
    // Another `time` needs new leases.
    deploy(&net, "nodes: 2\ntime: 2s\nsecrets: {KEY: [b, a]}\n", b"Hello").await;
    assert_eq!(providers_by_secret(&net).await, at_first);

    let lost = at_first["key-a"];
    net.providers[lost as usize - 1].daemon().unwrap().kill().await.unwrap();
    assert_repair_refuses(&net, &format!("stays with provider {lost}")).await;
    deploy(&net, "nodes: 2\ntime: 2s\nsecrets: {KEY: [b, c]}\n", b"Hello").await;
    let at_last = providers_by_secret(&net).await;
    assert_eq!(at_last["key-b"], at_first["key-b"]);
    assert_ne!(at_last["key-c"], lost);

    net.add_provider().await.unwrap();
    let replaced = at_last["key-c"].to_string();
    let repaired = net.owner.output(&["fn", "repair", "hello", "--replace", &replaced]).await.unwrap();
    assert!(String::from_utf8_lossy(&repaired.stderr).contains("--replace names it"), "{repaired:?}");
    assert_eq!(providers_by_secret(&net).await["key-c"], 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_of_the_last_release_is_still_deployed_and_repaired() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 3).await.unwrap();
    let folder = write_project(&net, "", b"Hello");
    let settings = "name: hello\ncode: hello.wasm\nnodes: 2\ntime: 1s\nsecrets: {KEY: [a, b]}\nprices: {second: 0.000001}\n";
    std::fs::write(folder.join("function.yaml"), settings).unwrap();
    net.run(&["fn", "deploy", "--dir", folder.to_str().unwrap(), "--budget", "20"]).await.unwrap();
    let at_first = providers_by_secret(&net).await;

    let lost = at_first["key-a"];
    net.providers[lost as usize - 1].daemon().unwrap().kill().await.unwrap();
    let repaired = net.owner.output(&["fn", "repair", "hello"]).await.unwrap();
    assert!(repaired.status.success(), "{repaired:?}");
    assert!(
        String::from_utf8_lossy(&repaired.stderr).contains("another provider gets its secret"),
        "{repaired:?}"
    );
    assert_eq!(providers_by_secret(&net).await["key-b"], at_first["key-b"]);
    assert_greets(&net, "Hello, Ada!").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_first_deployment_still_binds_its_secrets() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 2).await.unwrap();
    let engine = net.network.engine;
    stub_image::build_program(engine, "function", IMAGE).await.unwrap();
    let secrets = "nodes: 2\nsecrets: {KEY: [a, b]}\n";
    // Nothing listens on this port, so the leases never become ready.
    let settings = format!("image: {IMAGE}\nunpinned: true\nport: 9\ncpu: 0.5\n{secrets}");
    let folder = net.project("hello", &settings, &[("a", b"key-a"), ("b", b"key-b")]).unwrap();
    let arguments = ["fn", "deploy", "--dir", folder.to_str().unwrap(), "--providers", "2,1"];
    let end_leases = async {
        for provider in [1, 2] {
            let owner = engine.owner_selector(&net.network.book, provider);
            let started_lease = || async {
                for lease in [1, 2] {
                    if !engine.containers(&owner, lease).await.unwrap().is_empty() {
                        return Some(lease);
                    }
                }
                None
            };
            let lease = eventually("a container", TEST_TIMEOUT, started_lease).await.unwrap();
            net.run(&["close", &lease.to_string()]).await.unwrap();
        }
    };
    let (failure, ()) = tokio::join!(net.owner.expect_failure(&arguments), end_leases);
    let (_, message) = failure.unwrap();
    assert!(message.contains("stays with provider"), "{message}");

    net.deploy(&write_project(&net, secrets, b"Hello")).await.unwrap();
    assert_eq!(providers_by_secret(&net).await["key-a"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_deployment_goes_on_with_its_order() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let book = iono_bindings::IOrderBook::new(net.network.book.order_book, net.network.anvil.provider());
    let orders_before = book.orderCount().call().await.unwrap();
    let folder = write_project(&net, "nodes: 1\n", b"Hello");
    let mut first = net.owner.command(&["fn", "deploy", "--dir", folder.to_str().unwrap()]).spawn().unwrap();
    let new_count = || async { book.orderCount().call().await.ok().filter(|count| *count > orders_before) };
    let orders = eventually("the order", TEST_TIMEOUT, new_count).await.unwrap();
    first.kill().await.unwrap();

    deploy(&net, "nodes: 1\n", b"Hello").await;
    assert_eq!(book.orderCount().call().await.unwrap(), orders);
    assert_greets(&net, "Hello, Ada!").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the languages' tools; `make soak PARTS=starters` runs it"]
#[expect(clippy::print_stdout, reason = "`make soak` shows the figures")]
async fn starters_are_updated_within_the_memory_that_they_rent() {
    /// A custom section with the name `x`, which changes only the code's hash.
    const SECTION: &[u8] = b"\0\x02\x01x";
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    for name in ["go", "js"] {
        let mut new = net.owner.command(&["fn", "new", name, "--lang", name]);
        assert!(new.current_dir(net.network.dir()).status().await.unwrap().success());
        let folder = net.network.dir().join(name);
        let mut arguments =
            vec!["fn", "deploy", "--dir", folder.to_str().unwrap(), "--nodes=1", "--budget=1"];
        let first = run_patiently(&net, &arguments).await;
        let cost = net.run(&["fn", "cost", "--dir", folder.to_str().unwrap(), "--no-build"]).await.unwrap();
        println!("{name}: four nodes cost {cost}");
        println!("{name}: a node's month costs {} when paid for 7d", rent(&first));
        for time in ["14d", "170d"] {
            let extended = net.run(&["fn", "repair", name, "--for", time]).await.unwrap();
            println!("{name}: a node's month costs {} when paid for {time}", rent(&extended));
        }
        let file = folder.join("function.wasm");
        let mut code = std::fs::read(&file).unwrap();
        println!("{name}: the code has {} bytes", code.len());

        let shown = net.run(&["fn", "show", name]).await.unwrap();
        let container = container_of(&net, &shown["nodes"][0]).await;
        let inspect = ["inspect", "--format", "{{.State.StartedAt}}", &container];
        let started_at = docker::run(&inspect).await.unwrap();
        arguments.push("--no-build");
        // The runner then has as many codes as it keeps.
        for _ in 0..2 {
            code.extend(SECTION);
            std::fs::write(&file, &code).unwrap();
            assert_eq!(run_patiently(&net, &arguments).await["leases"], first["leases"], "{name}");
            assert_eq!(net.run(&["fn", "call", name, "Ada"]).await.unwrap()["text"], "Hello, Ada!");
            assert_eq!(
                docker::run(&inspect).await.unwrap(),
                started_at,
                "the runner of {name} has restarted"
            );
        }
    }
}
