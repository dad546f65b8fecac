//! Logs that wait for money, cheaper gas, the outbound limit, a node or a new version, and are each delivered once.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use alloy::network::TransactionBuilder as _;
use alloy::primitives::{Address, B256, U256, keccak256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::sol_types::SolValue as _;
use iono_bindings::IFunctionBook::{self, CallEnded};
use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, hello_wasm, scenario};
use iono_e2e::market::TEST_TIMEOUT;
use iono_testkit::eventually;
use serde_json::{Value, json};

use super::fast_chain::FarProviders;

const GWEI: u128 = 1_000_000_000;
/// It stays above every cap, even if a busy machine lets the base fee sink for some blocks.
const PROHIBITIVE_FEE: u128 = 500 * GWEI;
const NATIVE_DOLLARS: u64 = 2_000;
/// It is longer than the timeout of a call.
const LONG_WAIT_SECS: u64 = 600;
/// On a busy machine a call can miss its deadline, and its trigger then gets another.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(600);
/// The topic that the function's filter allows.
const WANTED: u64 = 1;
const EMITTER: Address = Address::repeat_byte(0x77);
/// Takes four words: two topics, a first number and an end. It emits a log with each number.
const EMITTER_CODE: &str = concat!(
    "0x604035",           // number = first
    "5b805f52",           // loop: memory[0] = number
    "6020355f3560205fa2", // log2(memory[0], topics)
    "600101",             // number += 1
    "8060603511600357",   // if end > number, go to loop
);

async fn start(providers: usize) -> FunctionNetwork {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), providers).await.unwrap();
    add_feed_and_emitter(&net).await;
    net
}

async fn add_feed_and_emitter(net: &FunctionNetwork) {
    net.set_native_feed(NATIVE_DOLLARS).await.unwrap();
    let chain = net.network.anvil.provider();
    chain.raw_request::<_, Value>("anvil_setCode".into(), json!([EMITTER, EMITTER_CODE])).await.unwrap();
}

fn project(net: &FunctionNetwork, settings: &str, code: &[u8]) -> PathBuf {
    let settings = format!(
        "code: hello.wasm\n{settings}triggers:\n\
         - log: 'Ping(uint256 indexed kind, uint256 number)'\n  address: '{EMITTER}'\n  topics: {{kind: [{WANTED}]}}\n"
    );
    net.project("hello", &settings, &[("hello.wasm", code)]).unwrap()
}

async fn deploy(net: &FunctionNetwork, settings: &str) -> B256 {
    net.deploy(&project(net, settings, &hello_wasm().unwrap())).await.unwrap()
}

/// Code that sends this server as many requests as a log's number has tens. It returns the last status, and fails if
/// a request is refused.
fn fetching_code(server: &str) -> Vec<u8> {
    let request = format!("\0\0\x01\0\0{server}\0/\0\0");
    let script = format!("(data (i32.const 8192) \"{}\")", request.repeat(10).escape_unicode());
    let replace_input = format!(
        "(i32.load8_u (i32.sub (i32.add (local.get $input) (local.get $length)) (i32.const 1)))
         (local.set $length (i32.mul (i32.div_u (i32.const 10)) (i32.const {})))
         (local.set $input (i32.const 8192))",
        request.len()
    );
    let first_global = "(global $at ";
    let first_step = "(global.set $at (local.get $input))";
    let text = include_str!("../../../../provider/runner/tests/runner/http.wat")
        .replace(first_global, &(script + first_global))
        .replace(first_step, &(replace_input + first_step));
    wat::parse_str(text).unwrap()
}

/// Emits a log for each number, all in one transaction.
async fn emit(net: &FunctionNetwork, kind: u64, numbers: Range<u64>) {
    let words = (keccak256("Ping(uint256,uint256)"), kind, numbers.start, numbers.end).abi_encode();
    let transaction = TransactionRequest::default().with_to(EMITTER).with_input(words);
    let chain = net.network.anvil.signing(&net.key);
    assert!(chain.send_transaction(transaction).await.unwrap().get_receipt().await.unwrap().status());
}

/// The numbers of the logs whose results the chain has, in ascending order.
async fn delivered(net: &FunctionNetwork) -> Vec<u64> {
    // The function greets its input, whose last word is the number.
    let number_of = |ended: &CallEnded| {
        let word = ended.report.output.strip_suffix(b"!")?.last_chunk::<32>()?;
        Some(U256::from_be_bytes(*word).to::<u64>())
    };
    let ends = net.events::<CallEnded>().await.unwrap();
    let mut numbers: Vec<u64> = ends.iter().filter_map(|(ended, _)| number_of(ended)).collect();
    numbers.sort_unstable();
    numbers
}

