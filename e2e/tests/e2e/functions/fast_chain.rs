//! Functions on a chain with five blocks a second, whose nodes are 250 ms away from their endpoints.

use std::collections::BTreeSet;
use std::time::Duration;

use alloy::primitives::B256;
use alloy::providers::Provider as _;
use iono_bindings::IFunctionBook::CallEnded;
use iono_e2e::Network;
use iono_e2e::functions::{FunctionNetwork, hello_wasm, scenario};
use iono_functions::trigger::draw;
use iono_testkit::{Fault, PublicRpc, eventually};

/// The longest window that the market allows, so that a busy machine bids in time.
const BID_BLOCKS: u8 = 64;
const LATENCY: Duration = Duration::from_millis(250);
/// A daemon needs a hundred regular blocks to recognise a fast chain, and a busy machine may interrupt them.
const TIMEOUT: Duration = Duration::from_secs(300);
/// The time in which a provider's requests are counted. It has a whole rest.
const COUNTING_TIME: Duration = Duration::from_secs(45);
/// A draw comes every 15 seconds, so most of them fall into a rest.
const BLOCKS_PER_DRAW: u64 = 75;

/// A network in which each provider has a far endpoint of its own. Only the first also has a WebSocket.
pub(super) struct FarProviders {
    pub(super) net: FunctionNetwork,
    endpoints: Vec<PublicRpc>,
}

impl FarProviders {
    pub(super) async fn start(providers: usize) -> Self {
        let network = Network::start().await.unwrap();
        network.set_bid_blocks(BID_BLOCKS).await.unwrap();
        let mut net = FunctionNetwork::start(network, 0).await.unwrap();
        let chain_url = net.network.anvil.url();
        net.network.chain_settings = format!("ws = '{}'", chain_url.replacen("http", "ws", 1));
        let mut endpoints = Vec::new();
        for _ in 0..providers {
            let endpoint = PublicRpc::to(&chain_url).await.unwrap();
            net.network.rpc = endpoint.url();
            net.add_provider().await.unwrap();
            net.network.chain_settings.clear();
            endpoint.misbehave(&[Fault::Latency(LATENCY)]);
            endpoints.push(endpoint);
        }
        Self { net, endpoints }
    }

    /// Makes fast blocks, and does the work once all providers have recognised them.
    pub(super) async fn on_fast_blocks(&self, work: impl Future<Output = ()>) {
        let knows_it = |log: String| log.contains("the chain is fast");
        let all_know_it = || async { self.net.providers.iter().all(|one| knows_it(one.log())).then_some(()) };
        let after_recognition = async {
            eventually("the recognition of a fast chain", TIMEOUT, all_know_it).await.unwrap();
            work.await;
        };
        self.net.network.anvil.with_fast_blocks(Box::pin(after_recognition)).await.unwrap();
    }

    async fn deploy(&self, settings: &str) -> B256 {
        let settings = format!("code: hello.wasm\nnodes: {}\n{settings}", self.net.providers.len());
        let folder = self.net.project("hello", &settings, &[("hello.wasm", &hello_wasm().unwrap())]).unwrap();
        self.net.deploy(&folder).await.unwrap()
    }

    /// Waits for a time in which no provider sends more than one request a second. The chain makes five blocks.
    async fn expect_rest(&self) {
        let counts = || self.endpoints.iter().map(PublicRpc::request_count);
        let max_requests = COUNTING_TIME.as_secs() as usize;
        let all_rest = || async {
            let before: Vec<usize> = counts().collect();
            tokio::time::sleep(COUNTING_TIME).await;
            let requests: Vec<usize> = counts().zip(before).map(|(after, before)| after - before).collect();
            requests.iter().all(|count| *count <= max_requests).then_some(())
        };
        eventually("a rest of all providers", TIMEOUT, all_rest).await.unwrap();
    }

    /// Goes through the headers of the coming blocks, and returns the seeds of the first draws in them.
    async fn next_seeds(&self, function: B256, count: usize) -> BTreeSet<B256> {
        let chain = self.net.network.anvil.provider();
        let mut block = chain.get_block_number().await.unwrap();
        let mut seeds = BTreeSet::new();
        while seeds.len() < count {
            block += 1;
            let mined = || async { chain.get_block_by_number(block.into()).await.unwrap() };
            let header = eventually("the next block", TIMEOUT, mined).await.unwrap().header;
            seeds.extend(draw(function, header.hash, BLOCKS_PER_DRAW));
        }
        seeds
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_rest_on_fast_blocks_and_wake_for_a_call() {
    let far = FarProviders::start(2).await;
    let net = &far.net;
    far.on_fast_blocks(async {
        // The nodes look for ticks and draws, of which none comes.
        let triggers = format!("triggers: [{{cron: '0 0 29 2 *'}}, {{random: {}}}]\n", u32::MAX);
        let function = far.deploy(&format!("confirmations: 20\n{triggers}")).await;
        net.run(&["fn", "budget", "hello", "100", "--chain"]).await.unwrap();
        far.expect_rest().await;

        net.run(&["fn", "call", "hello", "Ada"]).await.unwrap();
        net.run(&["fn", "call", "hello", "Grace", "--chain"]).await.unwrap();
        net.until(TIMEOUT, |ended: &CallEnded| ended.report.output.ends_with(b"Grace!")).await.unwrap();
        assert_eq!(scenario::unaccounted(net, function).await.unwrap(), 0);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn resting_nodes_find_the_draws_that_the_headers_show() {
    let far = FarProviders::start(2).await;
    let net = &far.net;
    far.on_fast_blocks(async {
        let function = far.deploy(&format!("triggers: [{{random: {BLOCKS_PER_DRAW}}}]\n")).await;
        net.run(&["fn", "budget", "hello", "500", "--triggers"]).await.unwrap();
        for seed in far.next_seeds(function, 3).await {
            let greeting = [b"Hello, ", seed.as_slice(), b"!"].concat();
            net.until(TIMEOUT, |ended: &CallEnded| ended.report.output == greeting).await.unwrap();
        }
    })
    .await;
}
