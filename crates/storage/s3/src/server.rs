//! Accepts connections, and compacts the vault meanwhile.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use hyper_util::service::TowerToHyperService;
use iono_storage::Vault;
use s3s::auth::SimpleAuth;
use s3s::config::{S3Config, StaticConfigProvider};
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s::{S3Error, s3_error};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use crate::body::Unread;
use crate::multipart::abort_abandoned;
use crate::operations::Operations;
use crate::settings::Settings;

/// Further ones wait. With their buffers this bounds the memory.
const CONNECTIONS: usize = 256;
const BUFFER_BYTES: usize = 128 << 10;
/// Enough to complete 10,000 parts, or to delete 1,000 keys.
const MAX_XML_BYTES: usize = 4 << 20;
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const DRAIN_TIMEOUT: Duration = Duration::from_secs(20);
const COMPACTION_INTERVAL: Duration = Duration::from_secs(600);

/// Serves until `stop`, and then finishes the requests in hand. `warn` gets the failures of compaction.
pub async fn serve(
    vault: Arc<Vault>,
    listener: TcpListener,
    settings: &Settings,
    stop: CancellationToken,
    warn: &(dyn Fn(&str) + Sync),
) {
    let s3 = s3_service(Arc::clone(&vault), settings);
    let router = crate::files::router(Arc::clone(&vault), &settings.token)
        .fallback(move |request: Request| answer(s3.clone(), request));
    let (connections, slots) = (GracefulShutdown::new(), Arc::new(Semaphore::new(CONNECTIONS)));
    let accept = async {
        while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
            let Ok((socket, _)) = listener.accept().await else {
                // No file descriptor may be left.
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            };
            _ = socket.set_nodelay(true);
            let connection = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(IDLE_TIMEOUT)
                .max_buf_size(BUFFER_BYTES)
                .serve_connection(TokioIo::new(socket), TowerToHyperService::new(router.clone()));
            let connection = connections.watch(connection);
            tokio::spawn(async move { drop((connection.await, slot)) });
        }
    };
    let compact = async {
        loop {
            if let Err(failure) = vault.compact().await.and(abort_abandoned(&vault).await) {
                warn(&format!("cannot compact the vault: {failure}"));
            }
            tokio::time::sleep(COMPACTION_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(futures::future::join(accept, compact)).await;
    drop(listener);
    if tokio::time::timeout(DRAIN_TIMEOUT, connections.shutdown()).await.is_err() {
        warn("requests that had not finished were ended");
    }
}

fn s3_service(vault: Arc<Vault>, settings: &Settings) -> S3Service {
    let (mut builder, mut config) = (S3ServiceBuilder::new(Operations { vault }), S3Config::default());
    config.xml_max_body_size = MAX_XML_BYTES;
    builder.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
    builder.set_auth(SimpleAuth::from_single(settings.access_key.clone(), settings.secret_key.clone()));
    builder.build()
}

async fn answer(mut s3: S3Service, mut request: Request) -> Response {
    let (method, kind) = (request.method().clone(), request.headers().get(header::CONTENT_TYPE));
    let is_form =
        kind.is_some_and(|kind| kind.as_bytes().to_ascii_lowercase().starts_with(b"multipart/form-data"));
    // The library would keep a form in memory, before it looks at the signature.
    if method == Method::POST && is_form {
        return refusal(s3_error!(NotImplemented, "uploads by forms are not supported"));
    }
    let unread = Unread::default();
    request.extensions_mut().insert(unread.clone());
    let mut response = match tower::Service::call(&mut s3, request.map(|body| unread.limit(body))).await {
        Ok(response) => response.map(Body::new),
        Err(_) => refusal(s3_error!(InternalError, "the answer cannot be written")),
    };
    if method == Method::HEAD
        && response.status().is_success()
        && response.headers().contains_key(header::CONTENT_RANGE)
    {
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
    }
    metrics::counter!("iono_s3_requests_total", "status" => response.status().as_str().to_owned())
        .increment(1);
    response
}

fn refusal(error: S3Error) -> Response {
    let response = error.to_http_response();
    response.map_or(StatusCode::INTERNAL_SERVER_ERROR.into_response(), |response| response.map(Body::new))
}
