//! HTTP interface of an operator: receives ballots and proposed reports, signs eras, and shows slots and records. It is
//! public, so a body may only be as long as the slots need, and a ballot or report counts only with its operator's
//! signature.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use anyhow::Result;
use axum::extract::{Path, Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use iono_bindings::EraSummary;
use iono_challenge::Ballot;
use iono_operator_node::server::{self, Limits, refuse};
use iono_slots::now;
use iono_telemetry::Shutdown;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::node::Node;
use crate::proposal::{Proposal, ReportShare};
use crate::signing::sign_report;
use crate::slot::ActiveSlot;

/// A report with all ballots may take seconds to receive and to count.
const LIMITS: Limits = Limits { body_bytes: 4096, request_timeout: Duration::from_secs(30) };

/// Why a request is refused.
struct Refusal {
    status: StatusCode,
    error: &'static str,
    message: String,
}

impl Refusal {
    fn new(status: StatusCode, error: &'static str, message: impl Into<String>) -> Self {
        Self { status, error, message: message.into() }
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        refuse(self.status, self.error, &self.message)
    }
}

/// Starts the server, which runs until shutdown.
pub(crate) fn serve(listen: SocketAddr, node: Arc<Node>, shutdown: &Shutdown) -> Result<()> {
    let routes = Router::new()
        .route("/v1/ballots", post(receive_ballot))
        .route("/v1/reports", post(receive_proposal))
        .route("/v1/eras", post(sign_era))
        .route("/v1/eras/latest", get(latest_era))
        .route("/v1/status", get(status))
        .route("/v1/slots/{slot}", get(slot_status))
        .with_state(node);
    server::serve(listen, "ballots", routes, LIMITS, shutdown)
}

async fn receive_ballot(State(node): State<Arc<Node>>, request: Request) -> Result<Response, Refusal> {
    let ballot: Ballot = read(request, node.slots.body_limits().0).await?;
    let slot = find(&node, ballot.slot, ballot.seed)?;
    let Some(member) = slot.set.member(ballot.operator) else {
        return Err(Refusal::new(
            StatusCode::FORBIDDEN,
            "not_member",
            "this operator is not in the slot's set",
        ));
    };
    let (domain, key, operator) = (node.deployment.domain, member.key, ballot.operator);
    let verified = tokio::task::spawn_blocking(move || ballot.verify(&domain, &key).map(|()| ballot)).await;
    let ballot = match verified {
        Ok(Ok(ballot)) => ballot,
        Ok(Err(error)) => return Err(Refusal::new(StatusCode::BAD_REQUEST, "bad_ballot", error.to_string())),
        Err(_) => return Err(Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "busy", "try again")),
    };
    tracing::debug!(slot = slot.plan.slot, operator, "has voted");
    if slot.add_ballot(ballot, slot.turn_at(now())) {
        return Ok((StatusCode::ACCEPTED, Json(json!({ "state": "taken" }))).into_response());
    }
    Err(Refusal::new(
        StatusCode::CONFLICT,
        "too_late",
        "the ballots of this turn are counted; the next one counts it",
    ))
}

async fn receive_proposal(State(node): State<Arc<Node>>, request: Request) -> Result<Response, Refusal> {
    let proposal: Proposal = read(request, node.slots.body_limits().1).await?;
    let slot = find(&node, proposal.slot, proposal.seed)?;
    check_proposal(&node, &slot, &proposal)?;
    match sign_report(&node, &slot, proposal.turn, proposal.ballots).await {
        Ok(signed) => Ok(Json(ReportShare { signature: signed.signature.to_bytes().into() }).into_response()),
        Err(error) => {
            let error = format!("{error:#}");
            tracing::warn!(slot = slot.plan.slot, turn = proposal.turn, error, "not signed");
            Err(Refusal::new(StatusCode::CONFLICT, "not_signed", error))
        }
    }
}

