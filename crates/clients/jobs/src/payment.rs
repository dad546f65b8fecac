//! Keeps a job's leases paid: [`keep_paid`] runs beside each open lease, and extends it before its paid time ends.
//! [`crate::budget`] decides when and by how much. The lease of a job that *renews* is extended by its provider instead.
//!
//! A lease is paid only a while ahead, so it ends by itself when its job's process is gone. Each payment is in the
//! journal before it is sent.
//!
//! A *rental* is the journal's entry for one order and its lease, and `index` is its number there. Its cost is the most
//! that the lease can cost so far, and counts against the budget. `reserve_seconds` is no money: it is the time for
//! which a lease always stays paid ahead, so that the job outlives its client.

use std::time::Duration;

use iono_client::order::Deployed;
use iono_client::{Client, Error, ErrorKind, Result, U256, leases};
use iono_primitives::CloseReason;

use crate::budget::{self, ExtensionDue, PaidAhead, Prepayment};
use crate::context::Context;
use crate::event::{JobEvent, date};
use crate::journal::{Entry, Rental};
use crate::options::RunMode;
use crate::{deadlines, renewal};

/// The shortest pause between two looks at a lease's paid time.
const MIN_PAUSE: Duration = Duration::from_secs(5);
/// The longest pause between two looks at a lease's paid time.
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// A failed extension is tried again after the ordered time divided by this.
const RETRY_DIVISOR: u64 = 20;

/// Why a lease was closed; `None` if the chain does not tell.
pub(crate) async fn close_reason(client: &Client, lease: u64) -> Option<CloseReason> {
    leases::lease_words(client.chain(), lease).await.ok()?.close_reason()
}

/// Notes the end of a new lease's paid time, and tells the tenant what happens when.
pub(crate) async fn announce_deadlines(context: &Context, index: usize, deployed: &Deployed) -> Result<()> {
    let job = context.job.description();
    let lease = deployed.lease;
    context.job.update_rental(index, |rental| rental.paid_until = Some(deployed.ends_at))?;
    let is_extended = context.options.mode != RunMode::Detach;
    // Neither this process nor the provider is going to extend the lease.
    let is_paid_once = !is_extended && !job.settings.renews;
    let full_seconds = job.spec.terms.duration;
    let mut paid_seconds = deployed.duration_seconds;
    // The budget had to cover the order at its highest price, so the order was shortened. The winning bid is usually
    // far lower, and nobody will extend this lease later. So the missing time is bought now.
    if is_paid_once && paid_seconds < full_seconds {
        let missing_seconds = full_seconds - paid_seconds;
        let added = extend(context, &context.job.rental(index), lease, missing_seconds).await;
        paid_seconds += added.unwrap_or(0);
    }
    // A job that renews tells its deadline later, once the provider is authorised to renew.
    if !job.settings.renews {
        let ends_at = context.job.rental(index).paid_until.unwrap_or(deployed.ends_at);
        context.emit(JobEvent::PaidUntil { lease, ends_at, is_extended });
    }
    if paid_seconds < job.reserve_seconds() {
        context.emit(JobEvent::ReserveNotPaid { lease, paid_seconds });
    } else if is_paid_once && paid_seconds < full_seconds {
        context.emit(JobEvent::CutShort { lease, paid_seconds });
    }
    // The outputs of an array come here task by task, so they need not wait at the provider.
    if job.spec.array.is_none() {
        announce_output_retention(context, lease, paid_seconds).await;
    }
    Ok(())
}

/// Tells the tenant how long the outputs can be fetched after the command's end, if the provider answers.
async fn announce_output_retention(context: &Context, lease: u64, paid_seconds: u32) {
    let Ok(hosting) = context.client.lease(lease).hosting().await else { return };
    let job = context.job.description();
    let runs_once = job.spec.runs_once;
    // To keep its outputs, a lease stays open and billed for `hold_seconds` after the command's end. Without renewals
    // that cannot be longer than it is paid.
    let billed_seconds =
        if job.settings.renews { job.hold_seconds } else { job.hold_seconds.min(paid_seconds) };
    // Afterwards the provider keeps the volumes at no charge, for up to this time.
    let offered_seconds = hosting.keeps_volumes_seconds;
    let seconds = deadlines::kept_seconds(runs_once, billed_seconds, context.volume_bytes, offered_seconds);
    context.emit(JobEvent::OutputsKept { seconds, billed_seconds, runs_once });
}