async fn expect_each_once(net: &FunctionNetwork, count: u64) {
    let has_all = || async { (delivered(net).await.len() as u64 >= count).then_some(()) };
    let waited = eventually("all deliveries", DELIVERY_TIMEOUT, has_all).await;
    let expected: Vec<u64> = (0..count).collect();
    assert_eq!(delivered(net).await, expected, "{waited:?}\n{:#}\n{}", show(net).await, net.logs());
}

async fn show(net: &FunctionNetwork) -> Value {
    net.run(&["fn", "show", "hello"]).await.unwrap()
}

async fn expect_shown(net: &FunctionNetwork, what: &str, is_shown: impl Fn(&Value) -> bool) {
    let look = || async { is_shown(&show(net).await).then_some(()) };
    if let Err(error) = eventually(what, 2 * TEST_TIMEOUT, look).await {
        panic!("{error}\n{:#}\n{}", show(net).await, net.logs());
    }
}

async fn expect_waiting_for_gas(net: &FunctionNetwork, count: u64) {
    expect_shown(net, "a wait for cheaper gas", |shown| {
        let open = &shown["open_triggers"];
        open["count"] == count && open["why"].as_str().is_some_and(|why| why.contains("max_gas_price"))
    })
    .await;
}

/// Emits a burst of logs at each of these base fees, and one more above the cap, to a function with all defaults.
#[expect(clippy::print_stdout, reason = "`make soak` shows the figures")]
async fn deliver_bursts(nodes: usize, base_fees: &[u128], burst: u64) {
    let net = start(nodes).await;
    let anvil = &net.network.anvil;
    let function = deploy(&net, &format!("nodes: {nodes}\n")).await;
    net.run(&["faucet", "--amount", "5000"]).await.unwrap();
    net.run(&["fn", "budget", "hello", "5000", "--triggers"]).await.unwrap();
    let mut emitted = 0;
    for base_fee in base_fees {
        anvil.set_base_fee(*base_fee).await.unwrap();
        emit(&net, WANTED, emitted..emitted + burst).await;
        emitted += burst;
        expect_each_once(&net, emitted).await;
    }

    anvil.set_base_fee(PROHIBITIVE_FEE).await.unwrap();
    emit(&net, WANTED, emitted..emitted + burst).await;
    expect_waiting_for_gas(&net, burst).await;
    anvil.advance(LONG_WAIT_SECS).await.unwrap();
    expect_each_once(&net, emitted).await;
    anvil.set_base_fee(GWEI).await.unwrap();
    expect_each_once(&net, emitted + burst).await;

    expect_shown(&net, "an empty queue", |shown| shown["open_triggers"].is_null()).await;
    assert_eq!(show(&net).await["dropped_triggers"], json!([]));
    let figures = net.check_gas_bills(NATIVE_DOLLARS).await.unwrap();
    println!("{} logs were delivered once\n{}", emitted + burst, figures.join("\n"));
    assert_eq!(scenario::unaccounted(&net, function).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes many minutes; `make soak PARTS=triggers` runs it"]
async fn a_thousand_logs_are_delivered_once() {
    let cycle = [GWEI / 10, GWEI, 20 * GWEI, 5 * GWEI, GWEI / 2, 10 * GWEI];
    let base_fees: Vec<u128> = cycle.into_iter().cycle().take(19).collect();
    deliver_bursts(4, &base_fees, 50).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_logs_outlast_an_outage_and_a_new_version() {
    let mut net = start(1).await;
    let function = deploy(&net, "nodes: 1\nmax_gas_price: 4\n").await;
    net.run(&["fn", "budget", "hello", "50", "--chain"]).await.unwrap();
    // The budget does not cover the reserves of all these at once.
    emit(&net, WANTED + 1, 100..103).await;
    emit(&net, WANTED, 0..20).await;
    expect_each_once(&net, 20).await;

    net.providers[0].daemon().unwrap().kill().await.unwrap();
    emit(&net, WANTED, 20..25).await;
    net.network.anvil.mine(70).await.unwrap();
    let book =
        IFunctionBook::new(net.network.book.function_book.unwrap(), net.network.anvil.signing(&net.key));
    let request = book.request(function, net.key.address(), B256::ZERO, b"Ada".to_vec().into()).gas(300_000);
    assert!(request.send().await.unwrap().get_receipt().await.unwrap().status());
    assert_eq!(show(&net).await["open_requests"][0]["why"], "0 of 1 nodes are ready, and a result needs 1");

    net.network.anvil.set_base_fee(20 * GWEI).await.unwrap();
    net.providers[0].run().await.unwrap();
    expect_waiting_for_gas(&net, 5).await;
    let text = String::from_utf8(net.owner.output(&["fn", "show", "hello"]).await.unwrap().stdout).unwrap();
    let request_row = text.lines().skip_while(|line| !line.starts_with("OPEN REQUEST")).nth(1);
    assert!(request_row.is_some_and(|row| row.contains("the gas price")), "{text}");

    // The owner follows the advice.
    net.run(&["fn", "budget", "hello", "300", "--triggers"]).await.unwrap();
    deploy(&net, "nodes: 1\nmax_gas_price: 25\n").await;
    net.network.anvil.advance(LONG_WAIT_SECS).await.unwrap();
    expect_each_once(&net, 25).await;

    net.network.anvil.set_base_fee(PROHIBITIVE_FEE).await.unwrap();
    emit(&net, WANTED, 25..27).await;
    expect_waiting_for_gas(&net, 2).await;
    net.network.anvil.advance(iono_time::DAY + 1).await.unwrap();
    expect_shown(&net, "the end of the wait", |shown| {
        let dropped = &shown["dropped_triggers"][0];
        dropped["reason"] == "waited_too_long" && dropped["count"] == 2
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_burst_above_the_outbound_limit_waits_and_no_call_fails() {
    let net = start(4).await;
    // Providers set no limit if all hosts are their own. Nothing is sent to the second one.
    let settings = format!("time: 60s\nhosts: ['{}', unused.invalid]\n", net.prices);
    net.deploy(&project(&net, &settings, &fetching_code(&net.prices.to_string()))).await.unwrap();
    net.run(&["fn", "budget", "hello", "300", "--triggers"]).await.unwrap();
    // Twelve calls make one request each. The last makes ten, which the nodes do not expect.
    for numbers in [10..20, 10..12, 100..101] {
        emit(&net, WANTED, numbers).await;
    }
    let outputs = || async {
        let ends = net.events::<CallEnded>().await.unwrap();
        ends.into_iter().map(|(ended, _)| ended.report.output.to_vec()).collect::<Vec<_>>()
    };
    let has_all = || async { (outputs().await.len() >= 13).then_some(()) };
    let waited = eventually("all deliveries", DELIVERY_TIMEOUT, has_all).await;
    assert_eq!(
        outputs().await,
        [200_u16.to_le_bytes(); 13],
        "{waited:?}\n{:#}\n{}",
        show(&net).await,
        net.logs()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_logs_outlast_the_replacement_of_their_quorum() {
    let mut net = start(2).await;
    deploy(&net, "nodes: 2\nmax_gas_price: 4\n").await;
    net.add_provider().await.unwrap();
    net.run(&["fn", "budget", "hello", "300", "--triggers"]).await.unwrap();
    let anvil = &net.network.anvil;
    emit(&net, WANTED, 0..2).await;
    expect_each_once(&net, 2).await;
    anvil.set_base_fee(20 * GWEI).await.unwrap();
    emit(&net, WANTED, 2..7).await;
    expect_waiting_for_gas(&net, 5).await;
    anvil.advance(LONG_WAIT_SECS).await.unwrap();

    // A result needs both the node that stays and the new one.
    let folder = project(&net, "nodes: 2\nmax_gas_price: 25\n", &hello_wasm().unwrap());
    net.run(&["fn", "deploy", "--dir", folder.to_str().unwrap(), "--replace", "1"]).await.unwrap();
    anvil.advance(LONG_WAIT_SECS).await.unwrap();
    expect_each_once(&net, 7).await;
    assert_eq!(show(&net).await["dropped_triggers"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn bursts_of_logs_are_delivered_once_while_the_gas_price_moves() {
    // On a busy machine two nodes may send the same report, and only many calls make up for that gas.
    deliver_bursts(1, &[GWEI / 10, 20 * GWEI], 10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn logs_of_many_fast_blocks_are_delivered_once() {
    const LOGS: u64 = 20;
    let far = FarProviders::start(1).await;
    let net = &far.net;
    add_feed_and_emitter(net).await;
    far.on_fast_blocks(async {
        deploy(net, "nodes: 1\n").await;
        net.run(&["fn", "budget", "hello", "500", "--triggers"]).await.unwrap();
        for number in 0..LOGS {
            emit(net, WANTED, number..number + 1).await;
        }
        expect_each_once(net, LOGS).await;
    })
    .await;
}