/// Refuses a report that is not by the operator whose turn it is, or that leaves out this operator's ballot.
fn check_proposal(node: &Node, slot: &ActiveSlot, proposal: &Proposal) -> Result<(), Refusal> {
    let (now, turn) = (now(), proposal.turn);
    // The operators' clocks differ a little.
    let tolerance = slot.times.turn / 4 + 1;
    let is_present = slot.turn_at(now + tolerance).is_some_and(|latest| turn <= latest)
        && slot.turn_at(now.saturating_sub(tolerance)).is_none_or(|earliest| turn >= earliest);
    let submitter = slot.set.member(slot.submitter(turn));
    let is_signed =
        submitter.is_some_and(|member| proposal.is_signed_by(&node.deployment.domain, &member.key));
    if !is_present || !is_signed {
        return Err(Refusal::new(
            StatusCode::FORBIDDEN,
            "not_your_turn",
            "another operator may submit the report now",
        ));
    }
    let own = node.number();
    let is_counted = proposal.ballots.iter().any(|ballot| Some(ballot.operator) == own);
    if slot.was_delivered(turn) && !is_counted {
        return Err(Refusal::new(
            StatusCode::CONFLICT,
            "ballot_missing",
            "you took our ballot, but do not count it",
        ));
    }
    Ok(())
}

/// Anybody gets the signature of the summary that follows from the chain's logs.
async fn sign_era(State(node): State<Arc<Node>>, request: Request) -> Result<Json<ReportShare>, Refusal> {
    let summary: EraSummary = read(request, LIMITS.body_bytes).await?;
    let due = node.eras.borrow().due.clone().filter(|due| due.records.summary == summary);
    let due = due.ok_or_else(|| {
        Refusal::new(
            StatusCode::NOT_FOUND,
            "unknown_era",
            "this is not the summary of the era that is due here",
        )
    })?;
    Ok(Json(ReportShare { signature: due.signature(&node.key).to_bytes().into() }))
}

async fn latest_era(State(node): State<Arc<Node>>) -> Result<Response, Refusal> {
    let closed = node.eras.borrow().closed.clone();
    let closed = closed.ok_or_else(|| {
        Refusal::new(StatusCode::NOT_FOUND, "unknown_era", "the records of no closed era are known here")
    })?;
    Ok(([(header::CONTENT_TYPE, "application/json")], closed.json.clone()).into_response())
}

async fn status(State(node): State<Arc<Node>>) -> Response {
    let slot = node.deployment.slots.at(now());
    let version = env!("CARGO_PKG_VERSION");
    Json(json!({ "operator": node.number(), "version": version, "clock": now(), "slot": slot }))
        .into_response()
}

async fn slot_status(State(node): State<Arc<Node>>, Path(slot): Path<u64>) -> Response {
    match node.slots.get(slot) {
        Some(slot) => Json(slot.status(now())).into_response(),
        None => {
            let message = "only the present slot and the last are here";
            Refusal::new(StatusCode::NOT_FOUND, "unknown_slot", message).into_response()
        }
    }
}

/// Reads and parses a body of at most `limit` bytes.
async fn read<T: DeserializeOwned>(request: Request, limit: usize) -> Result<T, Refusal> {
    let body = axum::body::to_bytes(request.into_body(), limit).await.map_err(|_| {
        Refusal::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            "too_long",
            "longer than the present slots need, or broken off",
        )
    })?;
    serde_json::from_slice(&body)
        .map_err(|error| Refusal::new(StatusCode::BAD_REQUEST, "bad_body", error.to_string()))
}

/// A slot that is under way here, with the same seed.
fn find(node: &Node, slot: u64, seed: B256) -> Result<Arc<ActiveSlot>, Refusal> {
    let found = node.slots.get(slot).filter(|slot| slot.plan.seed == seed);
    found.ok_or_else(|| {
        Refusal::new(StatusCode::NOT_FOUND, "unknown_slot", "this slot, or its seed, is not known here (yet)")
    })
}
