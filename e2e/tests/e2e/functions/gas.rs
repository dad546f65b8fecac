//! Functions while the prices of gas and of the native token differ from those that programs assume.

use alloy::primitives::{U256, address, bytes};
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::rpc::types::TransactionRequest;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::IFunctionBook::{CallEnded, CallsSettled, KeyFeePaid};
use iono_e2e::functions::{FunctionNetwork, hello_wasm, scenario};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Iono, Network};
use iono_functions::gas::GasPrice;
use iono_testkit::{events, eventually};
use iono_time::DAY;

const GWEI: u128 = 1_000_000_000;
/// Twice this is less than a provider's `functions.native_price`, so a node that ignores the feed does not join.
const NATIVE_DOLLARS: u64 = 500;
const SETTINGS: &str = "code: hello.wasm\nnodes: 1\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_request_pays_the_present_gas_price_within_its_payers_limit_and_a_new_key_pays_its_nodes() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 0).await.unwrap();
    net.set_native_feed(NATIVE_DOLLARS).await.unwrap();
    net.add_provider().await.unwrap();
    let folder = net.project("hello", SETTINGS, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
    let function = net.deploy(&folder).await.unwrap();

    let settings = format!("{SETTINGS}max_gas_price: 0.1\n");
    let capped = net.project("capped", &settings, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
    let refusal = format!("{:#}", net.deploy(&capped).await.unwrap_err());
    assert!(refusal.contains("no node would join"), "{refusal}");
    let (_, refusal) = net.owner.expect_failure(&["fn", "call", "hello", "Ada", "--chain"]).await.unwrap();
    assert!(refusal.contains("a request reserves"), "{refusal}");

    let other_key = net.network.fresh_key().address().to_string();
    let too_little = ["fn", "budget", "hello", "0.001", "--caller", &other_key];
    let (_, refusal) = net.owner.expect_failure(&too_little).await.unwrap();
    assert!(refusal.contains("the key owes"), "{refusal}");
    let filled = net.run(&["fn", "budget", "hello", "5", "--caller", &other_key]).await.unwrap();
    assert!(filled["key_fee"].is_string(), "{filled}");
    assert_eq!(net.events::<KeyFeePaid>().await.unwrap().len(), 1, "the owner's own key is free");

    // Neither a later deposit nor a deployment raises the limit.
    net.run(&["fn", "budget", "hello", "25", "--chain", "--max-price", "3"]).await.unwrap();
    net.run(&["fn", "budget", "hello", "25", "--chain"]).await.unwrap();
    net.deploy(&folder).await.unwrap();
    let request = ["fn", "call", "hello", "Ada", "--chain"];
    assert_eq!(net.run(&request).await.unwrap()["text"], "Hello, Ada!");
    net.network.anvil.set_base_fee(10 * GWEI).await.unwrap();
    let (_, refusal) = net.owner.expect_failure(&request).await.unwrap();
    assert!(refusal.contains("--max-price"), "{refusal}");
    net.run(&["fn", "budget", "hello", "0", "--chain", "--max-price", "30"]).await.unwrap();
    assert_eq!(net.run(&request).await.unwrap()["text"], "Hello, Ada!");

    net.check_gas_bills(NATIVE_DOLLARS).await.unwrap();
    assert_eq!(scenario::unaccounted(&net, function).await.unwrap(), 0);
    net.run(&["fn", "close", "hello"]).await.unwrap();
    iono_e2e::costs::balanced(&net.owner, "1000", &["hello"]).await.unwrap();
}

/// `make soak PARTS=starters` also runs it under Amsterdam's rules, where such a report needs half as much gas again.
#[tokio::test(flavor = "multi_thread")]
#[expect(clippy::print_stderr, reason = "`make soak` shows the figures")]
async fn a_long_output_is_repaid_by_the_chains_own_floor_for_data() {
    let network = Network::on_chosen_chain().await.unwrap();
    let mut net = FunctionNetwork::start(network, 0).await.unwrap();
    net.set_native_feed(NATIVE_DOLLARS).await.unwrap();
    net.add_provider().await.unwrap();
    let folder = net.project("hello", SETTINGS, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
    net.deploy(&folder).await.unwrap();
    net.run(&["fn", "budget", "hello", "50", "--chain"]).await.unwrap();
    net.run(&["fn", "call", "hello", &"a".repeat(8_000), "--chain"]).await.unwrap();

    let chain = net.network.anvil.provider();
    let book = net.network.book.function_book.unwrap();
    let ended = events::last::<CallEnded>(chain, book, |_| true).await.unwrap();
    let receipt = chain.get_transaction_receipt(ended.transaction).await.unwrap().unwrap();
    let wei = u128::from(receipt.gas_used) * receipt.effective_gas_price;
    // The test dollar has six decimals. The call's work costs next to nothing beside this gas.
    let cost = wei * u128::from(NATIVE_DOLLARS) / 10_u128.pow(12);
    let percent = ended.event.price.to::<u128>() * 100 / cost;
    eprintln!("a report of {} gas was billed at {percent}% of its cost", receipt.gas_used);
    assert!((101..=125).contains(&percent), "{percent}%");
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_of_an_earlier_version_call_on_a_limited_credit() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    // By the base fee and the tip of the moment, a settlement costs 0.20 to 0.60 dollars. One call is too small for it,
    // and twelve are above three.
    let settings = format!("{SETTINGS}prices: {{validation: 0.17}}\n");
    let code = hello_wasm().unwrap();
    let folder = net.project("hello", &settings, &[("hello.wasm", &code)]).unwrap();
    let function = net.deploy(&folder).await.unwrap().to_string();
    let keys: Vec<PrivateKeySigner> = (0..13).map(|_| net.network.fresh_key()).collect();
    let fill = async |key: &PrivateKeySigner| {
        net.run(&["fn", "budget", "hello", "10", "--caller", &key.address().to_string()]).await
    };
    let mut callers = Vec::new();
    for key in &keys {
        fill(key).await.unwrap();
        callers.push(net.network.user(&format!("caller-{}", callers.len()), Some(key)).await.unwrap());
    }
    net.project("hello", &format!("{settings}callback_gas: 290000\n"), &[("hello.wasm", &code)]).unwrap();
    net.deploy(&folder).await.unwrap();

    let payer = net.key.address().to_string();
    let call = ["fn", "call", &function, "Ada", "--payer", &payer];
    // The gas price of the moment decides which key is the first to be refused.
    let (refused, refusal) = first_refused(&callers, &call).await;
    assert!(refused >= 4, "four keys always get credit: {refusal}");
    assert!(refusal.contains("key fee"), "{refusal}");
    let small_top_up = ["fn", "budget", "hello", "1", "--caller", &keys[refused].address().to_string()];
    let (_, refusal) = net.owner.expect_failure(&small_top_up).await.unwrap();
    assert!(refusal.contains("the key owes"), "{refusal}");
    assert!(fill(&keys[refused]).await.unwrap()["key_fee"].is_string());
    let answer = || async { callers[refused].json(&call).await.ok() };
    eventually("the node to see the fee", TEST_TIMEOUT, answer).await.unwrap();

    net.network.anvil.advance(9 * DAY).await.unwrap();
    let refusal = format!("{:#}", fill(&keys[0]).await.unwrap_err());
    assert!(refusal.contains("have their lease"), "a stopped function gets no fee: {refusal}");
}

/// Lets one caller after another call. Returns the index of the first that is refused, and the message.
async fn first_refused(callers: &[Iono], call: &[&str]) -> (usize, String) {
    for (index, caller) in callers.iter().enumerate() {
        if let Err(refusal) = caller.json(call).await {
            return (index, format!("{refusal:#}"));
        }
    }
    panic!("no caller was refused");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_waits_while_a_rollups_fee_for_data_is_above_the_margin() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let chain = net.network.anvil.provider();
    let oracle = address!("0x420000000000000000000000000000000000000F");
    // This code answers every call with its own balance.
    chain.anvil_set_code(oracle, bytes!("475f5260205ff3")).await.unwrap();
    let folder = net.project("hello", SETTINGS, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
    net.deploy(&folder).await.unwrap();
    net.run(&["fn", "budget", "hello", "50", "--chain"]).await.unwrap();
    chain.anvil_set_balance(oracle, U256::from(1_000_000 * GWEI)).await.unwrap();

    let lowering = async {
        let shows_fee = || async {
            let shown = net.run(&["fn", "show", "hello"]).await.ok()?;
            shown["open_requests"].to_string().contains("fee for data").then_some(())
        };
        eventually("the reason", TEST_TIMEOUT, shows_fee).await.unwrap();
        let has_held_back = || async { net.logs().contains("fee for data").then_some(()) };
        eventually("the node to hold its report back", TEST_TIMEOUT, has_held_back).await.unwrap();
        chain.anvil_set_balance(oracle, U256::from(GWEI)).await.unwrap();
    };
    let request = ["fn", "call", "hello", "Ada", "--chain"];
    let (answer, ()) = tokio::join!(net.run(&request), lowering);
    assert_eq!(answer.unwrap()["text"], "Hello, Ada!");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_takes_the_present_tip() {
    const HIGH_TIP: u128 = 5 * GWEI;
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 0).await.unwrap();
    net.set_native_feed(NATIVE_DOLLARS).await.unwrap();
    net.add_provider().await.unwrap();
    let folder = net.project("hello", SETTINGS, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
    net.deploy(&folder).await.unwrap();
    net.run(&["fn", "budget", "hello", "50", "--chain"]).await.unwrap();

    let tipper = net.network.fresh_key();
    let chain = net.network.anvil.signing(&tipper);
    let transfer = TransactionRequest::default()
        .to(tipper.address())
        .max_priority_fee_per_gas(HIGH_TIP)
        .max_fee_per_gas(2 * HIGH_TIP);
    let tipping = async {
        loop {
            chain.send_transaction(transfer.clone()).await.unwrap().get_receipt().await.unwrap();
        }
    };
    let repairing = async {
        let is_high = || async { GasPrice::read(&chain).await.ok().filter(|price| price.tip >= HIGH_TIP) };
        eventually("a high tip", TEST_TIMEOUT, is_high).await.unwrap();
        assert_eq!(net.run(&["fn", "repair", "hello"]).await.unwrap()["number"], 2);
        assert_eq!(net.run(&["fn", "call", "hello", "Ada", "--chain"]).await.unwrap()["text"], "Hello, Ada!");
    };
    tokio::select! {
        () = tipping => {}
        () = repairing => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_returns_late_settles_before_it_leaves() {
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    // One call is worth a settlement, but only one at the last chance.
    let settings = format!("{SETTINGS}prices: {{validation: 0.7}}\n");
    let folder = net.project("hello", &settings, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
    net.deploy(&folder).await.unwrap();
    net.run(&["fn", "call", "hello", "Ada"]).await.unwrap();
    // These steps take several blocks, and the node stores its ledgers every second.
    net.run(&["fn", "budget", "hello", "20", "--chain"]).await.unwrap();
    net.run(&["fn", "call", "hello", "Ada", "--chain"]).await.unwrap();

    net.providers[0].daemon().unwrap().kill().await.unwrap();
    net.run(&["fn", "close", "hello"]).await.unwrap();
    net.network.anvil.advance(4 * DAY).await.unwrap();
    assert!(net.events::<CallsSettled>().await.unwrap().is_empty());
    net.providers[0].start().unwrap();
    net.until(TEST_TIMEOUT, |settled: &CallsSettled| settled.amount >= U256::from(700_000)).await.unwrap();
}
