//! A market that takes its seeds from drand, and a relay with five real rounds of the quicknet network. The
//! market's network has quicknet's key but another genesis time, so that the first of these rounds is that of
//! all blocks of a test. The chain stays in the past, so that round is published already.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use alloy::hex;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::get;
use iono_bls::Signature;
use iono_testkit::{Anvil, Devnet, repo_root};
use iono_time::DAY;
use serde_json::{Value, json};

const FIXTURE: &str = "contracts/test/verify/fixtures/quicknet.json";
/// Number of the fixture's first round.
const FIRST_ROUND: u64 = 1000;
/// Seconds between rounds: more than any test moves the chain's clock.
const PERIOD: u64 = 7 * DAY;
/// Unix seconds of the chain's first block.
const CHAIN_START: u64 = 1_700_000_000;

/// How the relay answers requests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RelayMode {
    Honest,
    /// It returns 404.
    Unavailable,
    /// It returns the signature of another round.
    WrongSignature,
}

#[derive(Clone)]
pub(crate) struct Relay {
    pub(crate) url: String,
    rounds: Arc<BTreeMap<u64, String>>,
    mode: Arc<Mutex<RelayMode>>,
    requested: Arc<Mutex<Vec<u64>>>,
}

impl Relay {
    pub(crate) async fn start(mode: RelayMode) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let relay = Self {
            url: format!("http://{}/quicknet", listener.local_addr().unwrap()),
            rounds: Arc::new(rounds()),
            mode: Arc::new(Mutex::new(mode)),
            requested: Arc::default(),
        };
        let routes = Router::new().route("/quicknet/public/{round}", get(answer)).with_state(relay.clone());
        tokio::spawn(async move { axum::serve(listener, routes).await.unwrap() });
        relay
    }

    pub(crate) fn set_mode(&self, mode: RelayMode) {
        *self.mode.lock().unwrap() = mode;
    }

    /// Numbers of the rounds that were requested.
    pub(crate) fn requested_rounds(&self) -> Vec<u64> {
        self.requested.lock().unwrap().clone()
    }
}

async fn answer(State(relay): State<Relay>, Path(path): Path<String>) -> Result<String, StatusCode> {
    let round =
        if path == "latest" { FIRST_ROUND } else { path.parse().map_err(|_| StatusCode::BAD_REQUEST)? };
    relay.requested.lock().unwrap().push(round);
    let mode = *relay.mode.lock().unwrap();
    let signed = match mode {
        RelayMode::Honest => round,
        RelayMode::Unavailable => return Err(StatusCode::NOT_FOUND),
        RelayMode::WrongSignature => round + 1,
    };
    let signature = relay.rounds.get(&signed).ok_or(StatusCode::NOT_FOUND)?;
    Ok(json!({"round": round, "randomness": "", "signature": signature}).to_string())
}

/// The signatures in drand's compressed encoding; the fixture has the uncompressed one.
fn rounds() -> BTreeMap<u64, String> {
    let compress = |long: &[u8]| {
        let point = Signature::from_bytes(long).unwrap();
        // The first bits mark the compressed form and select one of two points.
        let short = [0x80_u8, 0xa0].map(|flags| {
            let mut short: [u8; 48] = long[16..64].try_into().unwrap();
            short[0] |= flags;
            short
        });
        let is_same = |short: &[u8; 48]| Signature::from_compressed(short).is_ok_and(|found| found == point);
        hex::encode(short.into_iter().find(is_same).unwrap())
    };
    let rounds = fixture()["rounds"].as_array().unwrap().clone();
    let entry = |round: Value| {
        let long = hex::decode(round["signature"].as_str().unwrap()).unwrap();
        (round["round"].as_u64().unwrap(), compress(&long))
    };
    rounds.into_iter().map(entry).collect()
}

fn fixture() -> Value {
    serde_json::from_slice(&std::fs::read(repo_root().unwrap().join(FIXTURE)).unwrap()).unwrap()
}

/// Deploys the market.
pub(crate) async fn devnet() -> Devnet {
    let parameters = [
        ("DRAND", "true".to_owned()),
        ("DRAND_KEY", fixture()["key"].as_str().unwrap().to_owned()),
        // The round before the fixture's first is published when the chain starts.
        ("DRAND_GENESIS", (CHAIN_START - (FIRST_ROUND - 2) * PERIOD).to_string()),
        ("DRAND_PERIOD", PERIOD.to_string()),
    ];
    Devnet::deployed_on(Anvil::started_at(CHAIN_START).await.unwrap(), &parameters).await.unwrap()
}
