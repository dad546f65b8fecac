//! A function's way from the first format of definitions to the second.

use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, hello_wasm};

#[tokio::test(flavor = "multi_thread")]
async fn a_function_keeps_its_format_until_it_declares_types_which_its_node_checks() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let code = hello_wasm().unwrap();
    let project = |keys: &str| {
        let settings = format!("code: hello.wasm\nnodes: 1\ncpu: 0.5\nmemory: 16\n{keys}");
        net.project("hello", &settings, &[("hello.wasm", &code)]).unwrap()
    };
    let folder = project("");
    let file = folder.join("function.yaml");
    let automatic = std::fs::read_to_string(&file).unwrap();
    let released = automatic.replace("format: auto\n", "");
    let deploy = ["fn", "deploy", "--dir", folder.to_str().unwrap(), "--budget", "10"];
    for settings in [released, automatic] {
        std::fs::write(&file, &settings).unwrap();
        let deployed = net.owner.output(&deploy).await.unwrap();
        let said = String::from_utf8_lossy(&deployed.stderr);
        assert!(deployed.status.success() && said.contains("the function has format 1"), "{settings}{said}");
    }
    assert_eq!(net.run(&["fn", "call", "hello", "Ada"]).await.unwrap()["text"], "Hello, Ada!");

    net.deploy(&project("output: [bytes32 greeting]\ncallers: []")).await.unwrap();
    let shown = net.run(&["fn", "show", "hello"]).await.unwrap();
    assert_eq!(
        shown["interface"],
        serde_json::json!({"format": 2, "is_private": true, "output": [{"type": "bytes32"}]})
    );

    let stranger = net.network.fresh_key();
    let address = stranger.address().to_string();
    // A key may have a budget before the function lists it, and still cannot call.
    net.run(&["fn", "budget", "hello", "10", "--caller", &address]).await.unwrap();
    let stranger = net.network.user("stranger", Some(&stranger)).await.unwrap();
    let (_, error) =
        stranger.expect_failure(&["fn", "call", shown["id"].as_str().unwrap(), "Ada"]).await.unwrap();
    assert!(error.contains("may not call it"), "{error}");

    // With this name, the greeting has 32 bytes.
    let name = "a".repeat(24);
    assert_eq!(net.run(&["fn", "call", "hello", &name]).await.unwrap()["text"], format!("Hello, {name}!"));
    let (_, error) = net.owner.expect_failure(&["fn", "call", "hello", "Ada"]).await.unwrap();
    assert!(error.contains("its declared types (bytes32)"), "{error}\n{}", net.logs());
}
