//! Vaults, their objects and their holders as text.

use std::fmt::Display;

use iono_client::ErrorKind;
use iono_client::size::format_bytes;
use iono_health::Kind;
use iono_storage::{
    Debt, HolderStatus, Matches, SnapshotInfo, Status, Transferred, UndoStatus, UndoTime, VaultHealth,
};
use iono_time::unix_now;

use crate::commands::text::{date, or_dash, short_id};
use crate::output::{Output, Report, format_pairs, table};

/// Money that lasts for a hundred years or more is shown without its number of days.
const MAX_SHOWN_DAYS: u64 = 36_500;

/// `verb` says what happened to the objects, such as "fetched".
pub(super) fn transferred(output: &Output, verb: &str, done: &Transferred) -> Report {
    warn_of_skipped(output, &done.skipped);
    Report::new(done, format!("{verb} {}, {}", count_of_objects(done.objects), format_bytes(done.bytes)))
}

pub(super) fn count_of_objects(count: usize) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} object{plural}")
}

pub(super) fn warn_of_skipped(output: &Output, reasons: &[String]) {
    for why in reasons {
        output.warn(&format!("left out: {why}"));
    }
}

pub(super) fn debts(debts: &[Debt]) -> Report {
    if debts.is_empty() {
        return Report::new(&debts, "no holder is unpaid");
    }
    let rows = debts.iter().map(|debt| {
        let paid = if debt.is_paid { "yes" } else { "no" };
        vec![debt.provider.to_string(), debt.amount.to_string(), paid.to_owned()]
    });
    Report::new(&debts, table(&["PROVIDER", "ASKS FOR", "PAID"], rows))
}

pub(super) fn lock(is_locked: bool) -> Report {
    let text = if is_locked {
        "the vault is locked; `iono storage log` shows its commits, and `iono storage get --at` reads them"
    } else {
        "the vault is open again, also for its credential"
    };
    Report::new(&serde_json::json!({ "is_locked": is_locked }), text)
}

pub(super) fn snapshot(info: &SnapshotInfo) -> Report {
    let fate = if info.may_trim {
        "holders may delete them after the undo time"
    } else {
        "holders keep them: that ends with --trim, if a standby answers and knows snapshots"
    };
    Report::new(info, format!("new machines skip {} commits; {fate}", info.replaced_commits))
}

pub(super) fn matches(output: &Output, found: &Matches) -> Report {
    if found.skipped > 0 {
        output.warn(&format!("{} left out: {}", found.skipped, found.reasons.join("; ")));
    }
    if found.is_truncated {
        output.warn("more objects match; a result has at most --limit objects and 16 MiB");
    }
    let mut text = String::new();
    for document in &found.documents {
        text += &format!("{}  {}\n", printable_name(&document.name), document.value);
    }
    Report::new(found, text)
}

/// A line break in a name could fake another line of a list.
pub(super) fn printable_name(name: &impl Display) -> String {
    name.to_string().replace(char::is_control, "\u{fffd}")
}

/// The status, with an exit code for monitoring.
pub(super) fn checked_status(found: &Status, undo: &UndoStatus, health: &VaultHealth) -> Report {
    let mut report = status(found, undo, health);
    match health.findings(unix_now()).first().map(|finding| finding.kind) {
        Some(Kind::VaultUnpaid) => report.status = ErrorKind::Funds as u8,
        Some(_) => report.status = ErrorKind::Provider as u8,
        None => {}
    }
    report
}

pub(super) fn status(status: &Status, undo: &UndoStatus, health: &VaultHealth) -> Report {
    let lasts = match status.days_left {
        Some(days) if days < MAX_SHOWN_DAYS => format!(", for {days} days"),
        _ => String::new(),
    };
    // The rent is added up from the holders, so it is unknown without them.
    let rent = (!status.holders.is_empty()).then(|| format!("{} a month", status.monthly_rent));
    let replicas = status.min_replicas.map(|fewest| format!("{fewest} of {}", status.replicas));
    let mut pairs = vec![
        ("fund", short_id(status.fund)),
        ("indexer", status.indexer.address().to_owned()),
        ("objects", format!("{}, {}", status.objects, format_bytes(status.bytes))),
        ("replicas", or_dash(replicas)),
        ("rent", or_dash(rent)),
        ("money", format!("{}{lasts}", status.money_left)),
    ];
    if undo.version_bytes > 0 {
        pairs.push(("versions", format_bytes(undo.version_bytes)));
    }
    if undo.is_locked {
        pairs.push(("locked", "yes".to_owned()));
    }
    if undo.days != UndoTime::default().days || undo.kept_bytes > 0 {
        pairs.push((
            "undo",
            format!("{} days, for which {} are kept", undo.days, format_bytes(undo.kept_bytes)),
        ));
    }
    if let Some(fewest) = status.min_shards {
        pairs.push(("shards", format!("{fewest} of 10")));
    }
    if let Some(standby) = &status.standby {
        pairs.push(("standby", standby.address().to_owned()));
    }
    if status.fee != Default::default() {
        pairs.push(("fee", status.fee.to_string()));
    }
    if let Some(problem) = &status.problem {
        pairs.push(("problem", problem.clone()));
    }
    if let Some(alarm) = &health.alarm {
        pairs.push(("deletion", format!("from {}, since {}", date(alarm.deletes_at), alarm.cause)));
    }
    let head = ["PROVIDER", "HEALTH", "BILLED", "PER TB", "A MONTH", "EARNED", "BY TRAFFIC"];
    let holders = table(&head, status.holders.iter().map(holder_row));
    let mut report = Report::new(status, format!("{}\n\n{holders}", format_pairs(&pairs)));
    report.json["alarm"] = serde_json::json!(health.alarm);
    report.json["findings"] = serde_json::json!(health.findings(unix_now()));
    report.json["undo"] = serde_json::json!(undo);
    report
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
