//! Trusted functions as the demo and the manual show them.

use std::path::Path;

use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, hello_wasm, scenario};
use iono_testkit::docker;
use iono_testkit::guide::Guide;

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_gets_prices_and_a_liar_is_unpaid_and_slashed() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 4).await.unwrap();
    let figures = scenario::run(&net, &mut |_, _, _| {}).await.unwrap();
    assert_eq!(
        (figures.function_calls, figures.function_wrong_results, figures.function_wrong_nodes_paid),
        (21, 0, 0)
    );
    assert_eq!((figures.function_liars_slashed, figures.function_honest_slashed), (1, 0));
    assert_eq!(figures.function_wei_unaccounted, 0);
    let shown = net.run(&["fn", "show", "price"]).await.unwrap();
    assert_eq!(shown["book"], serde_json::json!(net.network.book.function_book));
    assert_eq!(
        (&shown["state"], &shown["nodes"][3]["agreed"], &shown["nodes"][3]["slashes"]),
        (&"closed".into(), &0.into(), &1.into())
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_works_as_written() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 4).await.unwrap();
    let mut guide = Guide::open("docs/guides/functions.md").unwrap();
    guide.use_home(net.owner.home());
    guide.env("ETH_RPC_URL", net.network.anvil.url());

    // The guide begins where the tutorial ends: `hello` is deployed from the folder of that name.
    let project = guide.folder().join("hello");
    std::fs::create_dir(&project).unwrap();
    let settings = "name: hello\nformat: auto\ncode: function.wasm\n";
    std::fs::write(project.join("function.yaml"), settings).unwrap();
    std::fs::write(project.join("function.wasm"), hello_wasm().unwrap()).unwrap();
    let id = net.deploy(&project).await.unwrap();

    let printed = guide.run_all().await.unwrap_or_else(|error| panic!("{}\n{error:#}", net.logs()));
    assert!(printed.contains(&format!("\n{id}\n")), "`verify` did not return {id}:\n{printed}");
    let book = net.network.book.function_book.unwrap();
    assert!(printed.contains(&format!("\nbook {book}\n")), "the book is not {book}:\n{printed}");
    for expected in ["Hello, Grace!", "Hello, Linus!", "\n777", " of 4 nodes agree"] {
        assert!(printed.contains(expected), "no {expected:?} in\n{printed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the languages' tools; `make soak PARTS=starters` runs it"]
async fn starters_build_and_run() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    for language in ["js", "python", "go", "container"] {
        let name = format!("in-{language}");
        let dir = net.network.dir();
        let made =
            net.owner.command(&["fn", "new", &name, "--lang", language]).current_dir(dir).status().await;
        assert!(made.unwrap().success());
        let folder = dir.join(&name);
        if language == "container" {
            build_starter_image(&folder, &name).await;
        }
        let folder = folder.to_str().unwrap();
        let tried = net.run(&["fn", "try", "Ada", "--dir", folder]).await.unwrap();
        assert_eq!(
            (&tried["agreeing"], &tried["difference"]),
            (&4.into(), &serde_json::Value::Null),
            "{language}"
        );
        net.run(&["fn", "deploy", "--dir", folder, "--no-build", "--nodes", "1", "--budget", "1"])
            .await
            .unwrap();
        assert_eq!(
            net.run(&["fn", "call", &name, "Ada"]).await.unwrap()["text"],
            "Hello, Ada!",
            "{language}"
        );
        let (code, message) = net.owner.expect_failure(&["fn", "call", &name]).await.unwrap();
        assert!(code == 12 && message.contains("the function failed"), "{language}: {message}");
        net.run(&["fn", "close", &name]).await.unwrap();
    }
}

/// On the image of `e2e/workloads/images plain-python`, since test machines cannot pull one.
async fn build_starter_image(folder: &Path, name: &str) {
    let file = folder.join("Dockerfile");
    let image = format!("registry.example.com/{name}:1");
    let text = std::fs::read_to_string(&file).unwrap();
    let base = text.lines().find(|line| line.starts_with("FROM ")).unwrap();
    std::fs::write(&file, text.replace(base, "FROM ionosphere/plain-python:soak")).unwrap();
    docker::run(&["build", "--quiet", "--tag", &image, folder.to_str().unwrap()]).await.unwrap();
    let settings = std::fs::read_to_string(folder.join("function.yaml")).unwrap();
    std::fs::write(folder.join("function.yaml"), settings + "unpinned: true\n").unwrap();
}
