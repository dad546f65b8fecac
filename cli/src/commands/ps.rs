//! `iono ps`: the orders and leases that the key may reach, with warnings when their funds run out.

use iono_client::costs::LeaseBill;
use iono_client::funds::Access;
use iono_client::lease::{LeaseHealth, LeaseList, LeaseSummary};
use iono_client::{Result, time};
use iono_primitives::CloseReason;
use serde::Serialize;

use super::status::{Outlook, renewal};
use super::text::date;
use crate::args::lease::Ps;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct Listed {
    #[serde(flatten)]
    summary: LeaseSummary,
    /// What the lease has cost; read only with `--all`.
    #[serde(flatten)]
    bill: Option<LeaseBill>,
    #[serde(flatten)]
    outlook: Outlook,
    /// The name of the spending key that pays for the lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    spending_key: Option<String>,
}

/// The columns that a table has only if they tell something.
#[derive(Clone, Copy)]
struct Columns {
    renewal: bool,
    escrow: bool,
}

pub(crate) async fn run(context: &Context, args: &Ps) -> Result<Report> {
    let owner = context.address().await?;
    let mut overview = context.client().await?.lease_overview(args.all).await?;

    // Warn of what needs attention.
    for (lease, until) in &overview.volumes_kept_until {
        let until = time::format_timestamp(until.saturating_mul(1_000));
        context.output.warn(&format!(
            "lease {lease} has ended, and its files are deleted at {until}; \
             `iono cp` gets them, or `iono jobs fetch` for a job"
        ));
    }
    let healths: Vec<LeaseHealth> =
        overview.list.leases.iter().filter_map(|lease| overview.health_of(lease)).collect();
    for finding in LeaseHealth::findings_of(&healths) {
        context.output.warn(&finding.to_string());
    }

    let LeaseList { leases, omitted } = overview.list;
    if leases.is_empty() {
        context.output.note(&if omitted == 0 {
            format!("{owner} has no leases")
        } else {
            format!("no live lease; --all shows {omitted} that ended")
        });
        return Ok(Report::new(&leases, ""));
    }

    // Join each lease with its renewal, its provider's notice and the name of its spending key.
    let mut head = vec!["LEASE", "NAME", "STATE", "READY", "URL", "LEFT", "PRICE", "PROVIDER"];
    let mut listed = Vec::new();
    for summary in leases {
        let renewal = overview.renewals.remove(&summary.order);
        let outlook = Outlook { renewal, notice: overview.notices.remove(&summary.order) };
        let spending_key = overview.key_names.get(&summary.wallet).cloned();
        listed.push(Listed { summary, bill: None, outlook, spending_key });
    }

    // Add the optional columns, in the order in which `row` fills them.
    let columns = Columns {
        renewal: listed.iter().any(|entry| entry.outlook.renewal.is_some()),
        // The escrow account matters when it tells the leases of others from one's own.
        escrow: context.output.verbose
            || listed
                .iter()
                .any(|entry| entry.summary.access != Access::Owner || entry.spending_key.is_some()),
    };
    if columns.renewal {
        head.push("RENEWS");
    }
    #[cfg(feature = "jobs")]
    {
        // A job's lease is shown under the job's name.
        let mut names = context.home.jobs().names_by_lease(context.client().await?).await?;
        for Listed { summary, .. } in &mut listed {
            summary.name = names.remove(&summary.order).or(summary.name.take());
        }
    }
    if args.all {
        head.extend(["STARTED", "ENDED", "COST"]);
        let orders = listed.iter().map(|entry| entry.summary.order).collect();
        let mut bills = context.client().await?.lease_bills(orders).await?;
        for entry in &mut listed {
            entry.bill = Some(bills.remove(&entry.summary.order).unwrap_or_default());
        }
    }
    if columns.escrow {
        head.push("ESCROW ACCOUNT");
    }
    let rows = listed.iter().map(|entry| row(entry, columns));
    Ok(Report::new(&listed, table(&head, rows)))
}

fn row(listed: &Listed, columns: Columns) -> Vec<String> {
    let entry = &listed.summary;
    let dash = || "–".to_owned();
    let mut cells = vec![
        entry.order.to_string(),
        entry.name.clone().unwrap_or_else(dash),
        state(entry),
        entry.ready.zip(entry.desired).map_or_else(dash, |(ready, desired)| format!("{ready}/{desired}")),
        entry.urls.first().cloned().unwrap_or_else(dash),
        entry.seconds_left.map_or_else(dash, time::format_span),
        entry.rate_per_hour.to_string(),
        entry.provider.map_or_else(dash, |provider| provider.to_string()),
    ];
    if columns.renewal {
        cells.push(listed.outlook.renewal.as_ref().map_or_else(dash, renewal::summary));
    }
    if let Some(bill) = &listed.bill {
        cells.push(bill.started_at.map_or_else(dash, date));
        cells.push(bill.ended_at.map_or_else(dash, date));
        cells.push(bill.cost.as_ref().map_or_else(dash, ToString::to_string));
    }
    if columns.escrow {
        cells.push(match (&listed.spending_key, entry.access) {
            (Some(name), _) => format!("{} (key {name})", entry.wallet),
            (None, Access::Owner) => entry.wallet.to_string(),
            (None, Access::Read) => format!("{} (delegate, reads)", entry.wallet),
            (None, Access::Write) => format!("{} (delegate)", entry.wallet),
        });
    }
    cells
}

fn state(entry: &LeaseSummary) -> String {
    match entry.close_reason {
        Some(reason) => close_summary(reason, entry),
        None if entry.state == "void" => "void: no provider took it; refunded".to_owned(),
        None => entry.state.to_owned(),
    }
}

/// Why a lease is closed, and how its services exited if the provider still knows.
fn close_summary(reason: CloseReason, entry: &LeaseSummary) -> String {
    let exits = entry.services.iter().flatten().filter_map(|service| {
        let exit = service.last_exit.as_ref()?;
        Some(format!("{} ended with code {} ({})", service.name, exit.code, exit.reason))
    });
    let exits = exits.collect::<Vec<_>>().join(", ");
    if exits.is_empty() { format!("closed: {reason}") } else { format!("closed: {reason}; {exits}") }
}
