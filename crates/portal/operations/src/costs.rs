//! What the key has paid.

use iono_client::costs::{CostReport, Costs, Grouping, Since};
use iono_client::{Client, Error, ErrorKind, Result};
use iono_jobs::JobStore;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::operations::Operations;

/// The length of the period unless its beginning is given.
const DEFAULT_DAYS: u32 = 30;

/// A period, and the rows into which its costs are divided.
#[derive(Debug, Default, Deserialize, JsonSchema)]
pub struct CostQuery {
    /// The first day in UTC, such as `2026-01-31`. By default the period has 30 days.
    pub since: Option<String>,
    /// The last day; by default today.
    pub until: Option<String>,
    /// Any of `day`, `service`, `kind` and `name`, with commas between them; by default `day,service,name`.
    pub by: Option<String>,
}

impl Operations {
    /// All that the key has paid in a period, also through other programs.
    pub async fn costs(&self, query: CostQuery) -> Result<CostReport> {
        let (costs, grouping) = query.read(&self.client, &self.store).await?;
        costs.report(grouping)
    }
}

impl CostQuery {
    /// The costs of the client's account, and how to add them up. `jobs` gives the leases of jobs their names.
    pub async fn read(self, client: &Client, jobs: &JobStore) -> Result<(Costs, Grouping)> {
        let Columns { grouping, by_kind } = columns(self.by.as_deref().unwrap_or("day,service,name"))?;
        let since = match self.since {
            Some(day) => Since::Day(day.parse()?),
            None => Since::LastDays(DEFAULT_DAYS),
        };
        let until = self.until.as_deref().map(str::parse).transpose()?;
        let mut costs = client.costs(since, until).await?;
        if by_kind {
            costs.group_by_kind();
        }
        jobs.name_costs(client, &mut costs).await?;
        Ok((costs, grouping))
    }
}

/// What a query tells rows apart by.
struct Columns {
    grouping: Grouping,
    by_kind: bool,
}

fn columns(names: &str) -> Result<Columns> {
    let mut by_kind = false;
    let mut grouping = Grouping { by_day: false, by_service: false, by_name: false };
    for column in names.split(',').map(str::trim).filter(|column| !column.is_empty()) {
        match column.to_ascii_lowercase().as_str() {
            "day" => grouping.by_day = true,
            "service" => grouping.by_service = true,
            "kind" => by_kind = true,
            "name" => grouping.by_name = true,
            _ => return Err(Error::new(ErrorKind::Usage, "`by` takes day, service, kind and name")),
        }
    }
    Ok(Columns { grouping, by_kind })
}
