//! A server in front of a real bundler. It can fail as bundlers do, and keep signed operations to deliver them later.

use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::Notify;

const SEND: &str = "eth_sendUserOperation";
const FEES: &str = "pimlico_getUserOperationGasPrice";
const ESTIMATE: &str = "eth_estimateUserOperationGas";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Behaviour {
    Honest,
    Down,
    /// Refuses operations, and keeps them all the same.
    Refusing,
    /// Says that it takes operations, and only keeps them.
    Dropping,
    /// Asks for far more gas than its work takes.
    Greedy,
    /// Names fees that no other bundler takes, and drops the operation.
    Stingy,
    /// Answers this many requests, and never the next one. If that has an operation, it keeps it.
    HangingAfter(usize),
    /// Delivers what it has kept just before the next operation.
    DeliveringFirst,
    /// Delivers what it has kept in place of the next operation, keeps that one, and is down from then on.
    SwappingThenDown,
}

pub(super) struct FaultyBundler {
    pub(super) url: String,
    shared: Arc<Shared>,
}

struct Shared {
    real_url: String,
    behaviour: Mutex<Behaviour>,
    kept: Mutex<Vec<Value>>,
    hanging: Notify,
}

impl FaultyBundler {
    pub(super) async fn before(real_url: String) -> Self {
        let behaviour = Mutex::new(Behaviour::Honest);
        let shared = Arc::new(Shared { real_url, behaviour, kept: Mutex::default(), hanging: Notify::new() });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let router = Router::new().route("/", post(answer)).with_state(Arc::clone(&shared));
        tokio::spawn(axum::serve(listener, router).into_future());
        Self { url, shared }
    }

    pub(super) fn behave(&self, behaviour: Behaviour) {
        *self.shared.behaviour.lock().unwrap() = behaviour;
    }

    /// Waits for the request that [`Behaviour::HangingAfter`] does not answer.
    pub(super) async fn until_hanging(&self) {
        self.shared.hanging.notified().await;
    }

    pub(super) fn has_kept_operations(&self) -> bool {
        !self.shared.kept.lock().unwrap().is_empty()
    }

    /// Gives what it has kept to the real bundler, and returns when those that were taken are mined.
    pub(super) async fn deliver(&self) {
        self.shared.deliver().await;
    }
}

impl Shared {
    async fn forward(&self, request: &Value) -> Value {
        let response = iono_testkit::http::client().post(&self.real_url).json(request).send().await.unwrap();
        response.json().await.unwrap()
    }

    async fn deliver(&self) {
        let kept = std::mem::take(&mut *self.kept.lock().unwrap());
        for request in kept {
            let hash = self.forward(&request).await["result"].take();
            if hash.is_null() {
                continue;
            }
            let query = json!({ "jsonrpc": "2.0", "id": 1, "method": "eth_getUserOperationReceipt", "params": [hash] });
            let is_mined = async || self.forward(&query).await["result"].is_object().then_some(());
            iono_testkit::eventually("a bundle", iono_e2e::market::TEST_TIMEOUT, is_mined).await.unwrap();
        }
    }

    /// The behaviour for this request.
    fn take_behaviour(&self) -> Behaviour {
        let mut behaviour = self.behaviour.lock().unwrap();
        let present = *behaviour;
        if let Behaviour::HangingAfter(answers) = present {
            *behaviour = Behaviour::HangingAfter(answers.saturating_sub(1));
        }
        present
    }
}

async fn answer(
    State(shared): State<Arc<Shared>>,
    Json(request): Json<Value>,
) -> Result<Json<Value>, StatusCode> {
    let keep = || shared.kept.lock().unwrap().push(request.clone());
    let response = match (shared.take_behaviour(), request["method"].as_str().unwrap()) {
        (Behaviour::Down, _) => return Err(StatusCode::SERVICE_UNAVAILABLE),
        // Alchemy's bundler simulates with this limit as it is given, and Circle's paymaster refuses too little.
        (_, ESTIMATE) if request["params"][0]["paymasterPostOpGasLimit"] == "0x0" => {
            json!({ "error": { "code": -32_501, "message": "AA33 reverted" } })
        }
        (Behaviour::Refusing, SEND) => {
            keep();
            json!({ "error": { "code": -32_504, "message": "the paymaster is throttled" } })
        }
        (Behaviour::Stingy, FEES) => {
            json!({ "result": { "standard": { "maxFeePerGas": "0x1", "maxPriorityFeePerGas": "0x1" } } })
        }
        (Behaviour::Dropping | Behaviour::Stingy, SEND) => {
            keep();
            acceptance()
        }
        (Behaviour::SwappingThenDown, SEND) => {
            *shared.behaviour.lock().unwrap() = Behaviour::Down;
            shared.deliver().await;
            keep();
            acceptance()
        }
        (Behaviour::Greedy, ESTIMATE) => {
            let mut response = shared.forward(&request).await;
            response["result"]["preVerificationGas"] = format!("{:#x}", 20_000_000).into();
            response
        }
        (Behaviour::HangingAfter(0), method) => {
            if method == SEND {
                keep();
            }
            shared.hanging.notify_one();
            std::future::pending().await
        }
        (Behaviour::DeliveringFirst, SEND) => {
            shared.deliver().await;
            shared.forward(&request).await
        }
        _ => shared.forward(&request).await,
    };
    Ok(Json(response))
}

/// The answer of a bundler that has taken an operation, with a made-up hash.
fn acceptance() -> Value {
    json!({ "result": format!("0x{}", "ab".repeat(32)) })
}
