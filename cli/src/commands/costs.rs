//! `iono costs`: what the key has paid, by day, service and name.

use iono_client::costs::{CostReport, CostRow, Grouping, Since};
use iono_client::{Amount, Error, ErrorKind, Result};

use super::text::or_dash;
use crate::args::money::{self, CostColumn};
use crate::context::Context;
use crate::output::{Report, table};

/// The length of the period unless its beginning is given.
const DEFAULT_DAYS: u32 = 30;

pub(crate) async fn run(context: &Context, args: &money::Costs) -> Result<Report> {
    if args.csv && context.output.json {
        return Err(Error::new(ErrorKind::Usage, "--csv and --json are two formats").hint("leave one out"));
    }
    let since = match args.since {
        Some(day) => Since::Day(day),
        None if args.all => Since::Launch,
        None => Since::LastDays(DEFAULT_DAYS),
    };
    let grouping = Grouping {
        by_day: args.by.contains(&CostColumn::Day),
        by_service: args.by.contains(&CostColumn::Service),
        by_name: args.by.contains(&CostColumn::Name),
    };
    let client = context.client().await?;
    #[cfg_attr(not(feature = "jobs"), expect(unused_mut, reason = "only jobs and vaults get names here"))]
    let mut costs = client.costs(since, args.until).await?;
    #[cfg(feature = "jobs")]
    context.home.jobs().name_costs(client, &mut costs).await?;
    #[cfg(feature = "storage")]
    if grouping.by_name && costs.has(iono_client::costs::Service::Storage) {
        name_vaults(context, &mut costs).await;
    }
    let report = costs.report(grouping)?;
    for gap in &report.gaps {
        context.output.warn(&gap.to_string());
    }
    let text = if args.csv { report.to_csv() } else { format_report(&report, grouping) };
    Ok(Report::new(&report, text))
}

/// Only a vault's journal has its name. The costs are right without it, so slow holders are not waited for.
#[cfg(feature = "storage")]
pub(crate) async fn name_vaults(context: &Context, costs: &mut iono_client::costs::Costs) {
    const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);
    let list = async { iono_storage::Vault::all(&context.vault_access(String::new()).await?).await };
    let Ok(Ok(vaults)) = tokio::time::timeout(TIMEOUT, list).await else {
        context.output.note("vaults are shown by their funds; `iono storage vaults` has their names");
        return;
    };
    for vault in vaults {
        if let Some(name) = &vault.name {
            costs.name_vault(vault.fund, name);
        }
    }
}

fn format_report(report: &CostReport, grouping: Grouping) -> String {
    let period = match report.since {
        Some(since) => format!("from {since} to {}", report.until),
        None => format!("until {}", report.until),
    };
    if report.rows.is_empty() {
        return format!("no costs {period}");
    }
    let mut head = Vec::new();
    head.extend(grouping.by_day.then_some("DAY"));
    head.extend(grouping.by_service.then_some("SERVICE"));
    head.extend(grouping.by_name.then_some("NAME"));
    head.extend(["USAGE", "FEES", "TOTAL", "GAS IN ETHER"]);
    let rows = table(&head, report.rows.iter().map(|row| cells(row, grouping)));
    let mut sums: Vec<String> = report.totals.iter().map(|total| total.total.to_string()).collect();
    sums.push(format!("{} for gas", report.gas));
    format!("{rows}\n\n{period}: {}", sums.join(" and "))
}

fn cells(row: &CostRow, grouping: Grouping) -> Vec<String> {
    let mut cells = Vec::new();
    cells.extend(grouping.by_day.then(|| or_dash(row.day.as_ref())));
    cells.extend(row.service.map(|service| service.to_string()));
    cells.extend(grouping.by_name.then(|| or_dash(row.name.as_ref())));
    cells.push(or_dash(row.usage.as_ref().map(Amount::plain)));
    cells.push(or_dash(row.fees.as_ref().map(Amount::plain)));
    cells.push(or_dash(row.total.as_ref()));
    cells.push(row.gas.plain());
    cells
}
