//! Starts and ends a job's leases. The scheduler calls [`start`] for each lease that it needs, and [`close`] when one has
//! no more work. `index` is the number of the lease's rental in the job's journal.
//!
//! A *rental* is the journal's entry for one order and its lease. It is written with the most that it can cost before
//! the order is sent, so the budget holds even if the process is killed. That cost is lowered only when the chain shows
//! a smaller bill. The client's *record* of the order finds it on the chain even if the journal lacks its number, or a
//! re-org has changed that.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use iono_client::images::is_own;
use iono_client::keeper::{Selection, Workload};
use iono_client::order::Unfinished;
use iono_client::store::DeploymentRecord;
use iono_client::{Client, Error, ErrorKind, Lease, OrderOptions, Result};
use iono_primitives::{CloseReason, ProviderId};
use iono_tasks::Backoff;

use crate::billing::Bill;
use crate::context::Context;
use crate::event::JobEvent;
use crate::job::Job;
use crate::journal::NO_PROVIDER;
use crate::label::labelled_spec;
use crate::manifest::manifest;
use crate::{billing, inputs, payment, renewal};

/// How long an order may take to be mined and decided, so that it can be ended.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(180);
/// How often a job looks whether its order has a lease to keep paid: a quarter of the shortest paid time.
const MATCH_CHECK_INTERVAL: Duration = Duration::from_secs(15);
const CLOSE_INTERVAL: Duration = Duration::from_millis(500);
/// How long a job waits for an RPC that has failed while it orders: about five minutes.
pub(crate) const RPC_RETRY: Backoff =
    Backoff::doubling(Duration::from_secs(1), Duration::from_secs(30)).attempts(15);

/// Orders a rental that is in the journal, for no more than its cost there, and uploads the inputs.
pub(crate) async fn start(context: &Context, index: usize, mut options: OrderOptions) -> Result<()> {
    let Context { client, job, .. } = context;
    let spec = &labelled_spec(job.description())?;
    let manifest = manifest(spec, context.settings(), &job.rental_name(index))?;
    if context.settings().renews {
        options.wallet = Some(renewal::wallet(context).await?);
    }
    // A job with several leases names a provider in each order. Auctions would all go to the same best provider, or
    // leave all providers bidding for the first one.
    let may_rent_several = spec.array.is_some() || spec.max_leases() > 1;
    let selection = if may_rent_several { Selection::Direct } else { Selection::Auction };
    let workload = Workload::new(manifest, options).within(job.rental(index).cost).selected_by(selection);

    // Orders, and waits until the containers run. The other two branches work meanwhile, and never end.
    let mut deployment = context.keeper.rental(workload.preferring_ready_images());
    let note_order = |order| job.update_rental(index, |rental| rental.order = Some(order));
    // The tenant's own image is in no registry, and is uploaded to the lease.
    let uploads_image = is_own(&spec.image);
    let deployed = tokio::select! {
        deployed = Box::pin(deployment.run(note_order)) => deployed?,
        never = inputs::hash_ahead(context) => match never {},
        never = pay_during_upload(context, index), if uploads_image => match never {},
    };
    let lease = client.lease(deployed.lease);
    let provider = ProviderId(deployed.provider);
    note_match(context, index, lease.id(), provider).await?;

    // A job that runs once needs its outputs kept after the lease's end. A light node cannot be asked before the match
    // how long it keeps volumes.
    if spec.runs_once && !spec.needs().are_met_by(&lease.hosting().await?) {
        return Err(Error::new(
            ErrorKind::Provider,
            format!("the machine of lease {} keeps no outputs for a day", lease.id()),
        ));
    }
    context.emit(JobEvent::LeaseReady {
        lease: lease.id(),
        provider: provider.0,
        rate: deployed.rate_per_hour.clone(),
    });
    payment::announce_deadlines(context, index, &deployed).await?;
    Box::pin(upload_inputs(context, index, &lease, provider)).await?;
    job.update_rental(index, |rental| rental.is_ready = true)
}

/// Writes the lease and its provider into the journal, and lowers the rental's cost to the lease's bill. The winning bid
/// may be far below the highest price, which frees a part of the budget.
async fn note_match(context: &Context, index: usize, lease: u64, provider: ProviderId) -> Result<()> {
    context.job.update_rental(index, |rental| {
        rental.order = Some(lease);
        rental.provider = provider;
    })?;
    // An RPC that is behind shows no lease or no locked money, and then the reservation stays.
    let Ok(bill) = billing::bill(&context.client, lease).await else { return Ok(()) };
    let shows_open_lease = bill.provider != NO_PROVIDER && !bill.is_final;
    if shows_open_lease {
        context.job.update_rental(index, |rental| rental.cost = bill.cost)?;
    }
    Ok(())
}

/// Uploads the job's inputs. The lease is extended meanwhile, since the upload may take longer than the paid time.
async fn upload_inputs(context: &Context, index: usize, lease: &Lease, provider: ProviderId) -> Result<()> {
    let uploaded = tokio::select! {
        uploaded = inputs::upload(context, lease, provider) => uploaded,
        () = payment::keep_paid(context, index) => return Ok(()),
    };
    if let Err(error) = uploaded {
        // If the provider has ended the lease, the tenant learns how to mark that end publicly as false.
        lease.suggest_mark().await;
        return Err(error);
    }
    Ok(())
}