/// Extends the lease of a rental whenever that is due, until the job has closed it.
pub(crate) async fn keep_paid(context: &Context, index: usize) {
    let mut last_failure = None;
    loop {
        let rental = context.job.rental(index);
        if rental.is_closed {
            return;
        }
        let Some(lease) = rental.order else { return };
        let next_check_in = match rental.renews_until {
            Some(_) => renewal::watch(context, &rental, lease).await,
            None => extend_if_due(context, &rental, lease).await,
        };
        let pause = match next_check_in {
            Ok(due_in) => due_in,
            Err(error) => {
                let is_repeated = last_failure == Some(error.kind);
                last_failure = Some(error.kind);
                if !is_repeated && !context.job.rental(index).is_closed {
                    warn_of_missed_extension(context, &rental, lease, error);
                }
                Duration::from_secs(u64::from(rental.seconds) / RETRY_DIVISOR)
            }
        };
        tokio::time::sleep(pause.clamp(MIN_PAUSE, MAX_PAUSE)).await;
    }
}

/// Tells the tenant why a lease was not extended, and when it ends.
fn warn_of_missed_extension(context: &Context, rental: &Rental, lease: u64, error: Error) {
    let why = match rental.paid_until {
        Some(time) => format!("{error}; it ends at {}", date(time)),
        None => error.message,
    };
    context.emit(JobEvent::NotExtended { lease, why });
}

/// Extends a lease if its paid time is running low. Returns the time until the next extension is due.
async fn extend_if_due(context: &Context, rental: &Rental, lease: u64) -> Result<Duration> {
    let chain = context.client.chain();
    let (on_chain, (_, now)) = tokio::try_join!(leases::existing_lease(chain, lease), chain.head())?;
    let ahead = paid_ahead(context, rental);
    let seconds_left = leases::seconds_left(&on_chain, now);
    match ahead.extension_due(seconds_left) {
        ExtensionDue::Never => return Ok(Duration::MAX),
        ExtensionDue::After(due_in) => return Ok(due_in),
        ExtensionDue::Now => {}
    }
    let wanted_seconds = ahead.wanted_seconds(seconds_left.unwrap_or(0));
    let added_seconds = extend(context, rental, lease, wanted_seconds).await?;
    Ok(Duration::from_secs(added_seconds.into()))
}

/// Buys as much of the wanted time as the budget allows, and returns the seconds that it has bought.
async fn extend(context: &Context, rental: &Rental, lease: u64, wanted_seconds: u32) -> Result<u32> {
    let on_chain = leases::existing_lease(context.client.chain(), lease).await?;
    let rent = |seconds: u32| {
        on_chain.rate().extension_cost(0, seconds.into(), on_chain.decimals, on_chain.payer_fee)
    };
    let Some(reserved) = reserve_extension(context, rental, wanted_seconds, rent)? else {
        let is_from_elsewhere = context.job.description().is_from_elsewhere;
        let why = if is_from_elsewhere { "another computer has its budget" } else { "the budget is used up" };
        return Err(Error::new(ErrorKind::Usage, why));
    };
    let extended = context.client.lease(lease).extend(reserved.seconds).await;
    // An extension that was refused or lacked funds gives its money back to the budget. After any other failure the
    // transaction may still be mined, so its money stays reserved.
    let is_refused =
        extended.as_ref().is_err_and(|error| matches!(error.kind, ErrorKind::Refused | ErrorKind::Funds));
    if is_refused {
        context.job.update_rental(rental.index, |rental| {
            rental.cost = rental.cost.saturating_sub(reserved.max_cost);
        })?;
    }
    let ends_at = extended?.ends_at;
    context.job.update_rental(rental.index, |rental| rental.paid_until = Some(ends_at))?;
    Ok(reserved.seconds)
}

/// How far a lease is kept paid: for `reserve_seconds`, and for a half to a whole *step* beyond. The step is the rest
/// of the time that the job orders.
fn paid_ahead(context: &Context, rental: &Rental) -> PaidAhead {
    let reserve_seconds = context.job.description().reserve_seconds();
    // A budget may have shortened the order.
    let step_seconds = context.spec().terms.duration.saturating_sub(reserve_seconds).min(rental.seconds);
    // A fetch ends the lease as soon as it can, so it buys no reserve.
    let is_fetch = context.options.mode == RunMode::Fetch;
    PaidAhead { reserve_seconds: if is_fetch { 0 } else { reserve_seconds }, step_seconds }
}

/// Adds an extension to the rental's cost; `None` if the rental is closed or the budget buys too little. `rent` gives
/// the lease's price for a number of seconds.
///
/// The journal stays locked meanwhile, so no two leases reserve the same money.
fn reserve_extension(
    context: &Context,
    rental: &Rental,
    wanted_seconds: u32,
    rent: impl Fn(u32) -> U256,
) -> Result<Option<Prepayment>> {
    let mut journal = context.job.lock_journal();
    let state = journal.state();
    let Some(mut extended) = state.open_rental(rental.index).cloned() else { return Ok(None) };
    let budget_left = context.budget.left(state.cost());
    let open_rentals = state.open_rentals().count();
    let Some(prepayment) = budget::extension(wanted_seconds, budget_left, open_rentals, rent) else {
        return Ok(None);
    };
    extended.cost += prepayment.max_cost;
    journal.append(Entry::Rental(extended))?;
    Ok(Some(prepayment))
}
