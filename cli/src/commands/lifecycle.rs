//! `iono resolve` and `cancel` for orders; `extend`, `close`, `rate`, `mark` and `restart` for leases.
//!
//! A lease that renews is extended by its provider, from the escrow account of a spending key. `mark` is a tenant's
//! public statement that a provider has lied about why it ended a lease. A "whole price" is a cost in dollars, with fees
//! and gas, and `wallet` is the number of an escrow account.

use iono_client::false_ends::format_cents;
use iono_client::lease::{Closed, Ending};
use iono_client::spending_keys::{RenewalPlan, RenewalStatus};
use iono_client::whole_price::WholePrice;
use iono_client::{Client, Lease, Result, time};
use serde::Serialize;

use super::lease_name;
use super::priced::{Priced, describe_cost};
use super::status::renewal;
use super::text::of_which_match_fee;
use crate::args::lease::{Cancel, Close, Extend, Mark, Rate, Resolve, Restart};
use crate::context::Context;
use crate::output::Report;

/// A lease whose renewal was turned on or off.
#[derive(Serialize)]
struct RenewalChanged {
    lease: u64,
    renewal: Option<RenewalStatus>,
}

pub(crate) async fn resolve(context: &Context, args: &Resolve) -> Result<Report> {
    let order = lease_name::number(context, &args.order).await?;
    let resolved = context.client().await?.order(order).resolve().await?;
    let text = if resolved.void {
        format!("order {} is void: what it reserved is free again", args.order)
    } else {
        format!("order {} goes to provider {}", args.order, resolved.provider)
    };
    Ok(Report::new(&resolved, text))
}

pub(crate) async fn cancel(context: &Context, args: &Cancel) -> Result<Report> {
    let order = lease_name::number(context, &args.order).await?;
    let order = context.client().await?.order(order);
    let cancelled = order.cancel().await?;
    let text = if cancelled.has_closed_lease() {
        format!("order {} was accepted already, so its lease is closed", args.order)
    } else if let Ok(forfeit) = order.forfeit().await
        && !forfeit.units.is_zero()
    {
        format!(
            "order {} is cancelled: it had bids, so it forfeits {forfeit}; the rest is free again",
            args.order
        )
    } else {
        format!("order {} is cancelled: what it reserved is free again", args.order)
    };
    Ok(Report::new(&cancelled, text))
}

pub(crate) async fn extend(context: &Context, args: &Extend) -> Result<Report> {
    let lease = lease_name::find(context, &args.lease).await?;
    if let Some(plan) = args.renewal.plan() {
        return start_renewal(&lease, &plan, args.duration).await;
    }
    // Without `--renew`, the parser requires either a duration or `--no-renew`.
    let seconds = match args.duration {
        Some(seconds) if !args.no_renew => seconds,
        _ => return end_renewal(&lease).await,
    };
    lease.check_more_time_is_served().await?;
    let extended = match &args.max_rate {
        Some(max_rate) => lease.extend_at_most(seconds, max_rate).await?,
        None => lease.extend(seconds).await?,
    };
    let client = context.client().await?;
    let whole_price =
        client.paid_price_of_lease(extended.lease, extended.locked.units, &extended.transactions).await;
    let text = format!(
        "lease {} runs for {} more; the added time costs {}",
        extended.lease,
        time::format_span(extended.seconds_left),
        describe_cost(whole_price.as_ref(), &extended.locked)
    );
    Ok(Report::new(&Priced { result: extended, whole_price }, text))
}

async fn start_renewal(lease: &Lease, plan: &RenewalPlan, period_seconds: Option<u32>) -> Result<Report> {
    let status = lease.start_renewal(plan, period_seconds).await?;
    let text = format!("lease {} renews {}", lease.id(), renewal::describe(&status));
    Ok(Report::new(&RenewalChanged { lease: lease.id(), renewal: Some(status) }, text))
}

async fn end_renewal(lease: &Lease) -> Result<Report> {
    lease.set_renewal(None).await?;
    let text = format!("lease {} does not renew; it runs until its paid time ends", lease.id());
    Ok(Report::new(&RenewalChanged { lease: lease.id(), renewal: None }, text))
}

pub(crate) async fn close(context: &Context, args: &Close) -> Result<Report> {
    let name = match &args.lease {
        Some(name) if !args.all => name,
        _ => return close_all(context).await,
    };
    // This fails if the lease belongs to a job whose outputs could be lost by closing it.
    #[cfg(feature = "jobs")]
    context.home.jobs().check_close(name)?;
    let closed = lease_name::find(context, name).await?.close().await?;
    note_unspent_renewals(context, &[closed.wallet]).await;
    let whole_price = whole_price_of(context.client().await?, &[&closed]).await;
    let mut text = describe_closed(&closed);
    if let Some(price) = &whole_price {
        text += &format!("\nin all, it cost {price}");
    }
    Ok(Report::new(&Priced { result: closed, whole_price }, text))
}