/// Ends a rental that did not become ready. If the RPC has failed, this waits for its return: the order may have been
/// mined, and the job must not pay for it beside the next one.
pub(crate) async fn close_failed(client: &Client, job: &Job, index: usize, failure: ErrorKind) -> Result<()> {
    if failure != ErrorKind::Rpc {
        return close(client, job, index).await;
    }
    let mut retries = RPC_RETRY.start();
    while retries.wait().await {
        if client.chain().head().await.is_ok() {
            match close(client, job, index).await {
                Err(error) if error.kind == ErrorKind::Rpc => {}
                closed => return closed,
            }
        }
    }
    close(client, job, index).await
}

/// Notes the leases that the tenant has closed since the last run, so that their tasks count as not started.
pub(crate) async fn note_closed_by_tenant(client: &Client, job: &Job) -> Result<()> {
    let open: Vec<_> = job.state().open_rentals().cloned().collect();
    for rental in open {
        if let Some(lease) = rental.order
            && payment::close_reason(client, lease).await == Some(CloseReason::TenantClosed)
        {
            close(client, job, rental.index).await?;
        }
    }
    Ok(())
}

/// Keeps an order's lease paid once it exists, since the upload of an image may take longer than the ordered time.
async fn pay_during_upload(context: &Context, index: usize) -> Infallible {
    loop {
        tokio::time::sleep(MATCH_CHECK_INTERVAL).await;
        let Some(lease) = context.job.rental(index).order else { continue };
        if billing::is_running(&context.client, lease).await == Ok(true) {
            payment::keep_paid(context, index).await;
        }
    }
}

/// Ends a rental in any state, and notes what it has cost.
pub(crate) async fn close(client: &Client, job: &Job, index: usize) -> Result<()> {
    let name = job.rental_name(index);
    let deadline = Instant::now() + CLOSE_TIMEOUT;
    // The client saves a record before it sends an order, and removes it only when nothing is left of that order.
    let records = client.store().deployments().await?;
    let record = records.into_iter().find(|record| record.name.as_ref() == Some(&name));
    let order_in_record = record.as_ref().and_then(|record| record.order);
    let mut order = order_in_record.or(job.rental(index).order);
    let bill = end_on_chain(client, record.as_ref(), &mut order, deadline).await?;
    if let Some(lease) = order
        && has_needless_volumes(job, index)
    {
        client.lease(lease).delete_volumes().await;
    }
    job.update_rental(index, |rental| {
        rental.order = order;
        rental.provider = bill.provider;
        rental.cost = bill.cost;
        rental.is_estimated = bill.is_estimated;
        rental.is_closed = true;
    })?;
    // The record has the job's variables, which may be secrets.
    if let Some(record) = record {
        client.store().remove_deployment(record.hash).await?;
    }
    Ok(())
}

/// Repeats [`step_towards_end`] until the chain shows the final bill, or the deadline has passed.
async fn end_on_chain(
    client: &Client,
    record: Option<&DeploymentRecord>,
    order: &mut Option<u64>,
    deadline: Instant,
) -> Result<Bill> {
    loop {
        let failure = match step_towards_end(client, record, order).await {
            Ok(Some(bill)) => return Ok(bill),
            Ok(None) => Error::new(ErrorKind::Timeout, "its order is not decided, or in no block yet"),
            // Another party was faster, or the RPC is behind.
            Err(error) if error.kind == ErrorKind::Refused => error,
            Err(error) => return Err(error),
        };
        if Instant::now() > deadline {
            return Err(failure);
        }
        tokio::time::sleep(CLOSE_INTERVAL).await;
    }
}

/// A provider keeps the volumes of a lease that runs once. They are needed only after a task's error, since they may
/// then have outputs that were not fetched.
fn has_needless_volumes(job: &Job, index: usize) -> bool {
    let has_error = job.state().results.values().any(|result| result.error.is_some());
    job.spec().runs_once && job.rental(index).is_ready && !has_error
}

/// Ends an order or its lease. Returns the final bill once nothing is left to do. `order` is
/// corrected to the number that the chain has for the record.
async fn step_towards_end(
    client: &Client,
    record: Option<&DeploymentRecord>,
    order: &mut Option<u64>,
) -> Result<Option<Bill>> {
    // Before the workload has run, a re-org may have changed the order's number, so only the record finds it.
    if let Some(record) = record.filter(|record| !record.done) {
        match client.end_deployment(record).await? {
            Some(Unfinished::Unmined) => return Ok(None),
            Some(state) => *order = state.order(),
            None => {}
        }
    } else if let Some(lease) = *order
        && !billing::bill(client, lease).await?.is_final
    {
        client.order(lease).end().await?;
    }
    let Some(lease) = *order else { return Ok(Some(Bill::NOTHING)) };
    let bill = billing::bill(client, lease).await?;
    Ok(bill.is_final.then_some(bill))
}
