//! The results of commands on a vault as text.

use std::fmt::Display;

use iono_client::size::format_bytes;
use iono_storage::{Debt, Matches, SnapshotInfo, Transferred};

use crate::output::{Output, Report, table};

/// Reports a finished transfer. `verb` says what happened to the objects, such as "fetched".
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

/// Makes an object's name safe to print. A line break in a name could fake another line of a list.
pub(super) fn printable_name(name: &impl Display) -> String {
    name.to_string().replace(char::is_control, "\u{fffd}")
}
