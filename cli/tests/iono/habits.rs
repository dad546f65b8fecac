//! Names of leases, closing all of them, and the choice of a GPU.

use serde_json::json;

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, Person, quick_market};

#[tokio::test(flavor = "multi_thread")]
async fn leases_are_called_by_name_and_closed_together() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    let file = file.to_str().unwrap();
    ann.fails(7, &["logs", "hello"]);
    ann.fails(2, &["deploy", file, "--name", "12"]);
    ann.json(&["deploy", file]);
    assert_eq!(ann.json(&["status", "hello"])["lease"], 1);

    // Nobody is asked before being made a delegate, so a name never leads to a stranger's lease.
    let bob = Person::unfunded(&devnet);
    ann.json(&["delegate", "add", &bob.address().to_string(), "--write"]);
    bob.fails(7, &["status", "hello"]);

    let again = ann.run(&["deploy", file]);
    assert!(again.code == 0 && again.stderr.contains("`iono update 1 FILE`"), "{}", again.stderr);
    let refusal = ann.fails(2, &["close", "hello"]);
    assert!(refusal.contains("leases 1, 2"), "{refusal}");
    ann.json(&["close", "2"]);
    ann.json(&["deploy", file, "--name", "staging"]);
    assert_eq!(ann.json(&["status", "hello"])["lease"], 1);
    assert_eq!(ann.json(&["status", "staging"])["lease"], 3);
    let warning = ann.run(&["update", "3", file, "--dry-run"]).stderr;
    assert!(warning.contains("renames `staging` to `hello`"), "{warning}");

    assert_eq!(ann.json(&["close", "--all", "--dry-run"])[1]["name"], "staging");
    assert_eq!(ann.json(&["close", "--all"])[1]["closed"]["lease"], 3);
    assert_eq!(ann.json(&["ps"]), json!([]));
    assert_eq!(ann.json(&["status", "staging"])["state"], "closed");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cheapest_accepted_card_is_chosen() {
    let devnet = quick_market().await;
    let behaviour = Behaviour {
        gpus: &[("a100-sxm-40gi", 1), ("h100-sxm-80gi", 1)],
        gpu_prices: &[("a100", "1"), ("h100", "2")],
        ..Behaviour::default()
    };
    let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let image = format!("{}:index", crate::platforms::start_registry().await);
    let ann = Person::funded(&devnet);
    for (option, expected) in [
        ("--gpu=h100,a100", "--gpu a100 --gpus 1 --cpus 0.5"),
        ("--gpu-memory=48g", "--gpu h100-sxm-80gi --gpus 1 --cpus 0.5"),
        ("--gpu-memory=96g", "no provider lists such a GPU"),
    ] {
        let said = ann.run(&["run", &image, option, "--cpus", "0.5", "--dry-run", "--", "true"]).stderr;
        assert!(said.contains(expected) && !said.contains("--memory 1g"), "{option}: {said}");
    }
    // The smallest machine costs 1.0124 dollars an hour, and a limit that paid for it still does.
    for (limit, grows) in [("--max-rate=1.013", false), ("--max-rate=2", true), ("--budget=5", false)] {
        let said =
            ann.run(&["run", &image, "--gpu=a100", "--token=DUSD", limit, "--dry-run", "--", "true"]).stderr;
        assert!(said.contains("machine: "), "{limit}: {said}");
        assert_eq!(said.contains("--cpus 1 --memory 1g --disk 2g"), !grows, "{limit}: {said}");
        assert_eq!(said.contains("too small for the card"), !grows, "{limit}: {said}");
    }
}
