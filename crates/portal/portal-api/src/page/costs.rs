//! What the account has paid, as `iono costs` tells it.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::routing::get;
use axum::{Json, Router};
use iono_client::costs::CostReport;
use iono_operations::CostQuery;

use super::portal::{Portal, Reader};
use crate::handler_error::{Answered, HandlerError};

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new().route("/api/costs", get(report)).route("/api/costs.csv", get(csv))
}

async fn report(
    State(portal): State<Arc<Portal>>,
    Reader(client): Reader,
    Query(query): Query<CostQuery>,
) -> Answered<CostReport> {
    #[cfg_attr(not(feature = "storage"), expect(unused_mut, reason = "only vaults get names here"))]
    let (mut costs, grouping) = query.read(&client, &portal.machine.job_store()?).await?;
    #[cfg(feature = "storage")]
    if grouping.by_name
        && costs.has(iono_client::costs::Service::Storage)
        && portal.machine.terminal_account()? == Some(client.address().await?)
    {
        portal.machine.name_vaults(&mut costs).await?;
    }
    Ok(Json(costs.report(grouping)?))
}

async fn csv(
    portal: State<Arc<Portal>>,
    client: Reader,
    query: Query<CostQuery>,
) -> Result<String, HandlerError> {
    let Json(report) = report(portal, client, query).await?;
    Ok(report.to_csv())
}
