//! The S3 server: accepts connections, and passes their requests to the library `s3s`. Meanwhile it compacts the vault,
//! aborts abandoned uploads, and removes what lifecycle rules let expire.
//!
//! A vault stores its data in *slices* of up to 16 MiB, each with parts of one object or of several. *Compaction*
//! rewrites the slices of which at most half is still used. Between two compactions, the server *tidies* the vault: it
//! merges small slices.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use futures::future::{BoxFuture, join};
use iono_http::{Connection, ConnectionLimits, Http1, Protocol, Server, WhenFull};
use iono_storage::{Vault, now};
use iono_tasks::Periodic;
use s3s::config::{S3Config, StaticConfigProvider};
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s::{S3Error, s3_error};
use tokio::net::TcpListener;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::access::Keys;
use crate::body::Unread;
use crate::cors::{self, PageRequest};
use crate::operations::Operations;
use crate::payload::Payload;
use crate::seats::Seats;
use crate::settings::Settings;
use crate::tls::Certificate;
use crate::upload::abort_abandoned;
use crate::{attributes, hoisted, lifecycle, old_signatures, region, signed_headers};

/// The limits of the local listener; further connections wait. With the size of their buffers, this bounds the memory.
const LIMITS: ConnectionLimits =
    ConnectionLimits { total: 256, when_full: WhenFull::Wait, ..ConnectionLimits::NONE };
/// The number of connections that the public listener serves at once. When all these seats are taken, a new connection
/// displaces that of a stranger, who has not yet sent a request with a valid key.
const PUBLIC_SEATS: usize = 512;
/// The limits of the public listener. One machine must not take all seats from the others. One connection beyond them
/// is accepted, to displace a stranger.
const PUBLIC_LIMITS: ConnectionLimits =
    ConnectionLimits { total: PUBLIC_SEATS + 1, per_client: 64, exempts_loopback: true, ..LIMITS };
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
const PROTOCOL: Protocol =
    Protocol::Http1(Http1 { header_timeout: Duration::from_secs(60), max_buffer_bytes: Some(128 << 10) });
/// Largest size of a request's XML. It is enough to complete 10,000 parts, or to delete 1,000 keys.
const MAX_XML_BYTES: usize = 4 << 20;
/// How long the requests in progress get to finish when the server stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(20);
const COMPACTION_INTERVAL: Duration = Duration::from_secs(600);
/// Interval at which the server looks for small slices to merge. That needs no request, so it can be short.
const MERGE_INTERVAL: Duration = Duration::from_secs(30);
const EXPIRY_INTERVAL: Duration = Duration::from_secs(600);

/// Where a server listens.
pub struct Listeners {
    /// Plain HTTP on loopback, for all keys and for the file API.
    pub local: TcpListener,
    /// HTTPS for other machines. It takes only limited keys.
    pub public: Option<(TcpListener, Certificate)>,
}

/// Serves until `stop`, and then finishes the requests in hand. `warn` gets the failures of compaction and expiry.
///
/// This is not an `async fn`, since such a function is compiled in the crate that awaits it. The server would then be
/// optimised for size, as the programs are, and not for speed.
pub fn serve<'a>(
    vault: Arc<Vault>,
    listeners: Listeners,
    settings: &Settings,
    stop: CancellationToken,
    warn: &'a (dyn Fn(&str) + Sync),
) -> BoxFuture<'a, ()> {
    let owner = Keys { vault: Arc::clone(&vault), owner: Some(settings.clone()) };
    let mut local_router = with_s3(crate::files::router(Arc::clone(&vault), &settings.token), owner);
    if vault.is_read_only() {
        local_router = local_router.layer(middleware::from_fn(refuse_writes));
    }
    Box::pin(async move {
        let local = async {
            let mut server = Server::new(listeners.local, LIMITS);
            stop.run_until_cancelled(server.serve(local_router, PROTOCOL)).await;
            drain(server, warn).await;
        };
        let public = async {
            let Some((listener, certificate)) = listeners.public else { return };
            let mut server = Server::new(listener, PUBLIC_LIMITS);
            let serving = join(serve_tls(&mut server, &vault, &certificate), certificate.keep_current(warn));
            stop.run_until_cancelled(serving).await;
            drain(server, warn).await;
        };
        let upkeep = async {
            if !vault.is_read_only() {
                Box::pin(join(compact_periodically(&vault, warn), expire_periodically(&vault, warn))).await;
            }
        };
        tokio::join!(local, public, stop.run_until_cancelled(upkeep));
    })
}

