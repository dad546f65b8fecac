//! The WebSocket of a public endpoint. It has that endpoint's latency, and can lose its notifications without a sign.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use futures::{Stream, StreamExt as _, TryStreamExt as _};
use serde_json::Value;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::{Endpoint, Fault, PublicRpc};

/// More messages than a daemon ever has under way.
const MAX_DELAYED_MESSAGES: usize = 1_024;

/// All its connections end when it is dropped.
pub struct PublicSocket {
    url: String,
    task: JoinHandle<()>,
}

impl PublicRpc {
    /// Listens on another port, and forwards messages to the chain's WebSocket at `target`.
    ///
    /// # Errors
    /// When no port can be bound.
    pub async fn socket_to(&self, target: String) -> Result<PublicSocket> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("ws://{}", listener.local_addr()?);
        let endpoint = Arc::clone(&self.state);
        let task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(forward(client, target.clone(), Arc::clone(&endpoint)));
            }
        });
        Ok(PublicSocket { url, task })
    }
}

impl PublicSocket {
    /// The value for `chain.ws`.
    #[must_use]
    pub fn url(&self) -> String {
        self.url.clone()
    }
}

impl Drop for PublicSocket {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn forward(client: TcpStream, target: String, endpoint: Arc<Endpoint>) -> Result<(), Error> {
    let (to_client, from_client) = tokio_tungstenite::accept_async(client).await?.split();
    let (to_chain, from_chain) = tokio_tungstenite::connect_async(target).await?.0.split();
    let requests = from_client.inspect_ok(|request| endpoint.count_request(request));
    let answers = from_chain.try_filter(|message| std::future::ready(endpoint.delivers(message)));
    tokio::select! {
        ended = delayed(requests, &endpoint).forward(to_chain) => ended,
        ended = delayed(answers, &endpoint).forward(to_client) => ended,
    }
}

/// Holds each message back for half a round trip, without changing their order.
fn delayed<T>(messages: impl Stream<Item = T>, endpoint: &Endpoint) -> impl Stream<Item = T> {
    let arrivals = messages.map(move |message| async move {
        tokio::time::sleep(endpoint.round_trip() / 2).await;
        message
    });
    arrivals.buffered(MAX_DELAYED_MESSAGES)
}

impl Endpoint {
    fn round_trip(&self) -> Duration {
        let latency = |fault: &Fault| if let Fault::Latency(time) = fault { Some(*time) } else { None };
        self.faults.lock().active.iter().find_map(latency).unwrap_or_default()
    }

    fn count_request(&self, request: &Message) {
        if let Some(method) = method_of(request) {
            self.usage.lock().add_request(&method);
        }
    }

    /// Counts a notification, and decides whether a message of the chain reaches the client.
    fn delivers(&self, message: &Message) -> bool {
        if method_of(message).as_deref() != Some("eth_subscription") {
            return true;
        }
        self.usage.lock().pushed_bytes += message.len();
        !self.faults.lock().active.contains(&Fault::LostNotifications)
    }
}

fn method_of(message: &Message) -> Option<String> {
    let json: Value = serde_json::from_str(message.to_text().ok()?).ok()?;
    json["method"].as_str().map(str::to_owned)
}
