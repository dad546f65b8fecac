//! What the page reads of leases.

use std::sync::Arc;

use axum::extract::Path;
use axum::routing::get;
use axum::{Json, Router};
use iono_client::Amount;
use iono_client::lease::{LeaseDetails, LeaseSummary, OrderDetails, Status};
use iono_client::leases::existing_lease;
use iono_client::providers::Provider;
use iono_health::Finding;
use iono_manifest::VolumeKind;
use iono_time::HOUR;
use schemars::JsonSchema;
use serde::Serialize;

use super::portal::{Portal, Tenant};
use super::{logs, shell};
use crate::handler_error::Answered;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new()
        .route("/api/leases", get(list))
        .route("/api/leases/{lease}", get(status))
        .route("/api/leases/{lease}/facts", get(facts))
        .route("/api/leases/{lease}/logs", get(logs::read))
        .route("/api/leases/{lease}/shell", get(shell::open))
}

/// What a lease's status does not tell.
#[derive(Serialize, JsonSchema)]
pub(super) struct LeaseFacts {
    name: Option<String>,
    /// The images of the lease's services. It is empty if neither this machine nor the provider has the manifest.
    images: Vec<String>,
    has_persistent_volume: bool,
    region: String,
    /// What a further hour costs, with the payer's fee.
    hour_with_fee: Amount,
}

/// A lease in the list.
#[derive(Serialize, JsonSchema)]
pub(super) struct ListedLease {
    #[serde(flatten)]
    summary: LeaseSummary,
    /// What needs the tenant's attention.
    findings: Vec<Finding>,
}

/// An order or a lease on its own page.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
pub(super) enum ShownLease {
    Order(OrderDetails),
    Lease {
        #[serde(flatten)]
        details: Box<LeaseDetails>,
        /// What needs the tenant's attention.
        findings: Vec<Finding>,
    },
}

async fn list(Tenant(client): Tenant) -> Answered<Vec<ListedLease>> {
    let overview = client.lease_overview(true).await?;
    let listed = |summary: &LeaseSummary| ListedLease {
        summary: summary.clone(),
        findings: overview.health_of(summary).map(|health| health.findings()).unwrap_or_default(),
    };
    Ok(Json(overview.list.leases.iter().map(listed).collect()))
}

async fn status(Tenant(client): Tenant, Path(lease): Path<u64>) -> Answered<ShownLease> {
    let lease = client.lease(lease);
    let details = match lease.status().await? {
        Status::Order(order) => return Ok(Json(ShownLease::Order(order))),
        Status::Lease(details) => details,
    };
    let mut findings = Vec::new();
    if let Some(health) = details.health() {
        let (renewal, notice) = tokio::try_join!(lease.renewal(), lease.notice())?;
        findings = health.with_outlook(renewal.as_ref(), notice).findings();
    }
    Ok(Json(ShownLease::Lease { details, findings }))
}

async fn facts(Tenant(client): Tenant, Path(lease): Path<u64>) -> Answered<LeaseFacts> {
    let words = existing_lease(client.chain(), lease).await?;
    let tokens = client.tokens().await?;
    let hour_with_fee = words.rate().extension_cost(0, HOUR, words.decimals, words.payer_fee);
    let agreed = client.lease(lease).manifest().await;
    let services = agreed.as_ref().map(|agreed| agreed.manifest.manifest().services.as_slice());
    let services = services.unwrap_or_default();
    Ok(Json(LeaseFacts {
        name: client.lease_name(lease).await?,
        images: services.iter().map(|service| service.image.clone()).collect(),
        has_persistent_volume: services
            .iter()
            .flat_map(|service| &service.volumes)
            .any(|volume| volume.kind == VolumeKind::Persistent),
        region: Provider::load(client.chain(), words.provider).await?.region().to_string(),
        hour_with_fee: tokens.by_id(words.token)?.amount(hour_with_fee),
    }))
}