/// Refuses writes to a read-only vault, which shows an earlier state.
async fn refuse_writes(request: Request, next: Next) -> Response {
    if request.method().is_safe() {
        return next.run(request).await;
    }
    refusal(s3_error!(
        AccessDenied,
        "this is an earlier state, which can only be read; restic needs --no-lock"
    ))
}

/// Serves the public listener. Its keys have no `owner`, so only limited keys work there. Each connection takes a seat,
/// and ends if a newer one displaces it.
async fn serve_tls(server: &mut Server, vault: &Arc<Vault>, certificate: &Certificate) {
    let router = with_s3(Router::new(), Keys { vault: Arc::clone(vault), owner: None });
    let mut seats = Seats::new(PUBLIC_SEATS);
    let serve = |connection: Connection| {
        let seat = seats.take(connection.peer.ip());
        let handshake = connection.accept_tls(certificate.config(), HANDSHAKE_TIMEOUT);
        let router = router.clone().layer(Extension(Arc::clone(&seat)));
        let serving = async move { handshake.await?.serve(router, PROTOCOL).await };
        async move { seat.displaced.run_until_cancelled(serving).await.unwrap_or(Ok(())) }
    };
    server.serve_with(serve).await;
}

async fn drain(server: Server, warn: &(dyn Fn(&str) + Sync)) {
    if !server.drain(DRAIN_TIMEOUT).await {
        warn("requests that had not finished were ended");
    }
}

/// Compacts the vault and aborts abandoned uploads at each interval, and merges small slices in between.
async fn compact_periodically(vault: &Arc<Vault>, warn: &(dyn Fn(&str) + Sync)) {
    loop {
        let compacted = vault.compact().await;
        let aborted = abort_abandoned(vault).await;
        if let Err(failure) = compacted.and(aborted) {
            warn(&format!("cannot compact the vault: {failure}"));
        }
        let next_compaction = Instant::now() + COMPACTION_INTERVAL;
        if let Err(failure) = merge_until(vault, next_compaction).await {
            warn(&format!("cannot tidy the vault: {failure}"));
            // Each attempt pays for what it reads, so it is not repeated at once.
            tokio::time::sleep_until(next_compaction).await;
        }
    }
}

async fn expire_periodically(vault: &Arc<Vault>, warn: &(dyn Fn(&str) + Sync)) {
    let mut rounds = Periodic::starting_now(EXPIRY_INTERVAL);
    while rounds.next().await {
        if let Err(failure) = lifecycle::expire(vault, vault.confirmed_time().await).await {
            warn(&format!("cannot remove what has expired: {failure}"));
        }
    }
}

/// Merges small slices until `end`. After a round that has merged some, the next one follows at once.
async fn merge_until(vault: &Arc<Vault>, end: Instant) -> iono_client::Result<()> {
    let mut rounds = Periodic::starting_now(MERGE_INTERVAL);
    while rounds.next().await && Instant::now() < end {
        let merged = vault.tidy().await?;
        metrics::counter!("iono_s3_merged_slices_total").increment(merged as u64);
        rounds.set_pause(if merged > 0 { Duration::ZERO } else { MERGE_INTERVAL });
    }
    Ok(())
}

/// Adds S3 to a router, for all requests that it has no route for.
fn with_s3(router: Router, keys: Keys) -> Router {
    router.fallback(move |request: Request| answer(keys.clone(), request))
}

