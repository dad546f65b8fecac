//! What `deploy`, `extend`, `status` and `ps` say about a lease's renewal and its provider's notice.

use iono_client::lease::Notice;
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

/// A renewal that has ended as planned needs no warning, since the end of the paid time has its own.
pub(super) fn warning(lease: u64, renewal: &RenewalStatus) -> Option<String> {
    let problem = renewal.problem().filter(|_| renewal.state != RenewalState::Finished)?;
    Some(format!("lease {lease} does not renew: {problem}"))
}

/// `paid_until` is the lease's end in unix seconds.
pub(super) fn notice_warning(lease: u64, notice: Notice, paid_until: u64) -> String {
    if let Some((start, end)) = notice.maintenance_at.zip(notice.end_to_wait_for(paid_until)) {
        return format!(
            "the provider of lease {lease} expects to be down from {} to {}; wait for it: volumes stay, downtime is \
             not billed, and the lease can be extended afterwards",
            date(start),
            date(end)
        );
    }
    let cause = match notice.maintenance_at {
        Some(time) => format!("has announced maintenance for {}", date(time)),
        None => "drains".to_owned(),
    };
    format!(
        "the provider of lease {lease} {cause}, so the lease cannot be extended; move its workload to another one"
    )
}
