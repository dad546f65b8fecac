//! The HTTP proxy through which a function's container reaches the relay (SS-11).

use std::convert::Infallible;
use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::uri::Scheme;
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, header};
use hyper::body::Incoming;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use crate::container::Connections;
use crate::outbound::{Outbound, send};

/// Most connections of the container, not counting tunnels, which the relay limits.
const MAX_CLIENTS: usize = 64;
const HOP_HEADERS: [&str; 5] =
    ["connection", "keep-alive", "proxy-authorization", "proxy-connection", "upgrade"];

pub(crate) async fn serve(listener: TcpListener, outbound: Arc<Outbound>, connections: Arc<Connections>) {
    let clients = Arc::new(Semaphore::new(MAX_CLIENTS));
    while let Ok(permit) = clients.clone().acquire_owned().await {
        let (stream, _) = iono_net::accept(&listener).await;
        let (outbound, connections) = (outbound.clone(), connections.clone());
        let service = service_fn(move |request| {
            let (outbound, connections) = (outbound.clone(), connections.clone());
            async move { Ok::<_, Infallible>(respond(request, &outbound, &connections).await) }
        });
        tokio::spawn(async move {
            let _permit = permit;
            stream.set_nodelay(true)?;
            let served =
                Builder::new().timer(TokioTimer::new()).serve_connection(TokioIo::new(stream), service);
            served.with_upgrades().await.map_err(io::Error::other)
        });
    }
}

async fn respond(request: Request<Incoming>, outbound: &Outbound, connections: &Connections) -> Response {
    let is_tunnel = request.method() == Method::CONNECT;
    if !is_tunnel && request.uri().scheme() != Some(&Scheme::HTTP) {
        return (StatusCode::BAD_REQUEST, "this is a proxy; send CONNECT or a whole http:// URL")
            .into_response();
    }
    connections.count();
    let response = if is_tunnel { tunnel(request, outbound).await } else { forward(request, outbound).await };
    response.unwrap_or_else(|error| {
        let is_denied = error.kind() == io::ErrorKind::PermissionDenied;
        (if is_denied { StatusCode::FORBIDDEN } else { StatusCode::BAD_GATEWAY }, error.to_string())
            .into_response()
    })
}

async fn tunnel(request: Request<Incoming>, outbound: &Outbound) -> io::Result<Response> {
    let mut remote = outbound.open(request.uri(), 443).await?;
    tokio::spawn(async move {
        let client = hyper::upgrade::on(request).await.map_err(io::Error::other)?;
        tokio::io::copy_bidirectional(&mut TokioIo::new(client), &mut remote).await
    });
    Ok(Response::default())
}

async fn forward(mut request: Request<Incoming>, outbound: &Outbound) -> io::Result<Response> {
    let remote = outbound.open(request.uri(), 80).await?;
    let host = request.uri().authority().and_then(|authority| authority.as_str().rsplit('@').next());
    let host = HeaderValue::from_str(host.unwrap_or_default()).map_err(io::Error::other)?;
    remove_hop_headers(request.headers_mut());
    request.headers_mut().insert(header::HOST, host);
    let (mut response, driver) = send(remote, request).await.map_err(io::Error::other)?;
    // The connection ends when the response's body is read or dropped.
    drop(driver.detach());
    remove_hop_headers(response.headers_mut());
    Ok(response.map(Body::new))
}

fn remove_hop_headers(headers: &mut HeaderMap) {
    for name in HOP_HEADERS {
        headers.remove(name);
    }
}
