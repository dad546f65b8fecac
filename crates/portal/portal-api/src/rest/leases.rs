//! Requests about the market and leases. Answers are those of the commands with `--json`.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use futures::{StreamExt as _, TryStreamExt as _};
use iono_bindings::OrderWords;
use iono_client::lease::{Closed, LeaseSummary, LeaseUsage, LogLine, LogQuery, Status};
use iono_client::leases::order_words;
use iono_client::market::{Market, MarketQuery, QuoteOptions};
use iono_client::order::{Deployed, Price};
use iono_client::{Error, ErrorContext as _, ErrorKind, OrderOptions, Result};
use iono_primitives::OrderState;
use serde::Deserialize;

use super::{Server, parse};
use crate::manifest_input::ManifestInput;
use crate::refusal::Answered;

const MAX_LOG_LINES_PER_REPLICA: u32 = 1_000;
const MAX_LOG_LINES: usize = 10_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LeaseRequest {
    manifest: ManifestInput,
    max_rate: Option<String>,
    duration: Option<u32>,
}

pub(super) async fn market(State(server): State<Arc<Server>>) -> Answered<Market> {
    Ok(Json(server.client.market(&MarketQuery::default()).await?))
}

pub(super) async fn list(State(server): State<Arc<Server>>) -> Answered<Vec<LeaseSummary>> {
    Ok(Json(server.client.leases(false).await?.leases))
}

pub(super) async fn status(State(server): State<Arc<Server>>, Path(lease): Path<u64>) -> Answered<Status> {
    Ok(Json(server.client.lease(lease).status().await?))
}

pub(super) async fn stats(
    State(server): State<Arc<Server>>,
    Path(lease): Path<u64>,
) -> Answered<Option<LeaseUsage>> {
    Ok(Json(server.client.lease(lease).usage().await?.try_next().await?))
}

pub(super) async fn logs(
    State(server): State<Arc<Server>>,
    Path(lease): Path<u64>,
) -> Answered<Vec<LogLine>> {
    let query = LogQuery { tail: Some(MAX_LOG_LINES_PER_REPLICA), ..LogQuery::default() };
    Ok(Json(server.client.lease(lease).logs(&query).await?.take(MAX_LOG_LINES).try_collect().await?))
}

pub(super) async fn close(State(server): State<Arc<Server>>, Path(lease): Path<u64>) -> Answered<Closed> {
    Ok(Json(server.client.lease(lease).close().await?))
}

/// A task of its own finishes the deployment also if the caller is gone.
pub(super) async fn deploy(State(server): State<Arc<Server>>, body: Bytes) -> Answered<Deployed> {
    let deployed = tokio::spawn(order(server, parse(&body)?)).await;
    Ok(Json(deployed.or_fail(ErrorKind::Failed, "the deployment broke off")??))
}

/// The order's whole reserve counts as spent, once it has a lease.
async fn order(server: Arc<Server>, request: LeaseRequest) -> Result<Deployed> {
    let LeaseRequest { manifest, max_rate, duration } = request;
    let manifest = manifest.decode()?;
    let price = Price { token: Some(server.token.id.to_string()), max_rate, duration };
    let quote = QuoteOptions { price: price.clone(), blocks: 0, timeout: None };
    let reserve = server.client.quote(&manifest, &quote).await?.reserve.units;
    server.spending.reserve(reserve)?;
    let timeout = OrderOptions::default().timeout + manifest.ready_within();
    let options = OrderOptions { price, timeout, ..OrderOptions::default() };
    let order =
        server.client.place_order_within(&manifest, &options, reserve).await.inspect_err(|error| {
            // After other failures it may still be mined.
            if matches!(error.kind, ErrorKind::Usage | ErrorKind::Manifest | ErrorKind::NoMatch) {
                server.spending.release(reserve);
            }
        })?;
    let id = order.id();
    let deployed = order.wait().await;
    let is_unmatched =
        |order: OrderWords| matches!(order.order_state(), Some(OrderState::Void | OrderState::Cancelled));
    if deployed.is_err() && order_words(server.client.chain(), id).await.is_ok_and(is_unmatched) {
        server.spending.release(reserve);
    }
    deployed.map_err(|error| Error { message: format!("order {id}: {error}"), ..error })
}
