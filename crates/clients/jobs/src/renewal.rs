//! Lets the provider renew a job's lease, so that the job needs no program of the tenant for as long as its budget lasts.
//!
//! A *rental* is the journal's entry for one order and its lease, with the most that it can cost. A *mark* is an entry
//! in the contract of the spending key that pays. It lets the provider extend the lease by a period at a time.
//!
//! The rental reserves all that is left of the budget before its lease is marked. The spending key's contract then
//! keeps the renewals within that sum, so the journal is right however many of them happen unseen.

use std::time::Duration;

use iono_client::spending_keys::{RenewalPlan, RenewalState};
use iono_client::{Client, Error, ErrorKind, Result, U256, leases};
use iono_time::YEAR;

use crate::budget::Prepayment;
use crate::context::Context;
use crate::event::{JobEvent, date};
use crate::journal::{Entry, Rental};
use crate::{billing, budget};

/// A followed job looks at its renewal this often in a period.
const LOOKS_IN_PERIOD: u32 = 8;

/// What renewals may still add to a lease.
#[derive(Default)]
pub(crate) struct Coming {
    pub(crate) max_cost: U256,
    /// Until when the lease renews, in Unix seconds; `None` if it is not going to renew.
    pub(crate) until: Option<u64>,
}

/// Asks the chain only about the lease of a job that `renews`.
pub(crate) async fn coming(client: &Client, lease: u64, renews: bool) -> Result<Coming> {
    if !renews {
        return Ok(Coming::default());
    }
    Ok(match client.lease(lease).renewal().await? {
        Some(status) if status.will_renew() => {
            Coming { max_cost: status.budget.units, until: Some(status.until) }
        }
        _ => Coming::default(),
    })
}

/// Refuses a market on which a job cannot renew.
pub(crate) async fn check_market(client: &Client) -> Result<()> {
    let why = if !client.has_spending_keys().await? {
        "--renew needs spending keys, which this market has not added"
    } else if !client.has_completion().await? {
        "this market bills a job also after its command has ended, so --renew would use up the budget"
    } else {
        return Ok(());
    };
    Err(Error::new(ErrorKind::Usage, why).hint("--detach with --duration pays ahead instead"))
}

/// The wallet from which a renewing job orders: that of the client's spending key, or else of the owner's own.
pub(crate) async fn wallet(context: &Context) -> Result<u64> {
    let key = match context.client.chosen_spending_key().await? {
        Some(key) => key,
        None => context.client.renewal_key(&context.token).await?,
    };
    Ok(key.wallet())
}

/// Marks the lease of a command that has started. An idle lease is never marked, since nothing would end it.
pub(crate) async fn start(context: &Context, index: usize, lease: u64) {
    if !context.settings().renews {
        return;
    }
    let Err(error) = mark(context, index, lease).await else { return };
    // A short command may have ended its lease meanwhile.
    if billing::is_running(&context.client, lease).await == Ok(false) {
        return;
    }
    let why = match context.job.rental(index).paid_until {
        Some(time) => format!("{error}; it is paid until {}", date(time)),
        None => error.message,
    };
    context.emit(JobEvent::NotRenewed { lease, why });
}

/// Notes what the provider has renewed, and sends a renewal that it has missed. Returns the time until the next look.
pub(crate) async fn watch(context: &Context, rental: &Rental, lease: u64) -> Result<Duration> {
    if !billing::is_running(&context.client, lease).await? {
        return Ok(Duration::MAX);
    }
    let end = leases::existing_lease(context.client.chain(), lease).await?.end;
    if rental.paid_until != Some(end) {
        context.job.update_rental(rental.index, |rental| rental.paid_until = Some(end))?;
    }
    let Some(status) = context.client.lease(lease).renewal().await? else {
        // The transaction with the mark was lost.
        mark(context, rental.index, lease).await?;
        return Ok(Duration::ZERO);
    };
    match (status.state, status.problem()) {
        (RenewalState::Overdue, _) => drop(context.client.lease(lease).renew().await?),
        (RenewalState::Finished, _) => return Err(budget_is_used_up()),
        (_, Some(problem)) => return Err(Error::new(ErrorKind::Funds, problem)),
        (_, None) => {}
    }
    Ok(Duration::from_secs((status.period_seconds / LOOKS_IN_PERIOD).into()))
}

