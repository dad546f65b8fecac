//! HTTP interface of an operator: receives other operators' shares and shows the state of every task. It is
//! public, so a share is only accepted for its signature.
//!
//! A *share* is one operator's signature of the results of a *task*, which is the ranking of the orders whose bidding
//! closes in one block. The *root* is the hash of those results.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use iono_daemon::own_endpoint::Announced;
use iono_daemon::server::{self, Limits};
use iono_http::ErrorResponse;
use iono_quorum::SignedShare;
use iono_telemetry::Shutdown;
use serde_json::json;
use tokio::sync::{mpsc, oneshot, watch};

use crate::operator::{ReceivedShare, ShareReply};
use crate::task::TaskStatus;

/// Time for which an HTTP request waits for the operator to handle its share.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);
/// Limits on requests. The body's size is enough for a share with the results of two thousand orders.
const LIMITS: Limits = Limits { body_bytes: 512 * 1024, request_timeout: Duration::from_secs(10) };

#[derive(Clone)]
struct Shared {
    inbox: mpsc::Sender<ReceivedShare>,
    statuses: watch::Receiver<Arc<Vec<TaskStatus>>>,
    announced: watch::Receiver<Option<Announced>>,
}

/// Starts the server, which runs until shutdown.
pub(crate) fn serve(
    listen: SocketAddr,
    inbox: mpsc::Sender<ReceivedShare>,
    statuses: watch::Receiver<Arc<Vec<TaskStatus>>>,
    announced: watch::Receiver<Option<Announced>>,
    shutdown: &Shutdown,
) -> Result<()> {
    let routes = Router::new()
        .route("/v1/shares", post(receive_share))
        .route("/v1/tasks", get(tasks))
        .route("/v1/status", get(status))
        .with_state(Shared { inbox, statuses, announced });
    server::serve(listen, "shares", routes, LIMITS, shutdown)
}

async fn receive_share(
    State(shared): State<Shared>,
    Json(share): Json<SignedShare>,
) -> Result<Response, ErrorResponse> {
    let busy = |message| ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, "busy", message);
    let (answer, reply) = oneshot::channel();
    if shared.inbox.try_send((share, answer)).is_err() {
        return Err(busy("too many shares are waiting: try again"));
    }
    match tokio::time::timeout(REPLY_TIMEOUT, reply).await {
        Ok(Ok(reply)) => to_response(reply),
        _ => Err(busy("no answer in time: try again")),
    }
}

fn to_response(reply: ShareReply) -> Result<Response, ErrorResponse> {
    match reply {
        ShareReply::Accepted => Ok((StatusCode::ACCEPTED, Json(json!({ "state": "taken" }))).into_response()),
        ShareReply::Duplicate => Ok(Json(json!({ "state": "known" })).into_response()),
        ShareReply::NotMember => {
            let message = "this operator is not in the set, or was ejected";
            Err(ErrorResponse::new(StatusCode::FORBIDDEN, "not_member", message))
        }
        ShareReply::UnknownTask => {
            let message = "no order waits for this block and set here";
            Err(ErrorResponse::new(StatusCode::NOT_FOUND, "unknown_task", message))
        }
        ShareReply::OtherRoot => {
            let message = "the results here are others; show yours";
            Err(ErrorResponse::new(StatusCode::CONFLICT, "other_root", message))
        }
        ShareReply::InvalidShare(reason) => {
            Err(ErrorResponse::new(StatusCode::BAD_REQUEST, "bad_share", &reason))
        }
    }
}

async fn status(State(shared): State<Shared>) -> Response {
    let number = shared.announced.borrow().as_ref().map(|announced| announced.number);
    Json(json!({ "operator": number })).into_response()
}

async fn tasks(State(shared): State<Shared>) -> Response {
    let tasks = shared.statuses.borrow().clone();
    Json(tasks.as_slice()).into_response()
}
