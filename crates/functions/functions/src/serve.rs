//! A server on this machine that signs calls for plain HTTP clients.

use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use iono_client::ErrorKind;
use iono_http::ErrorResponse;
use iono_rounds::Status;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use crate::caller::Caller;

/// The most calls that run at once. It is below the number that nodes take from one caller.
const MAX_OPEN_CALLS: usize = 24;

struct Server {
    caller: Caller,
    open_calls: Semaphore,
}

/// Answers `POST /` with the output, until the future is dropped.
pub async fn run(caller: Caller, listener: TcpListener) -> std::io::Result<()> {
    let router =
        Router::new().route("/", post(call)).layer(DefaultBodyLimit::max(iono_runner_api::MAX_BYTES));
    let server = Server { caller, open_calls: Semaphore::new(MAX_OPEN_CALLS) };
    iono_http::serve_unlimited(listener, router.with_state(Arc::new(server))).await;
    Ok(())
}

async fn call(
    State(server): State<Arc<Server>>,
    headers: HeaderMap,
    input: Bytes,
) -> Result<Response, ErrorResponse> {
    // Browsers name the origin of every POST, so no web page spends the budget.
    if headers.contains_key(header::ORIGIN) {
        return Err(ErrorResponse::text(StatusCode::FORBIDDEN, "web pages may not call this server\n"));
    }
    let _permit = server.open_calls.acquire().await;
    let result = server.caller.call(input.into()).await.map_err(|error| {
        let status = if error.kind == ErrorKind::Funds {
            StatusCode::PAYMENT_REQUIRED
        } else {
            StatusCode::BAD_GATEWAY
        };
        ErrorResponse::text(status, error.message + "\n")
    })?;
    let (code, body) = match result.status {
        Status::Ok => (StatusCode::OK, result.output.0),
        Status::Failed => (StatusCode::UNPROCESSABLE_ENTITY, result.output.0),
        _ => (StatusCode::CONFLICT, "the nodes disagree on the output\n".into()),
    };
    let headers = [("iono-call", result.call.to_string()), ("iono-price", result.price.plain())];
    Ok((code, headers, body).into_response())
}
