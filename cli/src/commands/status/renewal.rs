//! What `deploy`, `extend`, `status` and `ps` say about a lease's renewal.

use iono_client::spending_keys::{RenewalState, RenewalStatus};
use iono_client::time::format_span;

use crate::commands::text::date;

/// The latest time that the contract can store, in unix seconds.
const NO_END: u64 = (1 << 40) - 1;

/// The terms of a renewal, or why it will not happen.
pub(crate) fn describe(renewal: &RenewalStatus) -> String {
    if let Some(problem) = renewal.problem() {
        return format!("not now: {problem}");
    }
    let period = format_span(renewal.period_seconds.into());
    format!("every {period} {}, for at most {} more", end(renewal), renewal.budget)
}

fn end(renewal: &RenewalStatus) -> String {
    if renewal.until >= NO_END { "without end".to_owned() } else { format!("until {}", date(renewal.until)) }
}

/// A renewal's state in a table.
pub(crate) fn summary(renewal: &RenewalStatus) -> String {
    match renewal.state {
        RenewalState::Waiting | RenewalState::Due => return end(renewal),
        RenewalState::Overdue => "overdue",
        RenewalState::ProviderDrains => "no: provider drains",
        RenewalState::ProviderUnfit => "no: provider unfit",
        RenewalState::Finished => "no: finished",
        RenewalState::KeyEnded => "no: key ended",
        RenewalState::OverLimit => "no: over the limit",
        RenewalState::NoFunds => "no: no funds",
        _ => "not now",
    }
    .to_owned()
}