/// Reserves the rest of the budget, and lets the provider renew the lease for that sum. A mark from an earlier process
/// stays as it is, unless the tenant has given this one a new budget.
async fn mark(context: &Context, index: usize, id: u64) -> Result<()> {
    let _one_at_a_time = context.renewal_lock.lock().await;
    let lease = context.client.lease(id);
    let earlier_period = lease.renewal().await?.map(|mark| mark.period_seconds);
    let is_marked = earlier_period.is_some();
    let is_from_elsewhere = context.job.description().is_from_elsewhere;
    if is_marked && (context.options.budget.is_none() || is_from_elsewhere) {
        return Ok(());
    }
    if is_from_elsewhere {
        return Err(Error::new(ErrorKind::Usage, "another computer has its budget"));
    }
    if is_marked {
        // The old mark is removed first. Otherwise the provider could renew between the reading of the bill and the new
        // mark. That renewal would be in neither of them, and the job could exceed its budget by it.
        lease.set_renewal(None).await?;
    }

    let (words, (_, now)) =
        tokio::try_join!(leases::existing_lease(context.client.chain(), id), context.client.chain().head())?;
    let billed = billing::bill(&context.client, id).await?.cost;
    let rent = |seconds: u32| words.rate().extension_cost(0, seconds.into(), words.decimals, words.payer_fee);
    let reserved = reserve(context, index, billed, words.end, rent)?.ok_or_else(budget_is_used_up)?;
    let plan = RenewalPlan {
        seconds: words.end.saturating_sub(now) + u64::from(reserved.seconds),
        budget: Some(context.token.plain(reserved.max_cost)),
    };
    // A provider spreads its gas over the ordered time, so a period of that length pays for the gas of one renewal.
    // After an extension the rate may no longer contain that gas, and the client chooses the period.
    let ordered_seconds = context.job.rental(index).seconds;
    let period_seconds = earlier_period.or((words.duration == ordered_seconds).then_some(ordered_seconds));
    let started = lease.start_renewal(&plan, period_seconds).await;
    // After a failure of the RPC the mark may still be mined, so its money stays reserved.
    let is_refused =
        started.as_ref().is_err_and(|error| !matches!(error.kind, ErrorKind::Rpc | ErrorKind::Timeout));
    if is_refused && lease.renewal().await?.is_none() {
        context.job.update_rental(index, |rental| {
            rental.cost = rental.cost.saturating_sub(reserved.max_cost);
            rental.renews_until = None;
        })?;
    }
    let status = started?;
    if let Some(problem) = status.problem() {
        return Err(Error::new(ErrorKind::Funds, problem));
    }
    context.emit(JobEvent::Renewing { lease: id, until: status.until });
    Ok(())
}

/// Adds the rest of the budget to the rental's cost, in place of what an earlier mark has reserved. Returns what that
/// buys beyond the lease's present `end`, if it buys anything.
fn reserve(
    context: &Context,
    index: usize,
    billed: U256,
    end: u64,
    rent: impl Fn(u32) -> U256,
) -> Result<Option<Prepayment>> {
    let mut journal = context.job.lock_journal();
    let Some(mut rental) = journal.state().open_rental(index).cloned() else { return Ok(None) };
    let of_other_rentals = journal.state().cost() - rental.cost;
    // Before the first mark, the cost may include an extension that is not mined yet.
    rental.cost = if rental.renews_until.is_some() { billed } else { rental.cost.max(billed) };
    let budget_left = context.budget.left(of_other_rentals + rental.cost);
    let reserved = budget::extension(YEAR as u32, budget_left, 1, rent);
    rental.cost += reserved.map_or(U256::ZERO, |reserved| reserved.max_cost);
    rental.renews_until = reserved.map(|reserved| end + u64::from(reserved.seconds));
    journal.append(Entry::Rental(rental))?;
    Ok(reserved)
}

fn budget_is_used_up() -> Error {
    Error::new(ErrorKind::Usage, "the budget is used up")
}
