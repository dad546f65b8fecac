//! An RPC endpoint that adds the logs of many leases to those of a chain. Mining their transactions would take hours, and a
//! daemon learns of other parties' leases only from logs. The contracts' state has none of them.

mod leases;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use alloy::primitives::Log;
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::{Filter, FilterBlockOption};
use anyhow::{Context as _, Result};
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use iono_testkit::{Devnet, Fault, PublicRpc};
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

pub use leases::ReplayedLeases;

/// The most logs in one answer, as at the large RPC services.
const MAX_LOGS: usize = 10_000;
/// Blocks whose logs are kept as JSON. Daemons read a block again until it is final.
const CACHED_BLOCKS: usize = 128;

/// The endpoint. Dropping it closes its port.
pub struct ReplayRpc {
    url: String,
    endpoint: Arc<Endpoint>,
    task: JoinHandle<()>,
}

struct Endpoint {
    chain: DynProvider,
    /// Fills the bloom filters of all headers, which would otherwise rule the added logs out.
    upstream: PublicRpc,
    client: reqwest::Client,
    replay: Mutex<Option<Replay>>,
}

struct Replay {
    leases: ReplayedLeases,
    cache: BTreeMap<u64, Vec<(Log, String)>>,
}

impl ReplayRpc {
    /// Listens on a port of 127.0.0.1, and at first adds nothing.
    ///
    /// # Errors
    /// When no port can be bound.
    pub async fn to(devnet: &Devnet) -> Result<Self> {
        let upstream = PublicRpc::to(&devnet.anvil.url()).await?;
        upstream.misbehave(&[Fault::Blooms(u8::MAX)]);
        let endpoint = Arc::new(Endpoint {
            chain: devnet.anvil.provider().clone(),
            upstream,
            client: iono_testkit::http::client(),
            replay: Mutex::default(),
        });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}", listener.local_addr()?);
        let app = Router::new().fallback(serve).with_state(Arc::clone(&endpoint));
        let task = tokio::spawn(async move { _ = axum::serve(listener, app).await });
        Ok(Self { url, endpoint, task })
    }

    /// URL of the endpoint.
    #[must_use]
    pub fn url(&self) -> String {
        self.url.clone()
    }

    /// Adds these leases. None of their blocks may exist yet.
    pub async fn replay(&self, leases: ReplayedLeases) {
        *self.endpoint.replay.lock().await = Some(Replay { leases, cache: BTreeMap::new() });
    }
}

impl Drop for ReplayRpc {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn serve(State(endpoint): State<Arc<Endpoint>>, body: String) -> Result<String, (StatusCode, String)> {
    endpoint.answer(body).await.map_err(|error| (StatusCode::BAD_GATEWAY, error.to_string()))
}

impl Endpoint {
    async fn answer(&self, body: String) -> Result<String> {
        let request: Value = serde_json::from_str(&body)?;
        let post = self.client.post(self.upstream.url()).header(CONTENT_TYPE, "application/json");
        let answer = post.body(body).send().await?.text().await?;
        if request["method"] != "eth_getLogs" {
            return Ok(answer);
        }
        let parsed: Value = serde_json::from_str(&answer)?;
        let Some(real_logs) = parsed["result"].as_array() else { return Ok(answer) };
        let filter: Filter = serde_json::from_value(request["params"][0].clone())?;
        let blocks = self.blocks_of(&filter).await?;
        let mut replay = self.replay.lock().await;
        let Some(replay) = replay.as_mut() else { return Ok(answer) };

        let id = &request["id"];
        let mut logs = Vec::new();
        for block in blocks {
            let of_block = |log: &&Value| log["blockNumber"] == format!("{block:#x}");
            logs.extend(real_logs.iter().filter(of_block).map(Value::to_string));
            let added = replay.logs_of(block).iter().filter(|(log, _)| filter.matches(log));
            logs.extend(added.map(|(_, json)| json.clone()));
            if logs.len() > MAX_LOGS {
                let error = json!({ "code": -32602, "message": "the block range has too many logs" });
                return Ok(json!({ "jsonrpc": "2.0", "id": id, "error": error }).to_string());
            }
        }
        Ok(format!(r#"{{"jsonrpc":"2.0","id":{id},"result":[{}]}}"#, logs.join(",")))
    }

    async fn blocks_of(&self, filter: &Filter) -> Result<RangeInclusive<u64>> {
        if let FilterBlockOption::AtBlockHash(hash) = filter.block_option {
            let block = self.chain.get_block_by_hash(hash).await?.context("no such block")?;
            return Ok(block.header.number..=block.header.number);
        }
        let head = self.chain.get_block_number().await?;
        Ok(filter.get_from_block().unwrap_or(head)..=filter.get_to_block().unwrap_or(head))
    }
}

impl Replay {
    /// The added logs of a block, each with its JSON.
    fn logs_of(&mut self, block: u64) -> &[(Log, String)] {
        if self.cache.len() > CACHED_BLOCKS {
            self.cache.pop_first();
        }
        let with_json = |(index, log): (usize, Log)| {
            let json = to_json(&log, block, index);
            (log, json)
        };
        let logs = || self.leases.logs_in(block).into_iter().enumerate().map(with_json).collect();
        self.cache.entry(block).or_insert_with(logs)
    }
}

fn to_json(log: &Log, block: u64, position: usize) -> String {
    // They follow the real logs of the block, which are fewer than an answer can have.
    let index = MAX_LOGS + position;
    let json = json!({
        "address": log.address,
        "topics": log.topics(),
        "data": log.data.data,
        "blockNumber": format!("{block:#x}"),
        "transactionHash": format!("0x{block:032x}{index:032x}"),
        "logIndex": format!("{index:#x}"),
    });
    json.to_string()
}
