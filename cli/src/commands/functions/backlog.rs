//! What a function has not answered, as text.
//!
//! A request is a call that was asked for on the chain. A trigger calls the function without a caller, such as by a
//! schedule.

use iono_functions::backlog::Backlog;

use crate::commands::text::{date, or_dash};
use crate::output::table;

/// A table each for open requests, open triggers and dropped triggers, if there are any.
pub(super) fn paragraphs(backlog: &Backlog) -> Vec<String> {
    let mut paragraphs = Vec::new();
    if !backlog.open_requests.is_empty() {
        let rows = backlog.open_requests.iter().map(|request| {
            let id = request.call.to_string();
            vec![format!("{id:.10}"), date(request.deadline), request.why.clone()]
        });
        let mut text = table(&["OPEN REQUEST", "DEADLINE", "WHY"], rows);
        let unlisted = backlog.open_request_count - backlog.open_requests.len();
        if unlisted > 0 {
            text += &format!("\nand {unlisted} more");
        }
        paragraphs.push(text);
    }
    if let Some(open) = &backlog.open_triggers {
        let row = vec![open.count.to_string(), or_dash(open.oldest_at.map(date)), open.why.clone()];
        paragraphs.push(table(&["OPEN TRIGGERS", "OLDEST", "WHY"], std::iter::once(row)));
    }
    if !backlog.dropped_triggers.is_empty() {
        let all = backlog.dropped_triggers.iter();
        let rows = all.map(|dropped| {
            vec![dropped.count.to_string(), date(dropped.last_at), dropped.reason.to_string()]
        });
        paragraphs.push(table(&["DROPPED TRIGGERS", "LAST", "WHY"], rows));
    }
    paragraphs
}
