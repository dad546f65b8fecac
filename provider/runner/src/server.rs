//! The runner's port: requests over HTTP/2, and the connections of the relay.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use bytes::Bytes;
use http::StatusCode;
use hyper::server::conn::http2::Builder;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use iono_runner_api::File;
use iono_runner_api::wire::{CONNECTION_WINDOW, MAX_BODY_BYTES, RELAY_GREETING, STREAM_WINDOW};
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::function::Function;
use crate::outbound::Outbound;

const GREETING_TIME: Duration = Duration::from_secs(30);
const PING_TIME: Duration = Duration::from_secs(60);

pub(crate) async fn serve(listener: TcpListener, function: Arc<Function>, outbound: Arc<Outbound>) {
    let router = Router::new()
        .route("/status", get(status))
        .route("/call", post(call))
        .route("/restore", post(restore))
        .route("/files/{hash}/{offset}", get(chunk))
        .route("/files/{hash}/{offset}/{bytes}", put(put_chunk))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(function);
    loop {
        let (stream, _) = iono_net::accept(&listener).await;
        tokio::spawn(serve_connection(stream, router.clone(), outbound.clone()));
    }
}

async fn serve_connection(
    mut stream: TcpStream,
    router: Router,
    outbound: Arc<Outbound>,
) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let mut first = [0];
    timeout(GREETING_TIME, stream.peek(&mut first)).await??;
    if first == [RELAY_GREETING] {
        stream.read_u8().await?;
        outbound.offer(stream);
        return Ok(());
    }
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .timer(TokioTimer::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .keep_alive_interval(PING_TIME);
    Ok(builder.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router)).await?)
}

struct Refusal(anyhow::Error);

impl<E: Into<anyhow::Error>> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (StatusCode::CONFLICT, format!("{:#}", self.0)).into_response()
    }
}

type Reply = Result<Vec<u8>, Refusal>;

async fn status(State(function): State<Arc<Function>>) -> Reply {
    Ok(postcard::to_allocvec(&function.status())?)
}

async fn call(State(function): State<Arc<Function>>, body: Bytes) -> Reply {
    let call = postcard::from_bytes(&body)?;
    drop(body);
    Ok(postcard::to_allocvec(&function.call(call).await?)?)
}

async fn restore(State(function): State<Arc<Function>>, body: Bytes) -> Result<(), Refusal> {
    Ok(function.restore(postcard::from_bytes(&body)?).await?)
}

async fn chunk(State(function): State<Arc<Function>>, Path((hash, offset)): Path<(String, u64)>) -> Reply {
    Ok(function.chunk(&hash, offset).await?)
}

async fn put_chunk(
    State(function): State<Arc<Function>>,
    Path((hash, offset, bytes)): Path<(String, u64, u64)>,
    body: Bytes,
) -> Reply {
    // In its own task, so that the engine starts after the last chunk even if the sender has left.
    let put = tokio::spawn(async move { function.put(File { hash, bytes }, offset, body.into()).await });
    Ok(postcard::to_allocvec(&put.await??)?)
}
