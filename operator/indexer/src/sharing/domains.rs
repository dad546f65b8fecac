//! The own domains of sites: the owners' requests, and the start of their server.

use std::sync::Arc;

use alloy::primitives::B256;
use anyhow::Result;
use axum::extract::{Path, State};
use axum::routing::{get, post};
use axum::{Extension, Router};
use iono_sharing::{DomainOverview, SiteDomain};
use iono_sharing_server::{DomainSettings, Domains, Sharing};
use iono_storage_api::server::{Caller, Record};
use iono_telemetry::Shutdown;

use super::{HandlerResult, bind};
use crate::node::Node;

type Shared = State<(Arc<Node>, Arc<Domains>)>;

/// Returns the routes for owners, who tell by their absence that an indexer serves no domains.
pub(super) async fn start(
    node: &Arc<Node>,
    sharing: &Arc<Sharing>,
    settings: &DomainSettings,
    data_dir: &std::path::Path,
    shutdown: &Shutdown,
) -> Result<Router> {
    let domains = Arc::new(Domains::open(Arc::clone(sharing), settings, data_dir).await?);
    let http = bind(settings.listen_http).await?;
    let https = bind(settings.listen_https).await?;
    shutdown.spawn_cancellable("domains", Arc::clone(&domains).run(http, https));
    Ok(Router::new()
        .route("/v1/vaults/{vault}/domains", get(overview).post(add))
        .route("/v1/vaults/{vault}/domains/delete", post(delete))
        .with_state((Arc::clone(node), domains)))
}

async fn overview(
    State((node, domains)): Shared,
    Extension(caller): Extension<Caller>,
    Path(vault): Path<B256>,
) -> HandlerResult<DomainOverview> {
    node.find_for(caller, vault)?;
    domains.overview(vault).await.map(Record)
}

async fn add(
    State((node, domains)): Shared,
    Extension(caller): Extension<Caller>,
    Path(vault): Path<B256>,
    Record(claim): Record<SiteDomain>,
) -> HandlerResult<()> {
    node.find_for(caller, vault)?;
    domains.add(vault, &claim).await.map(Record)
}

async fn delete(
    State((node, domains)): Shared,
    Extension(caller): Extension<Caller>,
    Path(vault): Path<B256>,
    Record(claim): Record<SiteDomain>,
) -> HandlerResult<()> {
    node.find_for(caller, vault)?;
    domains.delete(vault, &claim).await.map(Record)
}
