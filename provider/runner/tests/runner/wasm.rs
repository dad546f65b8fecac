//! WASI commands and components.

use iono_runner_api::{Call, CallResponse, Engine, Failure};
use tokio::process::Command;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::harness::{Node, TEST_TIMEOUT, TIME, assert_error, assert_refused, call, describe, guest, write};

fn numbers(output: Result<Vec<u8>, Failure>) -> Vec<u64> {
    output.unwrap().as_chunks().0.iter().copied().map(u64::from_le_bytes).collect()
}

#[tokio::test]
async fn a_command_answers_and_fails_within_its_limits() {
    let node = Node::wasm(&guest("command"), 10).await;
    assert_eq!(node.answer("echo").await, CallResponse { output: Ok(b"echo".into()), units: 1, requests: 0 });
    assert_eq!(node.output("xno luck\n").await, Err(Failure::Error("no luck".into())));
    node.logged("call 07070707 | no luck").await;
    assert_error(node.output("x").await, "exited with code 255");
    let long = node.output(format!("x{}end", "é".repeat(1_000))).await;
    assert_eq!(long, Err(Failure::Error(format!("{}end", "é".repeat(510)))));
    for (input, failure) in [
        ("memory", Failure::OutOfMemory),
        ("grow a table", Failure::OutOfMemory),
        ("trap", Failure::Crashed),
        ("stack", Failure::Crashed),
        ("output", Failure::OutputTooLong),
    ] {
        assert_eq!(node.output(input).await, Err(failure), "{input}");
    }
    assert!(node.runner.call(&Call { max_output: 4, ..call("echo") }).await.unwrap().output.is_ok());
    assert_refused(node.runner.call(&write(1, "echo")).await, "no database");
}

#[tokio::test]
async fn loops_end_and_cost_all_units() {
    let node = Node::wasm(&guest("command"), 1).await;
    let timed_out = CallResponse { output: Err(Failure::Timeout), units: 1_000, requests: 0 };
    assert_eq!(tokio::join!(node.answer("loop"), node.answer("host loop")), (timed_out.clone(), timed_out));
}

#[tokio::test]
async fn a_command_sees_the_same_world_in_every_run() {
    let mut node = Node::wasm(&guest("command"), 10).await;
    let variables = format!("A=1\0B=2\0IONO_CALL=0x{}\0", "07".repeat(32));
    let with_caller = node.runner.call_from([0xab; 20], &call("variables")).await.unwrap();
    assert_eq!(
        with_caller.answer.output,
        Ok(format!("{variables}IONO_CALLER=0x{}\0", "ab".repeat(20)).into())
    );
    assert_eq!(node.output("variables").await, Ok(variables.into()));
    let world = numbers(node.output("world").await);
    let start = TIME * 1_000_000_000;
    assert_eq!([world[0], world[1], world[3]], [start, start + 3_600_000_001_000, 0x7ff8 << 48]);
    let other = node.runner.call(&Call { id: [8; 32], ..call("world") }).await.unwrap();
    assert_ne!(numbers(other.output)[2], world[2]);

    node.restart().await;
    node.ready().await;
    assert_eq!(numbers(node.output("world").await), world);
    node.logged("ready").await;
    assert!(!node.log().contains("compiling"));
}

#[tokio::test]
async fn a_component_gets_a_fresh_instance_for_each_call() {
    let node = Node::wasm(&guest("component"), 10).await;
    let first = numbers(node.output("12345").await);
    assert_eq!([first[0], first[2]], [TIME * 1_000_000_000 + 5_001_000, 1]);
    assert_eq!(numbers(node.output("12345").await), first);
    assert_eq!(node.output("x".repeat(2_000)).await, Err(Failure::Error("x".repeat(1_024))));
    let short = node.runner.call(&Call { max_output: 23, ..call("") }).await.unwrap();
    assert_eq!(short.output, Err(Failure::OutputTooLong));
}

#[tokio::test]
async fn the_ninth_call_waits_and_then_gets_its_whole_time() {
    let node = Node::wasm(&guest("component"), 1).await;
    let started = Instant::now();
    let mut calls = JoinSet::new();
    for _ in 0..9 {
        let runner = node.runner.clone();
        calls.spawn(async move { runner.call(&call([0; 5_000])).await.unwrap().output });
    }
    assert_eq!(calls.join_all().await, vec![Err(Failure::Timeout); 9]);
    assert!(started.elapsed().as_secs() >= 2);
}

#[tokio::test]
async fn code_that_cannot_run_is_a_problem() {
    let wasm = |text| wat::parse_str(text).unwrap();
    for (code, problem) in [
        (b"print('hello')".to_vec(), "no WebAssembly"),
        (b"\0asm\x01\0\0\0broken".to_vec(), "does not compile"),
        (wasm("(module)"), "_start"),
        (wasm("(component)"), "must export `run"),
        (wasm(r#"(module (import "env" "f" (func)) (func (export "_start")))"#), "env::f"),
    ] {
        let node = Node::start(Engine::Wasm(describe(&code))).await;
        assert_refused(node.runner.call(&call("")).await, "not ready");
        node.upload(&code).await;
        let status = node.settled().await;
        assert!(!status.is_ready && status.problem.as_ref().unwrap().contains(problem), "{status:?}");
        assert_refused(node.runner.call(&call("")).await, problem);
    }
}

#[tokio::test]
async fn sigterm_does_not_wait_for_calls() {
    let mut node = Node::wasm(&guest("command"), 900).await;
    let runner = node.runner.clone();
    let running = tokio::spawn(async move { runner.call(&call("loop")).await });
    node.answer("echo").await;
    Command::new("sh").args(["-c", &format!("kill {}", node.process.id().unwrap())]).status().await.unwrap();
    assert!(timeout(TEST_TIMEOUT, node.process.wait()).await.unwrap().unwrap().success());
    assert!(running.await.unwrap().is_err());
}
