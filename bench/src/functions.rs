//! Trusted functions: gas, blocks until a callback, and calls over HTTP against the runner alone.

use std::time::Instant;

use anyhow::{Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_client::Client;
use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, hello_wasm};
use iono_functions::{Caller, Functions, Project};

use crate::figure::Figure;
use crate::gas_snapshot;
use crate::stats::{median, run_alternating, seconds};

const CALLS: usize = 200;
const REQUESTS: usize = 10;
const CALLS_UNDER_LOAD: usize = 2_000;
const CALLS_AT_ONCE: usize = 16;

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let rows = [
        ("function_request_gas", "request", "a request with 32 bytes"),
        ("function_fulfil_4_gas", "fulfil_4", "its report from four nodes, with an empty callback"),
        ("function_fulfil_10_gas", "fulfil_10", "the same from ten nodes"),
        ("function_post_gas", "post", "a message through the chain"),
    ];
    let mut figures = gas_snapshot::measure("FunctionGas", "functions", &rows).await?;

    let net = FunctionNetwork::start(Network::with_default_terms().await?, 4).await?;
    let folder = net.project("hello", "code: hello.wasm\n", &[("hello.wasm", &hello_wasm()?)])?;
    let function = net.deploy(&folder).await?;
    let (consumer, mut blocks) = (net.consumer(function).await?, Vec::new());
    for _ in 0..REQUESTS {
        // Its greeting has the 32 bytes of a number.
        let (request, block) = consumer.ask(&"a".repeat(24)).await?;
        let (ended, at) = net.ended(request.call).await?;
        ensure!(ended.delivered && ended.report.paid == 0b1111, "{ended:?}");
        blocks.push((at - block) as f64);
    }

    let client = Client::builder([net.network.anvil.url().parse()?], net.network.book.clone());
    let client = client.signer(net.key.clone()).connect().await?;
    let caller = Caller::new(Functions::of(&client)?.find("hello").await?, net.key.clone(), None);
    let call = async || {
        let (start, result) = (Instant::now(), caller.call("Ada".into()).await?.ok()?);
        ensure!(result.output == b"Hello, Ada!"[..] && result.unpaid.is_empty(), "{result:?}");
        Ok(seconds(start) * 1_000.0)
    };
    let local = Project::open(&folder)?.start_locally().await?;
    let plain =
        iono_runner_api::Call { id: [0; 32], time: 0, input: b"Ada".into(), max_output: 64, write: None };
    let alone = async || {
        let (start, answer) = (Instant::now(), local.runner.call(&plain).await?);
        ensure!(answer.output.is_ok(), "{answer:?}");
        Ok(seconds(start) * 1_000.0)
    };
    let (ours, theirs) = run_alternating(CALLS, &call, alone).await?;
    let start = Instant::now();
    stream::iter(0..CALLS_UNDER_LOAD)
        .map(|_| call())
        .buffer_unordered(CALLS_AT_ONCE)
        .try_collect::<Vec<f64>>()
        .await?;
    let (rate, latest) =
        (CALLS_UNDER_LOAD as f64 / seconds(start), blocks.iter().copied().fold(0.0, f64::max));
    figures.extend([
        Figure::new(
            "function_callback_blocks",
            "from a request's block to its callback, the most of ten",
            latest,
            "blocks",
        )
        .at_most(2.0)
        .runs(&blocks),
        Figure::new(
            "function_http_milliseconds",
            "a call over HTTP with four nodes on this machine, median of 200",
            median(&ours),
            "ms",
        )
        .at_most(100.0),
        Figure::new("function_runner_milliseconds", "the same call to one runner", median(&theirs), "ms"),
        Figure::new(
            "function_http_ratio",
            "the first ÷ the second",
            median(&ours) / median(&theirs),
            "times",
        ),
        Figure::new(
            "function_calls_a_second",
            "with 16 at once; the four nodes share this machine",
            rate,
            "a second",
        ),
    ]);
    Ok(figures)
}