/// The library's service for one request. It refuses headers that a signature does not list, except for the `hoisted`
/// ones, which the signature covers as parameters of the query.
fn s3_service(keys: Keys, hoisted: Vec<String>) -> S3Service {
    let mut config = S3Config::default();
    // boto3 still signs presigned URLs by version 2.
    config.enable_sig_v2 = true;
    config.unsigned_amz_header_allowlist = hoisted;
    config.xml_max_body_size = MAX_XML_BYTES;
    let mut builder = S3ServiceBuilder::new(Operations { vault: Arc::clone(&keys.vault) });
    builder.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
    builder.set_auth(keys.clone());
    builder.set_access(keys);
    builder.build()
}

/// Answers a request, with the CORS headers that a web page needs. `OPTIONS` is a browser's preflight request.
async fn answer(keys: Keys, request: Request) -> Response {
    let vault = Arc::clone(&keys.vault);
    let mut response = if request.method() == Method::OPTIONS {
        let agreed = match PageRequest::of_preflight(&request) {
            Ok(page) => page.agree(&vault).await,
            Err(error) => Err(error),
        };
        agreed.map_or_else(refusal, IntoResponse::into_response)
    } else {
        let page = PageRequest::of(&request);
        let mut response = carry_out(keys, request).await;
        if let Some(page) = page {
            response.headers_mut().extend(page.permission(&vault).await.unwrap_or_default());
        }
        response
    };
    response.headers_mut().insert(header::VARY, cors::VARY);
    // Somebody without a key must not keep one of the few connections by a request now and then.
    if response.status() == StatusCode::FORBIDDEN {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    let status = response.status().as_str().to_owned();
    metrics::counter!("iono_s3_requests_total", "status" => status).increment(1);
    response
}

/// Passes a request to the library, and makes up for what the library does differently from S3.
async fn carry_out(keys: Keys, mut request: Request) -> Response {
    let method = request.method().clone();
    // A request that is signed for an impossible region is told the right one.
    if let Some(correction) = region::correction(request.headers()) {
        return correction;
    }
    // Refuse headers that the signature does not cover, and add the checks that the library lacks for signatures of
    // version 2.
    if let Err(error) = signed_headers::check(&request).and_then(|()| old_signatures::check(&request, now()))
    {
        return refusal(error);
    }
    // A presigned URL has its `x-amz-` headers hoisted into the query. They become headers again.
    let mut s3 = match hoisted::restore_headers(&mut request) {
        Ok(hoisted) => s3_service(keys, hoisted),
        Err(error) => return refusal(error),
    };
    // The library would keep a form in memory, before it looks at the signature.
    if method == Method::POST && is_form(request.headers()) {
        return refusal(s3_error!(NotImplemented, "uploads by forms are not supported"));
    }
    // The library skips CDATA in XML, which would turn a lifecycle rule's prefix into one for all objects.
    let mut request = match lifecycle::refuse_cdata(request).await {
        Ok(request) => request,
        Err(error) => return refusal(error),
    };
    // Limit how much of the body the library may hold in memory.
    let unread = Unread::default();
    request.extensions_mut().insert(unread.clone());
    let request = request.map(|body| unread.limit(body));
    // If the request states its body's hash and length, an upload can read the body without the library.
    let request = Payload::share(request);
    let mut response = match tower::Service::call(&mut s3, request).await {
        Ok(mut response) => {
            attributes::unquote_etag(&mut response);
            response.map(Body::new)
        }
        Err(_) => refusal(s3_error!(InternalError, "the answer cannot be written")),
    };
    // The library sets this status only for a GET of a range.
    let is_range = response.status().is_success() && response.headers().contains_key(header::CONTENT_RANGE);
    if method == Method::HEAD && is_range {
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
    }
    response
}

fn is_form(headers: &HeaderMap) -> bool {
    let Some(content_type) = headers.get(header::CONTENT_TYPE) else { return false };
    content_type.as_bytes().to_ascii_lowercase().starts_with(b"multipart/form-data")
}

fn refusal(error: S3Error) -> Response {
    match error.to_http_response() {
        Ok(response) => response.map(Body::new),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
