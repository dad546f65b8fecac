//! How much later the first event of a stream comes through a proxy than straight from the server. The straight way has
//! no TLS, so that counts as the proxy's delay.

use std::convert::Infallible;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use axum::body::Body;
use axum::routing::get;
use axum::serve::ListenerExt as _;
use futures::{StreamExt as _, stream};
use reqwest::Client;
use tokio::net::TcpListener;

use super::API_KEY;
use super::proxies::Proxies;
use crate::figure::Figure;
use crate::stats::{median, seconds};

const ROUNDS: usize = 300;
const FIRST_EVENT: &str = "data: {\"choices\":[{\"delta\":{\"content\":\"Hello\"}}]}\n\n";
/// The time until the stream ends. A proxy that held the first event back would show it as its delay.
const PAUSE_AFTER_FIRST_EVENT: Duration = Duration::from_millis(20);
const MAX_ADDED_MILLISECONDS: f64 = 2.0;

pub(super) async fn measure() -> Result<Vec<Figure>> {
    let port = start_model().await?;
    let proxies = Proxies::start(port).await?;
    let urls = [&format!("http://127.0.0.1:{port}/"), &proxies.gateway.url, &proxies.haproxy.url];
    let mut times: [Vec<f64>; 3] = Default::default();
    for round in 0..ROUNDS {
        // Another way starts each round.
        for place in 0..urls.len() {
            let way = (place + round) % urls.len();
            times[way].push(first_event_milliseconds(&proxies.credentials.client, urls[way]).await?);
        }
    }
    let [straight, gateway, haproxy] = times.map(|times| median(&times));
    Ok(vec![
        Figure::new("gateway_first_token_added", "added to a stream's first token", gateway - straight, "ms")
            .at_most(MAX_ADDED_MILLISECONDS),
        Figure::new("gateway_first_token_added_haproxy", "  the same of HAProxy", haproxy - straight, "ms"),
    ])
}

async fn first_event_milliseconds(client: &Client, url: &str) -> Result<f64> {
    let request =
        client.post(url).bearer_auth(API_KEY).body(r#"{"stream":true,"prompt":"Say hello"}"#).build()?;
    let start = Instant::now();
    let mut response = client.execute(request).await?;
    let first = response.chunk().await?.unwrap_or_default();
    let milliseconds = seconds(start) * 1_000.0;
    ensure!(first.starts_with(FIRST_EVENT.as_bytes()), "{url} sent {first:?}");
    // A connection is used again only when its stream has ended.
    response.bytes().await?;
    Ok(milliseconds)
}

/// Starts a server that streams like a model which needs no time for its first token.
async fn start_model() -> Result<u16> {
    let complete = async |_prompt: String| {
        let last = stream::once(async {
            tokio::time::sleep(PAUSE_AFTER_FIRST_EVENT).await;
            "data: [DONE]\n\n"
        });
        let events = stream::iter([FIRST_EVENT]).chain(last).map(Ok::<_, Infallible>);
        ([("content-type", "text/event-stream")], Body::from_stream(events))
    };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let port = listener.local_addr()?.port();
    let listener = listener.tap_io(|connection| drop(connection.set_nodelay(true)));
    let service = axum::Router::new().route("/", get(async || "ready").post(complete));
    tokio::spawn(axum::serve(listener, service).into_future());
    Ok(port)
}
