//! Notices that another command or computer has cancelled or fetched a job. A retry would then pay for work that is not
//! wanted, or is done.

use std::time::Duration;

use iono_client::{Error, leases};
use iono_primitives::{CloseReason, OrderState};

use crate::context::Context;
use crate::event::JobEvent;
use crate::options::RunMode;
use crate::outcome::Outcome;
use crate::payment;

/// How long a command that closes several leases may take from one to the next.
const NEXT_CLOSE_TIME: Duration = Duration::from_secs(15);

/// Whether an attempt has no result because the job was cancelled or fetched elsewhere, so that this process has to
/// stop the job. A cancellation is reported to the tenant. If this returns false, the outcome is handled as usual.
pub(crate) async fn stops_job(context: &Context, lease: u64, outcome: &Outcome) -> bool {
    if !outcome.lacks_result() {
        return false;
    }
    let may_rent = context.options.mode != RunMode::Fetch;
    let may_retry = context.spec().retries > 0 || context.settings().checkpoint.is_some();
    let would_rent = may_rent && (may_retry || context.spec().array.is_some());
    let is_unattended = context.settings().is_unattended();
    let lacks_code = matches!(outcome, Outcome::LeaseEnded(result) if result.exit_code.is_none());
    match payment::close_reason(&context.client, lease).await {
        Some(CloseReason::TenantClosed) if would_rent => {
            let is_cancelled = are_all_leases_closed(context).await;
            if is_cancelled {
                context.emit(JobEvent::ClosedElsewhere { lease });
            }
            is_cancelled
        }
        Some(CloseReason::Completed) if is_unattended && lacks_code => {
            may_rent && crate::ended::is_result_gone(&context.client.lease(lease)).await
        }
        _ => false,
    }
}

/// Whether the job stops after the failed start of a rental that it has not closed yet. It then tells the tenant.
pub(crate) async fn stops_job_at_start(context: &Context, index: usize, failure: &Error) -> bool {
    let Some(lease) = context.job.rental(index).order else { return false };

    // The client itself has closed this lease, because its machine cannot run the manifest. That is no cancellation.
    if failure.is_closed_for_misfit() {
        return false;
    }
    let order = leases::order_words(context.client.chain(), lease).await;
    let is_withdrawn = order.is_ok_and(|order| order.order_state() == Some(OrderState::Cancelled));
    let is_closed = payment::close_reason(&context.client, lease).await == Some(CloseReason::TenantClosed);
    let is_cancelled = (is_withdrawn || is_closed) && are_all_leases_closed(context).await;
    if is_cancelled {
        context.emit(JobEvent::ClosedElsewhere { lease });
    }
    is_cancelled
}

/// Whether the tenant has closed every lease that has a task, which cancels the job. A tenant who closes only some
/// leases wants to be rid of those machines, and not of the job. Closes come one after another, so this looks again for
/// as long as each look finds further closed leases.
async fn are_all_leases_closed(context: &Context) -> bool {
    let mut unclosed = working_leases(context);
    loop {
        let count_before = unclosed.len();
        for lease in std::mem::take(&mut unclosed) {
            if payment::close_reason(&context.client, lease).await != Some(CloseReason::TenantClosed) {
                unclosed.push(lease);
            }
        }
        if unclosed.is_empty() || unclosed.len() == count_before {
            return unclosed.is_empty();
        }
        tokio::time::sleep(NEXT_CLOSE_TIME).await;
    }
}

/// The leases that have a task.
fn working_leases(context: &Context) -> Vec<u64> {
    let state = context.job.state();
    let working = state.open_rentals().filter(|rental| state.running.contains_key(&rental.index));
    working.filter_map(|rental| rental.order).collect()
}
