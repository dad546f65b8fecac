//! `iono storage status` as text.

use iono_client::ErrorKind;
use iono_client::size::format_bytes;
use iono_client::time::format_span;
use iono_health::Kind;
use iono_storage::{Checkup, HolderStatus, Obstacle, Run, Status, UndoStatus, VaultHealth};
use iono_time::unix_now;

use super::view::printable_name;
use crate::commands::text::{date, or_dash, short_id};
use crate::output::{Report, format_pairs, table};

/// Money that lasts for a hundred years or more is shown without its number of days.
const MAX_SHOWN_DAYS: u64 = 36_500;

/// The status, with an exit code for monitoring.
pub(super) fn checked_report(checkup: &Checkup, health: &VaultHealth) -> Report {
    let mut report = report(checkup, health);
    match health.findings(unix_now()).first().map(|finding| finding.kind) {
        Some(Kind::VaultUnpaid) => report.status = ErrorKind::Funds as u8,
        Some(_) => report.status = ErrorKind::Provider as u8,
        None => {}
    }
    report
}

pub(super) fn report(checkup: &Checkup, health: &VaultHealth) -> Report {
    let status = &checkup.status;
    // The rent is added up from the holders, so it is unknown without them.
    let rent = (!status.holders.is_empty()).then(|| format!("{} a month", status.monthly_rent));
    let usual = [
        ("fund", short_id(status.fund)),
        ("indexer", status.indexer.address().to_owned()),
        ("objects", format!("{}, {}", status.objects, format_bytes(status.bytes))),
        ("written", or_dash(checkup.written_at.map(date))),
        ("copies", or_dash(copies(checkup))),
        ("reads", ability(checkup.read_obstacle)),
        ("writes", ability(checkup.write_obstacle)),
        ("rent", or_dash(rent)),
        ("money", money(status)),
        ("undo", undo_time(&checkup.undo)),
    ];
    let version_bytes = checkup.undo.version_bytes;
    let occasional = [
        ("versions", (version_bytes > 0).then(|| format_bytes(version_bytes))),
        ("standby", status.standby.as_ref().map(|standby| standby.address().to_owned())),
        ("fee", (status.fee != Default::default()).then(|| status.fee.to_string())),
        ("debt", debt(checkup)),
        ("top-up", top_up(checkup)),
        ("problem", status.problem.clone()),
        (
            "deletion",
            health
                .alarm
                .as_ref()
                .map(|alarm| format!("from {}, since {}", date(alarm.deletes_at), alarm.cause)),
        ),
    ];
    let mut pairs = Vec::from(usual);
    pairs.extend(occasional.into_iter().filter_map(|(label, value)| Some((label, value?))));
    pairs.extend(checkup.scheduled.iter().filter_map(schedule).map(|text| ("backup", text)));
    pairs.extend(health.backup_findings(unix_now()).iter().map(|finding| ("warning", finding.explanation())));

    let head = ["PROVIDER", "HEALTH", "BILLED", "PER TB", "A MONTH", "EARNED", "BY TRAFFIC"];
    let holders = table(&head, status.holders.iter().map(holder_row));
    let mut report = Report::new(checkup, format!("{}\n\n{holders}", format_pairs(&pairs)));
    report.json["alarm"] = serde_json::json!(health.alarm);
    report.json["findings"] = serde_json::json!(health.findings(unix_now()));
    report
}

/// The number of copies of the slice that has the fewest. What the holders themselves have confirmed is preferred to
/// what the indexer reports.
fn copies(checkup: &Checkup) -> Option<String> {
    if let Some(copies) = checkup.confirmed_copies {
        let unit = if copies.needed == 1 { "replicas" } else { "shards" };
        return Some(format!("{} of {} {unit} confirmed", copies.confirmed, copies.wanted));
    }
    let status = &checkup.status;
    let replicas = status.min_replicas.map(|fewest| format!("{fewest} of {} replicas", status.replicas));
    let shards = status.min_shards.map(|fewest| format!("{fewest} of 10 shards"));
    let reported: Vec<String> = replicas.into_iter().chain(shards).collect();
    (!reported.is_empty()).then(|| format!("{}, by the indexer's word", reported.join(" and ")))
}

fn schedule(run: &Run) -> Option<String> {
    Some(format!("{} is expected every {}", printable_name(&run.folder), format_span(run.interval_seconds?)))
}

fn ability(obstacle: Option<Obstacle>) -> String {
    obstacle.map_or_else(|| "work".to_owned(), |obstacle| format!("fail, since {obstacle}"))
}

fn money(status: &Status) -> String {
    match status.days_left {
        Some(days) if days < MAX_SHOWN_DAYS => format!("{}, for {days} days", status.money_left),
        _ => status.money_left.to_string(),
    }
}

fn undo_time(undo: &UndoStatus) -> String {
    if undo.is_locked {
        return format!("locked, so all since {} is kept while the fund pays", date(undo.earliest));
    }
    format!("{} days, for which {} are kept", undo.days, format_bytes(undo.kept_bytes))
}

fn debt(checkup: &Checkup) -> Option<String> {
    let debt = checkup.debt.as_ref()?;
    if checkup.top_up.is_some() {
        return Some(debt.to_string());
    }
    Some(format!("{debt}, for which the fund has the money; `iono storage pay AMOUNT` pays it now"))
}

fn top_up(checkup: &Checkup) -> Option<String> {
    let amount = checkup.top_up.as_ref()?.plain();
    let fund = short_id(checkup.status.fund);
    Some(format!("`iono usage top-up {fund} {amount}` covers all debts, the collateral and a month's rent"))
}

fn holder_row(holder: &HolderStatus) -> Vec<String> {
    vec![
        holder.provider.to_string(),
        format!("{:?}", holder.health).to_lowercase(),
        format_bytes(holder.bytes),
        or_dash(holder.price.map(|price| format!("${price}"))),
        holder.monthly_rent.plain(),
        holder.earned.plain(),
        holder.earned_by_traffic.plain(),
    ]
}
