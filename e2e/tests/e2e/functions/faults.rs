//! Functions with bad code, bad input, triggers, lost nodes and re-orgs.

use std::time::Duration;

use alloy::primitives::{B256, U256};
use alloy::providers::ext::AnvilApi as _;
use iono_bindings::IFunctionBook::{CallEnded, CallsSettled, Posted, Requested};
use iono_bindings::IFunctionJudge::NodeSlashed;
use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, PRICE, hello_wasm, scenario};
use iono_e2e::market::TEST_TIMEOUT;
use serde_json::json;

const FREE_GAS: &str = "prices: {native: 0}\n";

async fn fails(net: &FunctionNetwork, args: &[&str], code: i32, text: &str) {
    let (got, message) = net.owner.expect_failure(args).await.unwrap();
    assert!(got == code && message.contains(text), "{args:?}: {got}, {message}\n{}", net.logs());
}

async fn deploy_hello(net: &FunctionNetwork, settings: &str) -> B256 {
    let (settings, code) =
        (format!("code: hello.wasm\ncpu: 0.5\nmemory: 16\n{settings}"), hello_wasm().unwrap());
    net.deploy(&net.project("hello", &settings, &[("hello.wasm", &code)]).unwrap()).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_goes_on_after_its_hot_key_was_replaced() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    // At this price, one call is worth the gas of a settlement.
    deploy_hello(&net, "nodes: 1\nprices: {validation: 2}\n").await;
    let provider = &mut net.providers[0];
    provider.as_owner(&["replace-hot-key", &provider.hot_key.address().to_string()]).await.unwrap();
    provider.daemon().unwrap().wait(TEST_TIMEOUT).await.unwrap();
    provider.run().await.unwrap();

    let call = || async { net.run(&["fn", "call", "hello", "Ada"]).await.ok() };
    iono_testkit::eventually("an answer", TEST_TIMEOUT, call).await.unwrap();
    net.run(&["fn", "close", "hello"]).await.unwrap();
    net.until(TEST_TIMEOUT, |_: &CallsSettled| true).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_least_stake_needs_a_pledge_and_the_present_hot_key() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let settings = "code: hello.wasm\ncpu: 0.5\nmemory: 16\nnodes: 1\nmin_stake: 500\n";
    let folder = net.project("hello", settings, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
    let deploy = ["fn", "deploy", "--dir", folder.to_str().unwrap(), "--budget", "60"];
    let (_, refusal) = net.owner.expect_failure(&deploy).await.unwrap();
    assert!(refusal.contains("0 offer functions with a pledged stake"), "{refusal}");
    net.providers[0].as_owner(&["pledge", "on"]).await.unwrap();
    net.run(&deploy).await.unwrap();
    assert_eq!(net.run(&["fn", "show", "hello"]).await.unwrap()["pledged_providers"], json!([1]));

    let provider = &mut net.providers[0];
    provider.as_owner(&["replace-hot-key", &provider.hot_key.address().to_string()]).await.unwrap();
    provider.daemon().unwrap().wait(TEST_TIMEOUT).await.unwrap();
    provider.run().await.unwrap();
    fails(&net, &["fn", "call", "hello", "Ada"], 8, "0 of 1 nodes have their lease and stake").await;
    let shown = net.run(&["fn", "show", "hello"]).await.unwrap();
    assert_eq!(shown["nodes"][0]["state"], "has no lease or too little stake behind its key");
    assert_eq!(shown["pledged_providers"], json!([]));

    assert_eq!(net.run(&["fn", "repair", "hello"]).await.unwrap()["number"], 2);
    assert_eq!(net.run(&["fn", "call", "hello", "Ada"]).await.unwrap()["text"], "Hello, Ada!");
    net.providers[0].as_owner(&["pledge", "off"]).await.unwrap();
    let (_, refusal) = net.owner.expect_failure(&["fn", "repair", "hello", "--for", "40d"]).await.unwrap();
    assert!(refusal.contains("1 more providers"), "{refusal}");
    let lease = net.run(&["status", &shown["nodes"][0]["lease"].to_string()]).await.unwrap();
    assert!(lease["seconds_left"].as_u64().unwrap() > 39 * 86_400, "the node was not extended: {lease}");
    assert_eq!(net.run(&["fn", "show", "hello"]).await.unwrap()["pledged_providers"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_end_despite_random_answers_a_killed_node_and_a_reorg() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 4).await.unwrap();
    let function = net.deploy_container("price", "deviation: 5\n", &[0, 1, 2, 3]).await.unwrap();
    let near =
        |output: &str| (PRICE..PRICE + 3).any(|price| output == B256::from(U256::from(price)).to_string());
    assert!(near(net.run(&["fn", "call", "price", "ETH"]).await.unwrap()["output"].as_str().unwrap()));
    fails(&net, &["fn", "call", "price", "random"], 12, "disagree").await;
    fails(&net, &["fn", "call", "price", "from 127.0.0.1:9"], 12, "no price: HTTP/1.1 403").await;
    let shown = net.run(&["fn", "show", "price"]).await.unwrap();
    let disagreed =
        shown["calls"].as_array().unwrap().iter().find(|call| call["status"] == "disagreed").unwrap();
    assert_ne!(disagreed["price"], "0", "outputs are never free");

    let consumer = net.consumer(function).await.unwrap();
    net.providers[0].daemon().unwrap().kill().await.unwrap();
    net.providers[0].start_until("functions.committed").unwrap();
    let is_ready = || async {
        (net.run(&["fn", "show", "price"]).await.ok()?["nodes"][0]["state"] == "ready").then_some(())
    };
    iono_testkit::eventually("the restart", TEST_TIMEOUT, is_ready).await.unwrap();
    // On a busy machine, the others may end a round before it commits.
    for attempts_left in (0..10).rev() {
        let call = consumer.ask("ETH").await.unwrap().0.call;
        assert_eq!(net.ended(call).await.unwrap().0.report.paid & 1, 0);
        assert!(consumer.price(call).await.unwrap().is_positive());
        match net.providers[0].daemon().unwrap().wait_killed(Duration::from_secs(3)).await {
            Ok(()) => break,
            Err(error) => assert!(attempts_left > 0, "{error}"),
        }
    }
    // It may be the leader, or the node that a caller asks first.
    assert_eq!(net.run(&["fn", "call", "price", "echo three"]).await.unwrap()["unpaid"], json!([1]));
    net.providers[0].run().await.unwrap();

    let (_, block) = consumer.ask("ETH").await.unwrap();
    let head = alloy::providers::Provider::get_block_number(net.network.anvil.provider()).await.unwrap();
    net.network.anvil.reorg(head + 2 - block).await.unwrap();
    net.run(&["fn", "budget", "price", "20", "--chain"]).await.unwrap();
    assert_eq!(net.run(&["fn", "call", "price", "echo again", "--chain"]).await.unwrap()["text"], "again");
    assert!(net.events::<NodeSlashed>().await.unwrap().is_empty());
    assert_eq!(scenario::unaccounted(&net, function).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_reach_no_peer_use_the_chain_and_an_overdue_call_is_refunded() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 4).await.unwrap();
    let function = deploy_hello(&net, "time: 1s\n").await;
    net.run(&["fn", "budget", "hello", "20", "--chain"]).await.unwrap();
    for provider in &mut net.providers {
        provider.daemon().unwrap().kill().await.unwrap();
        let elsewhere = iono_testkit::free_port().unwrap();
        provider.reconfigure(&format!("listen.lease_api = '127.0.0.1:{elsewhere}'")).unwrap();
        provider.run().await.unwrap();
    }
    assert_eq!(net.run(&["fn", "call", "hello", "Ada", "--chain"]).await.unwrap()["text"], "Hello, Ada!");
    assert!(!net.events::<Posted>().await.unwrap().is_empty());

    for provider in &mut net.providers[..2] {
        provider.daemon().unwrap().kill().await.unwrap();
    }
    let (answered, _) = net.events::<Requested>().await.unwrap().pop().unwrap();
    let later = async {
        net.until(TEST_TIMEOUT, |request: &Requested| request.call != answered.call).await.unwrap();
        net.network.anvil.advance(400).await.unwrap();
    };
    tokio::join!(fails(&net, &["fn", "call", "hello", "Ada", "--chain"], 9, "expired"), later);
    let shown = net.run(&["fn", "show", "hello"]).await.unwrap();
    assert!(shown["budgets"].as_array().unwrap().iter().all(|budget| budget["reserved"] == "0"), "{shown}");
    assert_eq!(scenario::unaccounted(&net, function).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_replaces_a_node_without_its_disk_whose_lease_is_not_paused() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 3).await.unwrap();
    deploy_hello(&net, "nodes: 3\n").await;
    net.add_provider().await.unwrap();
    let provider = &mut net.providers[0];
    provider.lose_volumes().await.unwrap();
    provider.json(&["accept-loss"]).await.unwrap();
    // Without ether the provider cannot pause the lease. It is not ready then, but answers.
    net.network.anvil.provider().anvil_set_balance(provider.hot_key.address(), U256::ZERO).await.unwrap();
    provider.start().unwrap();
    let answers =
        || async { net.providers[0].json(&["status"]).await.ok()?["caught_up"].as_bool()?.then_some(()) };
    iono_testkit::eventually("the provider's start", TEST_TIMEOUT, answers).await.unwrap();

    assert_eq!(net.run(&["fn", "repair", "hello", "--providers", "4"]).await.unwrap()["number"], 2);
    assert_eq!(net.run(&["fn", "call", "hello", "Ada"]).await.unwrap()["paid"], json!([2, 3, 4]));
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_files_reach_a_new_node_and_new_code_replaces_the_leases() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 4).await.unwrap();
    let content: Vec<u8> = (0..3_000_000_u32).map(|number| (number % 251) as u8).collect();
    net.deploy(&net.project("hello", "files: [archive]\ncpu: 0.5\n", &[("archive", &content)]).unwrap())
        .await
        .unwrap();
    let proof = net.run(&["fn", "call", "hello", "seed"]).await.unwrap();
    net.add_provider().await.unwrap();
    net.providers[1].daemon().unwrap().kill().await.unwrap();
    assert_eq!(net.run(&["fn", "repair", "hello"]).await.unwrap()["number"], 2);
    let again = net.run(&["fn", "call", "hello", "seed"]).await.unwrap();
    assert_eq!((&again["output"], &again["paid"]), (&proof["output"], &json!([1, 3, 4, 5])));
    assert_ne!(net.run(&["fn", "call", "hello", "other seed"]).await.unwrap()["output"], proof["output"]);

    deploy_hello(&net, "").await;
    assert_eq!(net.run(&["fn", "call", "hello", "Ada"]).await.unwrap()["text"], "Hello, Ada!");
    let open = net.run(&["ps"]).await.unwrap();
    assert_eq!(open.as_array().or(open["leases"].as_array()).unwrap().len(), 4, "{open}");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn bad_code_and_input_get_named_failures_and_triggers_deliver_once() {
        let net = FunctionNetwork::start_with_free_gas(Network::start().await.unwrap(), 1).await.unwrap();
        let book = net.network.book.function_book.unwrap();
        let triggers = format!(
            "triggers:\n- {{cron: '*/20 * * * * *', input: tick}}\n- {{cron: '*/10 * * * * *', input: '-'}}\n\
             - {{log: 'CallerAllowed(bytes32 indexed, address indexed, bool)', address: '{book}'}}\n- {{random: 25}}\n"
        );
        let friend = net.network.user("friend", None).await.unwrap();
        let function =
            deploy_hello(&net, &format!("nodes: 1\ntime: 4s\n{FREE_GAS}callers: []\n{triggers}")).await;
        fails(&net, &["fn", "call", "hello", "!"], 12, "used up its time").await;
        fails(&net, &["fn", "call", "hello", "?"], 12, "crashed").await;
        fails(&net, &["fn", "call", "hello", "Ada", "--chain"], 5, "iono fn budget").await;
        net.run(&["fn", "budget", "hello", "20", "--chain"]).await.unwrap();
        fails(&net, &["fn", "call", "hello", &"a".repeat(8_193), "--chain"], 5, "8,192").await;
        fails(&net, &["fn", "call", "hello", &"a".repeat(8_192), "--chain"], 12, "above the limit").await;
        let (large, file) = (vec![b'a'; (1 << 20) - 8], net.network.dir().join("large"));
        std::fs::write(&file, &large).unwrap();
        let output =
            net.owner.output(&["fn", "call", "hello", "--file", file.to_str().unwrap()]).await.unwrap();
        assert!(
            output.stdout == [b"Hello, ", &large[..], b"!"].concat(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let lease = net.run(&["fn", "show", "hello"]).await.unwrap()["nodes"][0]["lease"].to_string();
        fails(
            &net,
            &["cp", &format!("{lease}:runner:/tmp"), net.network.dir().to_str().unwrap()],
            8,
            "sealed",
        )
        .await;

        let id = function.to_string();
        assert_eq!(friend.expect_failure(&["fn", "call", &id, "Ada"]).await.unwrap().0, 6);
        friend.json(&["fn", "budget", &id, "0.0001"]).await.unwrap();
        assert!(friend.expect_failure(&["fn", "call", &id, "Ada"]).await.unwrap().1.contains("may not call"));
        let account = friend.json(&["account"]).await.unwrap()["address"].as_str().unwrap().to_owned();
        // Only the list of callers changes, so there is no new version.
        deploy_hello(&net, &format!("nodes: 1\ntime: 4s\n{FREE_GAS}callers: ['{account}']\n{triggers}"))
            .await;
        let logged = |ended: &CallEnded| ended.report.output.windows(20).any(|part| part == book.as_slice());
        net.until(TEST_TIMEOUT, logged).await.unwrap();
        let poor = || async {
            friend.expect_failure(&["fn", "call", &id, "Ada"]).await.ok().filter(|(code, _)| *code == 6)
        };
        assert!(
            iono_testkit::eventually("a refusal", TEST_TIMEOUT, poor).await.unwrap().1.contains("used up")
        );

        net.until(TEST_TIMEOUT, |ended: &CallEnded| ended.report.output == b"Hello, tick!"[..])
            .await
            .unwrap();
        net.run(&["fn", "close", "hello"]).await.unwrap();
        // One for the calls over HTTP, and one for the ticks without an output.
        let (first, _) = net.until(TEST_TIMEOUT, |_: &CallsSettled| true).await.unwrap();
        net.until(TEST_TIMEOUT, |other: &CallsSettled| other.budget != first.budget).await.unwrap();
        let ended = net.events::<CallEnded>().await.unwrap();
        assert_eq!(ended.iter().filter(|(ended, _)| logged(ended)).count(), 1);
        assert!(ended.iter().all(|(ended, _)| !ended.report.output.is_empty()));
        assert_eq!(scenario::unaccounted(&net, function).await.unwrap(), 0);
    }
}