/// What closed leases have cost, with all gas that the key and its signers have paid for them. It is `None` if
/// the cost of any lease is not known.
async fn whole_price_of(client: &Client, leases: &[&Closed]) -> Option<WholePrice> {
    if leases.is_empty() {
        return None;
    }
    let mut costs = Vec::new();
    for closed in leases {
        costs.push((closed.lease, closed.cost.clone()?));
    }
    client.price_of_leases(&costs).await
}

/// Reminds the user of unspent money if one of these escrow accounts pays for renewals. Such an account belongs to the
/// renewal key, a spending key that the client makes by itself. The user has never chosen it, and other orders do not
/// use it, so its money is easily forgotten.
async fn note_unspent_renewals(context: &Context, escrow_accounts: &[u64]) {
    let Ok(client) = context.client().await else { return };
    for escrow_account in escrow_accounts {
        if let Ok(Some(key)) = client.spending_key_of(*escrow_account).await
            && key.is_renewal_key()
        {
            context.output.note("`iono withdraw all` returns the money that no renewal needs any more");
            return;
        }
    }
}

/// `iono close --all`. Each order or lease gets an `Ending`, which says whether it was closed. The exit status is that of
/// the first failure.
async fn close_all(context: &Context) -> Result<Report> {
    let client = context.client().await?;
    #[cfg_attr(not(feature = "jobs"), expect(unused_mut, reason = "only jobs get names here"))]
    let mut endings = client.close_all().await?;
    #[cfg(feature = "jobs")]
    {
        let mut names = context.home.jobs().names_by_lease(client).await?;
        for ending in &mut endings {
            ending.name = names.remove(&ending.order).or(ending.name.take());
        }
    }
    if endings.is_empty() {
        context.output.note("you have no lease to close");
    }
    let closed: Vec<&Closed> = endings.iter().filter_map(|ending| ending.closed.as_ref()).collect();
    let mut escrow_accounts: Vec<u64> = closed.iter().map(|lease| lease.wallet).collect();
    escrow_accounts.dedup();
    note_unspent_renewals(context, &escrow_accounts).await;

    let mut lines: Vec<String> =
        endings.iter().map(|ending| describe_ending(ending, context.global.dry_run)).collect();
    if let Some(price) = whole_price_of(client, &closed).await {
        lines.push(format!("in all, the closed leases cost {price}"));
    }
    let failure = endings.iter().find_map(|ending| ending.error.as_ref());
    Ok(Report {
        status: failure.map_or(0, |error| error.kind as u8),
        ..Report::new(&endings, lines.join("\n"))
    })
}

/// One outcome of closing many leases. An order that had no lease yet has been ended instead.
pub(super) fn describe_ending(ending: &Ending, is_dry_run: bool) -> String {
    let order = ending.order;
    if let Some(error) = &ending.error {
        return format!("lease {order} is not closed: {error}");
    }
    match &ending.closed {
        Some(closed) => describe_closed(closed),
        None if is_dry_run => {
            format!("would close lease {order} ({})", ending.name.as_deref().unwrap_or("no name"))
        }
        None => format!("order {order} has ended: what it reserved is free again"),
    }
}

fn describe_closed(closed: &Closed) -> String {
    let lease = closed.lease;
    let cost = match &closed.cost {
        Some(cost) => format!("it cost {cost}{}", of_which_match_fee(&closed.match_fee)),
        None => format!("`iono status {lease}` shows what it cost"),
    };
    if closed.transactions.is_empty() {
        format!("lease {lease} had ended; {cost}\nits kept volumes are deleted")
    } else {
        let refund = format!("{} are free again in escrow account {}", closed.refund, closed.wallet);
        format!("lease {lease} is closed; {cost}\n{refund}")
    }
}

pub(crate) async fn rate(context: &Context, args: &Rate) -> Result<Report> {
    let lease = lease_name::find(context, &args.lease).await?;
    let rated =
        if args.settle { lease.settle_and_rate(args.stars).await? } else { lease.rate(args.stars).await? };
    let text = format!(
        "rated provider {} with {} stars; its average is {:.2}",
        rated.provider, rated.stars, rated.average
    );
    Ok(Report::new(&rated, text))
}

pub(crate) async fn mark(context: &Context, args: &Mark) -> Result<Report> {
    let marked = lease_name::find(context, &args.lease).await?.mark_false_end().await?;
    let text = format!(
        "marked the end of lease {} as false, with a weight of {}\nyour orders leave provider {} out until {}",
        marked.lease,
        format_cents(marked.weight_cents),
        marked.provider,
        time::format_timestamp(marked.expires_at.saturating_mul(1_000))
    );
    Ok(Report::new(&marked, text))
}

pub(crate) async fn restart(context: &Context, args: &Restart) -> Result<Report> {
    let restarted = lease_name::find(context, &args.lease).await?.restart(args.service.as_deref()).await?;
    let text =
        format!("restarted {} of lease {}", args.service.as_deref().unwrap_or("all services"), args.lease);
    Ok(Report::new(&restarted, text))
}
